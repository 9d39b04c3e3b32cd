package sim

import (
	"path"

	"github.com/scribe-ledger/scribe/vfs"
)

const (
	filterDir = dataDir + "/filters"
	// One in misplacementOdds of the steps that build a derived file is followed by a misplaced write.
	misplacementOdds = 8
)

// maybeMisplaceFilterPage occasionally overwrites the start of a derived file with that of its neighbor
// in the folder.
func (r *replica) maybeMisplaceFilterPage() {
	if !r.w.faults || r.w.rand.IntN(misplacementOdds) > 0 {
		return
	}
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
