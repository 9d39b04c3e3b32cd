package signer

import (
	"time"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
)

// After a fail-over the first change of the keys is a succession (sign.Succeed). Clients follow it only if the former origin's key has
// signed it too, so the new key is made by a member that has the former one: by the leader at once, else by those that it asks.

// levelSuccession is the level that the cluster speaks once all members can read a succession (docs/reference/format/levels.md).
const levelSuccession = 4

// Failover is the point at which a cluster has taken the ledger over from another.
type Failover struct {
	Former string // that cluster's id
	Size   uint64
	Root   merkle.Hash
}

// succeeds says that this cluster has taken over from the one that has decided on the keys. Only then is it known where their origin ends.
func (d *Daemon) succeeds(state *sign.State) bool {
	return state != nil && state.Cluster == d.host.Failover.Former && d.host.Status().Members.Level >= levelSuccession
}

// formerKeys returns the keys with which this node can vouch for a succession. A key that was given an end cannot.
func (d *Daemon) formerKeys(state *sign.State) (keys []*sign.Key) {
	if !d.succeeds(state) {
		return nil
	}
	for _, public := range state.Keys {
		if k := d.private(public.Verifier); k != nil && public.Until == 0 {
			keys = append(keys, k)
		}
	}
	return keys
}

// makeSuccessor makes the new key if this node has the former one.
func (d *Daemon) makeSuccessor(state *sign.State, now time.Time) (made bool) {
	return len(d.formerKeys(state)) > 0 && d.makeKey(state, now)
}

// vouching returns the keys that sign a change beside its own, and logs what a succession means for clients.
func (d *Daemon) vouching(state *sign.State, c *sign.Change) []*sign.Key {
	end, ok := c.End()
	if !ok {
		return nil
	}
	keys := d.formerKeys(state)
	log := d.host.Logger.With("former", end.Origin, "entries", end.Size, "origin", c.Origin)
	if len(keys) == 0 {
		log.Warn("this node proposes the ledger's new origin without the former key, so clients will not follow by themselves: " +
			"give them the key that scribe checkpoint --key prints")
	} else {
		log.Info("this node proposes the ledger's new origin, and signs with the former key where the former origin ends")
	}
	return keys
}
