package ledger

import (
	"testing"

	"github.com/scribe-ledger/scribe/ledger/manifest"
)

// BenchmarkMerge measures a merge of four segments with interleaved keys.
func BenchmarkMerge(b *testing.B) {
	l := filledLedger(b, 4)
	inputs := l.peekView().tables
	span := manifest.Range{FirstSeq: inputs[0].first, LastSeq: inputs[len(inputs)-1].last}
	entries := int64(span.LastSeq - span.FirstSeq + 1)
	b.SetBytes(entries * (16 + 256))
	b.ReportAllocs()
	for b.Loop() {
		l.partition.Store(&partition{compactions: []manifest.Range{span}})
		if _, err := l.compactor.writeCompaction(l.dir.segmentFile("merge")+temporarySuffix, span, inputs, nil); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(int64(b.N)*entries), "ns/entry")
}
