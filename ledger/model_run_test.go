//go:build !race

package ledger

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/vfs"
)

// The model test is single-threaded, so the race detector would find nothing and make it ten times
// slower. See concurrent_test.go for the concurrent tests.

// TestModel checks that a ledger behaves like the model for any sequence of operations and any
// layout of memtables and segments.
func TestModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		mem := vfs.NewMem()
		x := &machine{opts: testOptions(mem), m: newModel(testWindow), store: newMemStore(),
			objects: map[manifest.Range]manifest.Object{}}
		x.opts.Cold = x.store
		x.opts.Compression = rapid.SampledFrom([]segfile.Compression{segfile.Zstd, segfile.S2}).Draw(t, "compression")
		x.opts.CompactFanIn = rapid.SampledFrom([]int{2, 2, 3, -1}).Draw(t, "fan-in")
		x.opts.CompactMaxBytes = rapid.SampledFrom([]int64{1 << 30, 20_000}).Draw(t, "largest segment")
		x.drawFilters(t)
		x.reopen(t, mem)
		t.Repeat(map[string]func(*rapid.T){
			"":           x.check,
			"write":      x.write,
			"write more": x.write,
			"write lots": x.write,
			"look":       x.beginWrite,
			"look more":  x.beginWrite,
			"bulk":       x.bulk,
			"seal":       x.seal,
			"tree":       x.addTree,
			"propose":    x.propose,
			"again":      x.repeatRecord,
			"flush":      x.flush,
			"flush more": x.flush,
			"merge":      x.mergeAny,
			"compact":    x.compact,
			"compacts":   x.compact,
			"settle":     x.settle,
			"restart":    x.restart,
			"read":       x.read,
			"read more":  x.read,
			"read lots":  x.read,
			"walk on":    x.advancePinned,
			"upload":     x.upload,
			"tiered":     x.tieredAny,
			"evict":      x.evict,
			"evict more": x.evict,
			"fetch":      x.fetch,
			"keys":       x.changeKeys,
			"filters":    x.stepFilters,
			"key index":  x.stepFilters,
			"misplace":   x.misplacePage,
		})
		x.finish(t)
	})
}
