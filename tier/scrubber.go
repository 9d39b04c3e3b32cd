package tier

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// The scrubber reads copies again that may not have been read for long, at a low rate, and has damaged ones repaired from
// another copy:
//
//	copy               checked against                   repaired from
//	a segment's file   its checksums and its root        a member, or the object store (package catchup)
//	a meta tail        its checksums and the root        the object
//	an object          the recorded SHA-256              a file of its segment, here or at another member
//
// Each member reads its own files. Only the leader reads objects, so that each is read once, and it reads them more seldom,
// because reads may cost money. A pass is spread over its interval and begins at a random copy, so a node that restarts often
// reads no more than others. Copies in which reads have met damage come first (scrubsuspect.go).
//
// Damage must be found twice before a copy is replaced: a repair reads the file again, and the scrubber reads the object
// again. The scrubber holds a reference to the table that it reads, and no lock. A segment that is merged, evicted or fetched
// meanwhile is not damage.

// Scrubber reads the copies of a node's segments again. One goroutine calls Step; any may call Pass.
type Scrubber struct {
	host    *Host
	daemon  *Daemon        // nil without a store
	store   objstore.Store // nil without a store
	log     *slog.Logger
	seed    uint64 // decides where the first passes begin
	metrics *scrubMetrics

	ctx      context.Context // of Step's work; ends with the node
	cancel   context.CancelFunc
	wake     chan struct{} // capacity 1, to the goroutine that calls Step
	passSlot chan struct{} // capacity 1: one Pass at a time
	repairMu sync.Mutex    // held while an object is repaired, or a file is evicted; taken before Daemon.mu and mu

	mu      sync.Mutex      // guards everything below; never held while the store or the disk is asked
	limit   quota.Bandwidth // of what Step reads
	files   schedule
	objects schedule
	// damagedObjects are the objects that were found damaged and are not repaired, by segment id.
	damagedObjects map[string]*damagedObject
	// retrying is the segment whose object Step tries to repair again; empty for none.
	retrying string
	// uploading is the name of the object that a repair is putting; empty for none.
	uploading string
	// suspects are the segments in whose objects or meta tails a read has met damage, and when each is to be checked.
	suspects     map[string]time.Time
	checkedUntil map[string]time.Time // until when a suspect that was checked is not checked again
	// unreadable are the objects that could not be read, by segment id, and unreadableStreak those since one was read.
	unreadable       map[string]*backoff
	unreadableStreak failureStreak
	watched          findings
	repairEnded      chan struct{} // closed and replaced when a repair ends
}

// ScrubOptions say what is read again, and how fast.
type ScrubOptions struct {
	Store          objstore.Store // may be nil
	BytesPerSecond int64          // that Step reads; 0 or less: it reads only what is suspected of damage
	// Interval is the least time that a pass over the files of this node takes, and ObjectsInterval that of one over the
	// objects. A negative ObjectsInterval is never.
	Interval, ObjectsInterval time.Duration
	Seed                      uint64 // decides where the first passes begin
}

// NewScrubber returns the scrubber of a node. The daemon is nil when the node has no store.
func NewScrubber(host *Host, d *Daemon, o ScrubOptions) *Scrubber {
	s := &Scrubber{host: host, daemon: d, store: o.Store, log: host.Logger, seed: o.Seed,
		limit: quota.Bandwidth{BytesPerSecond: float64(o.BytesPerSecond)},
		wake:  make(chan struct{}, 1), passSlot: make(chan struct{}, 1), repairEnded: make(chan struct{}),
		files: schedule{interval: o.Interval}, objects: schedule{interval: o.ObjectsInterval},
		damagedObjects: make(map[string]*damagedObject), suspects: make(map[string]time.Time),
		checkedUntil: make(map[string]time.Time), unreadable: make(map[string]*backoff), watched: make(findings)}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.metrics = newScrubMetrics(s)
	if d != nil {
		d.scrubber = s
	}
	return s
}

// ReadsObjects says whether this node reads the objects again: it is the leader, and the archive is its cluster's.
func (s *Scrubber) ReadsObjects() bool {
	return s.daemon != nil && !s.daemon.fenced.Load() && s.daemon.Leads()
}

// Cancel cancels all work under way. The scrubber may be nil.
func (s *Scrubber) Cancel() {
	if s != nil {
		s.cancel()
	}
}

// Close cancels all work and unregisters the metrics. No step may run any more.
func (s *Scrubber) Close() {
	s.Cancel()
	s.metrics.set.Unregister()
}
