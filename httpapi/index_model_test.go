package httpapi

import (
	"context"

	"github.com/scribe-ledger/scribe/internal/cluster/bookplan"
	"github.com/scribe-ledger/scribe/internal/cluster/transferplan"
	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// The model has no indexes and no subjects. Their tests use real nodes.

func (m *model) Books() *accounts.Table { return nil }

func (m *model) ChangeBook(context.Context, bookplan.Change) ([]accounts.Total, error) {
	return nil, bookplan.ErrNotFound
}

func (m *model) PlanTransfers(caller transferplan.Caller, list *transfer.List) *transferplan.Plan {
	return transferplan.New(transferplan.Env{}, caller, list)
}

func (m *model) DecideTransfers(func() context.Context, *transferplan.Plan) error {
	return &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "the model decides no transfers"}
}

func (m *model) Indexes() *index.Table { return nil }

func (m *model) QueryIndex(ledger.IndexQuery) (ledger.IndexIterator, error) {
	return nil, ledger.ErrIndexNotReady
}

func (m *model) AddIndex(context.Context, string, index.Definition) error { return index.ErrTooMany }

func (m *model) DropIndex(context.Context, string, string) error { return index.ErrNotFound }

func (m *model) Erasure() *erasure.State { return new(erasure.State) }

func (m *model) SubjectStatus(erasure.SubjectID) (erasure.Status, error) {
	return erasure.Status{}, nil
}
