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

// A round is the leader's attempt to produce one signed checkpoint.
type round struct {
	term             uint64
	changes          uint64 // number of key changes; identifies the keys that must sign
	c                tlog.Checkpoint
	began            time.Time
	rootsRequestedAt time.Time // when missing roots were last requested
	roots            map[uint64]merkle.Hash
	agreed           bool
	note             string    // the note with the signatures so far, or ""
	signRequestedAt  time.Time // when signatures were last requested from peers; zero if never
	proposed         bool      // the note was proposed to the log

	writes   uint64        // the proven writes that it covers, or 0 if it covers a plain one too
	signedAt time.Time     // when the note had its signatures; zero until then
	held     time.Duration // how long the note has waited since then
}

// advanceRound advances the current round, or starts one if it is time to. A round collects the
// members' roots at one size, then the signatures, and then proposes the signed checkpoint.
func (d *Daemon) advanceRound(state *sign.State, st *raft.Status, now time.Time) (worked bool) {
	r := d.round
	if r != nil && r.proposed && isCovered(state, r.c.Size) {
		d.pacer.recordRound(now.Sub(r.began) - r.held)
	}
	// A round is obsolete once its term has ended, other keys must sign, or its entries are signed.
	if r != nil && (r.term != st.Term || r.changes != state.Changes || isCovered(state, r.c.Size)) {
		r, d.round = nil, nil
	}
	// A round proposes only once, so a lost proposal would otherwise stall signing for the rest of
	// the term.
	if r != nil && now.Sub(r.began) > d.opts.Timeout {
		why, detail := r.stallReason()
		d.recordFault(why, detail, r.began)
		r, d.round = nil, nil
	}

	if r == nil {
		if !d.shouldStartRound(state, now) {
			return d.distributeKeys(state, st, now)
		}
		if r = d.newRound(state, st, now); r == nil {
			// The keys have changed since state was read. The next step starts with the new ones.
			return true
		}
		d.round, worked = r, true
	}

	d.pause = d.host.Heartbeat / 2
	// The checkpoint is not signed until a quorum has the same root. Otherwise a leader that has
	// diverged would sign a history that the cluster does not have.
	if !r.agreed {
		worked = d.requestRoots(r, st, now) || worked
		r.agreed = d.checkQuorumRoot(r, st)
		if !r.agreed {
			return worked
		}
		d.pacer.recordRoots(now.Sub(r.began))
		worked = true
	}

	if !r.proposed {
		return d.collectSignatures(r, state, st, now) || worked
	}
	return worked
}

// isCovered reports whether a signed checkpoint covers the first size entries. The empty tree is
// signed too, so that a new ledger has a checkpoint to serve.
func isCovered(state *sign.State, size uint64) bool {
	return state.Newest.Size >= size && (size > 0 || state.Shown.Note != "")
}

// shouldStartRound reports whether to start a round now. If it is too early, it schedules a wakeup.
func (d *Daemon) shouldStartRound(state *sign.State, now time.Time) bool {
	size := d.host.Ledger().NextSeq()
	if isCovered(state, size) {
		return false
	}
	wait := d.opts.Interval
	if d.waiters.demandedSize(now) > state.Newest.Size {
		if d.opts.Unpaced {
			return true
		}
		wait = d.demandInterval()
	}
	wait -= now.Sub(d.lastRound)
	if wait > 0 && !d.lastRound.IsZero() {
		d.pause = wait
		return false
	}
	return true
}

// demandInterval returns the minimum time between rounds while callers are waiting.
func (d *Daemon) demandInterval() time.Duration {
	proven := d.waiters.proven.Load()
	switch {
	case d.waiters.areMostlyWriters() && proven > 0:
		return 0
	case d.waiters.areMostlyWriters():
		return readRoundInterval
	case proven > 0:
		return d.pacer.intervalAmongPlainWrites()
	default:
		// A round costs a log entry, so a few readers must not slow down many writers.
		return maxRoundInterval
	}
}

// newRound starts a round. It returns nil if the keys have changed since state was read.
func (d *Daemon) newRound(state *sign.State, st *raft.Status, now time.Time) *round {
	r := &round{term: st.Term, changes: state.Changes, began: now, c: tlog.Checkpoint{Origin: state.Origin}, roots: make(map[uint64]merkle.Hash)}
	d.lastRound = now
	d.waiters.arrived.Store(0)
	writes, proven := d.waiters.writes.Swap(0), d.waiters.proven.Swap(0)
	d.pacer.recordWrites(proven)
	if proven >= writes {
		r.writes = proven
	}

	r.c.Size, r.c.Root = d.host.Ledger().Root()
	if d.host.Ledger().Signing().Changes != r.changes {
		return nil // the root may cover the key change, so the new key must sign it
	}
	r.roots[d.host.NodeID] = r.c.Root
	return r
}

