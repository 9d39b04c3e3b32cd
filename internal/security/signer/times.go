package signer

import (
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/clock"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

const (
	// askEvery is the time between two questions of a member. Its age stays below that, confirmPause and the round trip together.
	askEvery = 200 * time.Millisecond
	// confirmPause is the least time between two confirmations, however many members ask.
	confirmPause = 50 * time.Millisecond
)

// times is the daemon's part in signed times. Package freshness explains them.
type times struct {
	mu      sync.RWMutex // guards tracker, which only Step changes
	tracker clock.FreshnessTracker

	// The rest belongs to whoever calls Step.
	asked     time.Time                       // when this member asked last
	questions map[uint64]clock.FreshnessQuery // that wait for the next confirmation, by member
	began     time.Time                       // of the last confirmation
	current   *confirmation                   // nil while none is under way
	note      string                          // the newest signed time that this member has had as a leader
}

// confirmation is a leader's way to one signed time.
type confirmation struct {
	at        time.Time
	questions map[uint64]clock.FreshnessQuery // all came before at
	outcome   func() (err error, done bool)
}

// SignsTimes says whether a ledger with these members has signed times.
func SignsTimes(m raft.Membership) bool { return m.Level >= identity.LevelRegions && m.HasRegions() }

// takeTime acts on a message of package freshness.
func (d *Daemon) takeTime(from uint64, m *clock.FreshnessMessage) {
	t := &d.times
	if _, ok := d.host.Status().Members.Get(from); !ok {
		return
	}
	switch m.Kind {
	case clock.KindFreshnessQuery:
		if t.questions == nil {
			t.questions = make(map[uint64]clock.FreshnessQuery)
		}
		t.questions[from] = m.FreshnessQuery
	case clock.KindFreshnessResponse:
		t.mu.Lock()
		defer t.mu.Unlock()
		t.tracker.Take(m, d.host.Incarnation())
	case clock.KindSignature:
		verifiers := d.verifiers(d.host.Ledger().Signing())
		had, _ := sign.OpenTime(t.note, verifiers...) // the zero Time is older than any
		if got, err := sign.OpenTime(m.Note, verifiers...); err == nil && (got.At.After(had.At) || had.At.After(d.host.TimeOfDay())) {
			t.note = m.Note
		}
	}
}

func (d *Daemon) sendTime(to uint64, m *clock.FreshnessMessage) {
	if to == d.host.NodeID {
		d.takeTime(to, m)
	} else if to != 0 {
		d.host.Send(to, m.Encode())
	}
}

// stepTimes asks, answers, and takes in the answers that this member has caught up with.
func (d *Daemon) stepTimes(st *raft.Status, now time.Time) {
	t := &d.times
	if now.Sub(t.asked).Abs() >= askEvery {
		t.asked = now
		q := clock.FreshnessQuery{Life: d.host.Incarnation(), Asked: d.host.Reading()}
		d.sendTime(st.Leader, &clock.FreshnessMessage{Kind: clock.KindFreshnessQuery, FreshnessQuery: q})
	}
	d.wakeWithin(askEvery - now.Sub(t.asked))
	if d.leads(st) {
		d.confirm(st, now)
	} else {
		t.questions, t.current = nil, nil
	}
	d.reach(st)
}

func (d *Daemon) wakeWithin(wait time.Duration) {
	if wait = max(wait, time.Millisecond); d.pause == 0 || wait < d.pause {
		d.pause = wait
	}
}

// confirm answers the questions that wait. The time is taken first: a leader that is paused afterwards signs an old time, which is still true.
func (d *Daemon) confirm(st *raft.Status, now time.Time) {
	t := &d.times
	if t.current == nil && len(t.questions) > 0 && now.Sub(t.began).Abs() >= confirmPause {
		t.current = &confirmation{at: d.host.TimeOfDay().Truncate(time.Microsecond), questions: t.questions}
		t.current.outcome = d.host.Confirm(now.Add(d.opts.Patience))
		t.began, t.questions = now, nil
	}
	if c := t.current; c != nil {
		err, done := c.outcome()
		if !done {
			return
		}
		if t.current = nil; err == nil {
			d.tellTime(c, st)
		}
	}
	if len(t.questions) > 0 {
		d.wakeWithin(confirmPause - now.Sub(t.began))
	}
}

func (d *Daemon) tellTime(c *confirmation, st *raft.Status) {
	size, root := d.host.Ledger().Root()
	if note := d.signTime(c.at, tlog.Checkpoint{Size: size, Root: root}); note != "" {
		d.times.note = note
	}
	for _, m := range st.Members.Members {
		if q, ok := c.questions[m.ID]; ok {
			d.sendTime(m.ID, &clock.FreshnessMessage{Kind: clock.KindFreshnessResponse, FreshnessQuery: q, At: c.at, Size: size, Root: root, Note: d.times.note})
		}
	}
}

// signTime signs a time under the ledger's origin. The note is empty where this member cannot sign.
func (d *Daemon) signTime(at time.Time, c tlog.Checkpoint) string {
	state := d.host.Ledger().Signing()
	own, _ := d.signers(state)
	if len(own) == 0 || state.Inherited(d.host.ClusterID) {
		return ""
	}
	c.Origin = state.Origin
	note, err := sign.Time{Checkpoint: c, At: at}.Sign(own...)
	if err != nil {
		d.host.Logger.Error("a time cannot be signed", "error", err)
	}
	return note
}

// reach takes in the newest answer whose entries are applied, and signs it if the leader has not.
func (d *Daemon) reach(st *raft.Status) {
	t, l := &d.times, d.host.Ledger()
	t.mu.Lock()
	m := t.tracker.Next(l.NextSeq())
	t.mu.Unlock()
	if m == nil {
		return
	}
	if root, err := l.RootAt(m.Size); err != nil || root != m.Root {
		return // the state ages, until the next checkpoint shows who has diverged
	}
	state := l.Signing()
	signed, err := sign.OpenTime(m.Note, d.verifiers(state)...)
	if !signed.At.Equal(m.At) {
		if note := d.signTime(m.At, tlog.Checkpoint{Size: m.Size, Root: m.Root}); note != "" {
			d.sendTime(st.Leader, &clock.FreshnessMessage{Kind: clock.KindSignature, Note: note})
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.tracker.Reach(m)
	if err == nil {
		t.tracker.Hold(m, signed, state.Changes)
	}
}
