package audit

import "github.com/scribe-ledger/scribe/tlog"

// This file decides whether the auditor accepts a source's checkpoint. It performs no I/O: accept.go
// runs the steps and records the verdict.

// acceptanceFacts is the input of decideAcceptance.
type acceptanceFacts struct {
	seen     tlog.Checkpoint // the source's
	previous tlog.Checkpoint // the last one that an audit has accepted
	pin      tlog.Checkpoint // the newest one that any user of the state file has accepted

	mayLag bool // the source may be older than the previous checkpoint
	isFeed bool // the source is a server, which can prove sizes beyond its checkpoint

	hasPassed map[acceptanceStep]bool // the results of the steps that have run
}

// An acceptanceStep is a check of the checkpoint that may need I/O.
type acceptanceStep string

const (
	stepSignature acceptanceStep = "signature" // a trusted key has signed it
	stepPolicy    acceptanceStep = "policy"    // it has the cosignatures that the user requires
	stepPinProof  acceptanceStep = "pin proof" // the pin extends it
	stepHistory   acceptanceStep = "history"   // it extends the previous checkpoint, or the pin
)

type acceptanceVerdict string

const (
	undecided acceptanceVerdict = "undecided" // until another step has run
	accepted  acceptanceVerdict = "accepted"
	behind    acceptanceVerdict = "behind" // there is nothing to audit, and no finding
	rejected  acceptanceVerdict = "rejected"
)

// isBeforePin reports whether the checkpoint lies between the previous one and the pin. That is
// ordinary, because another user of the state file may have pinned one that is not published yet.
func (f *acceptanceFacts) isBeforePin() bool {
	return f.seen.Origin == f.pin.Origin && f.previous.Size <= f.seen.Size && f.seen.Size < f.pin.Size
}

// decideAcceptance returns the verdict on a checkpoint, and the step that must run next or has failed.
func decideAcceptance(f *acceptanceFacts) (acceptanceVerdict, acceptanceStep) {
	// A lagging source has nothing new to audit. Its signature is not checked, because the key may
	// have been retired since, and an honest old copy would then get a finding.
	isBeforePrevious := f.seen.Origin == f.previous.Origin && f.seen.Size < f.previous.Size
	if f.mayLag && isBeforePrevious {
		return behind, ""
	}

	steps := []acceptanceStep{stepSignature, stepPolicy, stepHistory}
	if f.isBeforePin() {
		// A failed signature is no finding here either, because the key may have been retired
		// before the pin. A copy is not audited, because only a server can prove that the pin
		// extends its checkpoint. Without that proof, the auditor could follow a fork.
		isSigned, hasRun := f.hasPassed[stepSignature]
		if hasRun && (!isSigned || !f.isFeed) {
			return behind, ""
		}
		steps = []acceptanceStep{stepSignature, stepPolicy, stepPinProof, stepHistory}
	}

	for _, step := range steps {
		hasPassed, hasRun := f.hasPassed[step]
		if !hasRun {
			return undecided, step
		}
		if !hasPassed {
			return rejected, step
		}
	}
	return accepted, ""
}
