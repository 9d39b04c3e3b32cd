package bootstrap

import (
	"fmt"

	"github.com/scribe-ledger/scribe/vfs"
)

// Directory is a new data directory of a founder, from its first start until the cluster begins.
type Directory struct {
	fsys  vfs.FS
	dir   string
	plan  Plan
	self  uint64
	state State
}

// OpenDirectory goes on with what the directory has recorded, or records that it is new; draw is where its instance comes
// from then. A record that is on another plan is an error.
func OpenDirectory(fsys vfs.FS, dir string, p Plan, self uint64, draw func() uint64) (*Directory, error) {
	if p.at(self) < 0 {
		return nil, fmt.Errorf("node %d is not among the founders %s", self, List(p.Founders))
	}
	if len(p.Founders) > MaxFounders {
		return nil, fmt.Errorf("%d founders; at most %d found a cluster, others join it", len(p.Founders), MaxFounders)
	}
	d := &Directory{fsys: fsys, dir: dir, plan: p, self: self}
	r, err := ReadRecord(fsys, dir)
	switch {
	case err != nil:
		return nil, err
	case r == nil:
		for d.state.Instance == 0 {
			d.state.Instance = draw()
		}
		if err := fsys.MkdirAll(dir); err != nil {
			return nil, err
		}
		return d, WriteRecord(fsys, dir, p, d.state)
	case !r.Founds(p):
		return nil, fmt.Errorf("data directory %s: %s", dir, OtherPlan)
	}
	d.state = r.State
	return d, nil
}

// Plan is what the directory takes part in.
func (d *Directory) Plan() Plan { return d.plan }

// State is what the others may be told.
func (d *Directory) State() State { return d.state }

// Next says what comes of the answers of others. An agreement is recorded before it returns, so Step.Record is never set.
func (d *Directory) Next(heard map[uint64]Answer) (Step, error) {
	step := Decide(d.plan, d.self, d.state, heard)
	if step.Record == nil {
		return step, nil
	}
	agreed := State{Instance: d.state.Instance, Agreed: step.Record}
	if err := WriteRecord(d.fsys, d.dir, d.plan, agreed); err != nil {
		return Step{}, err
	}
	d.state = agreed
	return Decide(d.plan, d.self, d.state, heard), nil
}
