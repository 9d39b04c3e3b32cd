package nodeapi

// SealResult says what a seal did.
type SealResult struct {
	Segments      []string // ids of the segments made, in seq order
	SealedThrough uint64   // last sealed seq; valid when Any
	Any           bool     // false when the ledger is empty
}

// CompactResult says what a compaction did.
type CompactResult struct {
	Segments []string // ids of the segments made, in seq order
	Merged   int      // segments that they took the place of
	Left     int      // segments that there are now
}

// ScrubResult says what a pass of the scrubber has read and found.
type ScrubResult struct {
	Segments int    // of which this node's file, or meta tail, was read
	Objects  int    // that were read
	Bytes    uint64 // that were read
	Findings []ScrubFinding
	// SkippedObjects are recorded, and not for this node to read: it does not lead, or has no archive of its cluster.
	SkippedObjects int
}

// ScrubFinding is a damaged copy of a segment.
type ScrubFinding struct {
	Segment  string // its id
	File     string // the path, or the object with its store's name
	Reason   string
	Offset   int64 // where in the file; 0 when that is not known
	Repaired bool
	From     string // where the good copy came from
}

// What findings and logs say of where a good copy came from. Behind FromMember stand ids.
const (
	FromStore  = "object store"
	FromLocal  = "local file"
	FromMember = "member "
)
