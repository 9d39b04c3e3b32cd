package identity

// Level is the feature level of this binary. It determines which peer messages and directory
// contents the binary can read. Each level includes the previous ones
// (docs/reference/format/levels.md).
const Level = 12

// Floor is the lowest feature level at which this binary serves. It opens a directory of any lower
// level, but replicates to no binary below the floor, and its leader raises the cluster to it.
const Floor = 10

// FloorRemedies names the two ways for a cluster to reach Floor. Continuing node by node is not one:
// the second upgraded member would raise the level, and leave the older members behind.
const FloorRemedies = "either start the former release again, upgrade every member to 0.9.0 and run scribe upgrade confirm, " +
	"or stop all members and start them under this release"

// These levels add fields to IDENTITY. A directory below the floor can get those fields from an
// offline command or from another member's call. Its format then rises no further than the fields
// require, so that its former release can still open it.
const (
	levelRecovered = 1 // Record.Recovered
	// LevelRegions adds failovers, with their promises and fences.
	LevelRegions = 4
	// LevelElectorates adds Record.Electorates, Record.Returned, Record.VoidClusters and
	// Failover.Instances.
	LevelElectorates = 5
	// LevelEndorsement adds Recovered.Endorsement.
	LevelEndorsement = 7
	// LevelDisasters adds recoveries that fence the former members, and Endorsement.End.
	LevelDisasters = 8
	// LevelRestoreFence adds restores that fence the original.
	LevelRestoreFence = 9
)

// FormatOf returns the IDENTITY format of a directory that may hold data up to a feature level.
func FormatOf(level uint16) int { return 1 + int(level) }

// Level returns the highest feature level of the data that the directory may hold.
func (r *Record) Level() uint16 { return uint16(r.Format - FormatOf(0)) }
