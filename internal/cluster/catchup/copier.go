package catchup

import (
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/raft"
)

const (
	// fetchWindow limits the requests in flight to one source, and fetchSegments the segments
	// fetched concurrently.
	fetchWindow   = 4
	fetchSegments = 4
	// readDiscount is the number of locally read bytes that are charged to the rate limit as one
	// fetched byte. Reading is cheaper for the machine because nothing is sent, written or synced.
	readDiscount = 8
	// maxCorruptCopies is the number of times a segment may arrive corrupt before the fetcher
	// requests the manifest again.
	maxCorruptCopies = 3
	// maxFetchInbox limits the queued responses. It exceeds the number of requests in flight, so
	// only duplicate or unsolicited responses can fill the queue.
	maxFetchInbox = 256
)

// A Goal specifies the snapshot to fetch: one at Index or later.
type Goal struct {
	From  uint64 // the member that offered it, and the first to be asked for the manifest
	Index uint64
	Peers []uint64 // the other members, by ascending ID
	// Relayed indicates that From is this member's relay, which may still be fetching this snapshot
	// or an earlier one.
	Relayed bool

	repair bool // repair a corrupt segment of this member's own snapshot
	beyond bool // the snapshot must include an entry that this member cannot apply (Options.Stuck)
}

// A Copier fetches snapshots and segments from other members and serves this member's snapshots and
// segments to other members.
type Copier struct {
	opts    Options
	server  server
	metrics *metrics
	// Wakeups for the goroutines that call FetchStep and ServeStep, each with capacity 1.
	fetchWoken, serveWoken chan struct{}

	mailbox // state shared between the fetcher and other goroutines

	// The fields below belong to the fetcher, the goroutine that calls FetchStep.

	phase        phase
	current      Goal
	crossRegion  bool            // the current goal's snapshot is in another region
	nextID       uint64          // last request ID used
	requests     []*chunkRequest // in flight, oldest first
	sources      []*source
	manifest     manifestCopy
	staging      *ledger.Staging
	segments     []*segmentCopy    // missing segments, in seq order
	fetched      uint64            // segment bytes received
	origins      map[string]string // source of each repaired segment, by ID
	repairing    string            // ID of the segment being repaired, or the last one
	rate         quota.Bandwidth   // limits fetching and local reads
	retryAt      time.Time         // when the fetcher resumes after a failure
	storeRetryAt time.Time         // when to retry the object store after a failure
}

// A mailbox is the state that the fetcher shares with other goroutines.
type mailbox struct {
	mu    sync.Mutex // guards all fields
	goal  *Goal      // the newest goal not yet started; may be nil
	inbox []bulkResponse

	withdrawn bool // the current goal has been canceled
	share     share

	// staged is a complete snapshot, and stagedAs its log position. handed is set once it has been
	// passed to the Raft core, and claimed once the core has accepted it. A claimed snapshot is
	// installed, and any other is closed.
	staged          *ledger.Staging
	stagedAs        raft.Snapshot
	handed, claimed bool
	installedIndex  uint64 // index of the last installed snapshot

	progress string // the fetcher's progress, for status reports
	// damaged maps each segment whose file or object needs repair to a description of the problem.
	// The map is copied on write.
	damaged map[string]string
	// reporting holds the repaired segments for which Options.Repaired is being called.
	reporting map[string]bool
}

// manifestCopy is a manifest that is being fetched.
type manifestCopy struct {
	from       *source
	index, sum uint64
	total      uint64
	data       []byte
}

// New returns a Copier that has nothing to fetch.
func New(o Options) *Copier {
	o = o.withDefaults()
	s := &Copier{opts: o, fetchWoken: make(chan struct{}, 1), serveWoken: make(chan struct{}, 1),
		nextID: o.FirstRequest, rate: rateOf(&o)}
	s.metrics = newMetrics(s)
	s.server = server{opts: &s.opts, metrics: s.metrics, shareWith: s.shareWith, rate: rateOf(&o)}
	return s
}

// SetGoal sets the next snapshot to fetch, either because the leader has offered one or because the
// member has lost its state. The Raft loop calls SetGoal. The node may also call it before that
// loop starts.
func (s *Copier) SetGoal(g Goal) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.staged != nil && s.handed && !s.claimed {
		// The core has been offered another snapshot and no longer needs the staged one.
		s.handed = false
		s.staged.Close()
		s.staged = nil
	}
	s.goal = &g
	wake(s.fetchWoken)
}

// Close releases all staged and served snapshots. No step may run during or after it.
func (s *Copier) Close() {
	s.reset()
	s.server.close()
	if s.staged != nil {
		s.staged.Close()
		s.staged = nil
	}
	s.metrics.set.Unregister()
}

// Receive handles a bulk frame from another member without blocking. It drops and counts malformed
// frames and those that overflow a queue.
func (s *Copier) Receive(from uint64, payload []byte) {
	f, err := parseBulk(payload)
	if err != nil {
		s.metrics.dropped.WithLabelValues("malformed").Inc()
		return
	}
	if f.kind == bulkManifestRequest || f.kind == bulkChunkRequest {
		if !s.server.enqueue(from, f) {
			s.metrics.dropped.WithLabelValues("too many requests").Inc()
		}
		wake(s.serveWoken)
		return
	}
	s.mu.Lock()
	hasSpace := len(s.inbox) < maxFetchInbox
	if hasSpace {
		s.inbox = append(s.inbox, bulkResponse{from, f})
	}
	s.mu.Unlock()
	if !hasSpace {
		s.metrics.dropped.WithLabelValues("too many answers").Inc()
	}
	wake(s.fetchWoken)
}

func wake(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
