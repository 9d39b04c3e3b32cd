package node

import (
	"context"
	"encoding/json"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/raft"
)

const (
	// filtersQuery asks a member for the result of ledger.FilterRoots in JSON.
	filtersQuery = "filters"
	// filterWait limits the wait of a proof for an attempt, and of an attempt for the voters' roots.
	filterWait = time.Second
	// filterTimeout limits the rest of an attempt.
	filterTimeout = 10 * time.Second
	// minFilterBackoff and maxFilterBackoff bound the pause after an attempt without progress.
	minFilterBackoff, maxFilterBackoff = 50 * time.Millisecond, 10 * time.Second
)

// errIdleSinceBackup keeps reads from appending to a ledger whose backup is complete. A client that
// had seen a later entry would reject the restored ledger.
var errIdleSinceBackup = errors.New("nothing has been written since the last backup")

// RecordFilters records the key filters that are ready, so that state proofs can use them. Call it
// before each proof. It costs two atomic loads if there is nothing to record, and otherwise waits at
// most a second. A proof does without the filters that remain unrecorded. With Options.Manual it
// records nothing.
func (n *Node) RecordFilters(ctx context.Context) {
	if !n.ledger.WantFilters() || n.opts.Manual {
		return
	}
	done := n.filterRecorder.startAttempt()
	if done == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, filterWait)
	defer cancel()
	select {
	case <-done:
	case <-ctx.Done():
	}
}

// filterRoots returns the result of a filtersQuery.
func (n *Node) filterRoots() []byte {
	n.ledger.WantFilters()
	b, _ := json.Marshal(n.ledger.FilterRoots()) // it has only strings and arrays
	return b
}

// filterRecorder appends the filter records on which a majority of voters agrees. Any member may do
// so. It is safe for concurrent use.
type filterRecorder struct {
	opts      *Options
	ledger    *ledger.Ledger
	status    *atomic.Pointer[raft.Status]
	space     *diskSpace
	health    *health
	queries   *queryExchange
	submitter *submitter
	metrics   *metrics

	mu      sync.Mutex
	attempt chan struct{} // closed when the attempt in flight ends; nil without one; guarded by mu
	began   time.Time     // of the last attempt; guarded by mu
	backoff time.Duration // 0 unless the last attempt failed; guarded by mu
	retryAt time.Time     // guarded by mu
}

// startAttempt starts an attempt, unless one is in flight or has failed recently. It returns a channel
// that is closed when the attempt ends, or nil if a proof should not wait.
func (r *filterRecorder) startAttempt() <-chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	if r.attempt == nil && !now.Before(r.retryAt) {
		r.attempt, r.began = make(chan struct{}), now
		go func() { r.finishAttempt(r.recordFilters()) }()
	}
	if r.backoff > 0 || now.Sub(r.began) > filterWait {
		return nil
	}
	return r.attempt
}

func (r *filterRecorder) finishAttempt(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err == nil {
		r.backoff = 0
	} else {
		r.backoff = min(max(2*r.backoff, minFilterBackoff), maxFilterBackoff)
		r.opts.Logger.Debug("cannot record key filters yet", "error", err, "retry_in", r.backoff)
	}
	r.retryAt = time.Now().Add(r.backoff)
	close(r.attempt)
	r.attempt = nil
}

// recordFilters makes one attempt. The node does not wait for it, because it only reads the ledger and
// submits a write, as a client does.
func (r *filterRecorder) recordFilters() error {
	unrecorded, _, err := r.ledger.UnrecordedFilters()
	if len(unrecorded) == 0 {
		return err
	}
	if r.ledger.IsIdleSinceCapture() {
		return errIdleSinceBackup
	}
	if r.space.low.Load() || !r.health.isReady() {
		return errors.New("this node does not accept writes")
	}
	ctx, cancel := context.WithTimeout(context.Background(), filterTimeout)
	defer cancel()
	roots := r.collectRoots(ctx, unrecorded)
	// Recent lookups keep the apply loops from searching evicted segments.
	if err := r.submitter.barrier(ctx); err != nil {
		return err
	}
	_, err = r.submitter.submitFresh(ctx, func() (*proposal, error) { return r.prepareRecords(roots) })
	if _, isDuplicate := errors.AsType[*ledger.NotFoundError](err); err != nil && !isDuplicate && err != errNoFiltersLeft {
		return err
	}
	if err := r.submitter.barrier(ctx); err != nil {
		return err
	}
	_, _, err = r.ledger.UnrecordedFilters()
	return err
}

