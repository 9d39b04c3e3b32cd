package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/raft"
)

// Write proposes cmd and returns once it is durable on a quorum and applied. The raft loop enforces
// the deadline of ctx to within one tick, without a timer per write, so a context that has a
// deadline but no Done channel is cheapest.
//
// A command that has only checks is a linearizable read and is not proposed. The receipt's FirstSeq
// is the ledger size at which the checks held.
//
// It returns these errors:
//   - *ledger.NotFoundError, *ledger.PreconditionError, *ledger.AddError or
//     ledger.ErrIdempotencyMismatch if the command was rejected when it was applied. Nothing was appended.
//     A *ledger.FinalError can wrap the first three.
//   - *vfs.CorruptError or *ledger.ColdError if a precondition depends on a segment that is corrupt
//     or cannot be read from the object store. Nothing was proposed.
//   - command.ErrTooManyRows, *ledger.SubjectError or *ledger.ErasedError. Nothing was proposed.
//   - nodeapi.ErrNoErasure, ledger.ErrRootInUse or an error of package subject, if an op has a
//     subject. Nothing was appended.
//   - *nodeapi.Unavailable, whose Reason indicates whether the write may still be applied.
func (n *Node) Write(ctx context.Context, cmd *ledger.Command) (ledger.Receipt, error) {
	if len(cmd.Ops) > 0 || len(cmd.Checks) == 0 {
		return n.submitter.write(ctx, cmd)
	}
	if err := n.reads.barrier(ctx); err != nil {
		return ledger.Receipt{}, err
	}
	size, err := n.ledger.Evaluate(ctx, cmd.Checks)
	if err == nil {
		_, err = n.ledger.CheckErasures(ctx, cmd, size)
	}
	if err != nil {
		return ledger.Receipt{}, lookupError(ctx, err)
	}
	return ledger.Receipt{FirstSeq: size}, nil
}

// WriteAll proposes cmds and returns one result per command. Commands succeed or fail
// independently, and those that succeed are applied in order. Once the node cannot accept a
// command, it accepts none of the later ones. There may be at most 1,024 commands. Their total size
// is limited to a few MiB, but a single command may be larger.
//
// The commands form a chain, which enters the inbox atomically and is never split across batches,
// so that it reaches a single leader in one piece. Commands that this leader does not accept are
// rejected instead of being retried with the next leader.
//
// If the commands have too many index rows together, none is proposed, and every result is
// command.ErrTooManyRows. Only its RowMeter can reject a single op in that way.
// If a command with several ops, other than a batch, has a
// *ledger.SubjectError, all later commands have it too, so that the caller can split that command
// and keep the order.
func (n *Node) WriteAll(ctx context.Context, cmds []*ledger.Command) []ledger.Result {
	return n.submitter.writeAll(ctx, cmds)
}

// submitter is the caller's side of the write path. It encodes commands, passes them to the raft
// loop and waits for their outcomes. It is safe for concurrent use.
type submitter struct {
	ledger     *ledger.Ledger
	rebuilding *atomic.Bool
	lifecycle  *lifecycle
	clock      *clusterClock
	health     *health
	queue      *proposalQueue
	inbox      *inbox
	status     *atomic.Pointer[raft.Status]
	barrier    func(context.Context) error // see Node.Barrier

	encrypter    *encrypter
	initialLevel *initialLevel

	donePool sync.Pool // done channels of resolved proposals, which have no sender left
}

// errResolved ends submitFresh for a command that needs no proposal.
var errResolved = errors.New("node: the write is a retry, or is rejected")

var errChainBroken = &nodeapi.Unavailable{Reason: nodeapi.NotReady,
	Detail: "the write was not proposed because an earlier write in the chain was rejected"}

