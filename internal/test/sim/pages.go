package sim

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/merkle"
)

const (
	pageInterval   = 500 * time.Millisecond // the mean time between two pages
	maxPageEntries = 32
)

// readPages reads pages of entries of any age from random nodes during the fault phase, as an auditor
// does. Their proofs read the parts of a segment that a thin tail omits or that are not in memory.
func (w *World) readPages(random *rand.Rand) {
	if !w.faults {
		return
	}
	w.runAfter(time.Duration(random.ExpFloat64()*float64(pageInterval)), func() { w.readPages(random) })
	r := w.nodes[random.IntN(len(w.nodes))]
	if r.node == nil || r.node.Driver().Probe().Rebuilding || r.node.Ledger().NextSeq() == 0 {
		return
	}
	l := r.node.Ledger()
	first := random.Uint64N(l.NextSeq())
	end := min(first+1+random.Uint64N(maxPageEntries), l.NextSeq())
	switch err := verifyPage(l, first, end); {
	case err == nil:
		w.reach(ProvenPage)
	case errors.Is(err, errWrongPage), !r.explainsReadError(err):
		w.failf("entries %d to %d of node %d: %w", first, end-1, r.id, err)
	}
}

var errWrongPage = errors.New("the entries do not match the ledger's root")

// verifyPage reads the entries in [first, end), and verifies them against the ledger's root.
func verifyPage(l *ledger.Ledger, first, end uint64) error {
	it, err := l.Entries(ledger.EntriesOptions{From: first, End: end})
	if err != nil {
		return err
	}
	defer it.Close()
	var leaves []merkle.Hash
	for it.Next() {
		record := it.Entry().Record
		record.ValueHash = sha256.Sum256(it.Entry().Value)
		leaves = append(leaves, record.LeafHash())
	}
	if err := it.Err(); err != nil {
		return err
	}
	size, root := l.Root()
	firstProof, err := l.Inclusion(first, size)
	if err != nil {
		return err
	}
	lastProof, err := l.Inclusion(end-1, size)
	if err != nil {
		return err
	}
	if err := merkle.VerifyRun(leaves, first, size, firstProof, lastProof, root); err != nil {
		return fmt.Errorf("%w: %w", errWrongPage, err)
	}
	return nil
}
