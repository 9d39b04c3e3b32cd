package httpapi

import (
	"context"

	"github.com/scribe-ledger/scribe/internal/cluster/bookplan"
	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/ledger"
)

// The model has no indexes and no subjects. Their tests use real nodes.

func (m *model) Books() *accounts.Table { return nil }

func (m *model) ChangeBook(context.Context, bookplan.Change) ([]accounts.Total, error) {
	return nil, bookplan.ErrNotFound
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
