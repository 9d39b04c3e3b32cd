package node

import (
	"fmt"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/sign"
)

// chooseOrigin has a new directory note the origin of a ledger, unless it follows from the ledger's id. Older programs would give the
// checkpoints another one, so they refuse the directory.
func (n *Node) chooseOrigin(id *identity.Record, origin string) {
	if origin == "" || origin == ledger.DefaultOrigin(id.LedgerID()) {
		return
	}
	id.Origin, id.Format = origin, max(id.Format, identity.FormatOf(identity.LevelSigned))
}

// checkOrigin refuses a directory whose ledger has another origin than Options.Ledger says: it is chosen once. A restored ledger has one
// below it since. A node that has joined knows of none before the log has told it.
func (n *Node) checkOrigin() error {
	want, is := n.opts.Ledger.Origin, n.ledger.Origin()
	unknown := n.ledger.Signing() == nil && len(n.identity.Founding) == 0
	if want == "" || sign.Descends(is, want) || unknown {
		return nil
	}
	return &RefusedError{Dir: n.opts.Dir, Reason: fmt.Sprintf("its ledger has the origin %q for good, and the configuration says %q; use "+
		"that, or leave signing.origin away", is, want)}
}
