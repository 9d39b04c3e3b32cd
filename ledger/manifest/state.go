package manifest

import "github.com/scribe-ledger/scribe/merkle"

// State is the replicated state at a seal point: everything that the ledger needs other than the
// segment files. It is immutable once shared, and edits return a new State.
type State struct {
	Version   uint64 // incremented by each edit
	ClusterID string
	SealPoint
	TreeSize uint64    // entries in Segments
	Segments []Segment // contiguous from seq 0, sorted
	Settings []Setting // sorted by name; names are unique
}

// A SealPoint is the state machine's state when the last recorded segment was sealed. Log replay
// starts after AppliedIndex.
type SealPoint struct {
	AppliedIndex uint64 // Raft index of the seal command
	AppliedTerm  uint64
	LastTime     int64  // microseconds since the epoch; lower bound for the next entry's timestamp
	Frontier     []byte // marshaled tlog frontier of TreeSize leaves
	// Recorded lists the segments that the log had recorded at the seal point, contiguous from seq 0.
	// It omits segments whose record follows the seal point. State.Segments may be compacted
	// further than Recorded, or less far.
	Recorded []Recorded
	// Merges lists, in ascending order, the compactions that were decided but not recorded at the
	// seal point. Each spans two or more segments of Recorded.
	Merges      []Range
	Members     []byte // Raft membership, opaque
	Idempotency []byte // idempotency window, opaque
	Access      []byte // access key table, opaque; empty if the ledger is unprotected
}

// Recorded is a segment as recorded in the log.
type Recorded struct {
	FirstSeq, LastSeq uint64
	Root              merkle.Hash
	Object            Object // set once the log has recorded an object
}

// A Range is an inclusive range of seqs.
type Range struct{ FirstSeq, LastSeq uint64 }

// RecordedThrough returns the number of entries in the recorded segments.
func (p *SealPoint) RecordedThrough() uint64 {
	if n := len(p.Recorded); n > 0 {
		return p.Recorded[n-1].LastSeq + 1
	}
	return 0
}

// A Segment describes a sealed segment and its location.
type Segment struct {
	FirstSeq, LastSeq   uint64
	Entries, Bytes      uint64
	Root                merkle.Hash
	MinKey, MaxKey      []byte // nil if it contains only segment records
	FirstTime, LastTime int64
	// Tier is the segment's location on the member that wrote the state. The presence of the file
	// takes precedence, because a crash during an eviction or fetch can leave Tier out of date.
	Tier   Tier
	Object Object // the verified copy in the object store, if there is one
}

// A Tier is the location of a segment.
type Tier uint8

const (
	// Local means that the segment has a local file and no object.
	Local Tier = 0
	// Both means that the segment has a local file and an object.
	Both Tier = 1
	// Cold means that the segment has an object, and only its metadata tail is local.
	Cold Tier = 2
)

// Setting is one replicated setting.
type Setting struct{ Name, Value string }

// String returns the tier's name in the API.
func (t Tier) String() string {
	switch t {
	case Local:
		return "local"
	case Both:
		return "both"
	case Cold:
		return "cold"
	}
	return "unknown"
}