// write implements [Node.Write].
func (s *submitter) write(ctx context.Context, cmd *ledger.Command) (ledger.Receipt, error) {
	s.adaptToLevel(ctx, cmd)
	w := plannedWrite{cmd: cmd}
	var r ledger.Result
	r.Receipt, r.Err = s.submitFresh(ctx, func() (*proposal, error) {
		planned, err := s.encrypter.prepare(ctx, []*ledger.Command{cmd})
		if err != nil {
			return nil, err
		}
		if planned != nil {
			w = planned[0]
		}
		if w.result != nil {
			return nil, errResolved
		}
		return s.prepareWrite(ctx, w.cmd, s.ledger.Indexes())
	})
	r = s.encrypter.settleRetry(ctx, cmd, w.resultOf(r))
	return r.Receipt, r.Err
}

// submitFresh submits the proposal that prepare returns, and prepares and submits it again as long
// as its lookups, its index rows or its encryption keys turn out to be stale. A stale command
// appends nothing.
func (s *submitter) submitFresh(ctx context.Context, prepare func() (*proposal, error)) (ledger.Receipt, error) {
	for {
		p, err := prepare()
		if err != nil {
			return ledger.Receipt{}, err
		}
		result, err := s.submit(ctx, p)
		if err != nil {
			return ledger.Receipt{}, err
		}
		if !errors.Is(result.Err, ledger.ErrStaleLookups) {
			return result.Receipt, result.Err
		}
		// On a follower, the leader's response can arrive before the command is applied locally.
		if err := s.barrier(ctx); err != nil {
			return ledger.Receipt{}, err
		}
	}
}

// adaptToLevel waits until a new cluster has its feature level, if the encoding of any of the commands
// depends on it. It clears their CommitsAdds if that level is too low.
func (s *submitter) adaptToLevel(ctx context.Context, cmds ...*ledger.Command) {
	if slices.ContainsFunc(cmds, (*ledger.Command).IsExtended) && s.initialLevel.isPending() {
		s.health.awaitReady(ctx)
		s.initialLevel.await(ctx)
	}
	for _, cmd := range cmds {
		if cmd.CommitsAdds && s.status.Load().Members.Level < command.LevelPayments {
			cmd.CommitsAdds = false
		}
	}
}

// writeAll implements [Node.WriteAll].
func (s *submitter) writeAll(ctx context.Context, cmds []*ledger.Command) []ledger.Result {
	if len(cmds) == 0 {
		return nil
	}
	s.adaptToLevel(ctx, cmds...)
	out := s.submitUnresolved(ctx, cmds)
	// The commands are adjacent in the log. If one is stale because of an index or an erasure, so are
	// the later ones, and none of those has any effect.
	for {
		i := slices.IndexFunc(out, func(r ledger.Result) bool { return errors.Is(r.Err, ledger.ErrStaleLookups) })
		if i < 0 || len(cmds[i].Checks) > 0 {
			break
		}
		if err := s.barrier(ctx); err != nil {
			copy(out[i:], slices.Repeat([]ledger.Result{{Err: err}}, len(cmds)-i))
			break
		}
		copy(out[i:], s.submitUnresolved(ctx, cmds[i:]))
	}
	for i, cmd := range cmds {
		out[i] = s.encrypter.settleRetry(ctx, cmd, out[i])
	}
	return out
}

// submitUnresolved makes one attempt at writeAll. It proposes the commands that the encrypter
// prepares and does not resolve. Those that it leaves for another attempt are stale.
func (s *submitter) submitUnresolved(ctx context.Context, cmds []*ledger.Command) []ledger.Result {
	writes, err := s.encrypter.prepare(ctx, cmds)
	if err != nil {
		out := slices.Repeat([]ledger.Result{{Err: errChainBroken}}, len(cmds))
		out[0].Err = err
		return out
	}
	if writes == nil {
		out, _ := s.submitChain(ctx, cmds)
		return out
	}
	proposed, isComplete := s.submitChain(ctx, commandsOf(writes))
	if len(proposed) > 0 && errors.Is(proposed[0].Err, command.ErrTooManyRows) {
		return slices.Repeat(proposed[:1], len(cmds))
	}
	rest := ledger.Result{Err: ledger.ErrStaleLookups}
	if last := writes[len(writes)-1]; len(last.cmd.Ops) > 1 && !last.cmd.IsBatch && last.isRejected() {
		rest, writes = *last.result, writes[:len(writes)-1]
	}
	if !isComplete {
		rest.Err = errChainBroken
	}
	out := slices.Repeat([]ledger.Result{rest}, len(cmds))
	for i, w := range writes {
		if w.result == nil {
			out[i], proposed = proposed[0], proposed[1:]
		}
		out[i] = w.resultOf(out[i])
	}
	return out
}

