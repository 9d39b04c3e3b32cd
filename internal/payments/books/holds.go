package books

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/payments/accounts"
	"github.com/scribe-ledger/scribe/internal/payments/journal"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
)

const (
	// firstLookBack is the number of entries before a period that are searched first for its open holds.
	firstLookBack = 1 << 10
	// maxOverdueWarnings limits the overdue holds that are named.
	maxOverdueWarnings = 20
)

type openHold struct {
	key, payer string
	source     Source
	amount     *big.Int
	deadline   time.Time
}

// A holdFinder finds the holds that are open at the end of a period. It takes runs of records from the
// newest run to the oldest, each in seq order.
type holdFinder struct {
	open   map[string]openHold
	closed map[string]bool // the holds whose reservation is in an older run
}

func (f *holdFinder) note(e *journal.Entry) {
	record := e.Record()
	key, _ := accounts.ReservationKey(e.Key)
	_, isOpen := f.open[key]
	switch {
	case record == nil:
	case record.OpensHold() && f.closed[key]:
		delete(f.closed, key)
	case record.OpensHold():
		deadline := e.Time.Add(time.Duration(record.TimeoutSeconds()) * time.Second)
		f.open[key] = openHold{key: key, payer: record.Payer(), source: e.Source, amount: record.Reserved(), deadline: deadline}
	case record.IsClosing() && isOpen:
		delete(f.open, key)
	case record.IsClosing():
		f.closed[key] = true
	}
}

// explains reports whether the holds that were found make up a held amount.
func (f *holdFinder) explains(held *big.Int) bool {
	sum := new(big.Int)
	for _, hold := range f.open {
		sum.Add(sum, hold.amount)
	}
	return sum.Cmp(held) >= 0
}

// findEarlierHolds reads the records before the period, back to the oldest hold that is still open.
func (k *checker) findEarlierHolds(ctx context.Context) error {
	held := new(big.Int)
	for key, account := range k.journal.Accounts {
		if strings.HasSuffix(key, transfer.HeldSuffix) {
			held.Add(held, &account.Closing)
		}
	}

	end := k.firstSeq
	for count := uint64(firstLookBack); end > 0 && !k.holds.explains(held); count *= 2 {
		from := end - min(count, end)
		err := k.visitEntries(ctx, k.recordPrefixes, from, end, func(e *client.Entry) error {
			k.holds.note(toJournalEntry(e))
			return nil
		})
		if err != nil {
			return err
		}
		end = from
	}
	return nil
}

// reportOverdue warns of the open holds whose deadline precedes a time, oldest first.
func (k *checker) reportOverdue(now time.Time) {
	isInTime := func(hold openHold) bool { return !hold.deadline.Before(now) }
	overdue := slices.DeleteFunc(slices.Collect(maps.Values(k.holds.open)), isInTime)
	slices.SortFunc(overdue, func(a, b openHold) int { return cmp.Compare(a.source.Seq, b.source.Seq) })

	for _, hold := range overdue[:min(len(overdue), maxOverdueWarnings)] {
		k.report(Finding{Kind: Warning, Key: hold.key, Source: &hold.source, Problem: fmt.Sprintf(
			"its hold of %v on %s is overdue since %s; capture or void it, or run scribe holds expire",
			hold.amount, humanize.Key(hold.payer), hold.deadline.UTC().Format(time.RFC3339))})
	}
	if len(overdue) > maxOverdueWarnings {
		k.report(Finding{Kind: Warning, Problem: fmt.Sprintf("%d holds are overdue in all", len(overdue))})
	}
}
