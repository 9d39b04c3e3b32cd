package node

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/forward"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// A follower passes its clients' writes on to the leader, as batches, each for the leader of one term and no other. The
// leader proposes what it receives for the first time, and answers for each write; it passes nothing on in its turn, so
// that nothing goes in a circle. What it certainly did not propose comes back and waits here for the next leader. When no
// answer comes the outcome is unknown: nothing is ever sent twice on a guess.

// maxForwardWait is how long a forwarded write that has no deadline waits for its answer.
const maxForwardWait = 30 * time.Second

// forwards are the batches that this node has sent and that are not answered, by id. State of the raft loop. MaxQueue
// bounds the writes in them.
type forwards struct {
	life uint64 // this life of the node; drawn at random, but for largeLife
	last uint64 // id of the last one sent
	sent []*sent
	// arrivals are the writes that the leader has confirmed and that this node has not applied yet.
	arrivals []arrival
	// deposed is a leader that has said that it leads no more: it will not again in that term.
	deposed raft.SoftState
	// refused is the tick in which the way to the leader last had no room for a large batch, and room the memory that this
	// was encoded into: to encode one takes long, and more so into new memory.
	refused uint64
	room    []byte
}

// largeLife is the bit of a life that marks large forwards. Small ones may overtake them by any number, and more than a
// window holds: so the large ones count as those of a life of their own.
const largeLife = 1

// sent is one batch that was forwarded.
type sent struct {
	id    uint64
	to    raft.SoftState // leader and term it went to
	batch []*proposal    // nil at the answered ones
	left  int            // not answered
	stale int            // ticks since another leader or term was known, or since cut
	cut   bool           // a connection to or from that leader has ended: the batch or its answer may be lost
}

// forwardParked sends the parked writes to the leader, each with the time that its caller still waits.
func (n *Node) forwardParked(to raft.SoftState) {
	if to == n.forwards.deposed {
		return
	}
	for len(n.parked) > 0 {
		count, _ := n.nextBatch()
		batch := claim(n.parked[:count])
		if len(batch) > 0 && !n.forward(to, batch) {
			unclaim(batch)
			return // no room on the way there; the next turn tries again
		}
		for _, p := range n.parked[:count] {
			if p.state.Load() == withdrawn {
				n.dequeue(p)
			}
		}
		n.shiftParked(count)
	}
}

func (n *Node) forward(to raft.SoftState, batch []*proposal) bool {
	now := n.now()
	f := forward.Batch{Term: to.Term, Life: n.forwards.life, ID: n.forwards.last + 1}
	for _, p := range batch {
		if p.deadline == 0 {
			p.deadline = now + instant(maxForwardWait)
		}
		left := (p.deadline - now + instant(time.Millisecond) - 1) / instant(time.Millisecond)
		f.Commands = append(f.Commands, forward.Command{Remaining: uint32(min(max(left, 1), math.MaxUint32)), Data: p.data})
	}
	large := f.Size() >= raft.LargeBytes
	if large {
		if n.forwards.refused == n.ticks && n.forwards.room != nil {
			return false
		}
		f.Life |= largeLife
	}
	payload := f.Append(n.forwards.room[:0])
	n.forwards.room = nil
	if !n.net().SendRequest(to.Leader, payload) {
		if large {
			n.forwards.refused, n.forwards.room = n.ticks, payload
		}
		return false
	}
	n.forwards.last++
	n.forwards.sent = append(n.forwards.sent, &sent{id: f.ID, to: to, batch: batch, left: len(batch)})
	n.metrics.forwarded.Add(float64(len(batch)))
	return true
}

