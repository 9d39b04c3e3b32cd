package prove

import (
	"slices"

	"github.com/scribe-ledger/scribe/ledger"
)

// A link is a sorted tree together with the entry that records it.
type link struct {
	ledger.RecordedTree
	filter *ledger.KeyFilter // set only for state proofs; may be nil
}

// A chain is a list of links that covers a prefix of the ledger without gaps, oldest first.
type chain []link

// size returns the number of entries that the chain covers.
func (c chain) size() uint64 {
	if len(c) == 0 {
		return 0
	}
	return c[len(c)-1].LastSeq + 1
}

// before returns the links that have any of the first size entries.
func (c chain) before(size uint64) chain {
	for len(c) > 0 && c[len(c)-1].FirstSeq >= size {
		c = c[:len(c)-1]
	}
	return c
}

// hasCold reports whether any link is read from the object store.
func (c chain) hasCold() bool { return slices.ContainsFunc(c, link.IsCold) }

// acquireChain returns the current view and its chain. Unless there is an error, the caller must
// release the view.
func (pr *Prover) acquireChain() (v ledger.View, c chain, err error) {
	if v, err = pr.ledger.Acquire(); err != nil {
		return v, nil, err
	}
	if c, err = chainOf(v); err != nil {
		v.Release()
	}
	return v, c, err
}

// chainOf returns the longest chain of a view, which the caller may modify. It returns the errors
// of View.RecordedTrees.
func chainOf(v ledger.View) (chain, error) {
	trees, err := v.RecordedTrees()
	if err != nil {
		return nil, err
	}

	c := make(chain, trees.Len())
	for i := range c {
		c[i].RecordedTree = trees.At(i)
	}
	return c, nil
}
