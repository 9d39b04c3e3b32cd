package prove

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/ledger"
)

// showCurrent shows the newest version of each candidate's key, and the rows that decide whether
// that version is a result.
func (b *indexProver) showCurrent() error {
	hasRow := make(map[uint64]bool, len(b.rows))
	for _, row := range b.rows {
		hasRow[row.Seq] = true
	}
	keys, seqs := newestByKey(b.rows)
	gapsOf := make(map[string][]rowGap)
	for _, gap := range b.gaps {
		gapsOf[string(gap.first.Key)] = append(gapsOf[string(gap.first.Key)], gap)
	}
	return b.showNewest(keys, seqs, b.asOf, func(newest ledger.Entry) error {
		isResult := hasRow[newest.Seq]
		for _, gap := range gapsOf[string(newest.Key)] {
			found, err := b.splitGap(&gap, newest.Seq)
			isResult = isResult || found
			if err != nil {
				return err
			}
		}
		if isResult {
			b.addResult(&newest)
		}
		return nil
	})
}

// newestByKey returns the distinct keys of rows in order, and for each the seq of its newest row.
func newestByKey(rows []shownRow) (keys [][]byte, seqs []uint64) {
	sorted := make([]*shownRow, len(rows))
	for i := range rows {
		sorted[i] = &rows[i]
	}
	slices.SortFunc(sorted, func(x, y *shownRow) int {
		return cmp.Or(bytes.Compare(x.Key, y.Key), cmp.Compare(y.Seq, x.Seq))
	})
	sorted = slices.CompactFunc(sorted, func(x, y *shownRow) bool { return bytes.Equal(x.Key, y.Key) })

	keys, seqs = make([][]byte, len(sorted)), make([]uint64, len(sorted))
	for i, row := range sorted {
		keys[i], seqs[i] = row.Key, row.Seq
	}
	return keys, seqs
}

// splitGap reports whether a gap has the row of the version seq. If so, it shows that row.
// Otherwise it shows the rows on both sides of the position that the row would have.
func (b *indexProver) splitGap(gap *rowGap, seq uint64) (found bool, err error) {
	if seq <= gap.first.Seq || seq >= gap.last.Seq {
		return false, nil
	}
	ordinal, err := gap.searchGroup(gap.first.key, seq)
	if err != nil {
		return false, err
	}
	row, err := b.showRow(gap.excerpt, ordinal)
	if err != nil {
		return row.Seq == seq, err
	}
	if row.Seq != seq {
		_, err = gap.show(ordinal - 1)
	}
	return row.Seq == seq, err
}

// showNewest shows the newest version of each key among the first asOf entries, and its absence
// from all newer links. The keys must be sorted and distinct. It calls found with each version.
// knownSeqs is as in locateKeys.
func (b *indexProver) showNewest(keys [][]byte, knownSeqs []uint64, asOf uint64, found func(ledger.Entry) error) (err error) {
	c := b.chain.before(asOf)
	hasFilters := slices.ContainsFunc(c, func(t link) bool { return t.filter != nil })
	if hasFilters {
		_, err = b.prover.locateKeys(c, keys, knownSeqs, asOf-1, func(i int) *excerpt { return b.excerpts[i] })
	}
	for i := len(c) - 1; i >= 0 && err == nil; i-- {
		x := b.excerpts[i]
		if hasFilters {
			keys, x.keys = x.keys, nil
		}
		keys, err = x.showPositions(b.prover.ledger, keys, asOf-1, found, b.step)
	}
	return err
}

// showHistory shows the version that each row names.
func (b *indexProver) showHistory() error {
	rowsOf := make(map[*excerpt][]shownRow)
	for _, row := range b.rows {
		x := b.excerptOf(row.Seq)
		rowsOf[x] = append(rowsOf[x], row)
	}
	for _, x := range b.excerpts {
		rows := rowsOf[x]
		if err := x.prefetch(b.prover.ledger, len(rows), func(i int) ([]byte, uint64) { return rows[i].Key, rows[i].Seq }); err != nil {
			return err
		}
		for _, row := range rows {
			if err := b.showVersion(x, row.Key, row.Seq); err != nil {
				return err
			}
		}
	}
	return nil
}

// showVersion shows a version that the link must have, and adds it to the results.
func (b *indexProver) showVersion(x *excerpt, key []byte, seq uint64) error {
	ordinal, err := x.position(key, seq)
	if err != nil {
		return err
	}
	e, err := x.show(ordinal)
	if err != nil {
		return err
	}
	if e.Seq != seq {
		return x.CorruptError(fmt.Sprintf("entry %d does not have the key that its index row names", seq))
	}
	b.addResult(e)
	return b.step()
}

// A query or a proof stops counting the documents that it does not cover once it has found
// MaxUncovered, or has examined MaxUncoveredWork candidates.
const (
	MaxUncovered     = 100
	MaxUncoveredWork = 10_000
)

// showDeclaration shows the newest declaration of a supplement among the first asOf entries.
func (b *indexProver) showDeclaration(asOf uint64) error {
	if b.Reach == nil {
		return nil
	}
	return b.showNewest([][]byte{index.DeclarationKey(b.Definition.ID)}, nil, asOf, func(e ledger.Entry) error {
		b.supplement = index.ParseDeclaration(e.ContentType)
		return nil
	})
}

// showUncovered shows the rows and the versions of the documents that the query does not cover, page
// by page until it reaches a limit.
func (b *indexProver) showUncovered(isCold bool) error {
	if !b.supplement.Exists {
		return nil
	}
	found, work := 0, 0
	for _, rest := range b.Reach.Uncovered {
		for bytes.Compare(rest.Start, rest.End) < 0 && found < MaxUncovered && work < MaxUncoveredWork {
			page := indexProver{view: b.view, chain: b.chain, prover: b.prover, asOf: b.asOf, excerpts: b.excerpts, supplement: b.supplement, results: make(map[uint64]ledger.Entry),
				IndexProofOptions: IndexProofOptions{Definition: b.Definition, Span: rest, Reach: &index.Reach{Results: rest},
					History: b.History, Limit: MaxUncovered - found}, skipsOrdinary: true}
			if err := page.showRows(isCold); err != nil {
				return err
			}
			if err := page.showDocuments(); err != nil {
				return err
			}
			found, work, rest.Start = found+len(page.results), work+min(page.candidates, page.Limit), page.Span.End
			if b.Progress == nil {
				continue
			}
			if err := b.Progress(b.size); err != nil {
				return err
			}
		}
	}
	return nil
}
