package migrate

import (
	"bytes"
	"context"
	"iter"
)

// A keyLister is a source whose gaps can be bridged.
type keyLister interface {
	// liveKeys yields a put, with its ModRevision, for each key that is live at a revision, in order.
	liveKeys(ctx context.Context, revision int64) iter.Seq2[*change, error]
}

// bridgeGap yields the parts of the transaction gap, with the changes that turn the ledger's live
// keys into the source's. Both must be in key order. An interrupted gap needs no further state,
// because the keys that it has written no longer differ.
//
// It fails if a key differs that the source last wrote before the gap.
func bridgeGap(gap transaction, ledger, source iter.Seq2[*change, error]) iter.Seq2[*transaction, error] {
	return sequence(func(emit func(*transaction) error) error {
		t := gap
		next, stop := iter.Pull2(ledger)
		defer stop()
		have, ledgerErr, _ := next()
		// deleteBefore deletes the ledger's keys that precede want, or all if want is nil.
		deleteBefore := func(want *change) error {
			for ; have != nil && (want == nil || have.key < want.key); have, ledgerErr, _ = next() {
				if err := t.add(change{key: have.key, isDelete: true}, emit); err != nil {
					return err
				}
			}
			return ledgerErr
		}
		for want, err := range source {
			if err != nil {
				return err
			}
			if err := deleteBefore(want); err != nil {
				return err
			}
			if have != nil && have.key == want.key {
				isEqual := bytes.Equal(have.value, want.value)
				if have, ledgerErr, _ = next(); isEqual {
					continue
				}
			}
			if want.ModRevision < t.GapFrom {
				return differenceError(want.ModRevision)
			}
			if err := t.add(*want, emit); err != nil {
				return err
			}
		}
		if err := deleteBefore(nil); err != nil {
			return err
		}
		return emit(&t)
	})
}
