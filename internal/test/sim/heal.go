package sim

import (
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tlog"
)

// healTime bounds the time for a healed cluster to converge and serve requests. compactionTime
// bounds the time to finish pending compactions: each takes a large fraction of a second, and a
// long run may leave hundreds.
const (
	healTime       = 120 * time.Second // twice the timeout of a stuck node
	compactionTime = 600 * time.Second
)

// heal stops all faults, starts all stopped nodes and waits for convergence. Every node must then
// serve a write and a linearizable read, and the client history is checked against the ledger.
func (w *World) heal() {
	if w.failed != nil {
		return
	}
	w.endRandomFaults()
	w.isHealed = true
	for _, r := range w.nodes {
		r.disk.size = 0
		w.repairMachine(r)
	}
	if w.bucket != nil {
		w.bucket.bad = badObject{}
	}
	w.traceFault("all faults end")
	if w.plan.Bootstrap.Faults > 0 && !w.healBootstrap() {
		if w.failed == nil {
			w.checkWithoutQuorum()
		}
		return
	}
	deadline := w.now + healTime
	if !w.await(deadline, "converge", w.hasConverged) {
		return
	}
	if w.checkAllServe() && w.await(deadline+healTime, "converge", w.hasConverged) && w.await(w.now+healTime, "sign", w.signatures.allSigned) {
		w.awaitOwnership()
		w.runWithBadMedia()
		w.settleStore()
		w.requireRefill()
		w.await(w.now+compactionTime, "seal by age", w.sealedByAge)
		if w.await(w.now+compactionTime, "converge", func() bool { return w.hasConverged() && w.compactionsDone() && w.isRepaired() }) {
			w.checkFinalState()
			w.signatures.checkRecovery()
		}
	}
}

// endRandomFaults stops the nemesis and the clients, and repairs the network and the store.
func (w *World) endRandomFaults() {
	w.faults, w.hasLoad = false, false
	w.links = [maxReplicas][maxReplicas]link{}
	w.flushLinks()
	w.bucket.comeBack()
}

// checkAllServe sends every node a write and a linearizable read, and reports whether all
// succeeded.
func (w *World) checkAllServe() bool {
	writes := make([]*node.Pending, len(w.nodes))
	reads := make([]*node.Pending, len(w.nodes))
	asked := make([]*node.Node, len(w.nodes)) // the process that received the requests
	ask := func(i int, r *replica) {
		asked[i] = r.node
		writes[i] = r.node.Driver().Begin(&ledger.Command{Principal: "heal", Ops: []ledger.WriteOp{{Op: tlog.OpPut, Key: []byte("healed/" +
			strconv.FormatUint(r.id, 10)), Value: []byte("yes")}}}, r.clock().Add(requestTimeout))
		reads[i] = r.node.Driver().BeginBarrier(r.clock().Add(requestTimeout))
		r.scheduleStep(evTurn)
	}
	for i, r := range w.nodes {
		if r.node != nil {
			ask(i, r)
		}
	}
	answered := func() bool {
		all := true
		for i, r := range w.nodes {
			// it restarted to rebuild its state and lost the requests
			if asked[i] != nil && asked[i] != r.node {
				all = false
				if r.node != nil {
					ask(i, r)
				}
				continue
			}
			for _, p := range []*node.Pending{writes[i], reads[i]} {
				if p == nil {
					continue
				}
				_, err, done := p.Outcome()
				var refused *nodeapi.Unavailable
				switch {
				case errors.As(err, &refused) && (refused.Reason == nodeapi.DiskFull || refused.Reason == nodeapi.NotReady):
					ask(i, r) // free space is polled only periodically, or the node is rebuilding
					all = false
				case err != nil:
					w.failf("after the heal, node %d fails a request: %w", r.id, err)
				case !done:
					all = false
				}
			}
		}
		return all
	}
	return w.await(w.now+healTime, "answer", answered)
}

