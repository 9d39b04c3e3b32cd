package request

import (
	"bytes"
	"slices"

	"github.com/scribe-ledger/scribe/ledger/command"
)

// FindOutdatedCondition returns the index in Ops of the first put or delete that has if_match or
// if_none_match on a key that the batch has already put or deleted. Conditions are evaluated against
// the state before the batch, so that one would hold although its key has changed.
func (b *Batch) FindOutdatedCondition() (index int, found bool) {
	if len(b.Ops) < 2 || !slices.ContainsFunc(b.Ops[1:], requiresVersion) {
		return 0, false
	}

	// Sorting indexes needs no copy of the keys, which can fill most of a batch.
	byKey := make([]int, 0, len(b.Ops))
	for i := range b.Ops {
		if b.Ops[i].Add == nil {
			byKey = append(byKey, i)
		}
	}
	slices.SortStableFunc(byKey, func(i, j int) int { return bytes.Compare(b.Ops[i].Key, b.Ops[j].Key) })

	index = len(b.Ops)
	for n := 1; n < len(byKey); n++ {
		previous, i := byKey[n-1], byKey[n]
		if requiresVersion(b.Ops[i]) && bytes.Equal(b.Ops[previous].Key, b.Ops[i].Key) {
			index = min(index, i)
		}
	}
	return index, index < len(b.Ops)
}

// requiresVersion reports whether op is a put or a delete that has if_match or if_none_match.
func requiresVersion(op command.Op) bool {
	return op.Add == nil && slices.ContainsFunc(op.Conditions, func(c command.Condition) bool {
		return c.Kind == command.IfMatch || c.Kind == command.IfNoneMatch
	})
}
