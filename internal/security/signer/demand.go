package signer

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/sign"
)

// waiting is what callers want, on this node or on one that has told this leader so.
type waiting struct {
	mu      sync.Mutex
	changed chan struct{} // closed with the next news; nil while nobody waits for any
	size    uint64        // entries that a signed checkpoint is to cover
	until   time.Time     // when nobody waits for that any more
}

// news returns a channel that is closed when there is something new to look at.
func (w *waiting) news() <-chan struct{} {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.changed == nil {
		w.changed = make(chan struct{})
	}
	return w.changed
}

// tell has everybody look again.
func (w *waiting) tell() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.changed != nil {
		close(w.changed)
		w.changed = nil
	}
}

func (w *waiting) demand(size uint64, until time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.size = max(w.size, size)
	if until.After(w.until) {
		w.until = until
	}
}

// demanded returns the size that somebody waits for now; 0 for nobody.
func (w *waiting) demanded(now time.Time) uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	if now.After(w.until) {
		w.size = 0
	}
	return w.size
}

// Pending is a demand for a signed checkpoint, whose outcome is asked for later.
type Pending struct {
	d        *Daemon
	size     uint64
	began    time.Time
	deadline time.Time
	refused  bool
}

// Begin is Covering without the wait, for the owner of a node in manual mode. A zero deadline is none.
func (d *Daemon) Begin(size uint64, deadline time.Time) *Pending {
	now := d.host.Now()
	p := &Pending{d: d, size: size, began: now, deadline: now.Add(d.opts.Patience)}
	if !deadline.IsZero() && deadline.Before(p.deadline) {
		p.deadline = deadline
	}
	if _, _, done := p.Outcome(); !done {
		d.waiting.demand(size, p.deadline)
		d.Wake()
	}
	return p
}

// Outcome says what Covering would have returned, once done.
func (p *Pending) Outcome() (signed sign.Signed, err error, done bool) {
	l := p.d.host.Ledger()
	if s := p.d.visible(l.Signing(), p.size); s.Note != "" {
		return s, nil, true
	}
	if size := l.NextSeq(); p.size > size {
		return signed, fmt.Errorf("%w: %d of %d entries", merkle.ErrRange, p.size, size), true
	}
	now, t := p.d.host.Now(), p.d.troubled()
	waited := now.Sub(p.began) >= p.d.opts.Patience
	switch {
	case t != nil && (waited || now.Sub(t.since) >= p.d.opts.Patience):
	case now.Before(p.deadline):
		return signed, nil, false
	case p.d.host.Status().Leader == 0:
		return signed, &nodeapi.Unavailable{Reason: nodeapi.NoLeader, Detail: "no leader was found in time to have a checkpoint signed"}, true
	case t == nil:
		t = &trouble{reason: reasonLate, detail: "no signed checkpoint came in time"}
	}
	if !p.refused {
		if p.refused = true; waited { // others need not
			p.d.fail(t.reason, t.detail, p.began)
		}
		p.d.metrics.refusals.WithLabelValues(string(t.reason)).Inc()
	}
	return signed, t.err(), true
}

// visible returns a checkpoint that callers may be shown, and that covers the first size entries; the zero one for none. If it can be, it
// is one that witnesses have signed, too.
func (d *Daemon) visible(s *sign.State, size uint64) sign.Signed {
	switch {
	case s == nil:
	case s.Shown.Note != "" && s.Shown.Size >= size:
		return s.Shown
	case !d.opts.CosignRequired && s.Newest.Size >= size:
		return s.Newest
	}
	return sign.Signed{}
}

// Covering returns the newest signed checkpoint that is shown, once it covers the ledger's first size entries. If need be it has one
// signed, and waits for that no longer than Options.Patience; while nobody can sign it does not wait at all.
//
// Errors: sign.ErrNoSigner, merkle.ErrRange when this node has fewer entries, *nodeapi.Unavailable.
func (d *Daemon) Covering(ctx context.Context, size uint64) (sign.Signed, error) {
	if s := d.visible(d.host.Ledger().Signing(), size); s.Note != "" {
		return s, nil
	}
	deadline, _ := ctx.Deadline()
	return d.Begin(size, deadline).wait(ctx)
}

// wait waits for the outcome.
func (p *Pending) wait(ctx context.Context) (sign.Signed, error) {
	d := p.d
	var late <-chan time.Time
	for {
		news := d.waiting.news()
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
			return sign.Signed{}, &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "no checkpoint was signed in time"}
		case <-d.host.Done:
			return sign.Signed{}, &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "the node has ended"}
		}
	}
}

// demand tells the leader that somebody here waits.
func (d *Daemon) demand(state *sign.State, st *raft.Status, now time.Time) bool {
	size := d.waiting.demanded(now)
	if size <= state.Newest.Size || st.Leader == 0 || st.Leader == d.host.NodeID {
		d.members.told = told{}
		return false
	}
	d.pause = d.host.Heartbeat
	next := told{leader: st.Leader, size: size, at: now}
	if last := d.members.told; last.leader == next.leader && last.size == next.size && now.Sub(last.at) < 2*d.host.Heartbeat {
		return false
	}
	d.members.told = next
	d.host.Send(st.Leader, (&message{kind: KindDemand, size: size}).encode())
	return true
}

// told is the last demand that the leader was told of.
type told struct {
	leader, size uint64
	at           time.Time
}
