package signer

import (
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// round is a leader's way to one signed checkpoint.
type round struct {
	term     uint64
	changes  uint64 // of the keys that are to sign
	c        tlog.Checkpoint
	began    time.Time
	asked    time.Time // when those who have not answered were asked last
	roots    map[uint64]merkle.Hash
	agreed   bool
	note     string    // with the signatures that there are; empty: none
	ordered  time.Time // when the members were last asked to sign; zero while this node can
	proposed bool      // the log is to have it
}

// demandPause is the least time between two rounds, however many callers wait.
const demandPause = 10 * time.Millisecond

// lead has a checkpoint signed, if it is time to.
func (d *Daemon) lead(state *sign.State, st *raft.Status, now time.Time) (worked bool) {
	r := d.round
	if r != nil && (r.term != st.Term || r.changes != state.Changes || covers(state, r.c.Size)) {
		r, d.round = nil, nil
	}
	if r != nil && now.Sub(r.began) > d.opts.Patience {
		why, detail := r.problem()
		d.fail(why, detail, r.began)
		r, d.round = nil, nil
	}
	if r == nil {
		if !d.due(state, now) {
			return d.spread(state, st, now)
		}
		if r = d.newRound(state, st, now); r == nil {
			return true
		}
		d.round, worked = r, true
	}
	d.pause = d.host.Heartbeat / 2
	if !r.agreed {
		worked = d.askRoots(r, st, now) || worked
		if r.agreed = d.agree(r, st); !r.agreed {
			return worked
		}
		worked = true
	}
	if !r.proposed {
		return d.gather(r, state, st, now) || worked
	}
	return worked
}

// covers says whether a signed checkpoint covers the first size entries. There is one of no entries, so that a new ledger has one to show.
func covers(state *sign.State, size uint64) bool {
	return state.Newest.Size >= size && (size > 0 || state.Shown.Note != "")
}

// due says whether a round is to begin, and has the daemon sleep until one is.
func (d *Daemon) due(state *sign.State, now time.Time) bool {
	size := d.host.Ledger().NextSeq()
	if covers(state, size) || size == 0 && d.opts.Cosign != nil {
		return false
	}
	wait := d.opts.Interval
	if d.waiting.demanded(now) > state.Newest.Size {
		wait = demandPause
	}
	if wait -= now.Sub(d.lastRound); wait > 0 && !d.lastRound.IsZero() {
		d.pause = wait
		return false
	}
	return true
}

// newRound begins a round; nil when the keys have changed since state.
func (d *Daemon) newRound(state *sign.State, st *raft.Status, now time.Time) *round {
	d.lastRound = now
	r := &round{term: st.Term, changes: state.Changes, began: now, c: tlog.Checkpoint{Origin: state.Origin}, roots: make(map[uint64]merkle.Hash)}
	r.c.Size, r.c.Root = d.host.Ledger().Root()
	if d.host.Ledger().Signing().Changes != r.changes {
		return nil // the root may cover the change, which the new key has to sign
	}
	r.roots[d.host.NodeID] = r.c.Root
	return r
}

// askRoots asks the members for their roots, and those who have not answered again after a while.
func (d *Daemon) askRoots(r *round, st *raft.Status, now time.Time) (asked bool) {
	if !r.asked.IsZero() && now.Sub(r.asked) < 2*d.host.Heartbeat {
		return false
	}
	r.asked = now
	for _, m := range st.Members.Members {
		if _, answered := r.roots[m.ID]; !answered {
			d.host.Send(m.ID, (&message{kind: KindAsk, term: r.term, size: r.c.Size}).encode())
			asked = true
		}
	}
	return asked
}

// agree says whether a quorum of voters has this leader's root. If one has another root, it is this leader that has diverged.
func (d *Daemon) agree(r *round, st *raft.Status) bool {
	has := func(root merkle.Hash) bool {
		return st.Members.QuorumIndex(func(id uint64) uint64 {
			if said, ok := r.roots[id]; ok && said == root {
				return 1
			}
			return 0
		}) == 1
	}
	if has(r.c.Root) {
		return true
	}
	for _, m := range st.Members.Members {
		if root, ok := r.roots[m.ID]; ok && root != r.c.Root && has(root) {
			d.host.Fail(&ledger.DivergedError{What: fmt.Sprintf("the ledger's first %d entries", r.c.Size),
				Detail: fmt.Sprintf("a quorum has root %v, own root %v", root, r.c.Root)})
			return false
		}
	}
	return false
}

// gather signs what is agreed on, or has members do it that have the keys, and then wants it in the log. Where several keys sign, it
// waits a little for those of other members.
func (d *Daemon) gather(r *round, state *sign.State, st *raft.Status, now time.Time) bool {
	own, all := d.signers(state)
	if len(own) > 0 && r.note == "" {
		note, err := sign.Checkpoint(&r.c, own...)
		if err != nil {
			d.host.Logger.Error("a checkpoint cannot be signed", "error", err)
			return false
		}
		d.metrics.signatures.Inc()
		r.note = note
	}
	if r.note == "" && d.alone(st) {
		why, detail := r.problem()
		d.fail(why, detail, r.began)
		d.round = nil
		return false
	}
	if !all && !signedByAll(r.note, d.verifiers(state)) {
		if r.ordered.IsZero() || now.Sub(r.ordered) >= 2*d.host.Heartbeat && r.note == "" {
			r.ordered = now
			return d.orderRound(r, st)
		}
		if r.note == "" || now.Sub(r.ordered) < 2*d.host.Heartbeat {
			return false
		}
	}
	data, err := command.EncodeSigned(command.Signed{Shown: d.opts.Cosign == nil, Note: r.note})
	if err != nil {
		d.host.Logger.Error("a signed checkpoint cannot be written", "error", err)
		return false
	}
	r.proposed = true
	if err := d.host.Propose(data); err != nil {
		d.host.Logger.Warn("a signed checkpoint could not be proposed; the next one follows", "entries", r.c.Size, "error", err)
	}
	return true
}

// orderRound has the other members sign. Only those answer that have a key.
func (d *Daemon) orderRound(r *round, st *raft.Status) (some bool) {
	for _, m := range st.Members.Members {
		if m.ID != d.host.NodeID {
			some = d.host.Send(m.ID, (&message{kind: KindOrder, term: r.term, size: r.c.Size, root: r.c.Root}).encode()) || some
		}
	}
	return some
}

// takeNote takes what another member has signed, for the round or for the archive.
func (d *Daemon) takeNote(m *mail) {
	state := d.host.Ledger().Signing()
	if state == nil {
		return
	}
	var verifiers []string
	for _, k := range state.Keys {
		verifiers = append(verifiers, k.Verifier)
	}
	c, err := sign.Open(m.note, verifiers...)
	if err != nil || c.Size != m.size || c.Root != m.root || c.Origin != state.Origin {
		d.host.Logger.Warn("what another member has signed is not what was asked for", "from", m.from, "entries", m.size, "error", err)
		return
	}
	if r := d.round; r != nil && r.c == c && !r.proposed {
		r.note = withSignatures(r.note, m.note)
	}
	d.past.keep(c.Size, m.note)
	if signedByAll(m.note, verifiers[:1]) {
		d.showed.Store(&showing{m.from, d.host.Now()})
	}
	d.waiting.tell()
}

// problem says what a round was waiting for.
func (r *round) problem() (reason, string) {
	switch {
	case !r.agreed:
		return reasonNoQuorum, "too few members have told what they have"
	case r.note == "":
		return reasonNoSigner, "no member within reach has the ledger's key; start one that has, or give a new key"
	}
	return reasonLate, "the log did not take a signed checkpoint in time"
}
