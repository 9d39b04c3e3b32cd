package books

import (
	"cmp"
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/payments/journal"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
)

// maxOverdueWarnings limits the overdue holds that are named.
const maxOverdueWarnings = 20

type openHold struct {
	key, payer string
	source     Source
	left       *big.Int
	deadline   time.Time
}

// openHolds has the holds that a period has reserved and not closed, by their keys.
type openHolds map[string]openHold

// note takes the period's next entry under the records' prefix.
func (h openHolds) note(e *journal.Entry) {
	record := e.Record()
	if record == nil {
		return
	}

	key := record.HoldKey(e.Key)
	hold, isOpen := h[key]
	switch {
	case record.OpensHold():
		deadline := e.Time.Add(time.Duration(record.TimeoutSeconds()) * time.Second)
		h[key] = openHold{key: key, payer: record.Payer(), source: e.Source, left: record.HeldChange(), deadline: deadline}
	case record.IsClosing():
		delete(h, key)
	case isOpen:
		hold.left.Add(hold.left, record.HeldChange())
	}
}

// describeAmount returns an amount of an account for a warning.
func (k *checker) describeAmount(amount *big.Int, account string) string {
	unit := k.displayUnit(account)
	if !unit.HasScale {
		return amount.String()
	}
	return unit.Format(amount) + " " + unit.Name
}

// reportOverdue warns of the holds that still have money, and whose deadline precedes a time, oldest first.
func (k *checker) reportOverdue(now time.Time) {
	isHarmless := func(hold openHold) bool { return hold.left.Sign() == 0 || !hold.deadline.Before(now) }
	overdue := slices.DeleteFunc(slices.Collect(maps.Values(k.holds)), isHarmless)
	slices.SortFunc(overdue, func(a, b openHold) int { return cmp.Compare(a.source.Seq, b.source.Seq) })

	for _, hold := range overdue[:min(len(overdue), maxOverdueWarnings)] {
		k.report(Finding{Kind: Warning, Key: hold.key, Source: &hold.source, Problem: fmt.Sprintf(
			"its hold of %s on %s is overdue since %s; capture or void it, or run scribe holds expire",
			k.describeAmount(hold.left, hold.payer), humanize.Key(hold.payer), hold.deadline.UTC().Format(time.RFC3339))})
	}
	if len(overdue) > maxOverdueWarnings {
		k.report(Finding{Kind: Warning, Problem: fmt.Sprintf("%d holds are overdue in all", len(overdue))})
	}
}

// reportEarlierHolds warns of money that was held throughout the period. Finding its deadlines would take the
// records back to the oldest open hold, but the balances show its amount.
func (k *checker) reportEarlierHolds() {
	earlier := make(map[string]*big.Int) // by payer
	for key, account := range k.journal.Accounts {
		if payer, sumsHolds := strings.CutSuffix(key, transfer.HeldSuffix); sumsHolds {
			earlier[payer] = new(big.Int).Set(&account.Closing)
		}
	}
	for _, hold := range k.holds {
		if amount := earlier[hold.payer]; amount != nil {
			amount.Sub(amount, hold.left)
		}
	}
	maps.DeleteFunc(earlier, func(_ string, amount *big.Int) bool { return amount.Sign() <= 0 })
	if len(earlier) == 0 {
		return
	}

	payer := slices.Min(slices.Collect(maps.Keys(earlier)))
	k.report(Finding{Kind: Warning, Problem: fmt.Sprintf("holds from before the period are still open on %s, such as %s on %s, "+
		"and may be overdue; scribe holds list shows their deadlines",
		humanize.Count(len(earlier), "account", "accounts"), k.describeAmount(earlier[payer], payer), humanize.Key(payer))})
}
