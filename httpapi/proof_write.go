package httpapi

import (
	"cmp"
	"math"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/server/jsonenc"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/prove"
)

// A writeProof collects what the parameter prove needs to know about the applied writes of a request.
// See docs/reference/format/answer.md#proofs-of-writes.
type writeProof struct {
	*checkpointWait
	entries   []stateproof.Run
	dependent []stateproof.KeyAt
}

func (p *writeProof) add(cmd *ledger.Command, rc *ledger.Receipt) {
	hasSubject := func(op ledger.WriteOp) bool { return op.Subject != "" }
	if p.prove == "" || (p.prove == "encrypted" && !rc.Inherited && !slices.ContainsFunc(cmd.Ops, hasSubject)) {
		return
	}
	p.entries = append(p.entries, stateproof.Run{First: rc.FirstSeq, End: rc.FirstSeq + rc.Count})
	for i := range cmd.Ops {
		if op := &cmd.Ops[i]; op.Add != nil || len(op.Conditions) > 0 {
			p.depend(string(op.Key), rc.FirstSeq)
		}
	}
	for _, check := range cmd.Checks {
		if !check.IsRange {
			p.depend(string(check.Key), rc.FirstSeq)
		}
	}
}

// depend adds a key on whose version before seq a write depends.
func (p *writeProof) depend(key string, seq uint64) {
	if seq > 0 {
		p.dependent = append(p.dependent, stateproof.KeyAt{Key: key, Before: seq})
	}
}

// appendWriteProof adds the requested proofs of one write to the receipt at the end of dst.
func (c *call) appendWriteProof(dst []byte, wait *checkpointWait, cmd *ledger.Command, rc *ledger.Receipt) []byte {
	if wait.prove == "" {
		return dst
	}
	p := writeProof{checkpointWait: wait}
	p.add(cmd, rc)
	return p.appendTo(c, dst)
}

// appendTo adds the proofs to the JSON document at the end of dst.
func (p *writeProof) appendTo(c *call, dst []byte) []byte {
	answer, state := p.build(c)
	dst = dst[:len(dst)-len("}\n")]
	if answer != nil {
		dst = jsonenc.AppendBase64(append(dst, `,"answer":`...), answer)
	}
	if state != nil {
		dst = jsonenc.AppendBase64(append(dst, `,"state":`...), state)
	}
	return append(dst, "}\n"...)
}

// build returns the encoded proofs. The writes are durable, so it omits a proof that fails. The client
// then asks for that proof, and gets the error.
func (p *writeProof) build(c *call) (answer, state []byte) {
	if c.backend.Extracts == nil || len(p.entries) == 0 {
		return nil, nil
	}
	defer c.usage.expansion.release()
	if p.awaitEntries(c) != nil {
		return nil, nil
	}
	cover := p.cover(c)
	opts := prove.AnswerOptions{Progress: c.proofProgress(false)}
	opts.Held.Pin, opts.Included = p.since, p.entries
	switch n := len(p.dependent); {
	case n == 0:
	case p.prove == "state" && n <= stateproof.MaxKeys && !c.auth.hasPrefixes():
		state = p.buildState(c, cover)
	case p.prove == "signed" && n <= stateproof.MaxLimit && len(c.backend.Member.Signer.SigningKeys()) > 0:
		opts.Question = &stateproof.Question{Kind: stateproof.AskKeys, Keys: p.dependent}
	}
	a, _, err := c.buildAnswer(opts, c.auth.clusterTime(), cover)
	if err != nil {
		c.sent.clear()
		return nil, state
	}
	a.Question = opts.Question
	return a.Append(nil), state
}

// awaitEntries waits for one checkpoint that covers all writes.
func (p *writeProof) awaitEntries(c *call) error {
	end := uint64(1)
	for _, run := range p.entries {
		end = max(end, run.End)
	}
	if p.signed.Size < end {
		c.backend.Member.Signer.CountWaitingWrites(uint64(len(p.entries)))
	}
	_, err := p.cover(c)(end - 1)
	return err
}

// buildState proves the dependent keys before the first write that has any, and all entries from there up
// to the last such write.
func (p *writeProof) buildState(c *call, cover prove.Cover) []byte {
	opts := prove.StateProofOptions{Progress: c.proofProgress(false)}
	opts.Held, opts.AsOf = *cmp.Or(p.view, &stateproof.Held{Pin: p.since}), math.MaxUint64
	last := uint64(0)
	for _, k := range p.dependent {
		opts.Keys, opts.AsOf, last = append(opts.Keys, []byte(k.Key)), min(opts.AsOf, k.Before), max(last, k.Before)
	}
	opts.Following = min(last-opts.AsOf, stateproof.MaxFollowing)
	c.recordFilters()
	proof, err := proofHandler{backend: c.backend}.buildStateProof(c, opts, cover)
	if err != nil {
		return nil
	}
	return proof.Append(nil)
}
