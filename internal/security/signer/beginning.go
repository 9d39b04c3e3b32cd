package signer

import (
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/sign"
)

// A ledger needs a key of this cluster's: its first one, or a new one after it was restored or recovered, when entries that were signed
// may be gone. A member that has a key to begin with proposes it, whether an operator has given it or this node had stored it and ended
// before the log had it. The leader asks all others, and makes a key if nobody has one. The first key in the log is the ledger's; the
// log takes no second one.

const (
	// beginPatience is how long a leader waits for members that are silent, before it makes a key.
	beginPatience = 5 * time.Second
	// otherPatience is how long it waits for a member that has a key to propose it.
	otherPatience = 15 * time.Second
	// proposeAgain is the time between two proposals of a key.
	proposeAgain = 2 * time.Second
)

// beginning is how far this node is with a key for the ledger.
type beginning struct {
	term     uint64
	since    time.Time // when this node began to lead in that term, and to ask the others
	asked    time.Time
	proposed time.Time
	verdict  verdict
}

// begin gets a ledger a key of this cluster's.
func (d *Daemon) begin(state *sign.State, st *raft.Status, now time.Time) (worked bool) {
	d.round = nil
	b := &d.beginning
	if st.Leader == 0 || d.host.AppliedTerm() != st.Term {
		return false // it may not know yet of a key that there is
	}
	c, key, err := d.change(state)
	if err != nil {
		d.fail(reasonNoKey, "the last checkpoint that was given cannot be compared: "+err.Error(), now)
		return false
	}
	if c != nil {
		if now.Sub(b.proposed) < proposeAgain {
			return false
		}
		b.proposed = now
		d.propose(c, key, d.vouching(state, c))
		return true
	}
	if st.Role != raft.Leader {
		return false
	}
	if d.makeSuccessor(state, now) {
		return true
	}
	if b.term != st.Term {
		b.term, b.since, b.asked = st.Term, now, time.Time{}
	}
	silent, other := false, false
	for _, m := range st.Members.Members {
		if m.ID != d.host.NodeID {
			has, told := d.members.has(m.ID, st.Term)
			silent, other = silent || !told, other || has&begins != 0
		}
	}
	waited := now.Sub(b.since)
	other = other || silent && state != nil // that member may be asking archive and witnesses whether the origin can stay
	if silent && waited < beginPatience || other && waited < otherPatience {
		return d.askKeys(st, now)
	}
	return d.makeKey(state, now)
}

// askKeys asks the members for a key to begin with.
func (d *Daemon) askKeys(st *raft.Status, now time.Time) (asked bool) {
	b := &d.beginning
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

// makeKey makes a key, which the next step proposes.
func (d *Daemon) makeKey(state *sign.State, now time.Time) bool {
	if d.opts.Store == nil {
		d.fail(reasonNoKey, "no member has a key for the ledger", now)
		return false
	}
	if len(d.opts.Keys) > 0 && state == nil && d.host.ClusterID == d.host.LedgerID {
		d.fail(reasonNoKey, fmt.Sprintf("the key that this node was given is for the origin %q, and the ledger's is %q",
			d.opts.Keys[0].Origin(), d.nextOrigin(nil)), now)
		return false
	}
	if now.Sub(d.beginning.proposed) < proposeAgain {
		return false
	}
	key, err := sign.NewKey(d.nextOrigin(state), d.host.Random)
	if err == nil {
		err = d.addKey(key)
	}
	if err != nil {
		d.beginning.proposed = now // it is tried again
		d.fail(reasonNoKey, "the ledger's new key could not be stored: "+err.Error(), now)
		return false
	}
	return true
}

func (d *Daemon) propose(c *sign.Change, key *sign.Key, vouching []*sign.Key) {
	text, err := c.Sign(append(vouching, key)...)
	var data []byte
	if err == nil {
		data, err = command.EncodeSigners(command.Signers{Note: text})
	}
	if err == nil {
		err = d.host.Propose(data)
	}
	if err != nil {
		d.host.Logger.Warn("the ledger's key could not be proposed; it is tried again", "key", key, "error", err)
	}
}

// nextOrigin is the origin of the checkpoints that this cluster signs. One that has not begun the ledger, but has restored or recovered
// it, has an origin of its own below the one before: the cluster before may have signed what is not here, or go on.
func (d *Daemon) nextOrigin(state *sign.State) string {
	origin := d.host.Ledger().Origin()
	if state != nil {
		origin = state.Origin
	} else if d.host.ClusterID == d.host.LedgerID {
		return origin
	}
	return sign.NextOrigin(d.host.Ledger().Origin(), origin, d.host.ClusterID)
}

// change returns the change that begins with a key of this node, and that key; nil when it has none to begin with.
func (d *Daemon) change(state *sign.State) (*sign.Change, *sign.Key, error) {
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
		if d.succeeds(state) {
			c.Former.Size, c.Former.Root = d.host.Failover.Size, d.host.Failover.Root
		}
		switch key, err := d.goesOn(state, before); {
		case err != nil:
			return nil, nil, err
		case key != nil:
			c.Origin, c.Former, c.Keys = before, sign.Former{}, []sign.Public{{Verifier: key.Verifier()}}
			if state != nil {
				c.Keys = state.Keys // one that was to end still does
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
