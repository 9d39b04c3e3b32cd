package sim

import (
	"errors"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/bootstrap"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// This file simulates initial members that lose their data directories. Every start checks one
// invariant: while any directory records the cluster, no initial member opens a node of another
// cluster.

// scheduleBootstrapFaults schedules the faults of the initial members.
func (w *World) scheduleBootstrapFaults() {
	for range w.plan.Bootstrap.Faults {
		w.runAfter(w.upTo(w.plan.Bootstrap.Within), func() {
			if w.faults {
				w.injectBootstrapFault(w.nodes[w.rand.IntN(len(w.nodes))])
			}
		})
	}
}

// injectBootstrapFault wipes an initial member's directory or cuts its power, at any stage.
func (w *World) injectBootstrapFault(r *replica) {
	switch w.rand.IntN(4) {
	case 0:
		w.countFault(Crash)
		w.traceFault("initial member %d loses power", r.id)
		r.crash(pick(w.rand, vfs.KeepNone, vfs.KeepRandom, vfs.KeepAll))
		w.schedule(w.drawDowntime(), evStart, r, 0)
	case 1:
		r.disk.fail = fault{kind: cutPower, after: w.rand.IntN(12), keep: vfs.KeepRandom}
	default:
		if w.cluster == "" || w.othersKnowCluster(r) {
			w.wipeInitialMember(r)
		}
	}
}

func (w *World) wipeInitialMember(r *replica) {
	w.countFault(Wipe)
	w.traceFault("the disk of initial member %d is wiped", r.id)
	r.stop()
	r.disk.wipe()
	w.schedule(w.drawDowntime(), evStart, r, 0)
}

// othersKnowCluster reports whether a directory other than r's durably records the cluster.
func (w *World) othersKnowCluster(r *replica) bool {
	for _, x := range w.nodes {
		if x != r && w.knowsCluster(x.disk.mem.CrashClone(vfs.CrashOptions{Keep: vfs.KeepNone})) {
			return true
		}
	}
	return false
}

// knowsCluster reports whether fsys holds the directory of a member, or of an initial member that
// has agreed to the bootstrap.
func (w *World) knowsCluster(fsys vfs.FS) bool {
	if cluster, err := identity.ClusterOf(fsys, dataDir); cluster != "" || err != nil {
		return cluster == w.cluster
	}
	r, err := bootstrap.ReadRecord(fsys, dataDir)
	return err == nil && r != nil && r.Cluster == w.cluster
}

// checkSingleCluster checks that a node that was just opened belongs to the only cluster.
func (w *World) checkSingleCluster(r *replica) {
	switch is := r.node.ClusterID(); w.cluster {
	case "":
		w.cluster = is
	case is:
	default:
		w.failf("node %d opens cluster %s although cluster %s exists", r.id, is, w.cluster)
	}
}

// isExcluded reports whether r is a wiped initial member that the cluster has left behind. Such a
// member waits forever.
func (r *replica) isExcluded() bool {
	return r.w.plan.Bootstrap.Faults > 0 && r.bootstrapping != nil && !r.w.knowsCluster(r.disk.mem)
}

// healBootstrap ensures that a cluster exists and reports whether a majority of its initial members
// remain. A majority of the members that agreed to the bootstrap may have been wiped before the
// cluster started. The remaining members then reject the bootstrap, so healBootstrap wipes them
// too, as their error message advises.
func (w *World) healBootstrap() (hasQuorum bool) {
	founded := func() bool {
		for _, r := range w.nodes {
			if w.cluster == "" && r.bootstrapping != nil && r.bootstrapping.rejected {
				w.wipeInitialMember(r)
			}
		}
		return w.cluster != ""
	}
	if !w.await(w.now+healTime, "bootstrap", founded) {
		return false
	}
	know := 0
	for _, r := range w.nodes {
		if w.knowsCluster(r.disk.mem) {
			know++
		}
	}
	return know > w.plan.Nodes/2
}

// checkWithoutQuorum is the final check of a cluster that lost a majority of its initial members.
// The remaining nodes must not serve requests that need a quorum. They must hold only entries that
// clients wrote, each at its acknowledged seq.
func (w *World) checkWithoutQuorum() {
	w.stats.QuorumLost++
	for _, r := range w.nodes {
		r.disk.bad.active = false // no peer may be left to repair the file from
	}
	var asked []pendingCall
	var of []*replica
	for _, r := range w.nodes {
		if r.node != nil {
			put := ledger.Command{Ops: []ledger.WriteOp{{Op: tlog.OpPut, Key: []byte("late"), Value: []byte("no")}}}
			asked = append(asked, r.node.Driver().Begin(&put, r.clock().Add(requestTimeout)), r.node.Driver().BeginBarrier(r.clock().Add(requestTimeout)))
			of = append(of, r, r)
			r.scheduleStep(evTurn)
		}
	}
	end := w.now + noQuorumTime
	w.run(func() bool { return w.now >= end })
	var most *replica
	for _, r := range w.nodes {
		if r.node != nil && (most == nil || r.node.Ledger().NextSeq() > most.node.Ledger().NextSeq()) {
			most = r
		}
	}
	for i, p := range asked {
		if _, err, done := p.Outcome(); done && !errors.As(err, new(*nodeapi.Unavailable)) {
			w.failf("node %d responds without a quorum: %w", of[i].id, err)
		}
	}
	if w.failed == nil && most != nil {
		w.checkEntries(most)
		w.checkAttempts(most.node.Ledger().NextSeq())
	}
}

// noQuorumTime is how long a cluster without a quorum is watched for violations.
const noQuorumTime = 20 * time.Second
