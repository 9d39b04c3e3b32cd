package sim

import (
	"path"

	"github.com/scribe-ledger/scribe/internal/base/threshold"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/vfs"
)

// In one seed of four, most nodes build key filters and a key index for their small segments. The
// others look keys up without them, and the answers of all nodes must fit one linearizable history.

const (
	filterDir = dataDir + "/filters"
	// One in misplacementOdds of the steps that build a file is followed by a misplaced write.
	misplacementOdds = 8
)

func (r *replica) usesFilters() bool { return r.w.cfg.Seed%4 == 2 && r.id%3 != 2 }

func (r *replica) configureFilters(o *ledger.Options) {
	if r.usesFilters() {
		testkit.SetThresholds(o, threshold.Lower(map[string]int{"ledger.minFilterEntries": 4, "ledger.minIndexedSegments": 1}))
	}
}

// stepFilters does one step of the goroutine that builds filters and the key index.
func (r *replica) stepFilters() (worked bool) {
	if !r.usesFilters() {
		return false
	}
	l := r.node.Ledger()
	before := l.IndexedSegments()
	worked, err := l.FilterStep()
	if !worked || err != nil {
		return false // A node retries after any error.
	}
	r.w.stats.Indexed += uint64(max(0, l.IndexedSegments()-before))
	if r.w.faults && r.w.rand.IntN(misplacementOdds) == 0 {
		r.misplaceFilterPage()
	}
	return true
}

// misplaceFilterPage overwrites the start of a derived file with that of its neighbor in the folder.
func (r *replica) misplaceFilterPage() {
	names, _ := r.disk.mem.List(filterDir)
	if len(names) < 2 {
		return
	}
	i := r.w.rand.IntN(len(names) - 1)
	data, err := vfs.ReadFile(r.disk.mem, path.Join(filterDir, names[i+1]), 1<<30)
	if err != nil {
		return
	}
	file, err := r.disk.mem.OpenRW(path.Join(filterDir, names[i]))
	if err != nil {
		return
	}
	defer file.Close()
	_, _ = file.WriteAt(data[:min(len(data), 4096)], 0) // A full disk prevents the fault.
}