// submitChain proposes cmds as one chain, and waits for their outcomes. It reports whether all of
// them were applied, with or without an effect.
func (s *submitter) submitChain(ctx context.Context, cmds []*ledger.Command) (_ []ledger.Result, isComplete bool) {
	chain, rejection := s.enqueueChain(ctx, cmds)
	if errors.Is(rejection, command.ErrTooManyRows) {
		return slices.Repeat([]ledger.Result{{Err: rejection}}, len(cmds)), false
	}
	out, isComplete := make([]ledger.Result, len(cmds)), true
	for i := range out {
		var err error
		switch {
		case i < len(chain):
			out[i], err = s.awaitOutcome(ctx, chain[i])
		case i == len(chain):
			err = rejection
		default:
			err = errChainBroken
		}
		out[i].Err, isComplete = cmp.Or(err, out[i].Err), isComplete && err == nil
	}
	return out, isComplete
}

// enqueueChain enqueues the longest prefix of cmds that can be accepted. It also returns the error
// that rejected the next command, if any.
func (s *submitter) enqueueChain(ctx context.Context, cmds []*ledger.Command) (chain []*proposal, rejection error) {
	indexes := s.ledger.Indexes()
	var size chainSize
	for _, cmd := range cmds {
		p, err := s.prepareWrite(ctx, cmd, indexes)
		if err == nil && len(cmds) > 1 && indexes.Revision() != 0 {
			err = size.add(p)
		}
		if errors.Is(err, command.ErrTooManyRows) {
			return nil, err
		}
		if rejection = err; err != nil {
			break
		}
		p.chained, p.follows = len(cmds) > 1, len(chain) > 0
		chain = append(chain, p)
	}
	if len(chain) == 0 {
		return nil, rejection
	}
	s.awaitAdmission(ctx, chain...)
	if err := s.enqueue(chain...); err != nil {
		return nil, err
	}
	return chain, rejection
}

// prepareWrite performs the precondition lookups for cmd and encodes it with its index rows. Each
// node does this for its own clients. The results remain valid wherever the command is proposed,
// however often it is forwarded.
func (s *submitter) prepareWrite(ctx context.Context, cmd *ledger.Command, indexes *index.Table) (*proposal, error) {
	if s.rebuilding.Load() {
		return nil, &nodeapi.Unavailable{Reason: nodeapi.NotReady,
			Detail: "this node is being rebuilt from the other members"}
	}
	cmd, err := cmd.AtLevel(s.status.Load().Members.Level)
	if err != nil {
		return nil, &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "not all members support checks yet"}
	}
	if command.HasAdd(cmd.Ops) {
		if err := s.admitAdds(ctx); err != nil {
			return nil, err
		}
		if cmd.CommitsAdds { // after the encryption, whose request hash covers the content types
			cmd = cmd.WithCommitments()
		}
	}
	if cmd, err = s.encrypter.decryptForIndexes(ctx, cmd, indexes); err != nil {
		return nil, err
	}
	found, err := s.ledger.Check(ctx, cmd)
	if err != nil {
		return nil, lookupError(ctx, err)
	}
	data, rows, err := command.EncodeWithTotals(cmd, found, indexes)
	if err != nil {
		return nil, err
	}
	done, ok := s.donePool.Get().(chan outcome)
	if !ok {
		done = make(chan outcome, 1)
	}
	return &proposal{data: data, rows: rows, done: done}, nil
}

// admitAdds returns an error unless the cluster can apply an add.
func (s *submitter) admitAdds(ctx context.Context) error {
	if s.status.Load().Members.Level >= command.LevelAdd {
		return nil
	}
	if err := s.barrier(ctx); err != nil { // this node may not have received the level yet
		return err
	}
	if s.status.Load().Members.Level < command.LevelAdd {
		return fmt.Errorf("%w: they require feature level %d; see scribe upgrade", command.ErrAddUnsupported, command.LevelAdd)
	}
	return nil
}

