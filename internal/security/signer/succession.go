package signer

import (
	"time"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
)

// The first key change after a failover is a succession (sign.Succeed). Clients follow it only if
// the former origin's key also signed it, so a member that holds the former key generates the new
// key. The leader does so if it holds the former key. Otherwise it polls the other members.
//
// A recovery also ends with a succession, unless a member can keep the origin (keyToKeepOrigin). No
// member therefore generates the new key before the leader has polled the others.

// Failover is the point at which this cluster took over the ledger from another.
type Failover struct {
	Former string // ID of the former cluster
	Size   uint64
	Root   merkle.Hash
}

// hasFailedOver reports whether a failover has replaced the cluster that made the last key change
// with this one.
func (d *Daemon) hasFailedOver(state *sign.State) bool {
	return state != nil && state.Cluster == d.host.Failover.Former
}

// formerEnd returns the size and root at which the origin of state ends. It reports false unless
// this cluster is the successor of the one that made the last key change.
func (d *Daemon) formerEnd(state *sign.State) (size uint64, root merkle.Hash, ok bool) {
	switch {
	case state == nil:
		return 0, merkle.Hash{}, false
	case d.hasFailedOver(state):
		return d.host.Failover.Size, d.host.Failover.Root, true
	}
	return d.host.RecoveredEnd(state.Cluster)
}

// needsOtherEndorser reports whether a recovery allows a succession that this node cannot sign.
func (d *Daemon) needsOtherEndorser(state *sign.State) bool {
	_, _, ok := d.formerEnd(state)
	return ok && !d.hasFailedOver(state) && len(d.formerKeys(state)) == 0
}

// formerKeys returns the local keys that can endorse a succession. It excludes keys that have an
// expiry.
func (d *Daemon) formerKeys(state *sign.State) (keys []*sign.Key) {
	if _, _, ok := d.formerEnd(state); !ok {
		return nil
	}
	for _, public := range state.Keys {
		if k := d.privateKey(public.Verifier); k != nil && public.Until == 0 {
			keys = append(keys, k)
		}
	}
	return keys
}

// makeSuccessor generates the new key after a failover, if this node holds the former key.
func (d *Daemon) makeSuccessor(state *sign.State, now time.Time) (made bool) {
	return d.hasFailedOver(state) && len(d.formerKeys(state)) > 0 && d.makeKey(state, now)
}

// endorsingKeys returns the former keys that also sign c, and logs how a succession affects
// clients.
func (d *Daemon) endorsingKeys(state *sign.State, c *sign.Change) []*sign.Key {
	end, ok := c.End()
	if !ok {
		return nil
	}
	keys := d.formerKeys(state)
	log := d.host.Logger.With("former", end.Origin, "entries", end.Size, "origin", c.Origin)
	if len(keys) == 0 {
		log.Warn("proposing new origin without the former signing key; clients will not follow " +
			"automatically: give them the key printed by scribe checkpoint --verifier-key")
	} else {
		log.Info("proposing new origin and signing the end of the former origin with its key")
	}
	return keys
}
