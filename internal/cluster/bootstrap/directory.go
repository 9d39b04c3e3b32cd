package bootstrap

import (
	"fmt"

	"github.com/scribe-ledger/scribe/vfs"
)

// A Directory is an initial member's new data directory, from its first start until the cluster
// starts.
type Directory struct {
	fsys  vfs.FS
	dir   string
	plan  Plan
	self  uint64
	state State
}

// OpenDirectory loads the directory's record, or creates one with an instance ID from draw. It
// returns an error if the record belongs to a different plan.
func OpenDirectory(fsys vfs.FS, dir string, p Plan, self uint64, draw func() uint64) (*Directory, error) {
	if p.indexOf(self) < 0 {
		return nil, fmt.Errorf("node %d is not among the initial members %s", self, List(p.Members))
	}
	if len(p.Members) > MaxInitialMembers {
		return nil, fmt.Errorf("cannot bootstrap a cluster with %d initial members: the limit is %d; add the others by joining", len(p.Members), MaxInitialMembers)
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
	case !r.MatchesPlan(p):
		return nil, fmt.Errorf("data directory %s: %s", dir, OtherPlan)
	}
	d.state = r.State
	return d, nil
}

// Plan returns the directory's plan.
func (d *Directory) Plan() Plan { return d.plan }

// State returns the persisted state, which may be announced to other members.
func (d *Directory) State() State { return d.state }

// Next returns the next bootstrap step, given the responses of the other initial members. If this
// node must first record an agreement, Next writes the record to disk and returns the step after
// that, so the caller never sees Step.Record set.
func (d *Directory) Next(heard map[uint64]Response) (Step, error) {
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
