package cluster

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"sort"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestLinearizable has clients read and write through random nodes while nodes are killed or paused
// and links fail. After healing, the history must be linearizable, and all nodes must have the same
// ledger, with every acknowledged write and no rejected one.
func TestLinearizable(t *testing.T) {
	// With so little log retained, a node that was down catches up from segments.
	c := e2e.FormCluster(t, e2e.ClusterOptions{Linked: true, Env: append(e2e.SmallFiles(), "SCRIBE_STORAGE_KEEP_LOG_BYTES=1MiB")})
	h := &history{c: c, nodes: c.Nodes, keys: 100}
	n := &nemesis{c: c, t: t, rnd: rand.New(rand.NewPCG(*e2e.FaultSeed, 1)), count: make(map[string]int)}
	wanted, clients := *e2e.Operations, 32
	if e2e.RaceEnabled {
		wanted = min(wanted, 4000)
	}
	over := make(chan struct{})
	stop := make(chan struct{})
	began := time.Now()
	go func() {
		defer close(over)
		h.run(clients, stop, *e2e.FaultSeed)
	}()
	// Clients complete this many operations between faults. Every fault is injected once before any
	// repeats.
	const between = 1500
	var order []int
	for least := between; h.done() < wanted; least += between {
		e2e.Eventually(t, func() string {
			if n := h.done(); n < least {
				return fmt.Sprintf("%d operations of %d are done", n, least)
			}
			return ""
		})
		if len(order) == 0 {
			order = n.faultOrder()
		}
		n.inject(faults[order[0]])
		order = order[1:]
		least = max(least, h.done())
		if t.Failed() {
			close(stop)
			<-over
			t.FailNow()
		}
	}
	close(stop)
	<-over
	c.AwaitReady(c.Nodes...)
	n.reading.Wait()
	took := time.Since(began)
	acked, rejected, unsure, reads := h.count()
	t.Logf("seed %d: %d operations in %v: %d writes acknowledged, %d failed preconditions, %d indeterminate, %d reads", *e2e.FaultSeed, len(h.ops), took.Round(time.Millisecond), acked, rejected, unsure, reads)
	t.Logf("faults: %v; %d reads were queued at paused leaders, %d of them returned the new value", n.count, n.queued.Load(),
		n.fresh.Load())
	at := h.checkAgainstLedger(t, c.ReplayAll(c.Nodes...))
	h.checkLinearizable(t, at)
}

// faultOrder returns the indexes of all faults: the mandatory ones first, then the others in random
// order.
func (n *nemesis) faultOrder() (out []int) {
	for i := range mandatoryFaults {
		out = append(out, i)
	}
	for _, i := range n.rnd.Perm(len(faults) - mandatoryFaults) {
		out = append(out, mandatoryFaults+i)
	}
	return out
}

// inject injects one fault, heals it and waits until all nodes are ready.
func (n *nemesis) inject(f fault) {
	n.t.Helper()
	n.count[f.name]++
	began := time.Now()
	f.inject(n)
	n.c.Links.Heal()
	for _, p := range n.c.Nodes {
		if !p.IsRunning() {
			p.Start()
		}
	}
	healed := time.Now()
	n.c.AwaitReady(n.c.Nodes...)
	n.t.Logf("%-22s for %v, recovered %v later", f.name, healed.Sub(began).Round(time.Millisecond),
		time.Since(healed).Round(time.Millisecond))
}

// hold keeps a fault in place for a random duration.
func (n *nemesis) hold(least, most time.Duration) {
	<-time.After(least + time.Duration(n.rnd.Int64N(int64(most-least))))
}

