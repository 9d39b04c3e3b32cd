package signer

import (
	"cmp"
	"time"

	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/sign"
)

// roll is what this node knows of the others.
type roll struct {
	known map[uint64]answer    // what each has to sign with, as it has told this leader
	given map[uint64]time.Time // when each was given the keys last
	told  told
	asked time.Time // when those who lack a key were asked last
}

type answer struct {
	term uint64 // of this leader
	flags
}

// takeRoot takes what a member has told this leader.
func (d *Daemon) takeRoot(m *mail, now time.Time) {
	st := d.host.Status()
	if !d.leads(st) || m.term != st.Term {
		return
	}
	d.members.known[m.from] = answer{m.term, m.flags}
	if r := d.round; r != nil && r.c.Size == m.size {
		r.roots[m.from] = m.root
	}
	state := d.host.Ledger().Signing()
	if own, _ := d.signers(state); len(own) > 0 && m.flags&hasKeys == 0 && !state.Inherited(d.host.ClusterID) {
		d.giveKeys(m.from, own, now)
	}
}

// has returns what a member has told in this term; false if it has told nothing.
func (r *roll) has(id uint64, term uint64) (flags, bool) {
	a, ok := r.known[id]
	return a.flags, ok && a.term == term
}

// alone says whether no other member can sign: each has said that it has no key, or is not there.
func (d *Daemon) alone(st *raft.Status) bool {
	for _, p := range st.Peers {
		if has, told := d.members.has(p.ID, st.Term); p.Active && (!told || has&hasKey != 0) {
			return false
		}
	}
	return true
}

// spreadEvery is the time between two questions to members that lack a key.
const spreadEvery = 10 * time.Second

// spread asks members of whom it is not known that they have all keys, so that they are given them (takeRoot) while no entries come.
func (d *Daemon) spread(state *sign.State, st *raft.Status, now time.Time) (asked bool) {
	if own, _ := d.signers(state); len(own) == 0 || len(st.Members.Members) == 1 {
		return false
	}
	if d.pause = cmp.Or(d.pause, spreadEvery); now.Sub(d.members.asked) < spreadEvery {
		return false
	}
	d.members.asked = now
	for _, p := range st.Peers {
		if has, _ := d.members.has(p.ID, st.Term); p.Active && has&hasKeys == 0 {
			d.host.Send(p.ID, (&message{kind: KindAsk, term: st.Term}).encode())
			asked = true
		}
	}
	return asked
}
