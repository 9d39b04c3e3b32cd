package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/bookplan"
	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/payments/terms"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// maxDropAttempts is how often a drop looks for open holds while the book keeps changing.
const maxDropAttempts = 3

// ChangeBook declares, changes or drops a book, and returns once this node has applied the change. Unless
// it drops the book, it returns the totals of the existing accounts.
//
// It returns the errors of bookplan.Prepare, or a *nodeapi.Unavailable.
func (n *Node) ChangeBook(ctx context.Context, c bookplan.Change) ([]accounts.Total, error) {
	return n.bookChanger.change(ctx, c)
}

// BeginBookChange, for manual mode, makes one non-blocking attempt at ChangeBook. Its outcome is
// ledger.ErrStaleLookups if another change was applied first, and a *ledger.PreconditionError if a record
// has overtaken a drop. It writes no audit trail entry. A zero deadline means no deadline.
func (d Driver) BeginBookChange(c bookplan.Change, deadline time.Time) *Pending {
	p, _, err := d.n.bookChanger.prepare(context.Background(), c)
	if p == nil {
		return &Pending{done: true, err: err}
	}
	return d.n.submitter.begin(p, deadline)
}

// bookChanger proposes changes of the books. It has no state of its own and is safe for concurrent use.
type bookChanger struct {
	opts         *Options
	ledger       *ledger.Ledger
	submitter    *submitter
	reads        *readIndexer
	keys         *keyChanger
	requireLevel func(level uint16, feature string) error
}

// change validates c against the newest state and proposes it. It repeats both steps if that state has
// changed meanwhile.
func (bc *bookChanger) change(ctx context.Context, c bookplan.Change) ([]accounts.Total, error) {
	for overtaken := 0; overtaken < maxDropAttempts; {
		if err := bc.reads.barrier(ctx); err != nil {
			return nil, err
		}
		p, totals, err := bc.prepare(ctx, c)
		if p == nil {
			return totals, err
		}

		result, err := bc.submitter.submit(ctx, p)
		switch {
		case err != nil:
			return nil, err
		case result.Err == nil:
			return totals, bc.finish(ctx, c, result.Receipt.FirstSeq)
		case errors.As(result.Err, new(*ledger.PreconditionError)):
			overtaken++
		case !errors.Is(result.Err, ledger.ErrStaleLookups):
			return nil, result.Err
		}
	}
	return nil, accounts.Violate(accounts.RuleOpenHolds, c.Records,
		"new transfers keep arriving, and any of them could open a hold; stop the book's writers first")
}

// prepare returns the proposal for c, or nil if c is invalid or would change nothing.
func (bc *bookChanger) prepare(ctx context.Context, c bookplan.Change) (*proposal, []accounts.Total, error) {
	if err := bc.requireLevel(accounts.Level, "account rules"); err != nil {
		return nil, nil, err
	}

	// Members of the previous release cannot read the fields of a book that the node decides.
	tooEarly := bc.requireLevel(terms.Level, "books that the node decides")
	c.PrefersNode = c.PrefersNode && tooEarly == nil
	needsNode := c.Book.IsDecidedByNode() || (c.Book != nil && len(c.Book.TermsBy)+len(c.Book.ForceBy) > 0)
	if needsNode && tooEarly != nil {
		return nil, nil, tooEarly
	}
	if c.Book != nil && c.Book.HasScales() && tooEarly != nil {
		return nil, nil, bc.requireLevel(terms.Level, "scales")
	}

	cmd, totals, err := bookplan.Prepare(ctx, bc.ledger, c)
	if cmd == nil {
		return nil, totals, err
	}

	found := make([]ledger.Lookups, 1)
	if _, err := bc.ledger.CheckAll(ctx, []*ledger.Command{cmd}, found); err != nil {
		return nil, nil, err
	}
	p, err := bc.submitter.newProposal(cmd, found[0], bc.ledger.Indexes())
	return p, totals, err
}

// finish waits until this node has applied a change, and records the change in the audit trail.
func (bc *bookChanger) finish(ctx context.Context, c bookplan.Change, seq uint64) error {
	action := "set"
	if c.Book == nil {
		action = "drop"
	}
	bc.opts.Logger.Info("changed the rules of a book", "records", c.Records, "action", action, "by", c.Principal, "seq", seq)

	err := bc.reads.barrier(ctx)
	if err == nil {
		err = bc.keys.writeAuditEntry(ctx, c.Principal, "accounts/"+c.Records, fmt.Appendf(nil, `{"action":%q,"seq":%d}`, action, seq))
	}
	if err != nil {
		return &nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown,
			Detail: fmt.Sprintf("the rules of %q were changed, but their audit trail entry may be missing: %v", c.Records, err)}
	}
	return nil
}
