package signer

import (
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/sign"
)

// A ledger needs a signing key that belongs to the current cluster. A new ledger needs its first
// key. A restored or recovered ledger needs a new key, because it may have lost signed entries. A
// member that holds a suitable key proposes it. The key may come from an operator, or the node may
// have stored it and stopped before it was committed. The leader polls the other members and
// generates a key if no member has one. The first key in the log wins; later proposals are ignored.

const (
	// silentMemberTimeout is how long the leader waits for unresponsive members before it generates
	// a key.
	silentMemberTimeout = 5 * time.Second
	// keyHolderTimeout is how long the leader waits for a member with a key to propose it.
	keyHolderTimeout = 15 * time.Second
	// proposeRetryInterval is the time between proposals of a key.
	proposeRetryInterval = 2 * time.Second
)

// initialKeyState tracks this node's progress in establishing the ledger's initial key.
type initialKeyState struct {
	term        uint64
	since       time.Time // when this node started to wait for another member's key in term
	asked       time.Time
	proposed    time.Time
	originCheck originCheck

	isUseRecorded bool // see recordLastCheckpointUse
}

// establishKey advances the process of giving the ledger a key that belongs to this cluster.
func (d *Daemon) establishKey(state *sign.State, st *raft.Status, now time.Time) (worked bool) {
	d.round = nil
	b := &d.initialKey
	if st.Leader == 0 || d.host.AppliedTerm() != st.Term {
		return false // a committed key may not be applied yet
	}
	if d.needsLockedKey(state) {
		// This node has a wrapped key that decides the outcome, but no master key has opened it
		// yet. No member should generate a key in its place.
		d.announceLockedKey(st, now)
		d.recordFault(reasonNoKey, d.lockedInitialKeyReason(), now)
		return false
	}

	// Any member proposes a suitable key that it already has.
	c, key, err := d.initialKeyChange(state)
	if err != nil {
		d.recordFault(reasonNoKey, "cannot check the configured last checkpoint: "+err.Error(), now)
		return false
	}
	if c != nil {
		if now.Sub(b.proposed) < proposeRetryInterval {
			// The previous proposal may still commit. Without this wait, each step would add a
			// duplicate to the log.
			return false
		}
		b.proposed = now
		d.proposeKeyChange(c, key, d.endorsingKeys(state, c))
		return true
	}

	// This node has no such key, so one may have to be generated.
	if st.Role != raft.Leader {
		return d.makeKeyForLeader(state, st, now)
	}
	// After a failover, a leader that has the former key can endorse the new one itself, and skips
	// the waits below.
	if d.makeSuccessor(state, now) {
		return true
	}

	// The timeouts below count from the start of the wait in this term.
	if b.term != st.Term {
		b.term, b.since, b.asked = st.Term, now, time.Time{}
	}
	// A peer has a key that can endorse the new one, but cannot open it yet. A key generated here
	// would lack that endorsement, and clients could not follow the change.
	if d.awaitsLockedPeer(state, now) {
		d.recordFault(reasonNoKey, d.whyNotGenerate(state, now), now)
		// The poll must continue, because after a failover it is what prompts a follower with the
		// former key to generate the new one.
		return d.pollForKeys(st, now)
	}

	// A generated key could win against one that an operator has given to another member, so the
	// leader first asks the members. The waits are bounded, so that a member which is down cannot
	// prevent signing.
	silent, other := false, false
	for _, m := range st.Members.Members {
		if m.ID != d.host.NodeID {
			has, told := d.members.reportedFlags(m.ID, st.Term)
			silent, other = silent || !told, other || has&hasInitialKey != 0
		}
	}
	waited := now.Sub(b.since)
	// If the ledger has inherited a key, a silent member may have a suitable one, and be busy
	// checking the origin against the archive and the witnesses. It gets the longer timeout too.
	other = other || (silent && state != nil)
	// After a recovery, only a holder of the former key can endorse the new one. A follower that
	// has it generates the new key after keyHolderTimeout, so a leader without it waits longer than
	// that.
	awaitsEndorser := len(st.Members.Members) > 1 && d.needsOtherEndorser(state) && waited < keyHolderTimeout+silentMemberTimeout
	if (silent && waited < silentMemberTimeout) || (other && waited < keyHolderTimeout) || awaitsEndorser {
		return d.pollForKeys(st, now)
	}

	if !d.opts.mayHold(d.host.NodeID) {
		d.recordFault(reasonNoKey, fmt.Sprintf("waiting for one of the nodes %v (signing.holders) to generate the signing key", d.opts.Holders), now)
		return false
	}
	return d.makeKey(state, now)
}

