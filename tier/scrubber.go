package tier

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// The scrubber slowly rereads copies that might otherwise go unread for a long time, and repairs
// corrupt ones from another copy:
//
//	copy           checked against      repaired from
//	derived data   checksums and root   the entries in the same file (package ledger)
//	segment file   checksums and root   a member or the object store (package catchup)
//	meta tail      checksums and root   the object
//	object         recorded SHA-256     the segment's file, here or on another member
//	swept object   the store's listing  a larger object with the same entries (absorbed.go)
//	digest list    its own hash         a scan of the segment (scrubdigests.go)
//
// Each member reads its own files. Only the leader reads objects, so that each is read once. It
// reads objects less often than files, because object reads may cost money. A pass is spread over
// its interval and starts at a random copy, so a node that restarts often reads no more than
// others. Copies in which a read found corruption take priority (scrubsuspect.go).
//
// Corruption must be seen twice before a copy is replaced: a repair rereads the file, and the
// scrubber rereads the object. The scrubber holds a reference to the table it reads, but no lock. A
// concurrent compaction, eviction or fetch is not reported as corruption.

// Scrubber verifies the copies of a node's segments. Step must be called from one goroutine. Pass
// may be called from any.
type Scrubber struct {
	host    *Host
	daemon  *Daemon        // nil without a store
	store   objstore.Store // nil without a store
	log     *slog.Logger
	seed    uint64 // selects where the first passes start
	metrics *scrubMetrics
	jobs    condition.Jobs // see jobs.go

	ctx      context.Context // for Step's work; canceled when the node stops
	cancel   context.CancelFunc
	wake     chan struct{} // capacity 1; wakes the goroutine that calls Step
	passSlot chan struct{} // capacity 1; allows one Pass at a time
	repairMu sync.Mutex    // held during object repair and file eviction; acquired before env.mu and mu

	// The caller of Step owns these fields.
	listAt          time.Time // when the store is next listed
	wasStoreFailing bool      // at the last step

	mu      sync.Mutex      // guards the fields below; never held during store or disk I/O
	limit   quota.Bandwidth // rate limit for Step
	files   schedule
	objects schedule
	// publishedAt is when the published state is next checked, or zero.
	publishedAt time.Time
	// corruptObjects holds the corrupt objects that are not yet repaired, by segment ID.
	corruptObjects map[string]*corruptObject
	// retrying is the segment whose object repair Step is retrying, or "".
	retrying string
	// uploading is the name of the object that a repair is uploading, or "".
	uploading string
	// suspects holds the segments for which a read found corruption in the object or the meta tail.
	// It maps each segment to the time of its check.
	suspects     map[string]time.Time
	checkedUntil map[string]time.Time // earliest recheck of a checked suspect
	// suspectLists holds the digest lists that a download rejected, or whose check must be repeated,
	// by segment ID.
	suspectLists map[string]listSuspect
	// unreadable holds the objects that could not be read, by segment ID. unreadableStreak holds
	// the objects that have failed since the last successful read.
	unreadable       map[string]*backoff
	unreadableStreak failureStreak
	watched          findings
	repairEnded      chan struct{} // closed and replaced when a repair ends
}

// ScrubOptions configures what is scrubbed and how fast.
type ScrubOptions struct {
	Store          objstore.Store // may be nil
	BytesPerSecond int64          // Step's read rate; if not positive, only suspects are read
	// Interval is the minimum duration of a pass over this node's files, and ObjectsInterval is the
	// minimum duration of a pass over the objects. A negative ObjectsInterval disables object
	// passes.
	Interval, ObjectsInterval time.Duration
	Seed                      uint64 // selects where the first passes start
}

// NewScrubber returns a node's scrubber. d is nil if the node has no store.
func NewScrubber(host *Host, d *Daemon, o ScrubOptions) *Scrubber {
	s := &Scrubber{host: host, daemon: d, store: o.Store, log: host.Logger, seed: o.Seed,
		limit: quota.Bandwidth{BytesPerSecond: float64(o.BytesPerSecond)},
		wake:  make(chan struct{}, 1), passSlot: make(chan struct{}, 1), repairEnded: make(chan struct{}),
		files: schedule{interval: o.Interval}, objects: schedule{interval: o.ObjectsInterval},
		corruptObjects: make(map[string]*corruptObject), suspects: make(map[string]time.Time),
		suspectLists: make(map[string]listSuspect),
		checkedUntil: make(map[string]time.Time), unreadable: make(map[string]*backoff), watched: make(findings)}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.metrics = newScrubMetrics(s)
	if d != nil {
		d.scrubber, s.store = s, guardedStore{o.Store, host}
		d.cold.scrubber = s
	}
	return s
}

// ReadsObjects reports whether this node scrubs objects, which requires that it is the leader and
// that its cluster owns the archive.
func (s *Scrubber) ReadsObjects() bool {
	return s.daemon != nil && !s.daemon.fenced.Load() && s.daemon.IsLeader()
}

// Cancel cancels all work in progress. s may be nil.
func (s *Scrubber) Cancel() {
	if s != nil {
		s.cancel()
	}
}

// Close cancels all work and unregisters the metrics. Step must not run during or after it.
func (s *Scrubber) Close() {
	s.Cancel()
	s.metrics.set.Unregister()
}
