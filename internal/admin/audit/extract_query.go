package audit

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/tlog"
)

// findQueryProblem is findProblem for the statements that only a query makes. compare gets the true
// results, or Count+1 of them.
func (c *extractCheck) findQueryProblem(ctx context.Context, compare func(seqs []uint64) (string, error)) (string, error) {
	// The definition and the supplement must be ones that the ledger has recorded. If a member
	// could choose them, it could make any results look complete.
	x := c.findIndex()
	if x == nil {
		return fmt.Sprintf("names a definition that index %.80q did not have", c.Index), nil
	}
	supplement := c.findSupplement(x)
	if c.Supplement > 0 && !supplement.Exists {
		return fmt.Sprintf("names a supplement that index %s did not have", x.Name), nil
	}

	// The page is the part of the query that lies between its cursors.
	q := index.Query{Eq: c.Eq, From: c.From, To: c.To}
	page, invalid := x.Span(q)
	if invalid != nil {
		return fmt.Sprintf("has an invalid query (%v)", invalid), nil
	}
	isFirstPage := bytes.Compare(c.Start, page.Start) <= 0
	if c.Reverse {
		isFirstPage = len(c.End) == 0 || bytes.Compare(c.End, page.End) >= 0
	}
	page = page.Intersect(index.Span{Start: c.Start, End: page.End})
	if len(c.End) > 0 {
		page = page.Intersect(index.Span{End: c.End})
	}

	// A supplement has the documents that the ordinary rows omit. The query finds some of them, and
	// counts others as uncovered.
	selected := []rowSpan{{page, x.Rows()}}
	var uncovered []rowSpan
	if supplement.Exists {
		inSupplement := func(positions index.Span) rowSpan {
			return rowSpan{supplement.Place(x.ID, positions), supplement.Place(x.ID, x.Rows())}
		}
		reach := x.Reach(q)
		selected = append(selected, inSupplement(page.Intersect(reach.Results)))
		for _, positions := range reach.Uncovered {
			uncovered = append(uncovered, inSupplement(positions))
		}
	}

	// One result more than the record states is enough to reveal an omission.
	seqs, err := c.findDocuments(ctx, x.Definition, selected, c.Count+1)
	if err != nil {
		return "", err
	}
	// Only the first page counts the uncovered documents.
	if problem, err := compare(seqs); problem != "" || err != nil || !isFirstPage {
		return problem, err
	}
	if problem, err := c.compareUncovered(ctx, x.Definition, uncovered); problem != "" || err != nil || !c.OnlyErased {
		return problem, err
	}
	return c.checkOnlyErased(ctx, x.Definition, uncovered)
}

// findIndex returns the index that the record names, if it was ready at a size from Size to seq.
func (c *extractCheck) findIndex() *auditedIndex {
	for i := 0; c.indexes != nil && i < len(c.indexes.Indexes); i++ {
		x := &c.indexes.Indexes[i]
		isInForce := x.Ready != nil && *x.Ready < c.seq && (x.Dropped == nil || *x.Dropped >= c.Size)
		if isInForce && x.Name == c.Index && sha256.Sum256(x.Encode(true)) == c.Definition {
			return x
		}
	}
	return nil
}

// findSupplement is like findIndex for the supplement.
func (c *extractCheck) findSupplement(x *auditedIndex) index.Supplement {
	for i, s := range x.Supplements {
		isInForce := s.Declared < c.seq && (i+1 == len(x.Supplements) || x.Supplements[i+1].Declared >= c.Size)
		if isInForce && index.SupplementNumber(s.Supplement) == c.Supplement {
			return s.Supplement
		}
	}
	return index.Supplement{}
}

func (c *extractCheck) compareResults(seqs []uint64) (string, error) {
	if uint64(len(seqs)) > c.Count {
		return fmt.Sprintf("states %d results, but its query has more", c.Count), nil
	}
	var tree tlog.Frontier
	for _, seq := range seqs {
		e, err := c.entries.entry(seq)
		if err != nil {
			return "", err
		}
		tree.Append(e.Leaf)
	}
	return c.compareTree(&tree), nil
}

func (c *extractCheck) compareUncovered(ctx context.Context, d *index.Definition, rows []rowSpan) (string, error) {
	limit := c.Uncovered
	if c.Exact {
		limit++
	}
	if limit == 0 {
		return "", nil
	}
	seqs, err := c.findDocuments(ctx, d, rows, limit)
	if uint64(len(seqs)) != c.Uncovered {
		return fmt.Sprintf("states %d uncovered documents, which is not the number that its query has", c.Uncovered), err
	}
	return "", err
}

// findDocuments returns the seqs of the candidates that are results of the rows in spans, in the
// extract's order. It stops once it has found limit.
func (c *extractCheck) findDocuments(ctx context.Context, d *index.Definition, spans []rowSpan, limit uint64) ([]uint64, error) {
	var seqs []uint64
	ranks, rank := make(map[uint64]int), 0
	err := visitMerged(ctx, c.openRows(ctx, d, spans, c.Size), func(row *item) (bool, error) {
		_, seq, _ := index.RowHeader(row.key)
		rank++
		if _, isKnown := ranks[seq]; !isKnown {
			if isResult, err := c.isResult(seq); !isResult {
				return true, err
			}
			seqs = append(seqs, seq)
		}
		ranks[seq] = rank
		return uint64(len(seqs)) < limit, nil
	})
	if c.Reverse {
		slices.SortFunc(seqs, func(a, b uint64) int { return ranks[b] - ranks[a] })
	}
	return seqs, err
}

// openRows returns the rows in spans of the scope's documents among the first size entries.
func (c *extractCheck) openRows(ctx context.Context, d *index.Definition, spans []rowSpan, size uint64) (from []stream) {
	for _, t := range c.entries.overlapping(0, c.seq) { // a backfill writes rows after size
		for _, rows := range spans {
			from = append(from, &rowStream{ctx: ctx, table: t, definition: d, span: rows, scope: c.Scope, size: size})
		}
	}
	return from
}

// isResult reports whether the query returns the document that a selected row names.
func (c *extractCheck) isResult(seq uint64) (bool, error) {
	e, err := c.entries.record(seq)
	if err != nil || !c.IsCandidate(&e) {
		return false, err
	}
	if c.History {
		return true, nil
	}
	_, isSuperseded, err := c.entries.newest(e.Key, seq+1, c.Size)
	return !isSuperseded && err == nil, err
}
