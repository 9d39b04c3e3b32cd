package bootstrap

import (
	"slices"

	"github.com/scribe-ledger/scribe/raft"
)

// State is what a founder must not forget. It is durable before anybody is told.
type State struct {
	// Instance tells this directory from any other that was under its id.
	Instance uint64
	// Agreed has the instance of every founder, in the order of the plan; nil until there is an agreement.
	Agreed []uint64
}

// Answer is what a node last said of itself.
type Answer struct {
	Instance uint64
	// Member says that it belongs to a cluster, Cluster. Otherwise it is a founder, and Cluster the id of its plan.
	Member  bool
	Cluster raft.ClusterID
	// Agreed is the agreement that a founder has recorded; nil while it has none.
	Agreed []uint64
}

// Step is what a founder is to do. At most one of Record, Begin, Member and Replaced is set; when none is, it has to wait for
// the nodes in Waits.
type Step struct {
	// Record is the agreement to make durable. After that, Decide has more to say.
	Record []uint64
	// Begin says that the cluster of the recorded agreement begins.
	Begin bool
	// Member is a node that belongs to a cluster already, which this directory does not know: nothing can be founded here.
	Member uint64
	// Replaced are the founders whose directories have agreed and are gone, too many for the others to begin.
	Replaced []uint64
	// Waits are the founders that have not said what is needed: that they are empty, or that they agree.
	Waits []uint64
}

// Decide says what a founder of the plan is to do, from what it has recorded and what the others last said. No answer of
// another is ever too old: what is concluded from it stays true.
func Decide(p Plan, self uint64, s State, heard map[uint64]Answer) Step {
	if s.Agreed != nil {
		return p.begin(self, s, heard)
	}
	return p.agree(self, s, heard)
}

// agree looks for an agreement to record.
func (p Plan) agree(self uint64, s State, heard map[uint64]Answer) (step Step) {
	own := p.at(self)
	instances := make([]uint64, len(p.Founders))
	instances[own] = s.Instance
	var offered []uint64
	for i, f := range p.Founders {
		a, ok := heard[f.NodeID]
		switch {
		case i == own:
		case ok && a.Member:
			return Step{Member: f.NodeID}
		case !ok, a.Cluster != p.ID(), a.Agreed != nil && len(a.Agreed) != len(instances):
			step.Waits = append(step.Waits, f.NodeID)
		case a.Agreed == nil:
			instances[i] = a.Instance
		case a.Agreed[own] == s.Instance:
			offered = a.Agreed
		default: // it goes on without this directory, or waits for somebody to remove its own
			step.Waits = append(step.Waits, f.NodeID)
		}
	}
	switch {
	case offered != nil:
		return Step{Record: offered}
	case len(step.Waits) == 0 && own == 0:
		return Step{Record: instances}
	case len(step.Waits) == 0:
		step.Waits = []uint64{p.Founders[0].NodeID}
	}
	return step
}

// begin says whether the cluster that was agreed on may begin.
func (p Plan) begin(self uint64, s State, heard map[uint64]Answer) (step Step) {
	cluster := p.Cluster(s.Agreed)
	var replaced []uint64
	for i, f := range p.Founders {
		a, ok := heard[f.NodeID]
		switch {
		case f.NodeID == self:
		case !ok:
			step.Waits = append(step.Waits, f.NodeID)
		case a.Member && a.Cluster == cluster:
			return Step{Begin: true} // it would not have begun, did not all know
		case a.Instance != s.Agreed[i]:
			replaced = append(replaced, f.NodeID)
		case !slices.Equal(a.Agreed, s.Agreed):
			step.Waits = append(step.Waits, f.NodeID)
		}
	}
	switch {
	case len(p.Founders)-len(replaced) < len(p.Founders)/2+1:
		return Step{Replaced: replaced}
	case len(step.Waits) > 0:
		return step
	}
	return Step{Begin: true}
}
