package ledger

import "github.com/scribe-ledger/scribe/ledger/manifest"

// missingSegments is what the log of a restored ledger lacks of the segments that a member has.
type missingSegments struct {
	Merges  []manifest.Range
	Records []manifest.Segment
	Objects []manifest.Segment
}

// Missing compares the segments that are here with what the log says of them.
func (p *partition) Missing(segments []manifest.Segment) (out missingSegments) {
	room := manifest.MaxMerges - len(p.Merges)
	for _, g := range segments {
		span := manifest.Range{FirstSeq: g.FirstSeq, LastSeq: g.LastSeq}
		r, recorded := p.Exact(span)
		switch {
		case recorded && !r.Object.Exists() && g.Object.Exists() && g.Root == r.Root && !p.Merging(span):
			out.Objects = append(out.Objects, g)
		case recorded:
		case g.LastSeq >= p.Size(), p.MergePending(span):
			out.Records = append(out.Records, g)
		case room > 0 && p.CanMerge(span):
			out.Merges = append(out.Merges, span)
			room--
		}
	}
	return out
}
