package nodeapi

import (
	"time"

	"github.com/scribe-ledger/scribe/tier/objstore"
)

// TierResult is the result of one tiering pass.
type TierResult struct {
	Uploaded      []string // IDs of the uploaded segments, in sequence order
	UploadedBytes uint64
	Evicted       []string // IDs of the segments whose local files were removed
	EvictedBytes  uint64
	Published     uint64 // tree size of the newest archive publication, or 0
	Waiting       int    // segments not yet uploaded
}

// TierStatus is a node's view of its cold tier.
type TierStatus struct {
	Store   string    // name of the object store
	Report  string    // one-line preflight result; empty until the preflight has run
	Usable  bool      // the preflight passed and the store belongs to this ledger
	Problem string    // why uploads, evictions or reads are failing, if they are
	Code    Condition // the code of Problem

	// The segments that are eligible for upload, and how long the oldest has been eligible.
	Waiting      int
	WaitingBytes uint64
	WaitingAge   time.Duration

	LocalBytes, ColdBytes       uint64
	LocalSegments, ColdSegments int

	Published   uint64    // tree size of the newest archive publication known to this node
	PublishedAt time.Time // when it was published or discovered; zero if none is known
	// Lag is the age of the oldest write that the archive lacks. Only the leader reports it.
	Lag time.Duration
}

// A TierError reports why the cold tier is unavailable. It matches objstore.ErrUnavailable.
type TierError struct {
	Problem string
	Err     error // the underlying error, if it occurred on this node
}

func (e *TierError) Error() string { return "the cold tier is unavailable: " + e.Problem }

// Unwrap returns the underlying error.
func (e *TierError) Unwrap() error { return e.Err }

// Is makes every TierError match objstore.ErrUnavailable.
func (e *TierError) Is(target error) bool { return target == objstore.ErrUnavailable }
