package holdexpiry

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/prefixset"
	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/security/position"
)

// saveInterval limits the reading that a kill can waste.
const saveInterval = 10 * time.Second

// ErrNoBook indicates that there is no book to follow.
var ErrNoBook = errors.New("found no such book that this access key can read; see scribe accounts show")

var errNoValues = errors.New("this access key cannot read the records' values; use one that can write the book")

// Options configure an Expirer.
type Options struct {
	StateFile string
	Records   string // the records prefix of the only book to follow; empty for all books

	// Expired is called for each hold that a run has voided. Its error ends the run.
	Expired func(key string, result *client.TransferResult) error
	// Rewound is called when the ledger has lost entries that were read, before the records are read again.
	Rewound func()
}

// An Expirer voids overdue holds. It is not safe for concurrent use.
type Expirer struct {
	client *client.Client
	opts   Options
	state  *state
}

// Open loads the state, and checks that it can be saved.
func Open(c *client.Client, opts Options) (*Expirer, error) {
	s, err := loadState(opts.StateFile)
	if err != nil {
		return nil, err
	}
	return &Expirer{client: c, opts: opts, state: s}, s.save(opts.StateFile)
}

// Run reads the new records, and voids the holds that are overdue. It can be repeated after an error.
func (x *Expirer) Run(ctx context.Context) error {
	prefixes, err := x.listBooks(ctx)
	if err != nil {
		return err
	}
	x.state.keepBooks(prefixes)

	groups, err := x.groupBooks(ctx, prefixes)
	if err != nil {
		return err
	}

	// A book that fails must not keep the money of the others held.
	var firstErr error
	for _, g := range groups {
		err := x.runGroup(ctx, g)
		if endsRun(err) {
			return err
		}
		firstErr = cmp.Or(firstErr, err)
	}
	return firstErr
}

// endsRun reports whether err concerns all books.
func endsRun(err error) bool { return client.Refused(err) || isPaused(err) }

// listBooks returns the records prefixes of the selected books.
func (x *Expirer) listBooks(ctx context.Context) ([]string, error) {
	list, err := x.client.Books(ctx)
	if err != nil {
		return nil, err
	}

	var prefixes []string
	for _, b := range list.Rules {
		if x.opts.Records == "" || x.opts.Records == b.Records {
			prefixes = append(prefixes, b.Records)
		}
	}
	if len(prefixes) == 0 {
		return nil, ErrNoBook
	}
	return prefixes, nil
}

// A group has the books whose records one list reads.
type group struct {
	prefix  string // of the list
	records prefixset.Set
	books   []*bookState // in the order of records
}

func (g *group) setPosition(position string) {
	for _, b := range g.books {
		b.After = position
	}
}

// forget discards the state of the books, so that their records are read again.
func (g *group) forget() {
	for _, b := range g.books {
		*b = *newBookState()
	}
}

// groupBooks returns the groups of the books with some records prefixes.
func (x *Expirer) groupBooks(ctx context.Context, prefixes []string) ([]*group, error) {
	allowed, err := x.client.KeyPrefixes(ctx)
	if err != nil {
		return nil, err
	}

	// A wider prefix could exceed the limits of an access key.
	all := prefixset.Of(prefixes...)
	lists := all
	if len(allowed) == 0 {
		lists = all.Widen()
	}

	groups := make([]*group, len(lists))
	for i, prefix := range lists {
		groups[i] = &group{prefix: prefix}
	}
	for _, records := range all {
		i, _ := lists.Find(records)
		groups[i].records = append(groups[i].records, records)
		groups[i].books = append(groups[i].books, x.state.Books[records])
	}
	return groups, nil
}

func (x *Expirer) runGroup(ctx context.Context, g *group) error {
	x.alignBooks(ctx, g)
	err := x.readRecords(ctx, g)
	if client.IsCode(err, client.CodeHistoryChanged) {
		x.opts.Rewound()
		g.forget()
		err = x.readRecords(ctx, g)
	}
	if err != nil {
		return err
	}

	var firstErr error
	for _, b := range g.books {
		err := x.expireOverdue(ctx, b)
		if endsRun(err) {
			return err
		}
		firstErr = cmp.Or(firstErr, err)
	}
	return firstErr
}

