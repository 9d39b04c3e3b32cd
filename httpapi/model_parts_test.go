package httpapi

import (
	"context"

	"github.com/scribe-ledger/scribe/internal/cluster/clock"
	"github.com/scribe-ledger/scribe/internal/cluster/failover"
	"github.com/scribe-ledger/scribe/internal/security/retention"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/server/feed"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/ledger/prove"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
)

// A fakeMember has the methods of all parts of a Backend. A test embeds a model in one, and overrides
// the methods that it needs.
type fakeMember interface {
	StatusReporter
	KeyReader
	EntryReader
	TreeReader
	Prover
	ColdStore
	Replica
	Writer
	KeyManager
	IndexManager
	BookManager
	Signer
	Membership
	Maintainer
	Recovery
}

// backendOf returns the backend whose parts are all m.
func backendOf(m fakeMember) *Backend {
	return &Backend{Status: m, Keys: m, View: viewOf(m), Store: m, Replica: m,
		Member: &Member{Writes: m, Keys: m, Indexes: m, Books: m, Signer: m, Cluster: m, Storage: m, Recovery: m}}
}

// viewOf returns the view whose parts are all m. It has Extracts only if m adds ProveAnswer to a model.
func viewOf(m fakeMember) View {
	extracts, _ := m.(ExtractProver)
	return View{Reads: m, Tree: m, Proofs: m, Extracts: extracts}
}

// serving returns the Options.Backend of m.
func serving(m fakeMember) func() *Backend { return Always(backendOf(m)) }

// errNotModeled is the error of the operations that only the tests of real nodes cover.
var errNotModeled = &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "the model lacks this operation"}

func (*model) Generation() uint64                 { return 0 }
func (*model) Role() (role, clusterID string)     { return "", "" }
func (*model) Resized() <-chan struct{}           { return nil }
func (*model) IsStoreBusy() bool                  { return false }
func (*model) NeedsStore([]byte) bool             { return false }
func (*model) CheckStaleReads() error             { return nil }
func (*model) Staleness() clock.Staleness         { return clock.Staleness{} }
func (*model) SignedTime(uint64) clock.SignedTime { return clock.SignedTime{} }
func (*model) CheckAdmins() error                 { return nil }
func (*model) SigningKeys() []*sign.Key           { return nil }
func (*model) CountWaitingWrites(uint64)          {}
func (*model) CanRecordTree() bool                { return false }
func (*model) RecordFilters(context.Context)      {}
func (*model) RecordBackup()                      {}
func (*model) ExpirySchedule() retention.Schedule { return retention.Schedule{} }

func (m *model) BarrierAt(ctx context.Context, _ int64) error { return m.Barrier(ctx) }

// PeekMany looks up one key at a time, so that a test's faults hit the keys in order.
func (m *model) PeekMany(keys [][]byte, size uint64, _ func() bool) ([]*ledger.Entry, error) {
	e, err := feed.PeekLive(m, keys[0], size)
	return []*ledger.Entry{e}, err
}

func (m *model) ConsistencyProof(from, to uint64) ([]merkle.Hash, error) {
	_, _, proof, err := m.Consistency(from, to)
	return proof, err
}

func (*model) ProveState(prove.StateProofOptions, prove.Cover) (*prove.StateProof, error) {
	return nil, ledger.ErrUnrecorded
}

func (*model) ProveIndexState(prove.IndexProofOptions, stateproof.Held, prove.Cover) (*prove.StateProof, error) {
	return nil, ledger.ErrUnrecorded
}

func (*model) ExtractEvidence(context.Context, prove.EvidenceOptions, prove.ExtractRecorder, prove.Cover) (*prove.Evidence, error) {
	return nil, prove.ErrNoExtract
}

func (*model) ExtractAnswer(context.Context, prove.QueryExtractOptions, prove.ExtractRecorder, prove.Cover) (*prove.Evidence, error) {
	return nil, prove.ErrNoExtract
}

func (*model) RecordTime(context.Context, prove.ExtractRecorder) error { return prove.ErrNoExtract }

func (*model) HideFollowing(context.Context, uint64, uint64, prove.ExtractRecorder) (bool, error) {
	return false, prove.ErrNoExtract
}

func (*model) RecordExtract(context.Context, *stateproof.Extract, int) (uint64, error) {
	return 0, prove.ErrNoExtract
}

func (*model) RecordAudit(context.Context, sign.Audit) error { return errNotModeled }

func (*model) RebuildIndex(context.Context, string, index.Definition) error { return errNotModeled }

func (*model) QueryMember(context.Context, uint64, string) ([]byte, error) { return nil, errNotModeled }

func (*model) OpenSnapshot(context.Context) (Snapshot, error) { return nil, errNotModeled }

func (*model) MarkChecklist(context.Context, string) error { return errNotModeled }

func (*model) InspectStores(context.Context) (nodeapi.StoreInspection, error) {
	return nodeapi.StoreInspection{}, errNotModeled
}

func (*model) TakeStores(context.Context, bool) ([]nodeapi.StoreOwner, error) {
	return nil, errNotModeled
}

func (*model) Failover(context.Context, failover.Request) (*failover.Plan, error) {
	return nil, errNotModeled
}
