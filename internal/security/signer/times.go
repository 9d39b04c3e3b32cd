package signer

import (
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/clock"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

const (
	// freshnessQueryInterval is the time between a member's queries. Its staleness stays below the
	// sum of this interval, minConfirmInterval and the round trip.
	freshnessQueryInterval = 200 * time.Millisecond
	// minConfirmInterval is the minimum time between confirmations, regardless of the number of
	// queries.
	minConfirmInterval = 50 * time.Millisecond
)

// times is the daemon's state for signed timestamps. Package clock describes the protocol.
type times struct {
	mu      sync.RWMutex // guards tracker, which only Step modifies
	tracker clock.FreshnessTracker

	// The remaining fields are owned by the goroutine that calls Step.
	asked   time.Time                       // when this member last sent a query
	queries map[uint64]clock.FreshnessQuery // awaiting the next confirmation, by member
	began   time.Time                       // when the last confirmation started
	current *confirmation                   // nil if none is in flight
	// the newest signed timestamp that this member obtained as leader
	note string
}

// A confirmation is the leader's read barrier for one signed timestamp.
type confirmation struct {
	at      time.Time
	queries map[uint64]clock.FreshnessQuery // all received before at
	outcome func() (err error, done bool)
}

// SignsTimes reports whether a ledger with membership m uses signed timestamps.
func SignsTimes(m raft.Membership) bool { return m.HasRegions() }

// handleFreshness handles a freshness message.
func (d *Daemon) handleFreshness(from uint64, m *clock.FreshnessMessage) {
	t := &d.times
	if _, ok := d.host.Status().Members.Get(from); !ok {
		return
	}
	switch m.Kind {
	case clock.KindFreshnessQuery:
		if t.queries == nil {
			t.queries = make(map[uint64]clock.FreshnessQuery)
		}
		t.queries[from] = m.FreshnessQuery
	case clock.KindFreshnessResponse:
		t.mu.Lock()
		defer t.mu.Unlock()
		t.tracker.AddResponse(m, d.host.Incarnation())
	case clock.KindSignature:
		verifiers := d.activeVerifiers(d.host.Ledger().Signing())
		had, _ := sign.OpenTime(t.note, verifiers...) // on error, the zero Time is older than any other
		if got, err := sign.OpenTime(m.Note, verifiers...); err == nil && (got.At.After(had.At) || had.At.After(d.host.TimeOfDay())) {
			t.note = m.Note
		}
	}
}

func (d *Daemon) sendFreshness(to uint64, m *clock.FreshnessMessage) {
	if to == d.host.NodeID {
		d.handleFreshness(to, m)
	} else if to != 0 {
		d.host.Send(to, m.Encode())
	}
}

// stepTimes sends and answers freshness queries, and adopts responses that this member has caught
// up with.
func (d *Daemon) stepTimes(st *raft.Status, now time.Time) {
	t := &d.times
	if now.Sub(t.asked).Abs() >= freshnessQueryInterval {
		t.asked = now
		q := clock.FreshnessQuery{Incarnation: d.host.Incarnation(), Asked: d.host.Reading()}
		d.sendFreshness(st.Leader, &clock.FreshnessMessage{Kind: clock.KindFreshnessQuery, FreshnessQuery: q})
	}
	d.wakeWithin(freshnessQueryInterval - now.Sub(t.asked))
	if d.isReadyLeader(st) {
		d.confirmTime(st, now)
	} else {
		t.queries, t.current = nil, nil
	}
	d.adoptFreshness(st)
}

func (d *Daemon) wakeWithin(wait time.Duration) {
	if wait = max(wait, time.Millisecond); d.pause == 0 || wait < d.pause {
		d.pause = wait
	}
}

// confirmTime answers the pending queries. It reads the time before starting the read barrier, so a
// leader that is paused afterwards signs an old timestamp, which is still true.
func (d *Daemon) confirmTime(st *raft.Status, now time.Time) {
	t := &d.times
	if t.current == nil && len(t.queries) > 0 && now.Sub(t.began).Abs() >= minConfirmInterval {
		t.current = &confirmation{at: d.host.TimeOfDay().Truncate(time.Microsecond), queries: t.queries}
		t.current.outcome = d.host.Confirm(now.Add(d.opts.Timeout))
		t.began, t.queries = now, nil
	}
	if c := t.current; c != nil {
		err, done := c.outcome()
		if !done {
			return
		}
		t.current = nil
		if err == nil {
			d.sendConfirmedTime(c, st)
		}
	}
	if len(t.queries) > 0 {
		d.wakeWithin(minConfirmInterval - now.Sub(t.began))
	}
}

func (d *Daemon) sendConfirmedTime(c *confirmation, st *raft.Status) {
	size, root := d.host.Ledger().Root()
	if note := d.signTime(c.at, tlog.Checkpoint{Size: size, Root: root}); note != "" {
		d.times.note = note
	}
	for _, m := range st.Members.Members {
		if q, ok := c.queries[m.ID]; ok {
			d.sendFreshness(m.ID, &clock.FreshnessMessage{Kind: clock.KindFreshnessResponse, FreshnessQuery: q, At: c.at, Size: size, Root: root, Note: d.times.note})
		}
	}
}

// signTime signs a timestamp under the ledger's origin. It returns "" if this member cannot sign.
func (d *Daemon) signTime(at time.Time, c tlog.Checkpoint) string {
	own := d.SigningKeys()
	if len(own) == 0 {
		return ""
	}
	c.Origin = own[0].Origin()
	note, err := sign.Time{Checkpoint: c, At: at}.Sign(own...)
	if err != nil {
		d.host.Logger.Error("cannot sign timestamp", "error", err)
	}
	return note
}

// adoptFreshness adopts the newest response whose entries this member has applied. If the leader
// did not sign the response's timestamp, this member signs it.
func (d *Daemon) adoptFreshness(st *raft.Status) {
	t, l := &d.times, d.host.Ledger()
	t.mu.Lock()
	m := t.tracker.Next(l.NextSeq())
	t.mu.Unlock()
	if m == nil {
		return
	}
	if root, err := l.RootAt(m.Size); err != nil || root != m.Root {
		return // staleness grows until the next round reveals which member diverged
	}
	state := l.Signing()
	signed, err := sign.OpenTime(m.Note, d.activeVerifiers(state)...)
	if !signed.At.Equal(m.At) {
		if note := d.signTime(m.At, tlog.Checkpoint{Size: m.Size, Root: m.Root}); note != "" {
			d.sendFreshness(st.Leader, &clock.FreshnessMessage{Kind: clock.KindSignature, Note: note})
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.tracker.MarkReached(m)
	if err == nil {
		t.tracker.StoreNote(m, signed, state.Changes)
	}
}
