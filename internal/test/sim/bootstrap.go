package sim

import (
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap"
	"github.com/scribe-ledger/scribe/raft"
)

// bootstrapState is the state of a process that has no node yet, because its directory is new and
// the initial members have not agreed.
type bootstrapState struct {
	directory *bootstrap.Directory
	responses map[uint64]bootstrap.Response
	inFlight  map[uint64]bootstrap.Response // responses in flight
	rejected  bool                          // too many of the members that agreed were wiped
}

const bootstrapRetry = 100 * time.Millisecond

// stepBootstrap starts or continues the bootstrap of an initial member and reports whether its node
// can be opened.
func (r *replica) stepBootstrap() (bool, error) {
	fsys := r.disk.fs()
	if !r.isInitial {
		return true, nil
	}
	plan := bootstrap.NewPlan(r.w.initialMembers(), [32]byte{})
	if r.bootstrapping == nil {
		d, err := bootstrap.OpenDirectory(fsys, dataDir, plan, r.id, r.w.rand.Uint64)
		if err != nil {
			return false, err
		}
		r.bootstrapping = &bootstrapState{directory: d, responses: map[uint64]bootstrap.Response{}}
	}
	for id, a := range r.bootstrapping.inFlight {
		r.bootstrapping.responses[id] = a
	}
	step, err := r.bootstrapping.directory.Next(r.bootstrapping.responses)
	if step.Begin || err != nil {
		r.bootstrapping = nil
		return step.Begin, err
	}
	r.bootstrapping.rejected = len(step.Replaced) > 0
	r.bootstrapping.inFlight = r.queryPeers(plan)
	r.w.schedule(r.w.upTo(bootstrapRetry), evStart, r, 0)
	return false, nil
}

// queryPeers queries the state of the other initial members. Some do not respond.
func (r *replica) queryPeers(plan bootstrap.Plan) map[uint64]bootstrap.Response {
	w := r.w
	answers := map[uint64]bootstrap.Response{}
	for _, f := range plan.Members {
		x := w.replica(f.NodeID)
		if x == nil || x == r || w.links[r.index][x.index].cut || w.links[x.index][r.index].cut || (w.faults && w.rand.IntN(8) == 0) {
			continue
		}
		switch {
		case x.node != nil:
			cluster, err := raft.ParseClusterID(x.node.ClusterID())
			if err != nil {
				w.failf("node %d belongs to cluster %q: %w", x.id, x.node.ClusterID(), err)
			}
			answers[x.id] = bootstrap.Response{Instance: x.node.Instance(), Member: true, Cluster: cluster}
		case x.bootstrapping != nil:
			s := x.bootstrapping.directory.State()
			answers[x.id] = bootstrap.Response{Instance: s.Instance, Cluster: plan.ID(), Agreed: s.Agreed}
		}
	}
	return answers
}

func (w *World) initialMembers() []bootstrap.InitialMember {
	out := make([]bootstrap.InitialMember, w.plan.Nodes)
	for i := range out {
		id := uint64(i + 1)
		out[i] = bootstrap.InitialMember{NodeID: id, RaftAddr: address(id, "raft")}
	}
	return out
}
