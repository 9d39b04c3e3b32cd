package identity

// Level is what this program understands: of what other members may send, and of what a directory may hold. Members tell
// each other theirs, so that what is new goes only to those that can read it (docs/reference/format/levels.md). Each level includes the
// ones below:
//
//	0  everything up to version 1 of the wire between members; programs that tell no level
//	1  takes connections for entries, and tells its level; a directory that was recovered
//	2  reads the keys of clients, and the commands and manifests that have them
//	3  reads signed checkpoints and the keys that sign, and answers the members that make them
//	4  reads the regions of members
const Level = 4

// LevelRegions is the level from which on the membership says where each member stands.
const LevelRegions = 4

// LevelSigned is the level from which on a program can have checkpoints signed, and the origin of a ledger chosen.
const LevelSigned = 3

// levelRecovered is the level from which on a program can open a directory that was recovered.
const levelRecovered = 1

// FormatOf is the format of IDENTITY in a directory that may hold something of a level, and of nothing above it.
func FormatOf(level uint16) int { return 1 + int(level) }

// Level is the highest level that the directory may hold something of.
func (r *Record) Level() uint16 { return uint16(r.Format - FormatOf(0)) }
