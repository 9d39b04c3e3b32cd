package sim

import (
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/raft"
)

// lobby is a process that has no node yet: its directory is new, and the founders have yet to agree.
type lobby struct {
	directory *bootstrap.Directory
	heard     map[uint64]bootstrap.Answer
	coming    map[uint64]bootstrap.Answer // answers that are under way
	refuses   bool                        // too many of those that agreed are gone
}

const lobbyRetry = 100 * time.Millisecond

// founds opens or goes on with the lobby of a founder, and says whether its node can be opened.
func (r *replica) founds() (bool, error) {
	fsys := r.disk.fs()
	if cluster, err := identity.ClusterOf(fsys, dataDir); !r.founder || cluster != "" || err != nil {
		return err == nil, err
	}
	plan := bootstrap.NewPlan(r.w.founders(), [32]byte{})
	if r.lobby == nil {
		d, err := bootstrap.OpenDirectory(fsys, dataDir, plan, r.id, r.w.rand.Uint64)
		if err != nil {
			return false, err
		}
		r.lobby = &lobby{directory: d, heard: map[uint64]bootstrap.Answer{}}
	}
	for id, a := range r.lobby.coming {
		r.lobby.heard[id] = a
	}
	step, err := r.lobby.directory.Next(r.lobby.heard)
	if step.Begin || err != nil {
		r.lobby = nil
		return step.Begin, err
	}
	r.lobby.refuses = len(step.Replaced) > 0
	r.lobby.coming = r.ask(plan)
	r.w.at(r.w.upTo(lobbyRetry), evStart, r, 0)
	return false, nil
}

// ask asks the other founders what they are. Some do not answer.
func (r *replica) ask(plan bootstrap.Plan) map[uint64]bootstrap.Answer {
	w := r.w
	answers := map[uint64]bootstrap.Answer{}
	for _, f := range plan.Founders {
		x := w.replica(f.NodeID)
		if x == nil || x == r || w.links[r.index][x.index].cut || w.links[x.index][r.index].cut || w.faults && w.rand.IntN(8) == 0 {
			continue
		}
		switch {
		case x.node != nil:
			cluster, err := raft.ParseClusterID(x.node.ClusterID())
			if err != nil {
				w.violated("node %d is of cluster %q: %w", x.id, x.node.ClusterID(), err)
			}
			answers[x.id] = bootstrap.Answer{Instance: x.node.Instance(), Member: true, Cluster: cluster}
		case x.lobby != nil:
			s := x.lobby.directory.State()
			answers[x.id] = bootstrap.Answer{Instance: s.Instance, Cluster: plan.ID(), Agreed: s.Agreed}
		}
	}
	return answers
}

func (w *World) founders() []bootstrap.Founder {
	out := make([]bootstrap.Founder, w.plan.Nodes)
	for i := range out {
		id := uint64(i + 1)
		out[i] = bootstrap.Founder{NodeID: id, RaftAddr: address(id, "raft")}
	}
	return out
}
