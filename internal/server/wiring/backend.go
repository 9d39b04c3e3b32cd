package wiring

import (
	"context"

	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/admin/backup"
	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/internal/cluster/failover"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/prove"
)

// NewBackend returns the HTTP backend of an open node. The caller may replace parts before it serves
// the result.
func NewBackend(n *node.Node) *httpapi.Backend {
	l := n.Ledger()
	prover := prove.New(l)
	return &httpapi.Backend{
		Status: n,
		Keys:   n,
		View:   newView(l, prover),
		WithGate: func(gate quota.Gate) httpapi.View {
			gated := l.WithGate(gate)
			return newView(gated, prover.Through(gated))
		},
		Store:        l,
		Replica:      n,
		Subjects:     n.Subjects(),
		Applications: n,
		Member: &httpapi.Member{
			Writes:   n,
			Keys:     n,
			Indexes:  n,
			Books:    n,
			Signer:   n,
			Cluster:  n,
			Storage:  n,
			Recovery: nodeRecovery{n},
		},
	}
}

func newView(l *ledger.Ledger, prover *prove.Prover) httpapi.View {
	return httpapi.View{Reads: l, Tree: l, Lookups: l, Proofs: prover, Extracts: prover}
}

// nodeRecovery implements httpapi.Recovery.
type nodeRecovery struct{ *node.Node }

func (r nodeRecovery) OpenSnapshot(ctx context.Context) (httpapi.Snapshot, error) {
	return backup.Open(ctx, r.Node)
}

func (r nodeRecovery) Failover(ctx context.Context, request failover.Request) (*failover.Plan, error) {
	return r.BeginFailover(request).Wait(ctx)
}
