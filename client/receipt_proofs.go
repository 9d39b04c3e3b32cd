package client

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/security/verify"
	"github.com/scribe-ledger/scribe/tlog"
)

// The response to a write has its proofs (docs/reference/format/answer.md#proofs-of-writes), and the client
// asks for any that are missing. The node chooses the envelope of a put with a subject, so a client with
// verifier keys proves the record of each such put, whether or not its caller wants a proof.

// A proofMode is a value of the parameter prove. Each asks for more than those before it.
type proofMode uint8

const (
	proveNothing proofMode = iota
	proveEncrypted
	proveEntries
	proveSigned
	proveState
)

// modeFor returns the proofs that ops need.
func (wc *writeChecker) modeFor(ctx context.Context, ops []requestedOp, prove bool) proofMode {
	if !prove {
		return proveEncrypted
	}
	if len(dependentKeys(ops)) == 0 {
		return proveEntries
	}
	return wc.modeForDependentKeys(ctx)
}

// modeForDependentKeys returns the proofs that a proven write needs if it depends on the versions of keys.
func (wc *writeChecker) modeForDependentKeys(ctx context.Context) proofMode {
	choice, err := wc.planConditions().choose(ctx)
	switch {
	case err != nil:
		// The write does not depend on the choice. Its conditions get proofs of their own afterwards.
		return proveEntries
	case choice.proof == signedAnswer:
		return proveSigned
	case choice.proof == stateProof:
		return proveState
	default:
		return proveEntries
	}
}

// writeProofs is the proofs in the response to one write, or to a list whose writes share them.
type writeProofs struct {
	Answer      []byte     `json:"answer"`
	State       []byte     `json:"state"`
	Consistency []wireHash `json:"consistency"` // for a portable proof

	mode proofMode
	view heldView

	verification  flightGroup
	entries, keys *provenState // verified; may be nil
}

// maxViewBytes limits the view in the target of a write.
const maxViewBytes = 1024

// requestProofs sets the parameters of r, and returns the value into which its proofs must be decoded.
func (c *Client) requestProofs(r *call) *writeProofs {
	p := &writeProofs{mode: r.proofs}
	var q query
	if r.wantsPortable {
		q.add("wait", "checkpoint")
	}
	if p.mode != proveNothing {
		p.view = c.states.views.current(&c.history)
		p.view.pin = max(p.view.pin, c.sharing.nextPin.Load())
		q.add("prove", [...]string{"", "encrypted", "entries", "signed", "state"}[p.mode])
		q.addUint("since", p.view.pin)
	}
	if held := p.view.Held(p.view.pin); p.mode == proveState && len(held.Append(nil)) <= maxViewBytes {
		q.add("view", base64.RawURLEncoding.EncodeToString(held.Append(nil)))
	}
	r.params = q.String()
	return p
}

// verifyAttached verifies the proofs that came with a receipt, unless another write has done so.
func (wc *writeChecker) verifyAttached(ctx context.Context, p *writeProofs) error {
	// Verifying can take a request, and a write that waits for it must still end with its context.
	return p.verification.do(ctx, "", func() error { return wc.verifyAttachedOnce(ctx, p) })
}

// verifyAttachedOnce implements verifyAttached. Calls for the same proofs must not be concurrent.
func (wc *writeChecker) verifyAttachedOnce(ctx context.Context, p *writeProofs) error {
	if len(p.Answer) == 0 {
		return nil
	}
	want := expectedAnswer{
		view:          heldView{pin: p.view.pin},
		takesQuestion: p.mode == proveSigned,
		hasConsent:    wc.chooser.signedAnswers.Load(),
	}
	via := wc.via
	via.isAfterWrite = true
	entries, err := wc.answers.verify(ctx, via, p.Answer, want)
	var keys *provenState
	if err == nil && len(p.State) > 0 {
		keys, _, err = wc.states.verify(ctx, wc.via, p.State, p.view)
	}
	if err != nil && !isOutdatedOnArrival(err) { // The client asks again for what an outdated proof had.
		return err
	}
	p.Answer, p.entries, p.keys = nil, entries, keys
	return nil
}

