package catchup

import (
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/raft"
)

const (
	// fetchWindow is how many requests to one source are under way at a time, and fetchSegments how many segments.
	fetchWindow   = 4
	fetchSegments = 4
	// readDiscount is how many bytes read from this member's files count as one that is fetched. Reading is cheaper for all that
	// share the machine: nothing is sent, written or synced.
	readDiscount = 8
	// maxDamagedCopies is how often a segment may arrive damaged before the fetcher asks for the manifest again.
	maxDamagedCopies = 3
	// maxFetchInbox bounds the answers that wait. Fewer requests are under way at a time, so only repeated answers and ones that
	// nobody asked for can fill it.
	maxFetchInbox = 256
)

// Goal is what a member is to fetch: a snapshot as of Index or later.
type Goal struct {
	From  uint64 // the member that offers it, and is asked for the manifest first
	Index uint64
	Peers []uint64 // the other members, by ascending id
	// Relayed says that From is this member's relay, which may still be fetching the snapshot, or an earlier one.
	Relayed bool

	repair bool // the snapshot is this member's own, and a damaged segment of it is to be replaced
	beyond bool // the snapshot must have an entry that this member cannot apply (Options.Stuck)
}

// Copier fetches snapshots and segments from other members, and serves this member's own to them.
type Copier struct {
	opts    Options
	server  server
	metrics *metrics
	// To the goroutines that call FetchStep and ServeStep; capacity 1.
	fetchWoken, serveWoken chan struct{}

	mailbox // between the fetcher and other goroutines

	// The fields below belong to the fetcher, the goroutine that calls FetchStep.

	phase        phase
	current      Goal
	fromAfar     bool            // the current goal is a snapshot of a member in another region
	nextID       uint64          // of requests
	requests     []*pieceRequest // under way, oldest first
	sources      []*source
	manifest     manifestCopy
	staging      *ledger.Staging
	segments     []*segmentCopy    // that are missing, by ascending seq
	fetched      uint64            // bytes of segments that arrived
	origins      map[string]string // where the segments of a repair came from, by id
	repairing    string            // id of the segment that is being repaired, or was last
	rate         quota.Bandwidth   // of what is fetched, and read from files
	retryAt      time.Time         // when the fetcher goes on after a failure
	storeRetryAt time.Time         // when the object store is asked again after a failure
}

// mailbox is what the fetcher shares with other goroutines.
type mailbox struct {
	mu    sync.Mutex // guards all fields
	goal  *Goal      // the newest one that the fetcher has not begun; may be nil
	inbox []bulkAnswer

	withdrawn bool // the goal that the fetcher has begun is of no use any more
	share     share

	// staged is a snapshot that has arrived whole, and stagedAs its place in the log. handed says that the raft core was told
	// of it, and claimed that the core goes on from it. Then it is installed; otherwise it is closed.
	staged          *ledger.Staging
	stagedAs        raft.Snapshot
	handed, claimed bool
	installedIndex  uint64 // of the last snapshot that was installed

	progress string // of the fetcher, for the status
	// damaged are the segments of this member whose files or objects are to be repaired, and what is wrong with each. The map is
	// replaced and never changed.
	damaged map[string]string
	// reporting are the repaired segments that Options.Repaired is being told of.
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

// SetGoal sets what to fetch next: a leader wants this member to install a snapshot, or the member has lost its own state.
// The raft loop calls it, or the node before that loop runs.
func (s *Copier) SetGoal(g Goal) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.staged != nil && s.handed && !s.claimed {
		// The core offers another snapshot, so it no longer wants this one.
		s.handed = false
		s.staged.Close()
		s.staged = nil
	}
	s.goal = &g
	wake(s.fetchWoken)
}

// Close releases all that is staged or served. No step may run any more.
func (s *Copier) Close() {
	s.reset()
	s.server.close()
	if s.staged != nil {
		s.staged.Close()
		s.staged = nil
	}
	s.metrics.set.Unregister()
}

// Receive takes a bulk frame of another member, without blocking. Malformed frames, and those that there is no room for, are
// dropped and counted.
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
	room := len(s.inbox) < maxFetchInbox
	if room {
		s.inbox = append(s.inbox, bulkAnswer{from, f})
	}
	s.mu.Unlock()
	if !room {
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