// requestRoots requests each member's root, and periodically retries those that have not responded.
func (d *Daemon) requestRoots(r *round, st *raft.Status, now time.Time) (asked bool) {
	if !r.rootsRequestedAt.IsZero() && now.Sub(r.rootsRequestedAt) < 2*d.host.Heartbeat {
		return false
	}
	r.rootsRequestedAt = now
	for _, m := range st.Members.Members {
		if _, answered := r.roots[m.ID]; !answered {
			d.host.Send(m.ID, (&message{kind: KindAsk, term: r.term, size: r.c.Size}).encode())
			asked = true
		}
	}
	return asked
}

// checkQuorumRoot reports whether a quorum of voters has the leader's root. If a quorum has a
// different root, the leader has diverged and the node is stopped.
func (d *Daemon) checkQuorumRoot(r *round, st *raft.Status) bool {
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
				Detail: fmt.Sprintf("a quorum has root %v, but this node has root %v", root, r.c.Root)})
			return false
		}
	}
	return false
}

// collectSignatures signs the agreed checkpoint, or requests signatures from the key holders, and
// then proposes the note. If several keys are active, it waits briefly for signatures by the keys
// that other members hold.
func (d *Daemon) collectSignatures(r *round, state *sign.State, st *raft.Status, now time.Time) bool {
	own, all := d.localSigners(state)
	if len(own) > 0 && r.note == "" {
		note, err := sign.Checkpoint(&r.c, own...)
		if err != nil {
			d.host.Logger.Error("cannot sign checkpoint", "error", err)
			return false
		}
		d.metrics.signatures.Inc()
		r.note = note
	}
	if r.note == "" && d.hasNoPeerSigner(st) {
		why, detail := r.stallReason()
		d.recordFault(why, detail, r.began)
		d.round = nil
		return false
	}
	if !all && !isSignedByAll(r.note, d.activeVerifiers(state)) {
		if r.signRequestedAt.IsZero() || (now.Sub(r.signRequestedAt) >= 2*d.host.Heartbeat && r.note == "") {
			r.signRequestedAt = now
			return d.requestSignatures(r, st)
		}
		if r.note == "" || now.Sub(r.signRequestedAt) < 2*d.host.Heartbeat {
			return false
		}
	}

	if d.awaitsWriters(r, now) {
		return false
	}

	// Every history extends the empty tree, so witnesses have nothing to check. A client that proves its
	// writes sends none until that checkpoint is published.
	needsWitnesses := d.opts.Cosign != nil && r.c.Size > 0
	data, err := command.EncodeSigned(command.Signed{Shown: !needsWitnesses, Note: r.note})
	if err != nil {
		d.host.Logger.Error("cannot encode signed checkpoint", "error", err)
		return false
	}
	r.proposed = true
	d.waiters.held.Store(0)
	if err := d.host.Propose(data); err != nil {
		d.host.Logger.Warn("cannot propose signed checkpoint; retrying in the next round", "entries", r.c.Size, "error", err)
	}
	return true
}

// awaitsWriters reports whether a signed checkpoint must wait for more writes to share its sync. If so,
// it schedules a wakeup. See pacer.
func (d *Daemon) awaitsWriters(r *round, now time.Time) bool {
	if r.signedAt.IsZero() {
		r.signedAt = now
	}
	r.held = now.Sub(r.signedAt)

	// The number is published before held is read, so that CountHeld cannot miss the wakeup.
	group, limit := d.pacer.hold(r.writes)
	d.waiters.awaited.Store(group)

	// A write that the leader has proposed since the round began has taken the held ones with it.
	hasMissedSync := d.waiters.writes.Load() > 0
	if d.opts.Unpaced || hasMissedSync || d.waiters.held.Load() >= group || r.held >= limit {
		d.waiters.awaited.Store(0)
		return false
	}
	d.pause = limit - r.held
	return true
}

// requestSignatures asks the other members to sign. Only key holders respond.
func (d *Daemon) requestSignatures(r *round, st *raft.Status) (some bool) {
	for _, m := range st.Members.Members {
		if m.ID != d.host.NodeID {
			some = d.host.Send(m.ID, (&message{kind: KindOrder, term: r.term, size: r.c.Size, root: r.c.Root}).encode()) || some
		}
	}
	return some
}

// handleNote handles a signed note from another member, for the current round or the archive.
func (d *Daemon) handleNote(m *envelope) {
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
		d.host.Logger.Warn("signed note from peer does not match the request", "from", m.from, "entries", m.size, "error", err)
		return
	}
	if r := d.round; r != nil && r.c == c && !r.proposed {
		r.note = withSignatures(r.note, m.note)
	}
	d.past.storeNote(c.Size, m.note)
	if isSignedByAll(m.note, verifiers[:1]) {
		d.lastHolder.Store(&keyHolder{m.from, d.host.Now()})
	}
	d.waiters.notify()
}

// stallReason describes the step at which the round is stalled.
func (r *round) stallReason() (reason, string) {
	switch {
	case !r.agreed:
		return reasonNoQuorum, "too few members have reported their roots"
	case r.note == "":
		return reasonNoSigner, "no reachable member has the signing key; start a member that has it, or replace the key"
	}
	return reasonLate, "timed out committing a signed checkpoint"
}