// lookupError converts an error from the lookups for a write.
func lookupError(ctx context.Context, err error) error {
	if ctx.Err() != nil && !isColdError(err) {
		return &nodeapi.Unavailable{Reason: nodeapi.Overloaded,
			Detail: "the write's preconditions could not be looked up in time; it was not proposed"}
	}
	return err
}

// submit enqueues p and waits for its outcome.
func (s *submitter) submit(ctx context.Context, p *proposal) (ledger.Result, error) {
	s.awaitAdmission(ctx, p)
	if err := s.enqueue(p); err != nil {
		return ledger.Result{}, err
	}
	return s.awaitOutcome(ctx, p)
}

// begin enqueues p without waiting for its outcome. A zero deadline means no deadline.
func (s *submitter) begin(p *proposal, deadline time.Time) *Pending {
	if !deadline.IsZero() {
		p.deadline = s.clock.deadlineOf(deadline)
	}
	err := s.enqueue(p)
	return &Pending{write: p, done: err != nil, err: err}
}

// awaitAdmission sets the deadline of the proposals and waits until the node is ready for them.
func (s *submitter) awaitAdmission(ctx context.Context, proposals ...*proposal) {
	if s.lifecycle.err() == nil {
		s.health.awaitReady(ctx)
	}
	at, limited := ctx.Deadline()
	size := 0
	for _, p := range proposals {
		if size += len(p.data); limited {
			p.deadline = s.clock.deadlineOf(at)
		}
	}
	s.applyBackpressure(ctx, size)
}

// applyBackpressure delays the caller while the ledger's flusher is behind. The caller has nothing
// queued yet, so the raft loop and other clients are not delayed.
func (s *submitter) applyBackpressure(ctx context.Context, bytes int) {
	d := s.ledger.WriteDelay(bytes)
	if d == 0 {
		return
	}
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
	case <-ctx.Done(): // the caller checks ctx itself
	case <-s.lifecycle.ended:
	}
}

// enqueue passes the proposals to the raft loop. If the queue is full, it rejects all of them. Any
// error is a *nodeapi.Unavailable.
func (s *submitter) enqueue(proposals ...*proposal) error {
	if fault := s.health.fault().Message; fault != "" {
		return &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "this node cannot accept writes: " + fault}
	}
	for i, p := range proposals {
		if rejection := s.queue.reserve(p); rejection != nil {
			for _, reserved := range proposals[:i] {
				s.queue.release(reserved)
			}
			return rejection
		}
	}
	s.inbox.addProposals(proposals...)
	s.inbox.wake()
	return nil
}

// awaitOutcome waits for the outcome of an enqueued proposal.
func (s *submitter) awaitOutcome(ctx context.Context, p *proposal) (ledger.Result, error) {
	select {
	case o := <-p.done:
		return s.finishProposal(p, o)
	case <-ctx.Done():
		return s.abandonProposal(p, "the write was not confirmed in time")
	case <-s.lifecycle.ended:
		return s.abandonProposal(p, "the node stopped before the write was confirmed")
	}
}

// finishProposal returns the outcome that was received for p, and recycles p's channel.
func (s *submitter) finishProposal(p *proposal, o outcome) (ledger.Result, error) {
	s.donePool.Put(p.done)
	return o.result, o.err
}

// abandonProposal stops waiting for p. The outcome is "not applied" if p had not been proposed yet,
// and unknown otherwise.
func (s *submitter) abandonProposal(p *proposal, reason string) (ledger.Result, error) {
	if p.state.CompareAndSwap(proposalQueued, proposalWithdrawn) {
		return ledger.Result{}, &nodeapi.Unavailable{Reason: nodeapi.Overloaded,
			Detail: reason + "; it was not proposed"}
	}
	select {
	case o := <-p.done: // resolved concurrently
		return s.finishProposal(p, o)
	default:
		return ledger.Result{}, &nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown, Detail: reason}
	}
}
