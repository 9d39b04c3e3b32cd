package signer

import (
	"cmp"
	"time"

	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/sign"
)

// peerState tracks the other members' keys and the requests sent to them.
type peerState struct {
	known      map[uint64]keyReport // the keys that each member reported to this leader
	keysSentAt map[uint64]time.Time // when keys were last sent to each member
	lastDemand sentDemand
	polledAt   time.Time // when members that lack a key were last polled
}

type keyReport struct {
	term uint64 // the term in which the report was made
	flags
}

// handleRoot handles a member's response to a root request.
func (d *Daemon) handleRoot(m *envelope, now time.Time) {
	if m.flags&hasLockedKey != 0 {
		d.wrapping.lockedPeer = keyHolder{m.from, now}
	}
	st := d.host.Status()
	if !d.isReadyLeader(st) || m.term != st.Term {
		return
	}
	d.members.known[m.from] = keyReport{m.term, m.flags}
	if r := d.round; r != nil && r.c.Size == m.size {
		r.roots[m.from] = m.root
	}
	state := d.host.Ledger().Signing()
	if own, _ := d.localSigners(state); len(own) > 0 && m.flags&hasAllKeys == 0 && !state.Inherited(d.host.ClusterID) {
		d.sendKeys(m.from, own, now)
	}
}

// reportedFlags returns the flags that a member reported in term, and whether it reported any.
func (r *peerState) reportedFlags(id uint64, term uint64) (flags, bool) {
	a, ok := r.known[id]
	return a.flags, ok && a.term == term
}

// hasNoPeerSigner reports whether every other member is inactive or has reported that it has no
// key.
func (d *Daemon) hasNoPeerSigner(st *raft.Status) bool {
	for _, p := range st.Peers {
		if has, told := d.members.reportedFlags(p.ID, st.Term); p.Active && (!told || has&hasKey != 0) {
			return false
		}
	}
	return true
}

// keyPollInterval is the time between polls of members that lack a key.
const keyPollInterval = 10 * time.Second

// distributeKeys polls members that may lack a key, so that handleRoot sends them the keys even
// while the ledger is idle.
func (d *Daemon) distributeKeys(state *sign.State, st *raft.Status, now time.Time) (asked bool) {
	if own, _ := d.localSigners(state); len(own) == 0 || len(st.Members.Members) == 1 {
		return false
	}
	d.pause = cmp.Or(d.pause, keyPollInterval)
	if now.Sub(d.members.polledAt) < keyPollInterval {
		return false
	}
	d.members.polledAt = now
	for _, p := range st.Peers {
		if has, _ := d.members.reportedFlags(p.ID, st.Term); p.Active && has&hasAllKeys == 0 {
			d.host.Send(p.ID, (&message{kind: KindAsk, term: st.Term}).encode())
			asked = true
		}
	}
	return asked
}
