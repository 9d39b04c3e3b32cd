package identity

// Level is the feature level of this binary. It determines which peer messages and directory
// contents the binary can read. Members exchange their levels so that new formats are sent only to
// peers that support them (docs/reference/format/levels.md). Each level includes the previous ones:
//
//	0  wire protocol version 1; binaries that report no level
//	1  connections for entries, level reporting, recovered directories
//	2  access keys, and the commands and manifests that contain them
//	3  signed checkpoints, signing keys and the signing protocol
//	4  member regions
//	5  signing keys on every voter, and additions to proofs
//	6  the sessions that own stores, whole backups, and lost subject keys
//	7  auditors' confirmations, recoveries that endorse their new origin, and the time of the last backup
//	8  recoveries that fence, the steps after a restore, roles for jobs, wrapped signing keys, and
//	   canonical request hashes
//	9  abandoned compactions, and restores that fence
//	10 the saved lookups of a replay
const Level = 10

// LevelSavedLookups is the feature level from which a member saves what its replay would look up in
// evicted segments.
const LevelSavedLookups = 10

// LevelAbandonment is the feature level that adds the command that abandons a stuck compaction.
const LevelAbandonment = 9

// LevelThinTails is the feature level that adds the thin meta tails of evicted segments.
const LevelThinTails = 9

// LevelRestoreFence is the feature level from which a restored cluster fences the original that it
// has declared lost.
const LevelRestoreFence = 9

// LevelDisasters is the feature level that adds recoveries that fence the former members, and the
// record of the steps that remain after a restore or a recovery.
const LevelDisasters = 8

// LevelWrappedKeys is the feature level that adds wrapped signing keys, and Endorsement.End.
const LevelWrappedKeys = 8

// LevelAudits is the feature level that adds auditors' confirmations.
const LevelAudits = 7

// LevelEndorsement is the feature level that adds Recovered.Endorsement.
const LevelEndorsement = 7

// LevelBackupTime is the feature level that adds the file BackupTimeName.
const LevelBackupTime = 7

// LevelStores is the feature level that adds the ownership of stores.
const LevelStores = 6

// LevelProofs is the feature level that adds signing key distribution without TLS, and additions to
// proofs.
const LevelProofs = 5

// LevelRegions is the feature level that adds regions to the membership.
const LevelRegions = 4

// LevelSigned is the feature level that adds signed checkpoints and configurable origins.
const LevelSigned = 3

// LevelKeys is the feature level that adds writes under the reserved prefix, and therefore access keys.
const LevelKeys = 2

// LevelSegmentNames is the feature level from which a segment's object can have a numbered name.
const LevelSegmentNames = 1

// levelRecovered is the feature level required to open a recovered directory.
const levelRecovered = 1

// FormatOf returns the IDENTITY format of a directory that may hold data up to a feature level.
func FormatOf(level uint16) int { return 1 + int(level) }

// Level returns the highest feature level of the data that the directory may hold.
func (r *Record) Level() uint16 { return uint16(r.Format - FormatOf(0)) }
