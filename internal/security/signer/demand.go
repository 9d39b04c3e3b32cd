package signer

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/timeline"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/sign"
)

// waiters tracks the callers that are waiting for a signature. On the leader, this includes callers
// on other members.
type waiters struct {
	arrived atomic.Uint64 // demands since this member last started a round
	writes  atomic.Uint64 // commands of callers that this member has proposed since then
	proven  atomic.Uint64 // those among them whose callers will wait for a signature
	held    atomic.Int64  // proven writes that this member will propose with the current round's checkpoint
	awaited atomic.Int64  // the value of held for which that checkpoint is waiting, or 0

	mu      sync.Mutex
	changed chan struct{} // closed by notify; nil if there are no subscribers
	size    uint64        // tree size that a signed checkpoint must cover
	until   time.Time     // the latest deadline of any waiter
}

// subscribe returns a channel that the next notify closes.
func (w *waiters) subscribe() <-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.changed == nil {
		w.changed = make(chan struct{})
	}
	return w.changed
}

// notify wakes all subscribers.
func (w *waiters) notify() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.changed != nil {
		close(w.changed)
		w.changed = nil
	}
}

func (w *waiters) addDemand(size uint64, until time.Time) {
	w.arrived.Add(1)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.size = max(w.size, size)
	if until.After(w.until) {
		w.until = until
	}
}

// areMostlyWriters reports whether about as many callers wait as have written. It counts commands and
// not entries, or the index rows of a write would pass for the writes of other callers.
func (w *waiters) areMostlyWriters() bool {
	return 2*max(w.arrived.Load(), w.proven.Load()) >= w.writes.Load()
}

// CountWaitingWrites notes that the next caller waits on behalf of up to that many writes, which can
// shorten the interval between rounds.
func (d *Daemon) CountWaitingWrites(writes uint64) { d.waiters.arrived.Add(writes) }

// CountProposed notes that this member has proposed a caller's command. A batch is one command. isProven
// indicates that the caller will wait for a signature.
func (d *Daemon) CountProposed(isProven bool) {
	d.waiters.writes.Add(1)
	if isProven {
		d.waiters.proven.Add(1)
	}
}

// CountHeld notes how many proven writes this member is holding for the next checkpoint.
func (d *Daemon) CountHeld(writes int) {
	d.waiters.held.Store(int64(writes))
	if awaited := d.waiters.awaited.Load(); awaited > 0 && int64(writes) >= awaited {
		d.Wake()
	}
}

// SignSoon requests a checkpoint of all applied entries, and reports whether one is to be expected. None
// is if those entries are signed, or signing is stalled.
func (d *Daemon) SignSoon() bool {
	l, now := d.host.Ledger(), d.host.Now()
	state, size := l.Signing(), l.NextSeq()
	if state == nil || size <= state.Newest.Size || d.currentFault() != nil {
		return false
	}
	d.waiters.addDemand(size, now.Add(d.opts.Timeout))
	d.Wake()
	return true
}

// demandedSize returns the largest tree size that a caller is waiting for, or 0.
func (w *waiters) demandedSize(now time.Time) uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	if now.After(w.until) {
		w.size = 0
	}
	return w.size
}

// Pending is an outstanding request for a signed checkpoint. Poll it with Outcome.
type Pending struct {
	d        *Daemon
	size     uint64
	began    time.Time
	deadline time.Time
	rejected bool
}

// Begin is the non-blocking form of Covering, for manual mode. A zero deadline means none.
func (d *Daemon) Begin(size uint64, deadline time.Time) *Pending {
	now := d.host.Now()
	p := &Pending{d: d, size: size, began: now, deadline: now.Add(d.opts.Timeout)}
	if !deadline.IsZero() && deadline.Before(p.deadline) {
		p.deadline = deadline
	}
	if _, _, done := p.Outcome(); !done {
		d.waiters.addDemand(size, p.deadline)
		d.Wake()
	}
	return p
}