// takeAnswers resolves the writes that a leader answers for.
func (n *Node) takeAnswers(from uint64, payload []byte) error {
	life, answers, err := forward.ParseAnswers(payload)
	if err != nil {
		return err
	}
	if life&^largeLife != n.forwards.life {
		return nil
	}
	var back []*proposal
	for i := range answers {
		a := &answers[i]
		p, to := n.forwards.take(from, a.ID, a.Ordinal)
		switch {
		case p == nil: // given up, or answered before
		case a.Err == forward.ErrElsewhere && p.chained:
			n.confirm(p, brokenChain())
			n.forwards.deposed = to
		case a.Err == forward.ErrElsewhere:
			back = append(back, p)
			n.forwards.deposed = to
		default:
			n.confirm(p, outcome{a.Result, a.Err})
		}
	}
	unclaim(back)
	n.parked = append(back, n.parked...)
	n.forwards.tidy()
	return nil
}

// take returns the write that an answer is for, nil when nobody waits for it any more, and whom it was sent to.
func (f *forwards) take(from, id uint64, ordinal uint32) (*proposal, raft.SoftState) {
	i, ok := slices.BinarySearchFunc(f.sent, id, func(s *sent, id uint64) int { return cmp.Compare(s.id, id) })
	if !ok || f.sent[i].to.Leader != from || uint64(ordinal) >= uint64(len(f.sent[i].batch)) {
		return nil, raft.SoftState{}
	}
	s := f.sent[i]
	p := s.batch[ordinal]
	if p != nil {
		s.batch[ordinal] = nil
		s.left--
	}
	return p, s.to
}

// tidy drops the batches that are answered.
func (f *forwards) tidy() {
	f.sent = slices.DeleteFunc(f.sent, func(s *sent) bool { return s.left == 0 })
}

// broken marks what was sent to peers to or from whom a connection broke. The other way may still bring an answer.
func (f *forwards) broken(peers []uint64) {
	for _, s := range f.sent {
		s.cut = s.cut || slices.Contains(peers, s.to.Leader)
	}
}

// expireForwards gives up on forwarded writes whose callers wait no more, and on those that went to a leader which is
// none any more, or over a connection that broke, and that would have been answered by now.
func (n *Node) expireForwards(now instant) {
	known := n.core.SoftState()
	for _, s := range n.forwards.sent {
		replaced := n.removed.Load() || known.Leader != 0 && (s.to.Leader != known.Leader || s.to.Term != known.Term)
		if replaced || s.cut {
			s.stale++
		}
		for i, p := range s.batch {
			var why string
			switch {
			case p == nil:
				continue
			case p.expired(now):
				why = "the write was not confirmed in time"
			case s.stale > n.opts.ElectionTicks && !replaced:
				why = "the connection to the leader broke, and it has not answered"
			case s.stale > n.opts.ElectionTicks:
				why = "the leader that the write was sent to was replaced and has not answered"
			default:
				continue
			}
			s.batch[i] = nil
			s.left--
			n.dequeue(p)
			p.resolve(outcome{err: &nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown, Detail: why}})
		}
	}
	n.forwards.tidy()
}

// takeForward proposes what another node sent, if this one is the leader that it was meant for.
func (n *Node) takeForward(from uint64, payload []byte) error {
	f, err := forward.ParseBatch(payload)
	if err != nil {
		return err
	}
	if f.Term != n.windows.Term || !n.windows.First(from, f.Life, f.ID) {
		n.metrics.droppedForwards.Inc()
		return nil
	}
	now := n.now()
	proposals, remotes := make([]proposal, len(f.Commands)), make([]remote, len(f.Commands))
	var refusal *nodeapi.Unavailable // holds for the rest of the batch, which may be a chain
	for i, c := range f.Commands {
		p := &proposals[i]
		remotes[i] = remote{answers: &n.answers, to: from, life: f.Life, id: f.ID, ordinal: uint32(i)}
		p.data, p.since, p.remote = c.Data, n.ticks, &remotes[i]
		if c.Remaining != 0 {
			p.deadline = now + instant(c.Remaining)*instant(time.Millisecond)
		}
		if err := command.CheckForwarded(c.Data); err != nil {
			p.resolve(outcome{err: &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "the leader does not know the command: " + err.Error()}})
			continue
		}
		if refusal == nil {
			refusal = n.count(p)
		}
		if refusal != nil {
			p.resolve(outcome{err: refusal})
			continue
		}
		n.parked = append(n.parked, p)
	}
	return nil
}
