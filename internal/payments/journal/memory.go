package journal

import (
	"maps"
	"slices"
	"strings"
)

// CheckRules returns the breaches of the account rules in a whole ledger, given its puts and deletes in
// seq order, including those of its access keys. The last write must be complete. Unlike an audit, it keeps
// all keys in memory.
func CheckRules(entries []*Entry) (breaches []Breach) {
	history := make(memoryHistory)
	// A memoryHistory never fails, and so neither does the check.
	check, _ := NewRuleCheck(history, nil, Notes{}, func(b Breach) { breaches = append(breaches, b) })
	for _, e := range entries {
		_ = check.Add(e)
		history[e.Key] = append(history[e.Key], e)
	}

	if check.awaiting != nil {
		check.reportMissingData(check.awaiting)
	}
	check.journal.CloseTransfer()
	return breaches
}

// A memoryHistory has the versions of each key before the entry that is being checked, oldest first.
type memoryHistory map[string][]*Entry

func (h memoryHistory) Previous(key string, seq uint64) (*Entry, error) {
	for _, e := range slices.Backward(h[key]) {
		if e.Seq < seq {
			return e, nil
		}
	}
	return nil, nil
}

func (h memoryHistory) VisitKeys(prefix string, _ uint64, visit func(string) error) error {
	for _, key := range slices.Sorted(maps.Keys(h)) {
		if !strings.HasPrefix(key, prefix) {
			continue
		}
		if err := visit(key); err != nil {
			return err
		}
	}
	return nil
}