// Outcome returns the result that Covering would return. It is valid only if done is true.
func (p *Pending) Outcome() (signed sign.Signed, err error, done bool) {
	l := p.d.host.Ledger()
	if s := p.d.servableCheckpoint(l.Signing(), p.size); s.Note != "" {
		return s, nil, true
	}
	if size := l.NextSeq(); p.size > size {
		return signed, fmt.Errorf("%w: %d of %d entries", merkle.ErrRange, p.size, size), true
	}
	now, t := p.d.host.Now(), p.d.currentFault()
	waited := now.Sub(p.began) >= p.d.opts.Timeout
	switch {
	case t != nil && (waited || now.Sub(t.since) >= p.d.opts.Timeout):
	case now.Before(p.deadline):
		return signed, nil, false
	case p.d.host.Status().Leader == 0:
		return signed, &nodeapi.Unavailable{Reason: nodeapi.NoLeader, Detail: "timed out waiting for a leader to sign a checkpoint"}, true
	case t == nil:
		t = &fault{reason: reasonLate, detail: "timed out waiting for a signed checkpoint"}
	}
	if !p.rejected {
		p.rejected = true
		if waited { // later callers fail fast
			p.d.recordFault(t.reason, t.detail, p.began)
		}
		p.d.metrics.rejections.WithLabelValues(string(t.reason)).Inc()
	}
	return signed, t.err(), true
}

// servableCheckpoint returns a checkpoint that covers the first size entries and may be served, or
// the zero value. It prefers a cosigned one.
func (d *Daemon) servableCheckpoint(s *sign.State, size uint64) sign.Signed {
	switch {
	case s == nil, size == 0 && s.Inherited(d.host.ClusterID):
	case s.Shown.Note != "" && s.Shown.Size >= size:
		return s.Shown
	case !d.opts.CosignRequired && s.Newest.Size >= size:
		return s.Newest
	}
	return sign.Signed{}
}

// Covering returns a servable signed checkpoint that covers the first size entries. If no such
// checkpoint exists yet, it requests one and waits up to the signing timeout in Options. It fails
// immediately while signing is known to be stalled. With size 0, it also waits until a restored or
// recovered ledger has a signing key that belongs to this cluster.
//
// It returns sign.ErrNoSigner, *nodeapi.Unavailable, or merkle.ErrRange if this node has fewer than
// size entries.
func (d *Daemon) Covering(ctx context.Context, size uint64) (sign.Signed, error) {
	if s := d.servableCheckpoint(d.host.Ledger().Signing(), size); s.Note != "" {
		return s, nil
	}
	defer timeline.Begin(ctx, timeline.Checkpoint).End()
	deadline, _ := ctx.Deadline()
	return d.Begin(size, deadline).wait(ctx)
}

// wait blocks until the outcome is known.
func (p *Pending) wait(ctx context.Context) (sign.Signed, error) {
	d := p.d
	var late <-chan time.Time
	for {
		news := d.waiters.subscribe()
		signed, err, done := p.Outcome()
		if done {
			return signed, err
		}
		if late == nil {
			t := time.NewTimer(max(0, p.deadline.Sub(d.host.Now())) + time.Millisecond)
			defer t.Stop()
			late = t.C
		}
		select {
		case <-news:
		case <-late:
			late = nil
		case <-ctx.Done():
			return sign.Signed{}, &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "timed out waiting for a signed checkpoint"}
		case <-d.host.Done:
			return sign.Signed{}, &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "the node has stopped"}
		}
	}
}

// forwardDemand notifies the leader that a local caller is waiting for a signature.
func (d *Daemon) forwardDemand(state *sign.State, st *raft.Status, now time.Time) bool {
	size := d.waiters.demandedSize(now)
	if size <= state.Newest.Size || st.Leader == 0 || st.Leader == d.host.NodeID {
		d.members.lastDemand = sentDemand{}
		return false
	}
	d.pause = d.host.Heartbeat
	next := sentDemand{leader: st.Leader, size: size, at: now}
	if last := d.members.lastDemand; last.leader == next.leader && last.size == next.size && now.Sub(last.at) < 2*d.host.Heartbeat {
		return false
	}
	d.members.lastDemand = next
	d.host.Send(st.Leader, (&message{kind: KindDemand, size: size}).encode())
	return true
}

// sentDemand is the last demand sent to the leader.
type sentDemand struct {
	leader, size uint64
	at           time.Time
}