// operations converts the history for the model. An indeterminate write that is in the ledger took
// effect at some time after its first attempt. One that is not never will, since the ledger was
// quiescent when read.
func (h *history) operations(at map[string]int64) (out []porcupine.Operation, unclear int) {
	for _, a := range h.ops {
		seq, there := at[a.Mark]
		switch {
		case a.Kind == e2e.Read && !a.Resolved:
			continue
		case a.Kind == e2e.Read:
			out = append(out, porcupine.Operation{ClientId: a.Client, Input: a, Call: a.Last, Return: a.Ret,
				Output: e2e.Effect{Status: a.Status, Seq: a.Seq, Got: a.Got}})
		case a.Acked():
			call := a.Last
			if a.Unsure {
				call = a.Call // any attempt may have taken effect
			}
			out = append(out, porcupine.Operation{ClientId: a.Client, Input: a, Call: call, Return: a.Ret,
				Output: e2e.Effect{Status: 201, Seq: a.Seq, Got: ""}})
		default:
			if a.Resolved {
				out = append(out, porcupine.Operation{ClientId: a.Client, Input: a, Call: a.Last, Return: a.Ret,
					Output: e2e.Effect{Status: a.Status, Seq: a.Seq, Got: ""}})
			}
			if there {
				unclear++
				out = append(out, porcupine.Operation{ClientId: a.Client, Input: a, Call: a.Call, Return: e2e.Never,
					Output: e2e.Effect{Status: 201, Seq: seq, Got: ""}})
			}
		}
	}
	return out, unclear
}

// checkLinearizable checks the history with porcupine and reports any violation.
func (h *history) checkLinearizable(t *testing.T, at map[string]int64) {
	t.Helper()
	ops, unclear := h.operations(at)
	began := time.Now()
	result, info := porcupine.CheckOperationsVerbose(e2e.Registers, ops, 5*time.Minute)
	t.Logf("porcupine checked %d operations, %d of them indeterminate but applied, in %v: %s", len(ops), unclear,
		time.Since(began).Round(time.Millisecond), result)
	if result == porcupine.Ok {
		return
	}
	explainViolation(t, ops)
	name := filepath.Join(t.ArtifactDir(), "history.html")
	if err := porcupine.VisualizePath(e2e.Registers, info, name); err != nil {
		t.Log(err)
	}
	t.Errorf("the history is not linearizable: %s; see %s (kept with -artifacts)", result, name)
}

// explainViolation logs, for each key with a non-linearizable history, the longest valid order and
// the operations that do not fit into it.
func explainViolation(t *testing.T, ops []porcupine.Operation) {
	t.Helper()
	one := e2e.Registers
	one.Partition = nil
	for _, part := range e2e.Registers.Partition(ops) {
		result, info := porcupine.CheckOperationsVerbose(one, part, time.Minute)
		if result == porcupine.Ok {
			continue
		}
		var longest []porcupine.Operation
		for _, order := range info.PartialLinearizationsOperations()[0] {
			if len(order) > len(longest) {
				longest = order
			}
		}
		placed := make(map[*e2e.Action]int)
		for _, op := range longest {
			placed[op.Input.(*e2e.Action)]++
		}
		t.Logf("%s: %d of %d operations can be put in order; the last of them:", part[0].Input.(*e2e.Action).Key, len(longest), len(part))
		for _, op := range longest[max(0, len(longest)-12):] {
			t.Logf("    %v to %v: %s: %+v", time.Duration(op.Call), time.Duration(op.Return), op.Input, op.Output)
		}
		t.Logf("remaining operations:")
		sort.Slice(part, func(i, j int) bool { return part[i].Call < part[j].Call })
		shown := 0
		for _, op := range part {
			if a := op.Input.(*e2e.Action); placed[a] > 0 || shown == 12 {
				placed[a]--
				continue
			}
			shown++
			t.Logf("    %v to %v: %s: %+v", time.Duration(op.Call), time.Duration(op.Return), op.Input, op.Output)
		}
	}
}

// latencies returns the sorted latencies of acks.
func latencies(acks []e2e.Ack) []time.Duration {
	out := make([]time.Duration, len(acks))
	for i, a := range acks {
		out[i] = a.Done.Sub(a.Call)
	}
	sort.Slice(out, func(i, j int) bool { return out[i] < out[j] })
	return out
}