var errNoFiltersLeft = errors.New("node: all filters are recorded")

// prepareRecords returns the proposal that records the agreed filters. It disputes those for which the
// majority has another root.
func (r *filterRecorder) prepareRecords(roots memberRoots) (*proposal, error) {
	unrecorded, size, err := r.ledger.UnrecordedFilters()
	if len(unrecorded) == 0 && err == nil {
		return nil, errNoFiltersLeft
	}
	if r.ledger.IsIdleSinceCapture() { // the barrier may have revealed a backup
		return nil, errIdleSinceBackup
	}
	var agreed []stateproof.FilterRecord
	for _, f := range unrecorded {
		switch root, ok := roots.majorityRoot(r.status.Load().Members, f.Segment.ID()); {
		case ok && root != f.Root:
			r.metrics.filterMismatches.Inc()
			r.opts.Logger.Error("the key filter of a segment differs from the majority's; rebuilding it",
				"segment", f.Segment.ID(), "root", f.Root, "majority", root)
			r.ledger.DisputeFilter(f)
		case ok && len(agreed) < ledger.MaxBatchOps:
			agreed = append(agreed, f)
		}
	}
	if len(agreed) == 0 {
		return nil, errors.Join(errors.New("no majority of voters has the same filter"), err)
	}
	data, rows, err := r.ledger.EncodeFilterRecords(agreed, size)
	return &proposal{data: data, rows: rows, done: make(chan outcome, 1)}, err
}

// memberRoots holds the filter roots that members have reported, by member and segment ID.
type memberRoots map[uint64]map[string]merkle.Hash

// majorityRoot returns the root that a majority of voters has reported for a segment, if any.
func (m memberRoots) majorityRoot(members raft.Membership, segment string) (merkle.Hash, bool) {
	for _, candidate := range m {
		root, ok := candidate[segment]
		votes := make(map[uint64]bool)
		for id, roots := range m {
			votes[id] = roots[segment] == root
		}
		if ok && members.Tally(votes) == raft.VoteWon {
			return root, true
		}
	}
	return merkle.Hash{}, false
}

// collectRoots queries the voters until there is a majority for each of the filters' segments, or all
// have responded or timed out.
func (r *filterRecorder) collectRoots(ctx context.Context, filters []stateproof.FilterRecord) memberRoots {
	ctx, cancel := context.WithTimeout(ctx, filterWait)
	defer cancel()
	type report struct {
		member uint64
		roots  map[string]merkle.Hash
	}
	status := r.status.Load()
	reports, pending := make(chan report, len(status.Members.Members)), 0
	for _, id := range otherMembers(status, r.opts.NodeID) {
		if !status.Members.IsVoter(id) {
			continue
		}
		pending++
		go func() {
			var roots map[string]merkle.Hash
			if b, err := r.queries.sendQuery(ctx, id, filtersQuery); err != nil || json.Unmarshal(b, &roots) != nil {
				roots = nil
			}
			reports <- report{id, roots}
		}()
	}
	all := memberRoots{r.opts.NodeID: r.ledger.FilterRoots()}
	for _, f := range filters {
		for ; pending > 0; pending-- {
			if _, ok := all.majorityRoot(status.Members, f.Segment.ID()); ok {
				break
			}
			next := <-reports
			all[next.member] = next.roots
		}
	}
	return all
}
