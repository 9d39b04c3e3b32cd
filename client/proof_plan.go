package client

import (
	"context"
	"errors"
	"sync/atomic"
)

// A proofChooser gathers the client's inputs to chooseProof.
type proofChooser struct {
	access *accessProver
	keys   *trustedKeys
	log    *atomic.Pointer[answerLog]

	inclusionOnly bool        // Options.InclusionOnly
	signedAnswers atomic.Bool // Options.SignedAnswers
}

// AcceptSignedAnswers turns on Options.SignedAnswers.
func (c *Client) AcceptSignedAnswers() { c.chooser.signedAnswers.Store(true) }

// A proofPlan follows chooseProof for one read. It remembers which proofs the server has declined, so the
// later pages of a list do not ask for them again. It is not safe for concurrent use.
type proofPlan struct {
	chooser *proofChooser
	via     sender
	request proofRequest
	options proofOptions

	declined proofKind
	refusal  error // why the server has declined the last of them
}

// plan returns the plan of a read whose result must be complete and current, whatever
// Options.InclusionOnly says.
func (pc *proofChooser) plan(via sender, read readKind, at readPoint) *proofPlan {
	return &proofPlan{
		chooser: pc,
		via:     via,
		// A read becomes local when startBoundedRead has proven a signed time for it.
		request: proofRequest{read: read, at: at, hasSignedTime: via.isLocal()},
		// Without verifier keys, the client could not check the signature of an answer.
		options: proofOptions{signedAnswers: pc.signedAnswers.Load() && pc.keys.verifiesReads()},
	}
}

// allowingInclusion applies Options.InclusionOnly, and the same option of this read. It returns p.
func (p *proofPlan) allowingInclusion(forThisRead bool) *proofPlan {
	p.options.inclusionOnly = forThisRead || p.chooser.inclusionOnly
	return p
}

// settlesForInclusion reports whether the next proof is one of inclusion. That choice is the same for
// every access key, so it needs no request.
func (p *proofPlan) settlesForInclusion() bool {
	return chooseProof(p.request, accessScope{}, p.options, p.declined).proof == inclusionProof
}

// choose returns the next proof to ask for. It first proves the scope of the access key, unless that is
// known. If no proof is left, it returns the server's last refusal.
func (p *proofPlan) choose(ctx context.Context) (proofChoice, error) {
	if p.settlesForInclusion() {
		return using(inclusionProof), nil
	}
	access, err := p.chooser.access.prove(ctx, p.via)
	if err != nil {
		return proofChoice{}, err
	}
	scope := access.scope()
	if !p.options.acceptsAnswers(p.request.read, scope) {
		p.chooser.log.Load().warnIfEmpty(reasonUnlimited)
	}
	choice := chooseProof(p.request, scope, p.options, p.declined)
	if choice.proof == noProof {
		return choice, p.refusal
	}
	return choice, nil
}

// run calls attempt with the chosen proof, and again with the next one whenever the server declines.
// An attempt must not have passed a result to the caller when it returns a *declinedError.
func (p *proofPlan) run(ctx context.Context, attempt func(proofChoice) error) error {
	for {
		choice, err := p.choose(ctx)
		if err != nil {
			return err
		}
		resets := p.chooser.keys.history.resets.Load()
		err = attempt(choice)
		hasAcceptedLoss := resets != p.chooser.keys.history.resets.Load()
		if err != nil && hasAcceptedLoss && p.request.read == readKey {
			continue // The attempt was held to the lost history. For lists, see walkOneHistory.
		}
		declined, isDeclined := errors.AsType[*declinedError](err)
		if !isDeclined {
			return err
		}
		p.declined |= choice.proof
		p.refusal = declined.refusal
	}
}

// A declinedError is the failure to obtain one kind of proof, for a reason that need not affect the others.
// These failures count as declined:
//
//   - Inclusion: the server reports "not found".
//   - A signed answer: no endpoint has the signing key (cannot_sign). A 403 ends the read instead.
//   - A state proof: the server rejects the request with a status up to 415 other than 401, or responds in
//     another form. A 403 also makes the client prove its scope again. The client itself discards a proof
//     that a change of keys or history has overtaken, or that lacks many values of a query.
//   - The segment proof of a key: the server cannot record or sign the segment that it needs, or its
//     checkpoint has no signature at all.
//
// Any other failure ends the read, such as a proof or a signature that is invalid. Only a response that a
// rotation or a concurrent call has made outdated is requested again, as the same kind of proof.
//
// A declinedError never leaves proofPlan.run. It does not unwrap, because its cause must not be mistaken
// for a result.
type declinedError struct {
	refusal error // what the read returns if no other proof is left
}

func (e *declinedError) Error() string { return "the server declines the proof: " + e.refusal.Error() }

func declined(refusal error) error { return &declinedError{refusal: refusal} }
