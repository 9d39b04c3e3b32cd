package signer

import (
	"errors"
	"time"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// replyWithRoot answers the leader's pending root request once this node has applied enough
// entries. The reply also reports whether this node has an initial key. It is therefore delayed
// until an entry of the leader's term is applied, because only then is the ledger's key state
// current.
func (d *Daemon) replyWithRoot(now time.Time) bool {
	q := d.rootRequest
	l := d.host.Ledger()
	if q.kind == 0 || q.size > l.NextSeq() || d.host.AppliedTerm() < q.term {
		return false
	}
	d.rootRequest = envelope{}
	has, err := d.localKeyFlags(l.Signing(), now)
	reply := message{kind: KindRoot, term: q.term, size: q.size, flags: has}
	if err == nil {
		reply.root, err = l.RootAt(q.size)
	}
	if err != nil { // the leader proceeds without this node
		d.host.Logger.Warn("cannot compute root for checkpoint", "entries", q.size, "error", err)
		return true
	}
	d.host.Send(q.from, reply.encode())
	return true
}

// localKeyFlags reports which signing keys this node holds.
func (d *Daemon) localKeyFlags(state *sign.State, now time.Time) (f flags, err error) {
	if state == nil || state.Inherited(d.host.ClusterID) {
		if d.needsLockedKey(state) {
			return hasLockedKey, nil
		}
		c, _, err := d.initialKeyChange(state)
		if c != nil || (err == nil && d.makeSuccessor(state, now)) {
			f = hasInitialKey
		}
		return f, err
	}
	own, all := d.localSigners(state)
	if len(own) > 0 {
		f |= hasKey
	}
	if all {
		f |= hasAllKeys
	}
	return f, nil
}

// signFor signs a checkpoint for a member that lacks a key. A request from the leader asserts that
// a quorum agrees on the root, which must also match the local root. A prefix of an already signed
// checkpoint needs no new quorum.
func (d *Daemon) signFor(m *envelope, now time.Time) {
	l, st := d.host.Ledger(), d.host.Status()
	state := l.Signing()
	own, _ := d.localSigners(state)
	if len(own) == 0 || state.Inherited(d.host.ClusterID) {
		return
	}
	c := tlog.Checkpoint{Origin: state.Origin, Size: m.size}
	var err error
	switch {
	case m.size > 0 && m.size <= state.Newest.Size:
		c, err = d.prefixCheckpoint(state, m.size)
	case m.size == 0, m.from == st.Leader && m.term == st.Term:
		c.Root, err = l.RootAt(m.size)
	default:
		return
	}
	switch {
	case errors.Is(err, merkle.ErrRange):
		return // this node is lagging; the request will be retried
	case err != nil || c.Root != m.root:
		d.host.Logger.Error("rejected signing request: local root differs", "from", m.from,
			"entries", m.size, "root", m.root, "own_root", c.Root, "error", err)
		return
	}
	note, err := sign.Checkpoint(&c, own...)
	if err != nil {
		d.host.Logger.Error("cannot sign checkpoint", "error", err)
		return
	}
	d.metrics.signatures.Inc()
	d.host.Send(m.from, (&message{kind: KindNote, size: c.Size, root: c.Root, note: note}).encode())
	d.sendKeys(m.from, own, now)
}
