package nodeapi

// SealResult is the result of a seal.
type SealResult struct {
	Segments      []string // IDs of the new segments, in sequence order
	SealedThrough uint64   // last sealed sequence number; valid if Any
	Any           bool     // false when the ledger is empty
}

// CompactResult is the result of a compaction.
type CompactResult struct {
	Segments []string // IDs of the new segments, in sequence order
	Merged   int      // number of segments replaced
	Left     int      // number of segments remaining
}

// ScrubResult is the result of one scrub pass.
type ScrubResult struct {
	Segments int    // segments whose local file or meta tail was read
	Objects  int    // objects read
	Bytes    uint64 // bytes read
	Findings []ScrubFinding
	// SkippedObjects counts recorded objects that were not read, because this node is not the
	// leader or has no archive of its cluster.
	SkippedObjects int
}

// A ScrubFinding describes a corrupt copy of a segment or, without a Segment, missing subject keys.
type ScrubFinding struct {
	Segment  string // segment ID
	File     string // local path, or store and object name
	Reason   string
	Offset   int64 // position of the corruption, or 0 if unknown
	Repaired bool
	From     string // source of the repair
}

// Repair sources, as shown in findings and logs. FromMember is followed by node IDs.
const (
	FromStore  = "object store"
	FromLocal  = "local file"
	FromMember = "member "
)
