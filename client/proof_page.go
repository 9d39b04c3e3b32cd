package client

import (
	"context"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/tlog"
)

// A pageProver proves that the entries of one page, whose seqs ascend, are in the ledger tree. That
// usually takes one request. If the server has no such proof, each entry gets an inclusion proof,
// which has the same guarantee.
type pageProver struct {
	answers   *answerProver
	inclusion *inclusionProver
	age       *ageChecker
	via       sender

	shown      *provenState // the last proof, which may end before the page does
	isDeclined bool         // the server does not prove several entries together
}

// proveFirst returns the record of the first of the page's remaining entries, and a checkpoint that
// covers it. The caller must compare the entry with that record.
func (p *pageProver) proveFirst(ctx context.Context, remaining []*Entry) (*tlog.Record, tlog.Checkpoint, error) {
	e := remaining[0]
	if !p.hasProof(e) && !p.isDeclined {
		if err := p.fetchProof(ctx, remaining); err != nil {
			return nil, tlog.Checkpoint{}, err
		}
		p.isDeclined = !p.hasProof(e)
	}
	if !p.isDeclined {
		return p.shown.answer.At(e.Seq), p.shown.proven.Checkpoint, nil
	}
	var evidence *Evidence
	err := p.age.retryIfOutdated(func() (err error) {
		evidence, err = p.inclusion.proveClaim(ctx, p.via, Claim{Key: e.Key, Seq: &e.Seq}, Consistency{})
		return err
	})
	if err != nil {
		return nil, tlog.Checkpoint{}, err
	}
	return &evidence.Record, evidence.Checkpoint, nil
}

// hasProof reports whether the last proof shows e in the ledger tree. A proof with parts of
// sorted trees does not count. It is weaker, because only an audit compares those trees with the ledger.
func (p *pageProver) hasProof(e *Entry) bool {
	return p.shown != nil && len(p.shown.Parts) == 0 && p.shown.answer.At(e.Seq) != nil
}

// fetchProof sets p.shown, unless the server is an archive reader.
func (p *pageProver) fetchProof(ctx context.Context, entries []*Entry) error {
	r := stateproof.AnswerRequest{InLedgerTree: true}
	for _, e := range entries {
		r.Included = stateproof.AppendSeq(r.Included, e.Seq)
	}
	shown, err := p.answers.proveEntries(ctx, p.via, r)
	if IsCode(err, CodeProofUnavailable, CodeCannotSign) {
		return nil
	}
	p.shown = shown
	return err
}
