package cores

import (
	"cmp"
	"fmt"
	"os"
	"testing"

	"github.com/scribe-ledger/scribe/bench/internal/measure"
)

var sides = map[string]func(batch, size int) (*Group, error){"scribe": Scribe, "etcd": Etcd}

// Batches commit across log truncations, and do not count until every member has applied them.
func TestEntriesCountOnceAllHaveApplied(t *testing.T) {
	for name, found := range sides {
		g, err := found(100, 16)
		for err == nil && g.proposed < 3*compactAt {
			err = g.commit()
		}
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		step := g.step
		g.step = func(i int) (bool, error) { return step(i % 2) }
		if g.commit() == nil {
			t.Errorf("%s: a batch counts that the third member has not applied", name)
		}
	}
}

func BenchmarkCommit(b *testing.B) {
	for _, batch := range []int{1, 8, 64, 256} {
		for name, found := range sides {
			b.Run(fmt.Sprintf("%s/batch=%d", name, batch), func(b *testing.B) {
				g, err := found(batch, 256)
				b.ReportAllocs()
				before, errBefore := measure.CPUTime(os.Getpid())
				for err == nil && b.Loop() {
					err = g.commit()
				}
				after, errAfter := measure.CPUTime(os.Getpid())
				if err := cmp.Or(err, errBefore, errAfter); err != nil {
					b.Fatal(err)
				}
				b.ReportMetric(float64(after-before)/float64(g.proposed), "CPU-ns/entry")
			})
		}
	}
}