// await runs the simulation until the condition holds. Reaching the deadline is a violation.
func (w *World) await(deadline time.Duration, what string, holds func() bool) bool {
	ok := w.poll(deadline, holds)
	if !ok {
		w.failf("the healed cluster does not %s: %s", what, w.describe())
	}
	return ok
}

// poll runs the simulation until the condition holds, and reports whether it did so before the deadline
// and before any violation. It tests the condition periodically.
func (w *World) poll(deadline time.Duration, holds func() bool) bool {
	next := w.now
	ok := false
	w.run(func() bool {
		if w.now >= next {
			next = w.now + 50*time.Millisecond
			ok = holds()
		}
		return ok || w.now >= deadline
	})
	return ok && w.failed == nil
}

// hasConverged reports whether the operator and the clients are idle and all nodes match the
// leader.
func (w *World) hasConverged() bool {
	if !w.admin.isIdle() {
		return false
	}
	for i := range w.clients {
		if w.clients[i].op >= 0 {
			return false
		}
	}
	var first node.Probe
	for _, r := range w.nodes {
		if r.id == 0 || r.isExcluded() {
			continue
		}
		if r.node == nil || r.pausedUntil > w.now {
			return false
		}
		p := r.node.Driver().Probe()
		if first.Last == 0 {
			first = p
		}
		if p.Leader == 0 || p.Leader != first.Leader || p.Term != first.Term || p.Last != first.Last ||
			p.Applied != p.Last || p.Commit != p.Last || r.node.Ledger() == nil {
			return false
		}
	}
	return true
}

// compactionsDone reports whether every node has finished its pending compactions. A node cannot
// read a compaction's inputs once their objects have been deleted, so it must finish the compaction
// first. After a time jump of hours, this applies to all nodes.
func (w *World) compactionsDone() bool {
	for _, r := range w.nodes {
		if w.bucket != nil && r.node != nil && !r.node.Ledger().MergesDone() {
			return false
		}
	}
	return true
}

// describe summarizes the state of every machine.
func (w *World) describe() string {
	var out []byte
	for _, r := range w.nodes {
		if r.id == 0 {
			continue
		}
		if r.node == nil {
			out = fmt.Appendf(out, "node %d is down; ", r.id)
			continue
		}
		p := r.node.Driver().Probe()
		out = fmt.Appendf(out, "node %d: %s of term %d, leader %d, commit %d, applied %d, last %d, fault %q; ", r.id, p.Role,
			p.Term, p.Leader, p.Commit, p.Applied, p.Last, r.node.Status().Fault)
		if !p.Members.Equal(w.committedMembers()) {
			out = fmt.Appendf(out[:len(out)-2], ", members %v; ", p.Members.Members)
		}
		if r.lasting != repaired {
			out = fmt.Appendf(out[:len(out)-2], ", stays %v; ", r.lasting)
		} else if r.lastRejection != nil {
			out = fmt.Appendf(out[:len(out)-2], ", last rejection %q; ", r.lastRejection)
		}
		if r.disk.size > 0 {
			out = fmt.Appendf(out[:len(out)-2], ", %s; ", r.disk.describeUsage())
		}
		for _, s := range r.node.Status().Stores {
			if !s.Owned {
				out = fmt.Appendf(out[:len(out)-2], ", %s; ", s.Problem)
			}
		}
		if l := r.node.Ledger(); l != nil && !l.MergesDone() {
			out = fmt.Appendf(out[:len(out)-2], ", compactions pending: %v; ", l.CompactError())
		}
	}
	for i := range w.clients {
		if c := &w.clients[i]; c.op >= 0 {
			out = fmt.Appendf(out, "client %d at %s; ", i, w.history.ops[c.op].kind)
		}
	}
	if !w.admin.isIdle() {
		out = fmt.Appendf(out, "the operator at %s", w.admin.steps[0].name)
	}
	return string(out)
}
