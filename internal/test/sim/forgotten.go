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

// Founders that lose their directories. One rule is checked at every start: there is one cluster, and no founder opens a node of
// another, as long as one directory is left that knows it.

// beginFounding schedules what befalls the founders.
func (w *World) beginFounding() {
	for range w.plan.Founding.Strikes {
		w.later(w.upTo(w.plan.Founding.Within), func() {
			if w.faults {
				w.strikeFounder(w.nodes[w.rand.IntN(len(w.nodes))])
			}
		})
	}
}

// strikeFounder takes a founder's directory, or its power, wherever it stands.
func (w *World) strikeFounder(r *replica) {
	switch w.rand.IntN(4) {
	case 0:
		w.fault(Crash)
		w.tell("founder %d loses power", r.id)
		r.crash(pick(w.rand, vfs.KeepNone, vfs.KeepRandom, vfs.KeepAll))
		w.at(w.downtime(), evStart, r, 0)
	case 1:
		r.disk.fail = fault{kind: cutPower, after: w.rand.IntN(12), keep: vfs.KeepRandom}
	default:
		if w.cluster == "" || w.othersKnow(r) {
			w.wipeFounder(r)
		}
	}
}

func (w *World) wipeFounder(r *replica) {
	w.fault(Wipe)
	w.tell("the disk of founder %d is wiped", r.id)
	r.end()
	r.disk.wipe()
	w.at(w.downtime(), evStart, r, 0)
}

// othersKnow says whether a directory besides that of r knows the cluster, whatever happens to its power.
func (w *World) othersKnow(r *replica) bool {
	for _, x := range w.nodes {
		if x != r && w.knows(x.disk.mem.CrashClone(vfs.CrashOptions{Keep: vfs.KeepNone})) {
			return true
		}
	}
	return false
}

// knows says whether a disk has the directory of a member, or of a founder that has agreed to become one.
func (w *World) knows(fsys vfs.FS) bool {
	if cluster, err := identity.ClusterOf(fsys, dataDir); cluster != "" || err != nil {
		return cluster == w.cluster
	}
	r, err := bootstrap.ReadRecord(fsys, dataDir)
	return err == nil && r != nil && r.Cluster == w.cluster
}

// belongs checks that there is no other cluster than the one of a node that was just opened.
func (w *World) belongs(r *replica) {
	switch is := r.node.ClusterID(); w.cluster {
	case "":
		w.cluster = is
	case is:
	default:
		w.violated("node %d opens cluster %s beside cluster %s", r.id, is, w.cluster)
	}
}

// outside says whether a founder's directory was emptied, and the cluster goes on without it: it waits for ever.
func (r *replica) outside() bool {
	return r.w.plan.Founding.Strikes > 0 && r.lobby != nil && !r.w.knows(r.disk.mem)
}

// healFounding sees to it that there is a cluster, and says whether enough of its founders are left to decide anything. Where a
// majority of those that agreed were emptied before it began, the others refuse to go on, and are emptied as they advise.
func (w *World) healFounding() (decides bool) {
	founded := func() bool {
		for _, r := range w.nodes {
			if w.cluster == "" && r.lobby != nil && r.lobby.refuses {
				w.wipeFounder(r)
			}
		}
		return w.cluster != ""
	}
	if !w.await(w.now+healTime, "found a cluster", founded) {
		return false
	}
	know := 0
	for _, r := range w.nodes {
		if w.knows(r.disk.mem) {
			know++
		}
	}
	return know > w.plan.Nodes/2
}

// checkRemains is the end of a cluster that has lost a majority of its founders: what is left of it answers nothing that only a
// majority can know, and has nothing but what clients wrote, each where they were told.
func (w *World) checkRemains() {
	w.stats.Bereft++
	for _, r := range w.nodes {
		r.disk.bad.there = false // there may be nobody to mend the file from
	}
	var asked []pendingCall
	var of []*replica
	for _, r := range w.nodes {
		if r.node != nil {
			put := ledger.Command{Ops: []ledger.WriteOp{{Op: tlog.OpPut, Key: []byte("late"), Value: []byte("no")}}}
			asked = append(asked, r.node.Begin(&put, r.clock().Add(requestTime)), r.node.BeginBarrier(r.clock().Add(requestTime)))
			of = append(of, r, r)
			r.soon(evTurn)
		}
	}
	end := w.now + remainsTime
	w.run(func() bool { return w.now >= end })
	var most *replica
	for _, r := range w.nodes {
		if r.node != nil && (most == nil || r.node.Ledger().NextSeq() > most.node.Ledger().NextSeq()) {
			most = r
		}
	}
	for i, p := range asked {
		var refused *nodeapi.Unavailable
		if _, err, done := p.Outcome(); done && !errors.As(err, &refused) {
			w.violated("node %d answers without a majority: %w", of[i].id, err)
		}
	}
	if w.failed == nil && most != nil {
		w.checkEntries(most)
		w.checkAttempts(most.node.Ledger().NextSeq())
	}
}

// remainsTime is how long what is left of a cluster is given to do something wrong.
const remainsTime = 20 * time.Second
