package bootstrap

import (
	"slices"

	"github.com/scribe-ledger/scribe/raft"
)

// State is an initial member's durable state. It must be persisted before it is announced.
type State struct {
	// Instance distinguishes this directory from any other with the same node ID.
	Instance uint64
	// Agreed lists the instance ID of every initial member in plan order. It is nil until there is
	// an agreement.
	Agreed []uint64
}

// A Response is the state that a node last reported.
type Response struct {
	Instance uint64
	// Member indicates that the node already belongs to Cluster. Otherwise it is bootstrapping, and
	// Cluster is the ID of its plan.
	Member  bool
	Cluster raft.ClusterID
	// Agreed is the agreement that a bootstrapping node has recorded, or nil.
	Agreed []uint64
}

// A Step is an initial member's next action. At most one of Record, Begin, Member and Replaced is
// set. If none is, the member must wait for the nodes in Waits.
type Step struct {
	// Record is an agreement to persist. Call Decide again afterwards.
	Record []uint64
	// Begin indicates that the cluster of the recorded agreement may start.
	Begin bool
	// Member is a node that already belongs to a cluster that this directory does not know. This
	// directory must therefore not bootstrap.
	Member uint64
	// Replaced lists the members that have lost the directories named in the agreement. It is set
	// only if the cluster cannot start: too few of those directories remain, or one of them holds
	// another agreement.
	Replaced []uint64
	// Waits lists the members that have not yet confirmed that they are empty, or that they agree.
	Waits []uint64
}

// Decide returns an initial member's next step, given its recorded state and the others' last
// responses. A conclusion drawn from a response remains true however old the response is.
func Decide(p Plan, self uint64, s State, responses map[uint64]Response) Step {
	if s.Agreed != nil {
		return p.checkStart(self, s, responses)
	}
	return p.findAgreement(self, s, responses)
}

// findAgreement looks for an agreement to record.
func (p Plan) findAgreement(self uint64, s State, responses map[uint64]Response) (step Step) {
	own := p.indexOf(self)
	instances := make([]uint64, len(p.Members))
	instances[own] = s.Instance
	var offered []uint64
	for i, f := range p.Members {
		a, ok := responses[f.NodeID]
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
		default: // the peer's agreement excludes this directory; wait for it to start or be wiped
			step.Waits = append(step.Waits, f.NodeID)
		}
	}
	switch {
	case offered != nil:
		return Step{Record: offered}
	case len(step.Waits) == 0 && own == 0:
		return Step{Record: instances}
	case len(step.Waits) == 0:
		step.Waits = []uint64{p.Members[0].NodeID}
	}
	return step
}

// checkStart decides whether the agreed cluster may start.
func (p Plan) checkStart(self uint64, s State, responses map[uint64]Response) (step Step) {
	cluster := p.Cluster(s.Agreed)
	var replaced, disputed []uint64
	for i, f := range p.Members {
		a, ok := responses[f.NodeID]
		switch {
		case f.NodeID == self:
		case !ok:
			step.Waits = append(step.Waits, f.NodeID)
		case a.Member && a.Cluster == cluster:
			return Step{Begin: true} // the peer started only after all members knew the agreement
		case a.Instance != s.Agreed[i]:
			replaced = append(replaced, f.NodeID)
		case len(a.Agreed) == len(s.Agreed) && !slices.Equal(a.Agreed, s.Agreed):
			disputed = p.membersThatDiffer(s.Agreed, a.Agreed)
		case !slices.Equal(a.Agreed, s.Agreed):
			step.Waits = append(step.Waits, f.NodeID)
		}
	}
	switch {
	case len(disputed) > 0:
		// The first member has lost its directory, and its next one has made a second agreement. Each
		// needs a member that holds the other, so waiting would never end.
		return Step{Replaced: disputed}
	case len(p.Members)-len(replaced) < len(p.Members)/2+1:
		return Step{Replaced: replaced}
	case len(step.Waits) > 0:
		return step
	}
	return Step{Begin: true}
}

// membersThatDiffer returns the members for which two agreements name different directories.
func (p Plan) membersThatDiffer(a, b []uint64) (ids []uint64) {
	for i, m := range p.Members {
		if a[i] != b[i] {
			ids = append(ids, m.NodeID)
		}
	}
	return ids
}
