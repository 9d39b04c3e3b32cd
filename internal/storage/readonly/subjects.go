package readonly

import (
	"context"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
)

// Subjects returns the keys of the ledger's subjects, or nil without Options.KeyStore. The result
// can only decrypt. It reads each key from the key store, because an erasure may have happened
// after the publication.
func (a *Archive) Subjects() *subject.Keys { return a.subjects }

// Erasure returns the published erasure state.
func (a *Archive) Erasure() *erasure.State { return a.current.Load().ledger.Erasure() }

// SubjectStatus is like Ledger.SubjectStatus, as of the publication.
func (a *Archive) SubjectStatus(id erasure.SubjectID) (erasure.Status, error) {
	return readCurrent(a, func(e *publication) (erasure.Status, error) { return e.ledger.SubjectStatus(id) })
}

// HasLossMarker is like Ledger.HasLossMarker, as of the publication.
func (a *Archive) HasLossMarker(marker erasure.SubjectID) (bool, error) {
	return readCurrent(a, func(e *publication) (bool, error) { return e.ledger.HasLossMarker(marker) })
}

// subjectLedger implements subject.Ledger. Its Barrier always fails. That keeps the key store
// read-only, because every change to the key store needs a barrier.
type subjectLedger struct{ *Archive }

func (subjectLedger) Barrier(context.Context) error { return readOnlyError(noMembers) }

func (subjectLedger) ChangeErasure(context.Context, erasure.Change) error {
	return readOnlyError(noWrites)
}
