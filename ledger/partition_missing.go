package ledger

import "github.com/scribe-ledger/scribe/ledger/manifest"

// missingSegments lists the commands that a restored ledger's log lacks for the local segments.
type missingSegments struct {
	Merges  []manifest.Range
	Records []manifest.Segment
	Objects []manifest.Segment
}

// findMissing compares the local segments with those that the log has recorded.
func (p *partition) findMissing(segments []manifest.Segment) (out missingSegments) {
	slots := manifest.MaxMerges - len(p.compactions)
	for _, g := range segments {
		span := manifest.Range{FirstSeq: g.FirstSeq, LastSeq: g.LastSeq}
		r, recorded := p.findExact(span)
		switch {
		case recorded && !r.Object.Exists() && g.Object.Exists() && g.Root == r.Root && !p.overlapsCompaction(span):
			out.Objects = append(out.Objects, g)
		case recorded:
		case g.LastSeq >= p.size(), p.isCompactionPending(span):
			out.Records = append(out.Records, g)
		case slots > 0 && p.canCompact(span):
			out.Merges = append(out.Merges, span)
			slots--
		}
	}
	return out
}
