package bookplan

import (
	"cmp"
	"context"
	"errors"

	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tlog"
)

// ErrNotFound indicates that no book has the records prefix of a drop.
var ErrNotFound = errors.New("no book has this records prefix")

// A Change declares, changes or drops the book with a records prefix.
type Change struct {
	Principal string // the admin; empty in an unprotected ledger
	Records   string
	Book      *accounts.Book // nil for a drop
	// PartialPrefix confirms the prefixes of the new lines of Book.
	PartialPrefix bool
	// BaseVersion, if set, is the version that an existing book must have.
	BaseVersion string
	// PrefersNode lets the node decide the book, if the book is new.
	PrefersNode bool
}

// Prepare returns the write for c, or nil if the book already has those rules. Unless c is a drop, it also
// returns the totals of the existing accounts.
//
// It returns an *accounts.Violation, a *keyprefix.Error, ErrNotFound, ledger.ErrAnonymous, or the error of a scan.
func Prepare(ctx context.Context, l *ledger.Ledger, c Change) (*ledger.Command, []accounts.Total, error) {
	if c.Principal == "" && l.Access().Protected() {
		return nil, nil, ledger.ErrAnonymous
	}

	p := planner{ledger: l, books: l.Books()}
	if c.Book == nil {
		cmd, err := p.prepareDrop(ctx, c.Records)
		return cmd, nil, err
	}

	earlier := p.books.Book(c.Records)
	book := c.Book.Complete(earlier)
	book.SetBy = c.Principal
	if earlier == nil && c.PrefersNode {
		book.DecidedBy = accounts.DecidedByNode
	}

	if err := book.CheckBase(earlier, c.BaseVersion); err != nil {
		return nil, nil, err
	}
	return p.prepareSet(ctx, book, c.PartialPrefix)
}

// A planner prepares one change of one revision of the books.
type planner struct {
	ledger *ledger.Ledger
	books  *accounts.Table
}

func (p planner) newCommand(op ledger.WriteOp) *ledger.Command {
	return &ledger.Command{Principal: accounts.Principal, BookRevision: p.books.Revision(), Ops: []ledger.WriteOp{op}}
}

func (p planner) prepareSet(ctx context.Context, book *accounts.Book, isConfirmed bool) (*ledger.Command, []accounts.Total, error) {
	// Each member will parse the stored form, which set_by has made longer than the request.
	value := book.Encode()
	if _, err := p.books.After(book.RulesKey(), value); err != nil {
		return nil, nil, err
	}

	earlier := p.books.Book(book.Records)
	if err := checkOwners(p.ledger.Access(), book, earlier); err != nil {
		return nil, nil, err
	}
	if err := book.CheckNewLines(earlier, isConfirmed); err != nil {
		return nil, nil, err
	}

	size := p.ledger.NextSeq()
	totals, err := p.survey(ctx, accounts.Survey{Book: book, Earlier: earlier}, 0, size)
	if err != nil {
		return nil, nil, err
	}
	if earlier != nil && earlier.Version() == book.Version() {
		return nil, totals, nil
	}
	if _, err := p.survey(ctx, accounts.Survey{Book: book, Earlier: earlier}, size, p.ledger.NextSeq()); err != nil {
		return nil, nil, err
	}

	put := ledger.WriteOp{Op: tlog.OpPut, Key: []byte(book.RulesKey()), ContentType: accounts.ContentType, Value: value}
	return p.newCommand(put), totals, nil
}

// checkOwners keeps a book from the ledger's own keys, and from the keys of two owners. It skips the
// prefixes of the earlier version, which may be nil, so that a later tenant cannot block a change of bounds.
func checkOwners(keys *access.Table, book, earlier *accounts.Book) error {
	reserved := cmp.Or(keys.Prefix(), access.DefaultPrefix)
	for _, prefix := range book.AllPrefixes() {
		if earlier != nil && (earlier.IsAccountKey(prefix) || earlier.IsRecordKey(prefix)) {
			continue
		}

		for _, own := range []string{reserved, stateproof.FilterPrefix, stateproof.ExtractPrefix} {
			if accounts.Overlap(prefix, own) {
				return accounts.Violate(accounts.RuleOverlap, prefix, "the ledger keeps its own entries under %q; choose another prefix", own)
			}
		}
		if tenant, isShared := keys.FindOtherTenant(prefix, book.Records); isShared {
			return accounts.Violate(accounts.RuleOverlap, prefix,
				"only some keys of the book would be those of the tenant %s; give each tenant a book of its own", tenant)
		}
	}
	return nil
}

func (p planner) survey(ctx context.Context, s accounts.Survey, since, size uint64) ([]accounts.Total, error) {
	if err := p.scan(ctx, s.Prefixes(), since, size, s.Visit); err != nil {
		return nil, err
	}
	return s.Finish()
}

func (p planner) prepareDrop(ctx context.Context, records string) (*ledger.Command, error) {
	book := p.books.Book(records)
	if book == nil {
		return nil, ErrNotFound
	}

	size := p.ledger.NextSeq()
	if err := p.scan(ctx, book.Prefixes(), 0, size, accounts.CheckNothingHeld); err != nil {
		return nil, err
	}

	cmd := p.newCommand(ledger.WriteOp{Op: tlog.OpDelete, Key: []byte(book.RulesKey())})
	cmd.Checks = []ledger.Check{{IsRange: true, Key: []byte(records), End: access.After(records),
		Condition: ledger.Condition{Kind: ledger.IfUnchanged, Seqs: []uint64{size}}}}
	return cmd, nil
}

// scan visits the live keys under prefixes whose newest version is among the entries [since, size).
func (p planner) scan(ctx context.Context, prefixes []string, since, size uint64, visit func(*accounts.Op) error) error {
	if since == size {
		return nil
	}

	for _, prefix := range prefixes {
		it, err := p.ledger.Scan(ledger.ScanOptions{Prefix: []byte(prefix), Since: since, AsOf: size - 1, Yield: ctx.Err})
		if err != nil {
			return err
		}
		if err := errors.Join(visitAll(ctx, it, visit), it.Close()); err != nil {
			return err
		}
	}
	return nil
}

func visitAll(ctx context.Context, it ledger.Iterator, visit func(*accounts.Op) error) error {
	for it.Next() {
		e := it.Entry()
		op := accounts.Op{Key: string(e.Key), Seq: e.Seq, ContentType: e.ContentType, Value: e.Value, HasSubject: erasure.IsEnvelope(e.ContentType)}
		if err := cmp.Or(ctx.Err(), visit(&op)); err != nil {
			return err
		}
	}
	return it.Err()
}
