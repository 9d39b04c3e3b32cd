package ledger

import (
	"fmt"

	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
)

// The node that receives a write checks it against the books, because parsing its records would slow down
// the apply loop. Applying the write only compares the revision that the node has seen.

// Books returns the books as of the last applied command. It returns nil if the ledger has never had one.
func (l *Ledger) Books() *accounts.Table { return l.books.Load() }

// admitToBooks rejects a write that was checked against other rules than the ledger has.
func (a *applier) admitToBooks(w *Command) error {
	isCommitment := w.Principal == stateproof.FilterPrincipal // No book can have its keys.
	if w.BookRevision != a.l.Books().Revision() && !isCommitment {
		return ErrStaleLookups
	}
	return nil
}

// changeBooks applies a write of a book's rules that has passed its checks. Its proposer has validated it
// against the same revision, so an error means that this member cannot follow the log.
func (a *applier) changeBooks(w *Command) error {
	op := &w.Ops[0]
	var value []byte // nil for a delete
	if op.IsPut() {
		value = op.Value
	}

	next, err := a.l.Books().After(string(op.Key), value)
	if err != nil {
		return fmt.Errorf("change the rules of a book: %w", err)
	}
	a.l.books.Store(next)
	return nil
}