// alignBooks gives all books of a group one position. The ledger checks only the position from which a list
// starts, so a book with a later one could keep the state of a history that was lost.
func (x *Expirer) alignBooks(ctx context.Context, g *group) {
	var shared string
	for _, b := range g.books {
		shared = cmp.Or(shared, b.After)
	}

	for i, b := range g.books {
		canJoin := b.After == shared || (b.After == "" && x.isDeclaredAfter(ctx, g.records[i], shared))
		if !canJoin {
			g.forget()
			return
		}
	}
	g.setPosition(shared)
}

// isDeclaredAfter reports whether a book certainly had no rules at a position. No hold is open when a book is
// declared, so its earlier records do not matter then.
func (x *Expirer) isDeclaredAfter(ctx context.Context, records, after string) bool {
	at, _ := position.Parse(after)
	if at.Size == 0 {
		return false
	}
	_, err := x.client.Get(ctx, records+accounts.RulesSuffix, client.GetOptions{Version: client.AsOfSeq(at.Size - 1)})
	return client.IsCode(err, client.CodeKeyNotFound) && !client.Refused(err)
}

// readRecords advances the state of a group to the end of the ledger, and saves it.
func (x *Expirer) readRecords(ctx context.Context, g *group) error {
	start, savedAt := g.books[0].After, time.Now()
	reached := start
	defer func() { g.setPosition(reached) }()
	save := func() error {
		g.setPosition(reached)
		savedAt = time.Now()
		return x.state.save(x.opts.StateFile)
	}
	skip := func(position string) bool {
		reached = position
		return true
	}

	// Stored leaves the data of subjects encrypted, so expiry reads no personal data and needs no key store.
	for e, err := range x.client.Entries(ctx, client.EntriesOptions{Prefix: g.prefix, After: start, Stored: true, OnSkip: skip}) {
		if err != nil {
			return fmt.Errorf("read the records under %q: %w", g.prefix, err)
		}
		if i, isRecordKey := g.records.Find(e.Key); isRecordKey {
			if e.Op == client.OpPut && !e.HasValue && e.Size > 0 {
				return errNoValues // The state would otherwise skip these holds permanently.
			}
			g.books[i].apply(e)
		}
		reached = e.Position()

		if time.Since(savedAt) < saveInterval {
			continue
		}
		if err := save(); err != nil {
			return err
		}
	}

	if reached == start {
		return nil
	}
	return save()
}

func (x *Expirer) expireOverdue(ctx context.Context, b *bookState) error {
	now := time.Now()
	overdue := slices.DeleteFunc(slices.Collect(maps.Keys(b.Open)), func(k holdKey) bool { return b.Open[k].After(now) })
	slices.SortFunc(overdue, func(k, other holdKey) int { return b.Open[k].Compare(b.Open[other]) })

	var firstRejection error
	for _, key := range overdue {
		result, err := x.client.ExpireHold(ctx, key.text)
		switch {
		case errors.Is(err, client.ErrHoldNotDue):
			return firstRejection // The node's clock is behind, and the remaining deadlines are later.
		case isRejection(err):
			firstRejection = cmp.Or(firstRejection, fmt.Errorf("expire %q: %w", key.text, err))
		case err != nil:
			return fmt.Errorf("expire %q: %w", key.text, err)
		case result.Outcome == client.TransferApplied:
			if err := x.opts.Expired(key.text, &result); err != nil {
				return err
			}
		}
	}
	return firstRejection
}

// isRejection reports whether err concerns only one hold, so that the others can still expire.
func isRejection(err error) bool {
	isOfHold := client.IsCode(err, client.CodeForbidden, client.CodeRuleViolated, client.CodeBoundViolated,
		client.CodeIntegerOverflow, client.CodeNotAnInteger)
	return errors.Is(err, client.ErrHoldNotFound) || (isOfHold && !client.Refused(err) && !isPaused(err))
}

// isPaused reports whether the node lets no hold of any book expire, as after a restore.
func isPaused(err error) bool {
	rejection, ok := errors.AsType[*client.Error](err)
	return ok && rejection.Rule == string(accounts.RuleExpiryPaused)
}
