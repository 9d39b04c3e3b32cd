package node

import (
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// forwardReceiver is the leader's side of write forwarding (see forwarder). It runs on the raft
// loop.
type forwardReceiver struct {
	metrics   *metrics
	responses *responseBuffer
	raft      *raftState
	clock     *clusterClock
	queue     *proposalQueue

	dedup dedupWindows // owned by the raft loop
}

// beginTerm prepares to receive batches as the leader of term.
func (fr *forwardReceiver) beginTerm(term uint64) {
	if fr.dedup.term != term {
		fr.dedup.reset(term)
	}
}

// handleBatch queues the writes that another node has forwarded, if this node is the leader that
// they were meant for.
func (fr *forwardReceiver) handleBatch(from uint64, payload []byte) error {
	f, err := parseForwardBatch(payload)
	if err != nil {
		return err
	}
	if f.term != fr.dedup.term || !fr.dedup.markReceived(from, f.incarnation, f.id) {
		fr.metrics.droppedForwards.Inc()
		return nil
	}
	now := fr.clock.now()
	proposals, origins := make([]proposal, len(f.commands)), make([]forwardOrigin, len(f.commands))
	var rejection *nodeapi.Unavailable // applies to the rest of the batch, which may be a chain
	for i, c := range f.commands {
		p := &proposals[i]
		origins[i] = forwardOrigin{responses: fr.responses, to: from, incarnation: f.incarnation,
			id: f.id, ordinal: uint32(i)}
		p.data, p.queuedAt, p.remote = c.data, fr.raft.ticks, &origins[i]
		p.isProven = c.isProven
		if c.remainingMillis != 0 {
			p.deadline = now + instant(c.remainingMillis)*instant(time.Millisecond)
		}
		var err error
		if p.rows, err = command.ForwardedRows(c.data); err != nil {
			p.resolve(outcome{err: &nodeapi.Unavailable{Reason: nodeapi.NotReady,
				Detail: "the leader does not support the command: " + err.Error()}})
			continue
		}
		if rejection == nil {
			rejection = fr.queue.reserve(p)
		}
		if rejection != nil {
			p.resolve(outcome{err: rejection})
			continue
		}
		fr.queue.pending = append(fr.queue.pending, p)
	}
	return nil
}

// A forwardOrigin identifies the node and the batch that a forwarded write came from.
type forwardOrigin struct {
	responses       *responseBuffer
	to, incarnation uint64
	id              uint64
	ordinal         uint32
}

// resolve queues the response for the write.
func (f *forwardOrigin) resolve(o outcome) {
	f.responses.add(f.to, f.incarnation, forwardResponse{id: f.id, ordinal: f.ordinal, result: o.result, err: o.err})
}

// responseBuffer collects the outcomes of forwarded writes, so that one request carries all
// outcomes of a whole step. The raft loop and the apply loop both add to it, and flush it at the
// end of each step.
type responseBuffer struct {
	net     *peerNetwork
	metrics *metrics

	mu     sync.Mutex
	groups []responseGroup // guarded by mu
}

// A responseGroup holds responses for one incarnation of a node.
type responseGroup struct {
	to, incarnation uint64
	responses       []forwardResponse
}

func (b *responseBuffer) add(to, incarnation uint64, r forwardResponse) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for i := range b.groups {
		g := &b.groups[i]
		if g.to == to && g.incarnation == incarnation && len(g.responses) < maxResponses {
			g.responses = append(g.responses, r)
			return
		}
	}
	b.groups = append(b.groups, responseGroup{to, incarnation, []forwardResponse{r}})
}

// flush sends the collected responses. A response that cannot be sent is lost, and its client gets
// an unknown outcome.
func (b *responseBuffer) flush() {
	b.mu.Lock()
	groups := b.groups
	b.groups = nil
	b.mu.Unlock()
	for _, g := range groups {
		if !b.net.SendRequest(g.to, encodeForwardResponses(g.incarnation, g.responses)) {
			b.metrics.lostResponses.Add(float64(len(g.responses)))
		}
	}
}
