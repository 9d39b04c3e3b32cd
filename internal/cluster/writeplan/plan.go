package writeplan

import (
	"context"
	"errors"
	"slices"

	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// A Planner has what the plans of one node depend on. It is safe for concurrent use.
type Planner struct {
	Ledger *ledger.Ledger
	Keys   *subject.Keys // nil without a key store
	Clock  Clock
	// PausesHolds reports whether the ledger may have lost captures, so that no hold may expire.
	PausesHolds func() bool
}

// A Plan covers a prefix of a chain of writes, as of one state of the ledger.
type Plan struct {
	Writes []Write

	*Planner
	revision, size uint64 // of the erasures, and of the ledger
	access         *access.Table
	books          *accounts.Table

	chainLength  int
	guard        command.Guard                           // for the whole chain
	chosen       map[string]bool                         // the keys whose subjects the planned writes choose
	inherited    map[*ledger.WriteOp]*subject.Key        // not by name, which tenants can have in common
	stored       map[*ledger.Command][]ledger.KeySubject // the results of LookUpAhead
	tenants      subjectTenants
	checksErased bool // a write must not get the key that follows an erasure of its subject
	hasEnded     bool // the remaining writes need another plan
}

// A Write is a client's write, and what a Plan has decided about it.
type Write struct {
	Cmd      *ledger.Command // to propose, unless Err is set
	Err      error           // ErrRetry, or why the write is rejected
	Inherits bool            // a put of Cmd has inherited its subject

	demands []accounts.Demand // for Govern
}

// IsRejected reports whether the write has failed a rule of subjects or of a book.
func (w Write) IsRejected() bool { return isRejection(w.Err) }

func isRejection(err error) bool {
	if err == nil {
		return false // without allocating the targets below
	}
	return errors.As(err, new(*ledger.SubjectError)) ||
		errors.As(err, new(*ledger.ErasedError)) ||
		errors.As(err, new(*ledger.AddError)) ||
		errors.As(err, new(*accounts.Violation))
}

// Read starts a plan for a chain of the given length. It reuses the memory of p.
func (p *Plan) Read(planner *Planner, chainLength int) {
	*p = Plan{Writes: p.Writes[:0], Planner: planner, chainLength: chainLength}
	// With the revision 0, the size must precede the first encrypted value, so it is read first.
	p.size = p.Ledger.NextSeq()
	p.revision = p.Ledger.Erasure().Revision
	p.access = p.Ledger.Access()
	p.books = p.Ledger.Books()
	if p.revision > 0 {
		// With any other revision, the size must include the statuses of that revision.
		p.size = p.Ledger.NextSeq()
	}
	p.tenants.table = p.access
}

// hasNoSubjects reports whether neither this node nor the ledger has a key store.
func (p *Plan) hasNoSubjects() bool { return p.Keys == nil && p.revision == 0 }

// ConfirmRejections returns ledger.ErrStaleLookups if the plan rejects a write and this member may
// lag. Otherwise it gives precedence to a failed condition of such a write, as in creating a key
// that exists.
func (p *Plan) ConfirmRejections(ctx context.Context, isCurrent bool) error {
	for i, w := range p.Writes {
		if !w.IsRejected() {
			continue
		}
		if !isCurrent {
			// A rejected write never enters the log, so no guard would detect outdated facts.
			return ledger.ErrStaleLookups
		}
		if _, err := p.Ledger.EvaluateWrite(ctx, w.Cmd); err != nil && !w.outranks(err) {
			p.Writes[i].Err = LookupError(ctx, err)
		}
	}
	return nil
}

// CountProposals returns the number of writes to propose.
func (p *Plan) CountProposals() (n int) {
	for _, w := range p.Writes {
		if w.Err == nil {
			n++
		}
	}
	return n
}

// LookupError converts an error from the lookups for a write.
func LookupError(ctx context.Context, err error) error {
	if ctx.Err() != nil && !errors.As(err, new(*ledger.ColdError)) {
		return &nodeapi.Unavailable{Reason: nodeapi.Overloaded,
			Detail: "the write's preconditions could not be looked up in time; it was not proposed"}
	}
	return err
}

func hasSubject(ops []ledger.WriteOp) bool {
	return slices.ContainsFunc(ops, func(op ledger.WriteOp) bool { return op.Subject != "" })
}

func canInherit(ops []ledger.WriteOp) bool {
	return slices.ContainsFunc(ops, func(op ledger.WriteOp) bool { return op.CanInherit() })
}