// makeKeyForLeader generates the key on a follower if Options.Holders excludes the leader, or if
// the follower can endorse it after a recovery. It first gives a member that already has a suitable
// key time to propose it.
func (d *Daemon) makeKeyForLeader(state *sign.State, st *raft.Status, now time.Time) bool {
	canEndorse := !d.hasFailedOver(state) && len(d.formerKeys(state)) > 0
	if (d.opts.mayHold(st.Leader) && !canEndorse) || !d.opts.mayHold(d.host.NodeID) {
		return false
	}
	b, wait := &d.initialKey, silentMemberTimeout
	if b.term != st.Term {
		b.term, b.since = st.Term, now
	}
	if state != nil {
		wait = keyHolderTimeout // a member may be checking the origin with archive and witnesses
	}
	return now.Sub(b.since) >= wait && d.makeKey(state, now)
}

// pollForKeys asks the other members whether they have an initial key.
func (d *Daemon) pollForKeys(st *raft.Status, now time.Time) (asked bool) {
	b := &d.initialKey
	if !b.asked.IsZero() && now.Sub(b.asked) < 5*d.host.Heartbeat {
		return false
	}
	b.asked = now
	for _, m := range st.Members.Members {
		if m.ID != d.host.NodeID {
			asked = d.host.Send(m.ID, (&message{kind: KindAsk, term: st.Term}).encode()) || asked
		}
	}
	return asked
}

// makeKey generates and stores a key, which the next step proposes.
func (d *Daemon) makeKey(state *sign.State, now time.Time) bool {
	if d.opts.Store == nil {
		d.recordFault(reasonNoKey, "no member has a signing key for the ledger", now)
		return false
	}
	if reason := d.whyNotGenerate(state, now); reason != "" {
		d.recordFault(reasonNoKey, reason, now)
		if len(d.formerKeys(state)) > 0 { // this node will endorse the new key once it can store it
			d.announceLockedKey(d.host.Status(), now)
		}
		return false
	}
	if len(d.opts.Keys) > 0 && state == nil && d.host.ClusterID == d.host.LedgerID {
		d.recordFault(reasonNoKey, fmt.Sprintf("the configured signing key is for origin %q, but the ledger's origin is %q",
			d.opts.Keys[0].Origin(), d.nextOrigin(nil)), now)
		return false
	}
	if now.Sub(d.initialKey.proposed) < proposeRetryInterval {
		return false
	}
	key, err := sign.NewKey(d.nextOrigin(state), d.host.Random)
	if err == nil {
		err = d.addKey(key, sourceGenerated)
	}
	if err != nil {
		d.initialKey.proposed = now // back off before retrying
		d.recordFault(reasonNoKey, "cannot store the new signing key: "+err.Error(), now)
		return false
	}
	return true
}

func (d *Daemon) proposeKeyChange(c *sign.Change, key *sign.Key, vouching []*sign.Key) {
	text, err := c.Sign(append(vouching, key)...)
	var data []byte
	if err == nil {
		data, err = command.EncodeSigners(command.Signers{Note: text})
	}
	if err == nil {
		err = d.host.Propose(data)
	}
	if err != nil {
		d.host.Logger.Warn("cannot propose signing key; will retry", "key", key, "error", err)
	}
}

// nextOrigin returns the origin under which this cluster signs. A cluster that restored or
// recovered the ledger gets its own origin, which extends the previous one, because the previous
// cluster may have signed entries that are missing here, or may still be running.
func (d *Daemon) nextOrigin(state *sign.State) string {
	origin := d.host.Ledger().Origin()
	if state != nil {
		origin = state.Origin
	} else if d.host.ClusterID == d.host.LedgerID {
		return origin
	}
	return sign.NextOrigin(d.host.Ledger().Origin(), origin, d.host.ClusterID)
}

// initialKeyChange returns the key change that installs one of this node's keys, and that key. It
// returns nil if the node has no suitable key.
func (d *Daemon) initialKeyChange(state *sign.State) (*sign.Change, *sign.Key, error) {
	c := &sign.Change{Origin: d.nextOrigin(state), Cluster: d.host.ClusterID, Reason: sign.Founded}
	before := d.host.Ledger().Origin()
	if state != nil {
		c.After, before = state.Changes, state.Origin
	}
	if c.Origin != before {
		c.Reason, c.Former.Origin = sign.Restored, before
		if state != nil {
			c.Former.Size = state.Newest.Size
		}
		if size, root, ok := d.formerEnd(state); ok {
			c.Former.Size, c.Former.Root = size, root
		}
		switch key, err := d.keyToKeepOrigin(state, before); {
		case err != nil:
			return nil, nil, err
		case key != nil:
			c.Origin, c.Former, c.Keys = before, sign.Former{}, []sign.Public{{Verifier: key.Verifier()}}
			if state != nil {
				c.Keys = state.Keys // preserve scheduled key expiry
			}
			return c, key, nil
		}
	}
	for _, key := range *d.keys.Load() {
		if key.Origin() == c.Origin {
			c.Keys = []sign.Public{{Verifier: key.Verifier()}}
			return c, key, nil
		}
	}
	return nil, nil, nil
}
