package ledger

import (
	"math"

	"github.com/scribe-ledger/scribe/sstable"
)

const defaultTotalResidentBytes = 256 << 20

// budgetFor returns the memory budget for the indexes and filters of a ledger's segments.
func budgetFor(o Options) *sstable.ResidentBudget {
	switch {
	case o.Earlier != nil:
		// The two ledgers share tables, and are open at the same time.
		return o.Earlier.segments.budget
	case o.TotalResidentBytes != 0:
		return sstable.NewResidentBudget(o.TotalResidentBytes)
	case o.ResidentBytes != 0:
		// The caller has sized the memory per segment, which a default must not override.
		return sstable.NewResidentBudget(math.MaxInt64)
	}
	return sstable.NewResidentBudget(defaultTotalResidentBytes)
}

// tableOptions returns the options for a table that serves reads.
func (s *segments) tableOptions(expect *sstable.Info) sstable.Options {
	return sstable.Options{Cache: s.cache, Visits: s.visits, ResidentBytes: s.opts.ResidentBytes, Budget: s.budget, Expect: expect}
}

// returnBudget returns t's memory to the budget and the cache, unless another ledger still shares it.
func (t *table) returnBudget() {
	if t.Table == nil {
		return // the segment failed to open
	}
	if t.sharers != nil {
		remaining := t.sharers.Add(-1)
		if remaining > 0 {
			return
		}
	}
	t.ReleaseResident()
	t.owner.warmer.retire(t.Table)
}
