package node

import (
	"errors"
	"slices"

	"github.com/scribe-ledger/scribe/internal/cluster/writeplan"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// This file decides the results of a chain of commands after one attempt, and which commands the
// next attempt repeats. It does no I/O, and write.go acts on its decisions. The functions store
// results in the caller's slice, so that a write allocates none.
//
// The result ledger.ErrStaleLookups means that a command has appended nothing and needs a new plan.
// No other result causes another attempt. See docs/internals/retries.md.

// retryFacts describe a chain after an attempt.
type retryFacts struct {
	cmds    []*ledger.Command
	results []ledger.Result // one for each command, including those that earlier attempts settled
	// wasAborted indicates that the attempt ended before it could propose any command.
	wasAborted bool
}

// decideRetry reports whether the chain needs another attempt. That attempt repeats the command at
// index from and all later commands.
func decideRetry(f retryFacts) (from int, shouldRetry bool) {
	from = slices.IndexFunc(f.results, isStale)
	if from < 0 {
		// Every command has a receipt, a rejection or a failure that its caller must handle.
		return 0, false
	}
	hasChecks := len(f.cmds[from].Checks) > 0
	isLast := from == len(f.cmds)-1
	switch {
	case f.wasAborted:
		// None of the commands entered the log, so none can be applied twice.
		return from, true
	case hasChecks && !isLast:
		// Outdated checks make only their own command stale. The later commands may have been
		// applied, so a repetition would break the order. The caller gets the stale result.
		return 0, false
	default:
		// The commands are adjacent in the log, and every other cause of staleness also holds for
		// the later commands. None of them has appended anything.
		return from, true
	}
}

func isStale(r ledger.Result) bool { return errors.Is(r.Err, ledger.ErrStaleLookups) }

// proposalFacts describe an attempt that has passed all stages, and has not waited for an outcome.
type proposalFacts struct {
	// writes has the plan's decisions for a prefix of the chain, and is not empty. A write is
	// accepted if it has no error.
	writes []writeplan.Write
	// proposed is the number of accepted writes that were proposed. They are the first ones.
	proposed int
	// failure is why the next accepted write was not proposed. It is nil if all were proposed.
	failure error
}

// decideResults stores a result in out for each command of the chain. A command that was proposed
// gets no error, and only Receipt.Inherited. Every other command gets an error.
//
// The first covered commands have results of their own. The others share one error.
func decideResults(f proposalFacts, out []ledger.Result) (covered int) {
	accepted := 0 // among the writes before w
	for i, w := range f.writes {
		if w.Err != nil {
			// The plan has rejected the write or found it to be a retry.
			out[i] = ledger.Result{Err: w.Err}
			continue
		}
		switch {
		case accepted < f.proposed:
			// The ledger sees only ciphertext, so its receipt cannot report the inheritance.
			out[i] = ledger.Result{Receipt: ledger.Receipt{Inherited: w.Inherits}}
		case accepted == f.proposed:
			// This write could not be encoded or queued.
			out[i] = ledger.Result{Err: f.failure}
		default:
			// This write would have overtaken the caller's retry of the failed one.
			out[i] = ledger.Result{Err: nodeapi.ErrChainBroken}
		}
		accepted++
	}

	last := f.writes[len(f.writes)-1]
	isSplittable := len(last.Cmd.Ops) > 1 && !last.Cmd.IsBatch
	callerWillSplit := isSplittable && last.IsRejected()
	covered = len(f.writes)
	if callerWillSplit {
		// The command holds independent operations of a stream. Its caller sends them again one by
		// one, followed by the later commands, so it shares their result.
		covered--
	}

	switch {
	case f.failure != nil:
		// Once the node cannot accept a command, it accepts none of the later ones.
		fillResults(out[covered:], nodeapi.ErrChainBroken)
	case callerWillSplit:
		// Proposing the later commands now would put them ahead of the split operations.
		fillResults(out[covered:], last.Err)
	default:
		// Any remaining commands depend on the outcomes of the planned ones, and need a new plan.
		fillResults(out[covered:], ledger.ErrStaleLookups)
	}
	return covered
}

// decideAbortedResults stores the results of a chain whose attempt ended with err before it could
// propose any command.
func decideAbortedResults(err error, out []ledger.Result) {
	callerWillRegroup := errors.Is(err, command.ErrTooManyRows)
	nodeWillRetry := errors.Is(err, ledger.ErrStaleLookups)
	if callerWillRegroup || nodeWillRetry {
		// The error concerns the chain as a whole.
		fillResults(out, err)
		return
	}
	// The first command reports the cause, whichever command ran into it.
	out[0] = ledger.Result{Err: err}
	fillResults(out[1:], nodeapi.ErrChainBroken)
}

func fillResults(out []ledger.Result, err error) {
	for i := range out {
		out[i] = ledger.Result{Err: err}
	}
}