// selectBefore returns the newest version of each key below seq first, or nil unless the verified proofs
// determine all of them.
func (p *writeProofs) selectBefore(keys []string, first uint64) []selection {
	s := cmp.Or(p.keys, p.entries)
	if s == nil || first == 0 {
		return nil
	}
	before := make([]selection, len(keys))
	for i, key := range keys {
		var ok bool
		before[i].proven = s.proven
		if s.answer != nil {
			before[i].record, ok = s.answer.byKey[stateproof.KeyAt{Key: key, Before: first}]
		} else {
			before[i].record, ok = s.state.NewestBefore([]byte(key), first)
		}
		if !ok {
			return nil
		}
	}
	return before
}

// inheritHeader keeps a node of 0.9.0 from storing an update of a key with a subject unencrypted.
const inheritHeader = "X-Scribe-Inherit-Subject"

// An appendedOp is a requested operation and the seq that the server has reported for it.
type appendedOp struct {
	*requestedOp
	seq uint64
}

// appendedFrom returns the puts and deletes of a batch whose first entry has the given seq.
func appendedFrom(first uint64, ops []requestedOp) []appendedOp {
	out := make([]appendedOp, 0, len(ops))
	for i := range ops {
		if !ops[i].isCheck {
			out = append(out, appendedOp{&ops[i], first + uint64(len(out))})
		}
	}
	return out
}

// maxIncludedBytes limits the values of the entries that one request proves.
const maxIncludedBytes = 4 << 20

// proveStored sets the stored record of each put with a subject, or with all of each operation. It proves
// that those puts were stored encrypted, with the requested value and subject. It returns a checkpoint
// that covers the records, and modifies the slice.
func (wc *writeChecker) proveStored(
	ctx context.Context, p *writeProofs, ops []appendedOp, all bool,
) (under tlog.Checkpoint, err error) {
	if err := wc.verifyAttached(ctx, p); err != nil {
		return under, err
	}
	ops = slices.DeleteFunc(ops, func(op appendedOp) bool { return !all && !op.isEncrypted() })
	slices.SortFunc(ops, func(a, b appendedOp) int { return cmp.Compare(a.seq, b.seq) })
	s := p.entries
	for i, op := range ops {
		if s == nil || s.answer.At(op.seq) == nil {
			if s, err = wc.fetchEntries(ctx, ops[i:]); err != nil {
				return under, err
			}
		}
		op.stored, under = s.answer.At(op.seq), s.proven.Checkpoint
		if op.stored == nil {
			return under, invalidProof("record", "the ledger does not show entry %d", op.seq)
		}
		op.isInherited = op.isInherited || (op.canInherit && verify.IsEncrypted(op.stored))
		if op.isEncrypted() {
			if err := wc.checkStoredValue(ctx, op, s); err != nil {
				return under, err
			}
		}
	}
	return under, nil
}

// fetchEntries asks for the entries of the leading operations, whose seqs must ascend.
func (wc *writeChecker) fetchEntries(ctx context.Context, ops []appendedOp) (*provenState, error) {
	var r stateproof.AnswerRequest
	size := 0
	for _, op := range ops[:min(len(ops), stateproof.MaxLimit)] {
		if wc.via.d.opts.thresholds.IsReached("client.maxIncludedBytes", size, maxIncludedBytes) {
			break
		}
		r.Included = stateproof.AppendSeq(r.Included, op.seq)
		size += int(op.record.ValueSize)
	}
	return wc.answers.proveEntries(ctx, wc.via, r)
}

// checkStoredValue compares a put with its stored record, which s proves.
func (wc *writeChecker) checkStoredValue(ctx context.Context, op appendedOp, s *provenState) error {
	r, want := op.stored, &op.record
	if contentType, subjectID := verify.DescribeValue(r); subjectID == "" {
		// A relay has removed the subject, so an erasure would leave this value readable.
		return invalidProof("record", "entry %d was stored without its subject, so it is not encrypted and cannot be erased", r.Seq)
	} else if r.Op != tlog.OpPut || string(r.Key) != string(want.Key) || r.ValueSize != want.ValueSize || contentType != want.ContentType {
		return invalidProof("record", "entry %d does not match the request", r.Seq)
	}

	// The record has only a salted hash, so the value and its subject must be shown or read back.
	c, err := s.contentOf(r)
	if err != nil {
		return err
	}
	v, err := wc.values.readSelected(ctx, wc.via, &selection{record: r, content: c}, valueOptions{})
	if err == nil && !v.Erased && ((v.Subject != op.subject && !op.isInherited) || sha256.Sum256(v.Data) != want.ValueHash) {
		return invalidProof("value", "entry %d has another value or subject than the request", r.Seq)
	}
	return err
}
