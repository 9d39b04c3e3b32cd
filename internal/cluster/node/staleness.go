package node

import (
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/clock"
	"github.com/scribe-ledger/scribe/internal/security/signer"
	"github.com/scribe-ledger/scribe/ledger"
)

// Staleness returns the age of this node's state. It waits for nothing.
func (n *Node) Staleness() clock.Staleness {
	age := n.signer.Staleness()
	age.Known = age.Known && n.canSign() == nil
	return age
}

// SignedTime returns the newest signed time that a checkpoint of size entries covers.
func (n *Node) SignedTime(size uint64) clock.SignedTime { return n.signer.SignedTime(size) }

// beginConfirming is signer.Host.Confirm.
func (n *Node) beginConfirming(deadline time.Time) func() (error, bool) {
	p := n.beginBarrier(deadline, n.signer.Wake)
	return func() (error, bool) {
		_, err, done := p.Outcome()
		return err, done
	}
}

// A client that has a version proven to be the newest reads all unsealed entries, so a ledger with signed times keeps them few. The age keeps
// segments large under a heavy load.
const (
	earlySealEntries = 16 << 10
	earlySealAge     = 5 * time.Second
)

func (n *Node) earlySeals() []ledger.Want {
	if !signer.SignsTimes(n.status.Load().Members) {
		return nil
	}
	return n.ledger.WantedEarlySeals(n.opts.Now(), earlySealEntries, earlySealAge)
}
