package doctor

import (
	"context"
	"encoding/json"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/dial"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/runbook"
)

// probePollPause separates the requests for a running probe, for which the node waits too.
const probePollPause = 100 * time.Millisecond

// ProbeKeys has the nodes probe their key service, and updates their Health with the result. It
// skips those that offer no probe, and takes at most o.Timeout.
func ProbeKeys(ctx context.Context, nodes []Node, o Options) {
	ctx, cancel := dial.WithTimeout(ctx, o.Timeout)
	defer cancel()
	var asked sync.WaitGroup
	for _, n := range distinctNodes(nodes) {
		if n.Health.KeyProbe == "" {
			continue
		}
		asked.Go(func() {
			if err := o.probeNode(ctx, n); err != nil {
				n.probeFailure, _ = o.explainFailure(err, false)
			}
		})
	}
	asked.Wait()
}

func (o Options) probeNode(ctx context.Context, n *Node) error {
	c, _, err := o.newClient(n)
	if err != nil {
		return err
	}
	defer c.CloseIdleConnections()
	for {
		body, err := c.Document(ctx, "/health?probe_keys=1")
		if err != nil {
			return err
		}
		var health Health
		if err := json.Unmarshal(body, &health); err != nil {
			return err
		}
		isSameNode := health.NodeID == n.Health.NodeID // the URL may be a load balancer
		if isSameNode && health.KeyProbe != "running" {
			n.Health = &health
			return nil
		}
		select {
		case <-time.After(probePollPause):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// checkKeyProbes reports the probes that have no result. A failed probe is a condition of its node.
func (d *diagnosis) checkKeyProbes() {
	for _, n := range d.nodes {
		switch {
		case n.Health.hasCondition(condition.MasterKeyUnavailable):
			// The node has given the cause already.
		case n.probeFailure != "":
			d.addFinding(Warning, runbook.KeyService, "a probe of the key service has not finished, so a restart may lose the master key",
				n.name()+": "+n.probeFailure, Step{"Restart no member yet, and wait for the result", "scribe doctor --timeout 30s --endpoint " + humanize.ShellWord(n.URL)})
		}
	}
}
