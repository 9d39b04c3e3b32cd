package nodeapi

import (
	"time"

	"github.com/scribe-ledger/scribe/tier/objstore"
)

// TierResult says what a round of tiering did.
type TierResult struct {
	Uploaded      []string // ids of the segments that got their objects, in seq order
	UploadedBytes uint64
	Evicted       []string // ids of the segments whose files went here
	EvictedBytes  uint64
	Published     uint64 // size of the tree of the newest published state of the archive; 0: none
	Waiting       int    // segments that have no object yet
}

// TierStatus is a node's view of its cold tier.
type TierStatus struct {
	Store   string    // its name
	Report  string    // what the preflight found, in one line; empty before
	Usable  bool      // the preflight went well, and the store is this ledger's
	Problem string    // why nothing is uploaded or evicted now, or read from the store; empty when all is well
	Code    Condition // the code of Problem

	// The segments without objects that are old enough to be uploaded, and how long the oldest has been that.
	Waiting      int
	WaitingBytes uint64
	WaitingAge   time.Duration

	LocalBytes, ColdBytes       uint64
	LocalSegments, ColdSegments int

	Published   uint64    // size of the tree of the newest published state of the archive, as far as this node knows
	PublishedAt time.Time // when it was published, or found; zero when none is known
}

// TierError says why the cold tier is not used at present. It matches objstore.ErrUnavailable.
type TierError struct {
	Problem string
	Err     error // the cause, where it is one of this node's
}

func (e *TierError) Error() string { return "the cold tier is not used at present: " + e.Problem }

// Unwrap is the cause.
func (e *TierError) Unwrap() error { return e.Err }

// Is makes every TierError match objstore.ErrUnavailable.
func (e *TierError) Is(target error) bool { return target == objstore.ErrUnavailable }
