package doctor

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/dial"
)

// RelayURL returns the base URL under which the node at via serves another member's diagnostics.
func RelayURL(via string, member uint64) string {
	return fmt.Sprintf("%s/cluster/relay/%d", via, member)
}

// relayWithheld completes the nodes that responded without the access key, by querying them through
// a node that accepted it.
func (o Options) relayWithheld(ctx context.Context, nodes []*Node) {
	ctx, cancel := dial.WithTimeout(ctx, o.Timeout)
	defer cancel()
	direct := slices.DeleteFunc(slices.Clone(nodes), func(n *Node) bool { return n.Status == nil })
	var asked sync.WaitGroup
	for _, n := range nodes {
		if !n.Withheld || n.Health == nil {
			continue
		}
		asked.Go(func() {
			for _, via := range direct {
				isRecorded := func(m client.Member) bool { return m.NodeID == n.Health.NodeID && n.isAt(m.HTTPAddr) }
				if !slices.ContainsFunc(via.Status.Members, isRecorded) {
					continue
				}
				relayed := Node{URL: n.URL, relay: RelayURL(via.URL, n.Health.NodeID)}
				o.queryNode(ctx, &relayed, func([]string) {})
				if relayed.Status != nil && relayed.Health.NodeID == n.Health.NodeID {
					*n = relayed
					return
				}
			}
		})
	}
	asked.Wait()
}
