package signer

import (
	"errors"
	"time"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// answer tells the leader the root that it has asked for, once this node has applied as much. What the leader may ask besides, whether
// there is a key to begin with, only a member can say that has applied an entry of the leader's term: it knows of the ledger's keys.
func (d *Daemon) answer(now time.Time) bool {
	q := d.asked
	l := d.host.Ledger()
	if q.kind == 0 || q.size > l.NextSeq() || d.host.AppliedTerm() < q.term {
		return false
	}
	d.asked = mail{}
	has, err := d.flags(l.Signing(), now)
	reply := message{kind: KindRoot, term: q.term, size: q.size, flags: has}
	if err == nil {
		reply.root, err = l.RootAt(q.size)
	}
	if err != nil { // the leader goes on without this node
		d.host.Logger.Warn("this node cannot tell what a checkpoint takes that is to be signed", "entries", q.size, "error", err)
		return true
	}
	d.host.Send(q.from, reply.encode())
	return true
}

// flags say what this node has to sign with.
func (d *Daemon) flags(state *sign.State, now time.Time) (f flags, err error) {
	if state == nil || state.Inherited(d.host.ClusterID) {
		c, _, err := d.change(state)
		if c != nil || err == nil && d.makeSuccessor(state, now) {
			f = begins
		}
		return f, err
	}
	own, all := d.signers(state)
	if len(own) > 0 {
		f |= hasKey
	}
	if all {
		f |= hasKeys
	}
	return f, nil
}

// signFor signs for a member that lacks a key. The leader says that a quorum has the same root as it and this node have; of entries
// that a signed checkpoint covers, no quorum need be asked again.
func (d *Daemon) signFor(m *mail, now time.Time) {
	l, st := d.host.Ledger(), d.host.Status()
	state := l.Signing()
	own, _ := d.signers(state)
	if len(own) == 0 || state.Inherited(d.host.ClusterID) {
		return
	}
	c := tlog.Checkpoint{Origin: state.Origin, Size: m.size}
	var err error
	switch {
	case m.size > 0 && m.size <= state.Newest.Size:
		c, err = d.prefix(state, m.size)
	case m.size == 0, m.from == st.Leader && m.term == st.Term:
		c.Root, err = l.RootAt(m.size)
	default:
		return
	}
	switch {
	case errors.Is(err, merkle.ErrRange):
		return // this node lags, and is asked again
	case err != nil || c.Root != m.root:
		d.host.Logger.Error("this node does not sign what another one asks for: it has another root", "from", m.from,
			"entries", m.size, "root", m.root, "own_root", c.Root, "error", err)
		return
	}
	note, err := sign.Checkpoint(&c, own...)
	if err != nil {
		d.host.Logger.Error("a checkpoint cannot be signed", "error", err)
		return
	}
	d.metrics.signatures.Inc()
	d.host.Send(m.from, (&message{kind: KindNote, size: c.Size, root: c.Root, note: note}).encode())
	d.giveKeys(m.from, own, now)
}
