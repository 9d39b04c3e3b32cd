package node

import (
	"context"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// runScrub is the scrubber.
func (n *Node) runScrub() { n.runSteps(n.ScrubStep, n.scrubber.Woken(), n.scrubber.Wait) }

// ScrubStep reads the next copy that is due again: of this member's files or, on the leader, of the objects. It reads all of
// it, and nothing more before the rate allows that.
func (n *Node) ScrubStep() (worked bool, err error) {
	if err := n.Err(); err != nil {
		return false, err
	}
	return !n.restoring.Load() && n.scrubber.Step(), nil
}

// Scrub reads all copies of this member again, as fast as it can, and has damage repaired: see tier.Scrubber.Pass. Errors besides:
// *nodeapi.Unavailable while the node is being rebuilt.
func (n *Node) Scrub(ctx context.Context) (nodeapi.ScrubResult, error) {
	if n.restoring.Load() {
		return nodeapi.ScrubResult{}, &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "this node is being rebuilt: what it fetches is verified"}
	}
	return n.scrubber.Pass(ctx)
}
