package regional

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/failover"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tlog"
)

// history records the responses that clients received.
type history struct {
	acks        []ack
	checkpoints []tlog.Checkpoint
	shown       [8]tlog.Checkpoint // last checkpoint, by node
}

type ack struct {
	key, cluster string
	seq          uint64
	by           *process
	at           time.Duration
}

// startClients starts a client on each node that writes continuously.
func (w *world) startClients() {
	for _, p := range w.all {
		var write *node.Pending
		var running *node.Node
		var key string
		var step func()
		step = func() {
			w.runAfter(timeStep, step)
			switch {
			case p.Node == nil || p.paused:
			case write != nil && running == p.Node:
				r, err, done := write.Outcome()
				if done {
					write = nil
				}
				if done && err == nil {
					w.acks = append(w.acks, ack{key, p.ClusterID(), r.FirstSeq, p, w.now})
				}
			case w.rand.IntN(8) == 0:
				key, running, p.woken = fmt.Sprint(p.id, "/", w.now), p.Node, true
				write = p.Driver().Begin(&ledger.Command{Ops: []ledger.WriteOp{{Op: tlog.OpPut, Key: []byte(key)}}}, w.clock().Add(2*time.Second))
			}
		}
		step()
	}
}

func (w *world) recordCheckpoint(p *process) {
	if s, last := p.Ledger().Signing(), &w.shown[p.id]; s != nil && (s.Newest.Size != last.Size || s.Newest.Origin != last.Origin) {
		*last = s.Newest.Checkpoint
		w.checkpoints = append(w.checkpoints, *last)
	}
}

// lastAck returns the time of a cluster's last acknowledged write.
func (w *world) lastAck(cluster string) (at time.Duration) {
	for _, a := range w.acks {
		if a.cluster == cluster {
			at = a.at
		}
	}
	return at
}

func (w *world) awaitWrite(cluster string) {
	w.t.Helper()
	from := w.now
	w.runUntil("a write", func() bool { return w.lastAck(cluster) > from })
}

func (p *process) hasEntry(a ack) bool {
	e, err := p.Ledger().Get([]byte(a.key), ledger.Selector{})
	return err == nil && e.Seq == a.seq
}

// checkHistory checks all acknowledged writes and checkpoints against a node of the new cluster and
// against the fenced members of the lost region.
func (w *world) checkHistory(survivor *process, lost ...*process) {
	w.t.Helper()
	w.runFor(time.Second)
	recorded, f := w.history, survivor.Status().Failover
	w.runFor(2 * time.Second) // let the survivor catch up
	for _, a := range recorded.acks {
		ok := survivor.hasEntry(a)
		for _, p := range lost {
			ok = ok || a.cluster == f.Former && a.seq >= f.Size && p.hasEntry(a)
		}
		if !ok {
			w.t.Fatalf("entry %d, acknowledged by node %d at %v, is missing; the histories diverge at %d", a.seq, a.by.id, a.at, f.Size)
		}
	}
	old := lost[0]
	for _, p := range lost {
		if p.Ledger().NextSeq() > old.Ledger().NextSeq() {
			old = p
		}
	}
	signing := survivor.Ledger().Signing()
	if signing.Origin == old.Ledger().Origin() || signing.Newest.Size <= f.Size {
		w.t.Fatalf("the new cluster has signed %d entries as %s", signing.Newest.Size, signing.Origin)
	}
	for _, c := range append(recorded.checkpoints, tlog.Checkpoint{Size: f.Size, Root: f.Root}) {
		of := survivor
		if c.Origin != signing.Origin && c.Size > f.Size {
			of = old
		}
		if root, err := of.Ledger().RootAt(c.Size); c.Size > 0 && (err != nil || root != c.Root) {
			w.t.Fatalf("the checkpoint of %d entries of %q contradicts node %d (%v)", c.Size, c.Origin, of.id, err)
		}
	}
}

// command is a run of scribe region failover.
type command struct {
	plan  *failover.Plan
	err   error
	ended bool // setting it stops the retries
}

// startCommand retries a request on a node as scribe does, and as an operator would after a crash
// of the node.
func (w *world) startCommand(p *process, r failover.Request) *command {
	c := new(command)
	var attempt *failover.Attempt
	var step func()
	step = func() {
		if attempt == nil && p.Node != nil {
			attempt = p.BeginFailover(r)
		}
		if attempt == nil || !attempt.Ended() {
			w.runAfter(timeStep, step)
			return
		}
		c.plan, c.err = attempt.Wait(context.Background())
		decided := c.err == nil && c.plan.State == failover.Decided
		if c.ended = c.ended || !decided && !errors.As(c.err, new(*nodeapi.Unavailable)); !c.ended {
			attempt, r.Finish = nil, r.Finish || decided
			w.runAfter(heartbeat+w.upTo(5*heartbeat), step)
		}
	}
	step()
	return c
}

func (w *world) awaitCommand(c *command) *command {
	w.t.Helper()
	w.runUntil("the end of the command", func() bool { return c.ended })
	return c
}

// awaitChange returns the outcome of a membership change that was started on p.
func (w *world) awaitChange(p *process, begin func(deadline time.Time) *node.PendingChange) (err error) {
	running, change := p.Node, begin(w.clock().Add(6*time.Second))
	p.woken = true
	w.runUntil("a membership change", func() (done bool) {
		if err, done = change.Outcome(); !done && p.Node != running {
			err, done = &nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown}, true
		}
		return done
	})
	return err
}

// failOver plans a failover on a node and then confirms it.
func (w *world) failOver(p *process, force bool) *failover.Plan {
	w.t.Helper()
	planned := w.awaitCommand(w.startCommand(p, failover.Request{Force: force}))
	w.must(planned.err)
	made := w.awaitCommand(w.startCommand(p, failover.Request{Force: force, Confirm: true, Cluster: planned.plan.Cluster}))
	w.must(made.err)
	if planned.plan.Size == 0 || made.plan.Size < planned.plan.Size {
		w.t.Fatalf("the plan keeps %d entries, but the failover kept %d", planned.plan.Size, made.plan.Size)
	}
	return made.plan
}
