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
	"github.com/scribe-ledger/scribe/internal/payments/accounts"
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
	// Rewound is called when the ledger has lost records that were read, before they are read again.
	Rewound func(records string)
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

	// A book that fails must not keep the money of the others held.
	var firstErr error
	for _, prefix := range prefixes {
		err := x.runBook(ctx, prefix)
		if client.Refused(err) || isPaused(err) {
			return err
		}
		firstErr = cmp.Or(firstErr, err)
	}
	return firstErr
}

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

func (x *Expirer) runBook(ctx context.Context, prefix string) error {
	err := x.readRecords(ctx, prefix)
	if client.IsCode(err, client.CodeHistoryChanged) {
		x.opts.Rewound(prefix)
		x.state.Books[prefix] = newBookState()
		err = x.readRecords(ctx, prefix)
	}
	if err != nil {
		return err
	}
	return x.expireOverdue(ctx, x.state.Books[prefix])
}

// readRecords advances the state of a book to the end of the ledger, and saves it.
func (x *Expirer) readRecords(ctx context.Context, prefix string) error {
	b := x.state.Books[prefix]
	start, savedAt := b.After, time.Now()
	skip := func(position string) bool {
		b.After = position
		return true
	}

	// Stored leaves the data of subjects encrypted, so expiry reads no personal data and needs no key store.
	for e, err := range x.client.Entries(ctx, client.EntriesOptions{Prefix: prefix, After: start, Stored: true, OnSkip: skip}) {
		if err != nil {
			return fmt.Errorf("read the records under %q: %w", prefix, err)
		}
		if e.Op == client.OpPut && !e.HasValue && e.Size > 0 {
			return errNoValues // The state would otherwise skip these holds permanently.
		}
		b.apply(e)

		if time.Since(savedAt) < saveInterval {
			continue
		}
		if err := x.state.save(x.opts.StateFile); err != nil {
			return err
		}
		savedAt = time.Now()
	}

	if b.After == start {
		return nil
	}
	return x.state.save(x.opts.StateFile)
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
