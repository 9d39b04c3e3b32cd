package ledger

import (
	"bytes"

	"github.com/scribe-ledger/scribe/internal/storage/index"
)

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
	return b.showNewest([][]byte{index.DeclarationKey(b.Definition.ID)}, asOf, func(e Entry) error {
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
			page := indexProver{view: b.view, chain: b.chain, segments: b.segments, asOf: b.asOf, excerpts: b.excerpts, supplement: b.supplement, results: make(map[uint64]Entry),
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
