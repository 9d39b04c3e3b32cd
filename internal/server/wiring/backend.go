package wiring

import (
	"context"

	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/admin/backup"
	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/server/capability"
	"github.com/scribe-ledger/scribe/internal/server/feed"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/prove"
)

// Backend is the HTTP backend of an open node. It combines the node's writes and barriers with its
// ledger's reads.
type Backend struct {
	httpapi.Reader
	*prove.Prover
	*node.Node
	ledger *ledger.Ledger // the node's, possibly with a gate
}

// Package httpapi finds these interfaces by type assertion. See package capability.
var (
	_ interface {
		capability.Member
		feed.BatchSource
		feed.Notifier
		httpapi.AnswerProver
		httpapi.Extractor
		httpapi.Failovers
		httpapi.IndexRebuilder
		httpapi.MemberQuerier
		httpapi.Replica
		httpapi.Snapshots
		httpapi.BackupRecorder
		httpapi.ChecklistMarker
		httpapi.StateProver
		httpapi.StoreInspector
		httpapi.StoreTaker
		httpapi.TreeRecorder
	} = Backend{}
	_ httpapi.WholeSnapshot = (*backup.Snapshot)(nil)
)

// NewBackend returns the backend of n.
func NewBackend(n *node.Node) Backend {
	return Backend{n.Ledger(), prove.New(n.Ledger()), n, n.Ledger()}
}

// Ledger returns the ledger through which b reads.
func (b Backend) Ledger() *ledger.Ledger { return b.ledger }

// Extracts implements httpapi.Extractor.
func (b Backend) Extracts() *prove.Prover { return b.Prover }

// WithGate implements capability.Gateable.
func (b Backend) WithGate(gate quota.Gate) any { return b.Gated(gate) }

// Gated is WithGate for the types that embed a Backend.
func (b Backend) Gated(gate quota.Gate) Backend {
	gated := b.ledger.WithGate(gate)
	return Backend{gated, b.Through(gated), b.Node, gated}
}

// OpenSnapshot implements httpapi.Snapshots.
func (b Backend) OpenSnapshot(ctx context.Context) (httpapi.Snapshot, error) {
	return backup.Open(ctx, b.Node)
}

// Resized implements feed.Notifier.
func (b Backend) Resized() <-chan struct{} { return b.Ledger().Resized() }

// IsStoreBusy calls the ledger's method.
func (b Backend) IsStoreBusy() bool { return b.Ledger().IsStoreBusy() }

// NeedsStore calls the ledger's method.
func (b Backend) NeedsStore(key []byte) bool { return b.Ledger().NeedsStore(key) }

// PeekMany implements feed.BatchSource.
func (b Backend) PeekMany(keys [][]byte, size uint64, isLate func() bool) ([]*ledger.Entry, error) {
	return b.Ledger().PeekMany(keys, size, isLate)
}
