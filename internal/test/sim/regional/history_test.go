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

// history is what clients were told.
type history struct {
	acks        []ack
	checkpoints []tlog.Checkpoint
	shown       [8]tlog.Checkpoint // last, by node
}

type ack struct {
	key, cluster string
	seq          uint64
	by           *process
	at           time.Duration
}

// startClients has a client write at each node, for ever.
func (w *world) startClients() {
	for _, p := range w.all {
		var write *node.Pending
		var life *node.Node
		var key string
		var step func()
		step = func() {
			w.later(instant, step)
			switch {
			case p.Node == nil || p.paused:
			case write != nil && life == p.Node:
				r, err, done := write.Outcome()
				if done {
					write = nil
				}
				if done && err == nil {
					w.acks = append(w.acks, ack{key, p.ClusterID(), r.FirstSeq, p, w.now})
				}
			case w.rand.IntN(8) == 0:
				key, life, p.woken = fmt.Sprint(p.id, "/", w.now), p.Node, true
				write = p.Begin(&ledger.Command{Ops: []ledger.WriteOp{{Op: tlog.OpPut, Key: []byte(key)}}}, w.clock().Add(2*time.Second))
			}
		}
		step()
	}
}

func (w *world) noteCheckpoint(p *process) {
	if s, last := p.Ledger().Signing(), &w.shown[p.id]; s != nil && (s.Newest.Size != last.Size || s.Newest.Origin != last.Origin) {
		*last = s.Newest.Checkpoint
		w.checkpoints = append(w.checkpoints, *last)
	}
}

// lastAck is when a cluster has last acknowledged a write.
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
	w.until("a write", func() bool { return w.lastAck(cluster) > from })
}

func (p *process) has(a ack) bool {
	e, err := p.Ledger().Get([]byte(a.key), ledger.Selector{})
	return err == nil && e.Seq == a.seq
}

// check holds all that clients were told against a node of the new cluster, and against the lost members, which are fenced.
func (w *world) check(survivor *process, lost ...*process) {
	w.t.Helper()
	w.pass(time.Second)
	told, f := w.history, survivor.Status().Failover
	w.pass(2 * time.Second) // so that the survivor has all of it
	for _, a := range told.acks {
		ok := survivor.has(a)
		for _, p := range lost {
			ok = ok || a.cluster == f.Former && a.seq >= f.Size && p.has(a)
		}
		if !ok {
			w.t.Fatalf("entry %d, which node %d has acknowledged at %v, is missing; the histories part at %d", a.seq, a.by.id, a.at, f.Size)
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
	for _, c := range append(told.checkpoints, tlog.Checkpoint{Size: f.Size, Root: f.Root}) {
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
	ended bool
}

// command repeats a request at a node as scribe does, and as an operator would when the node has crashed.
func (w *world) command(p *process, r failover.Request) *command {
	c := new(command)
	var attempt *failover.Attempt
	var step func()
	step = func() {
		if attempt == nil && p.Node != nil {
			attempt = p.BeginFailover(r)
		}
		if attempt == nil || !attempt.Ended() {
			w.later(instant, step)
			return
		}
		c.plan, c.err = attempt.Wait(context.Background())
		decided := c.err == nil && c.plan.State == failover.Decided
		if c.ended = !decided && !errors.As(c.err, new(*nodeapi.Unavailable)); !c.ended {
			attempt, r.Finish = nil, r.Finish || decided
			w.later(heartbeat+w.upTo(5*heartbeat), step)
		}
	}
	step()
	return c
}

func (w *world) end(c *command) *command {
	w.t.Helper()
	w.until("the end of the command", func() bool { return c.ended })
	return c
}

// failOver plans a fail-over at a node, and makes it.
func (w *world) failOver(p *process, force bool) *failover.Plan {
	w.t.Helper()
	planned := w.end(w.command(p, failover.Request{Force: force}))
	w.must(planned.err)
	made := w.end(w.command(p, failover.Request{Force: force, Confirm: true, Cluster: planned.plan.Cluster}))
	w.must(made.err)
	if planned.plan.Size == 0 || made.plan.Size < planned.plan.Size {
		w.t.Fatalf("%d entries were to be kept, and %d are", planned.plan.Size, made.plan.Size)
	}
	return made.plan
}
