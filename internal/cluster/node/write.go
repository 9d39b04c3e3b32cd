package node

import (
	"context"
	"errors"
	"sync"

	"github.com/scribe-ledger/scribe/internal/base/timeline"
	"github.com/scribe-ledger/scribe/internal/cluster/writeplan"
	"github.com/scribe-ledger/scribe/internal/payments/terms"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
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
//     ledger.ErrIdempotencyMismatch if the ledger's state rejects the command. Nothing was appended.
//     A *ledger.FinalError can wrap the first three.
//   - *vfs.CorruptError or *ledger.ColdError if a precondition or the comparison of a retry needs a
//     segment that is corrupt or cannot be read from the object store. This call appended nothing.
//   - command.ErrTooManyRows, *ledger.SubjectError, *ledger.ErasedError or *accounts.Violation.
//     Nothing was appended.
//   - nodeapi.ErrNoErasure, ledger.ErrRootInUse or an error of package subject, if an op has a
//     subject. Nothing was appended.
//   - *nodeapi.Unavailable, whose Reason indicates whether the write may still be applied. For a
//     late resend, that can be nodeapi.ErrForgotten.
func (n *Node) Write(ctx context.Context, cmd *ledger.Command) (ledger.Receipt, error) {
	hasOnlyChecks := len(cmd.Ops) == 0 && len(cmd.Checks) > 0
	if !hasOnlyChecks {
		var out [1]ledger.Result
		n.submitter.write(ctx, []*ledger.Command{cmd}, out[:])
		return out[0].Receipt, out[0].Err
	}
	if err := n.reads.barrier(ctx); err != nil {
		return ledger.Receipt{}, err
	}
	size, err := n.ledger.Evaluate(ctx, cmd.Checks)
	if err != nil {
		return ledger.Receipt{}, writeplan.LookupError(ctx, err)
	}
	if _, err := n.ledger.CheckErasures(ctx, cmd, size); err != nil {
		return ledger.Receipt{}, writeplan.LookupError(ctx, err)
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
//
// If a command with several ops, other than a batch, has a *ledger.SubjectError or an
// *accounts.Violation, all later commands have it too, so that the caller can split that command and keep the order.
func (n *Node) WriteAll(ctx context.Context, cmds []*ledger.Command) []ledger.Result {
	if len(cmds) == 0 {
		return nil
	}
	out := make([]ledger.Result, len(cmds))
	n.submitter.write(ctx, cmds, out)
	return out
}

// A writeAttempt is one pass of a chain of commands through the stages of the write path.
type writeAttempt struct {
	plan      writeplan.Plan
	proposals []*proposal // for the first of the plan's writes that have no error
	failure   error       // why the next of those writes was not proposed

	prepared []*ledger.Command // the writes that are ready to be encoded
	lookups  []ledger.Lookups  // for each of prepared
}

var attemptPool = sync.Pool{New: func() any { return new(writeAttempt) }}

// release returns a to the pool, without its values and keys.
func (a *writeAttempt) release() {
	clear(a.plan.Writes)
	clear(a.proposals)
	clear(a.prepared)
	clear(a.lookups)
	a.plan = writeplan.Plan{Writes: a.plan.Writes}
	attemptPool.Put(a)
}

// write stores the results of a chain of commands in out. A single write is a chain of one.
//
// No stage starts again by itself. It reports ledger.ErrStaleLookups, and this loop catches up and
// repeats all stages.
func (s *submitter) write(ctx context.Context, cmds []*ledger.Command, out []ledger.Result) {
	from := 0          // the earlier commands have their results
	isCurrent := false // the first attempt saves the round trip of a barrier
	for {
		wasAborted := s.attempt(ctx, cmds[from:], isCurrent, out[from:])
		facts := retryFacts{cmds: cmds, results: out, wasAborted: wasAborted}
		next, shouldRetry := decideRetry(facts)
		if !shouldRetry {
			break
		}
		from = next
		// A follower learns of a stale command before it has applied the cause.
		if err := s.barrier(ctx); err != nil {
			fillResults(out[from:], err)
			break
		}
		isCurrent = true
	}
	s.settleRetries(ctx, cmds, out)
}

// attempt proposes cmds once, waits for the proposals, and stores each command's result in out. It
// reports whether an error ended the attempt before it could propose any command.
func (s *submitter) attempt(ctx context.Context, cmds []*ledger.Command, isCurrent bool,
	out []ledger.Result) (wasAborted bool) {
	a := attemptPool.Get().(*writeAttempt)
	if err := s.propose(ctx, a, cmds, isCurrent, s.awaitAdmission); err != nil {
		a.release()
		decideAbortedResults(err, out)
		return true
	}
	facts := proposalFacts{writes: a.plan.Writes, proposed: len(a.proposals), failure: a.failure}
	covered := decideResults(facts, out)

	// The copy of a single proposal stays on the stack.
	proposals := append(make([]*proposal, 0, 1), a.proposals...)
	a.release() // before the wait, so that the next write finds it in the CPU's cache

	if len(proposals) > 0 {
		defer timeline.Begin(ctx, timeline.Commit).End()
	}
	for i := range covered {
		wasProposed := out[i].Err == nil
		if !wasProposed {
			continue
		}
		result, err := s.awaitOutcome(ctx, proposals[0])
		proposals = proposals[1:]
		if err != nil {
			// The command was not applied, or its outcome is unknown. The commands that wait for
			// another attempt must not overtake the caller's retry of it.
			result.Err = err
			fillResults(out[covered:], nodeapi.ErrChainBroken)
		}
		result.Receipt.Inherited = out[i].Receipt.Inherited && result.Err == nil
		out[i] = result
	}
	return false
}

// settleRetries completes the results of the commands that their clients have sent before, if the
// request hash alone cannot show whether both requests are the same.
func (s *submitter) settleRetries(ctx context.Context, cmds []*ledger.Command, out []ledger.Result) {
	hasCaughtUp := false
	for i, cmd := range cmds {
		wasFoundByLookup := errors.Is(out[i].Err, writeplan.ErrRetry)
		wasFoundByApply := s.planner.IsLateRetry(cmd, &out[i])
		if !wasFoundByLookup && !wasFoundByApply {
			continue
		}
		if wasFoundByApply && !hasCaughtUp {
			// The leader has applied the first attempt, but the comparison reads it on this member.
			if err := s.barrier(ctx); err != nil {
				out[i] = ledger.Result{Err: err}
				continue
			}
			hasCaughtUp = true
		}
		out[i] = s.planner.CompareRetry(ctx, cmd, out[i])
	}
}

// propose runs the stages of the write path for a prefix of cmds, and does not wait for the
// outcome. isCurrent states that the member has caught up since the client's call. admit is called
// just before the proposals are queued. After an error, nothing was proposed.
func (s *submitter) propose(ctx context.Context, a *writeAttempt, cmds []*ledger.Command,
	isCurrent bool, admit func(context.Context, ...*proposal)) error {
	defer timeline.Begin(ctx, timeline.Prepare).End()
	plan := &a.plan

	// 1. Read the ledger's size, its erasure revision, its tenants and its books.
	plan.Read(s.planner, len(cmds))
	plan.LookUpAhead(ctx, cmds)
	for i := 0; i < len(cmds) && plan.CanAdd(cmds[i]); i++ {
		// 2. Look up the earlier outcome, the stored subjects and the erasures.
		if err := plan.ChooseRequestHash(cmds[i]); err != nil {
			return err
		}
		facts, err := plan.LookUp(ctx, cmds[i], isCurrent)
		if err != nil {
			return err
		}
		// 3. Decide, without I/O: a retry, a rejection, or a write under these subjects.
		plan.Decide(cmds[i], facts)
	}
	if err := plan.ConfirmRejections(ctx, isCurrent); err != nil {
		return err
	}

	// 4. Fetch or create the subjects' keys, and encrypt. A retry found in stage 2 creates none.
	if err := plan.Encrypt(ctx); err != nil {
		return err
	}
	plan.Govern()

	// 5. Encode each write with its precondition lookups and its index rows.
	if err := s.encodeChain(ctx, a); err != nil {
		return err
	}

	// 6. Queue the proposals for the raft loop, which proposes them or forwards them to the leader.
	if len(a.proposals) == 0 {
		return nil
	}
	admit(ctx, a.proposals...)
	if err := s.enqueue(a.proposals...); err != nil {
		// The queue accepts all of the proposals or none.
		clear(a.proposals)
		a.proposals = a.proposals[:0]
		a.failure = err
	}
	return nil
}

// encodeChain stores the proposals for the plan's accepted writes in a. It stops at the first write
// that cannot be encoded, and stores the reason in a.failure. It returns an error only if none of
// the writes may be proposed.
func (s *submitter) encodeChain(ctx context.Context, a *writeAttempt) error {
	a.proposals = a.proposals[:0]
	a.failure = nil
	indexes := s.ledger.Indexes()
	isChain := a.plan.CountProposals() > 1
	limitsRows := isChain && indexes.Revision() != 0
	n := s.prepareChain(ctx, a, indexes)
	if errors.Is(a.failure, command.ErrTooManyRows) {
		return a.failure
	}
	var size chainSize
	for i, cmd := range a.prepared[:n] {
		p, err := s.newProposal(cmd, a.lookups[i], indexes)
		if errors.Is(err, command.ErrTooManyRows) {
			// The caller regroups the whole chain, so no part of it may be applied.
			return err
		}
		if err != nil {
			// The earlier writes do not depend on this one, and are still proposed.
			a.failure = err
			return nil
		}
		if limitsRows {
			if err := size.add(p); err != nil {
				return err
			}
		}
		p.chained = isChain
		p.follows = len(a.proposals) > 0
		a.proposals = append(a.proposals, p)
	}
	return nil
}

// prepareChain stores the plan's accepted writes and their precondition lookups in a. It returns the
// number of writes before the first failure, which it stores in a.failure.
//
// Each node does this for its own clients. The results remain valid wherever a command is proposed,
// however often it is forwarded.
func (s *submitter) prepareChain(ctx context.Context, a *writeAttempt, indexes *index.Table) int {
	a.prepared = a.prepared[:0]
	a.lookups = a.lookups[:0]
	for _, w := range a.plan.Writes {
		if w.Err != nil {
			continue
		}
		cmd, err := s.prepareCommand(ctx, w.Cmd, indexes)
		if err != nil {
			a.failure = err
			break
		}
		a.prepared = append(a.prepared, cmd)
		a.lookups = append(a.lookups, ledger.Lookups{})
	}
	n, err := s.ledger.CheckAll(ctx, a.prepared, a.lookups)
	if err != nil {
		a.failure = writeplan.LookupError(ctx, err)
	}
	return n
}

// prepareCommand returns cmd in the form in which it is encoded and indexed.
func (s *submitter) prepareCommand(ctx context.Context, cmd *ledger.Command, indexes *index.Table) (*ledger.Command, error) {
	if s.rebuilding.Load() {
		return nil, &nodeapi.Unavailable{Reason: nodeapi.NotReady,
			Detail: "this node is being rebuilt from the other members"}
	}
	if s.level.hasReached(terms.Level) {
		for i := range cmd.Ops {
			if add := cmd.Ops[i].Add; add != nil {
				add.KeepsTerms = true
			}
		}
	}
	if cmd.CommitsAdds && command.HasAdd(cmd.Ops) {
		// This follows the encryption, whose request hash covers the content types.
		cmd = cmd.WithCommitments()
	}
	return s.planner.DecryptForIndexes(ctx, cmd, indexes)
}

// newProposal encodes a prepared command with its lookups and its index rows.
func (s *submitter) newProposal(cmd *ledger.Command, found ledger.Lookups, indexes *index.Table) (*proposal, error) {
	data, rows, err := command.EncodeWithTotals(cmd, found, indexes)
	if err != nil {
		return nil, err
	}
	done, ok := s.donePool.Get().(chan outcome)
	if !ok {
		done = make(chan outcome, 1)
	}
	return &proposal{data: data, rows: rows, isProven: cmd.IsProven, done: done}, nil
}
