package node

import (
	"cmp"
	"context"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// A chain is writes of one caller that are under way together and must keep their order. It enters the inbox at once, and no batch ends
// inside it, so it reaches one leader in one piece. What that leader does not take is refused, and not offered to the next one.

// WriteAll is Write of several commands at a time. Each stands for itself, and those that take effect do so in their order. Once the node
// cannot take one, it takes none behind it. They are at most 1,024, and of a few MiB together unless there is only one.
func (n *Node) WriteAll(ctx context.Context, cmds []*ledger.Command) []ledger.Result {
	chain, refusal := n.beginChain(ctx, cmds)
	out := make([]ledger.Result, len(cmds))
	for i := range out {
		var err error
		switch {
		case i < len(chain):
			out[i], err = n.await(ctx, chain[i])
		case i == len(chain):
			err = refusal
		default:
			err = &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "the write was not proposed, since one before it was not"}
		}
		out[i].Err = cmp.Or(err, out[i].Err)
	}
	return out
}

// beginChain hands the raft loop the first of the commands, and says why the next one is not among them.
func (n *Node) beginChain(ctx context.Context, cmds []*ledger.Command) (chain []*proposal, refusal error) {
	for _, cmd := range cmds {
		p, err := n.prepareWrite(ctx, cmd)
		if refusal = err; err != nil {
			break
		}
		p.chained, p.follows = len(cmds) > 1, len(chain) > 0
		chain = append(chain, p)
	}
	if len(chain) == 0 {
		return nil, refusal
	}
	n.pace(ctx, chain...)
	if err := n.begin(chain...); err != nil {
		return nil, err
	}
	return chain, refusal
}

// chainAt returns how many proposals go together with the first one, and their bytes.
func chainAt(parked []*proposal) (count, size int) {
	for count < min(len(parked), maxBatchProposals) && (count == 0 || parked[count].follows) {
		size += len(parked[count].data)
		count++
	}
	return count, size
}

// brokenChain is the outcome of a chained write that a leader has not taken.
func brokenChain() outcome {
	return outcome{err: &nodeapi.Unavailable{Reason: nodeapi.NoLeader, Detail: "the leader has changed; the write was not applied"}}
}
