package client

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/security/verify"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// A writeChecker sends the writes of a client with verifier keys, and verifies their receipts and
// rejections.
type writeChecker struct {
	via         sender // of the requests for proofs
	chooser     *proofChooser
	checkpoints *checkpointAcceptor
	own         *ownWrites
	values      *valueChecker

	inclusion *inclusionProver
	answers   *answerProver
	states    *stateProver
	binary    *binaryProver
	versions  *keyProver
	feeds     *feedProver
}

// planConditions returns the plan for the proofs of the versions on which a write depends.
func (wc *writeChecker) planConditions() *proofPlan {
	return wc.chooser.plan(wc.via, readKey, atSeq).allowingInclusion(false)
}

// A requestedOp is an operation that a client with verifier keys has sent.
type requestedOp struct {
	record    tlog.Record // without seq, time and principal
	condition Condition
	isCheck   bool          // only the key of record is set
	add       *requestedAdd // if set, acceptBalances completes record
	// With a subject, record describes the plaintext, and proveStored sets stored.
	subject string
	stored  *tlog.Record
	// canInherit is set for a put that leaves its subject to the key, and isInherited once the server
	// reports that the key has one. The put is then checked like one with a subject of any name.
	canInherit, isInherited bool
}

func (op *requestedOp) isEncrypted() bool { return op.subject != "" || op.isInherited }

var emptyValueHash = sha256.Sum256(nil)

// newRequestedOp returns the operation that the ledger must record for op.
func newRequestedOp(op *BatchOp) requestedOp {
	if op.Op == OpCheck {
		return requestedOp{record: tlog.Record{Key: []byte(op.Key)}, condition: op.If, isCheck: true}
	}
	r := tlog.Record{Op: tlog.OpDelete, Key: []byte(op.Key), ValueHash: emptyValueHash}
	if op.Op == OpPut {
		// The conversion replaces invalid UTF-8, as the JSON encoder does.
		r.Op, r.ContentType = tlog.OpPut, string([]rune(integer.WithoutCommitment(op.ContentType)))
		r.ValueSize, r.ValueHash = uint64(len(op.Value)), sha256.Sum256(op.Value)
	}
	return requestedOp{
		record:     r,
		condition:  op.If,
		subject:    op.Subject,
		canInherit: op.Op == OpPut && op.Subject == "" && !op.NoSubject,
	}
}

// appendRecord appends the record of this operation, written as entry seq, to dst.
func (op *requestedOp) appendRecord(dst []byte, seq uint64, at time.Time, principal string) ([]byte, error) {
	r := op.record
	if op.isEncrypted() {
		r = *op.stored
	}
	r.Seq, r.Time, r.Principal = seq, at.UnixMicro(), principal
	return tlog.AppendRecord(dst, &r)
}

// checkStored checks that the stored record is that of this operation, written at that time.
func (op appendedOp) checkStored(at time.Time) error {
	var buffers [2][256]byte // most records fit, which avoids allocations
	want, wantErr := op.appendRecord(buffers[0][:0], op.seq, at, op.stored.Principal)
	if got, err := tlog.AppendRecord(buffers[1][:0], op.stored); wantErr != nil || err != nil || !bytes.Equal(got, want) {
		return invalidProof("record", "entry %d does not match the request", op.seq)
	}
	return nil
}

// checkReceipt checks that the receipt of a single operation matches the request and is new. An
// operation with a subject must have its stored record.
func (wc *writeChecker) checkReceipt(ctx context.Context, w pendingWrite, op *requestedOp, r *Receipt) (err error) {
	if r.Size != op.record.ValueSize {
		return invalidProof("record", "receipt has size %d, want %d", r.Size, op.record.ValueSize)
	}
	if record, err := op.appendRecord(nil, r.Seq, r.Time, r.Principal); err != nil || merkle.LeafHash(record) != r.LeafHash {
		return invalidProof("record", "entry %d does not match the request", r.Seq)
	}
	if err := wc.own.checkPrincipal(r.Principal, false); err != nil {
		return err
	}
	r.Repeated, err = wc.checkNew(ctx, w, []requestedOp{*op}, r.Seq)
	return err
}

// checkNew checks that the entries of ops, starting at seq first, can be the result of w. It
// reports whether they were known to exist before w was sent.
func (wc *writeChecker) checkNew(
	ctx context.Context, w pendingWrite, ops []requestedOp, first uint64,
) (repeated bool, err error) {
	if first+uint64(len(ops)) < first {
		// The end of the batch would wrap around, and the client would remember a false ledger size.
		return false, invalidProof("record", "invalid seq %d", first)
	}

	// A write follows the version that its condition names.
	for i := range ops {
		if condition := ops[i].condition; condition.kind == ifSeq && condition.seq >= first {
			return false, invalidProof("record", "entry %d cannot succeed version %d", first, condition.seq)
		}
	}

	// An old entry is a valid result only if another call has used the caller's idempotency key. A
	// relay could name any old entry, so this one must match the request.
	if first < wc.own.sizeBefore(w) && w.mayRepeat && !wc.own.hasReceipt(first) {
		if err := wc.proveRepeated(ctx, w, withoutChecks(ops), first); err != nil {
			return false, err
		}
		w.known = min(w.known, wc.own.knownSize()) // A failover voids receipts.
	}
	if repeated, err = wc.own.claimSeq(w, first); err == nil {
		return repeated, nil
	}

	// A failover or a restore may have reassigned the seq, which the ledger's checkpoint then shows.
	pinned := wc.checkpoints.history.pinned().Size
	if _, fetchErr := wc.checkpoints.fetchPublished(ctx, wc.via); fetchErr != nil && !IsCode(fetchErr, CodeNoRoute) {
		return false, fmt.Errorf("checking the receipt of entry %d: %w", first, fetchErr)
	}
	if wc.own.hasLostHistoryOf(w) {
		return wc.own.claimSeq(w, first)
	}
	if first < pinned || wc.own.receiptSize() > 0 {
		return repeated, err
	}
	w.known = 0
	_, err = wc.own.claimSeq(w, first)
	return false, err
}

// proveRepeated proves that entry seq, which existed before w, is that of the first of writes. The
// ciphertext of an encrypted value cannot be predicted, so only its key is compared.
func (wc *writeChecker) proveRepeated(ctx context.Context, w pendingWrite, writes []requestedOp, seq uint64) error {
	want, add := &writes[0].record, writes[0].add
	e, err := wc.inclusion.proveClaim(ctx, wc.via, Claim{Key: string(want.Key), Seq: &seq}, Consistency{})
	if err != nil {
		return err
	}

	// An earlier add can have left the same balance, but it commits to another request.
	got := &e.Record
	isCommitted := add != nil && add.isCommittedBy(got.ContentType, w.idempotencyKey, 0, len(writes))
	hasContent := got.ValueHash == want.ValueHash && (got.ContentType == want.ContentType || isCommitted)
	isCiphertext := add == nil && verify.IsEncrypted(got)
	if got.Op != want.Op || (!hasContent && !isCiphertext) {
		return invalidProof("record", "entry %d does not match the request", seq)
	}
	return nil
}

// writeOne makes the call of a put or delete. If prove is set, it asks for a proof with the receipt.
func (c *Client) writeOne(ctx context.Context, r *call, request BatchOp, idempotencyKey string, prove bool) (Receipt, error) {
	if err := checkSubject(request.Subject); err != nil {
		return Receipt{}, err
	}
	attempts, err := c.beginKeyedCall(ctx, idempotencyKey)
	if err != nil {
		return Receipt{}, err
	}
	r.key = attempts.key
	out, err := c.writes.writeOne(ctx, attempts, r, request, c.provesWrite(prove))
	return out, attempts.end(attempts.settleMismatch(err))
}

// writeOne sends a put or delete. A client with verifier keys checks the receipt. If that fails, the
// outcome is unknown, because only the server claims that the write was applied.
func (wc *writeChecker) writeOne(
	ctx context.Context, attempts *writeCall, r *call, request BatchOp, prove bool,
) (out Receipt, err error) {
	r.wantsPortable = prove
	if !wc.checkpoints.verifiesReads() {
		sent := attempts.send(ctx, *r, request.Key, !prove)
		return sent.receipt, sent.err
	}
	if prove {
		if err := wc.via.d.clearFirstEndpoint(ctx); err != nil {
			return Receipt{}, err
		}
	}

	request.ContentType = inHeader(request.ContentType)
	w, ops := wc.own.beginWrite(r.key, !attempts.isGenerated), []requestedOp{newRequestedOp(&request)}
	if r.upload != nil {
		r.upload.hashes = true
	}
	r.proofs = wc.modeFor(ctx, ops, prove && ops[0].dependsOnKey()) // The portable proof shows the entry.
	r.isProven = prove || request.Subject != ""

	proofs, err := wc.sendOne(ctx, attempts, w, r, request.Key, ops, &out)
	if err != nil {
		return Receipt{}, err
	}
	err = wc.acceptOne(ctx, w, ops, &out, proofs, prove)

	isReplayed := out.Replayed // A repeat is always one.
	err = wc.repeatUntilProven(ctx, r.key, err, func() (err error) {
		if r.isRepeatable() {
			proofs, err = wc.sendOne(ctx, attempts, w, r, request.Key, ops, &out)
		} else {
			out.Proof, err = wc.fetchPortable(ctx, request.Key, out.Seq)
		}
		if err != nil {
			return err
		}
		return wc.acceptOne(ctx, w, ops, &out, proofs, prove)
	})
	if err != nil {
		return Receipt{}, wc.own.unknownOutcome(w, err)
	}

	out.Replayed = isReplayed
	wc.own.recordWrite(ops, out.Seq, out.Time)
	return out, nil
}

// isRepeatable reports whether the body of r can be sent twice.
func (r *call) isRepeatable() bool { return r.upload == nil || r.upload.section != nil }

// sendOne sends a put or delete, which is the only element of ops, and sets out to its unchecked receipt.
func (wc *writeChecker) sendOne(
	ctx context.Context, attempts *writeCall, w pendingWrite, r *call, key string, ops []requestedOp, out *Receipt,
) (proofs *writeProofs, _ error) {
	if err := wc.sendChecked(ctx, w, ops, r.isRepeatable(), func() error {
		sent := attempts.send(ctx, *r, key, true)
		*out, proofs = sent.receipt, sent.proofs
		return sent.err
	}); err != nil {
		return nil, err
	}

	if r.upload != nil {
		var whole bool
		ops[0].record.ValueSize, ops[0].record.ValueHash, whole = r.upload.sentValue()
		if !whole {
			// The receipt could match the part that was sent, and confirm a truncated value.
			return nil, wc.own.unknownOutcome(w, invalidProof("value", "the receipt arrived before the whole value was sent"))
		}
	}
	ops[0].isInherited = ops[0].canInherit && out.Encrypted
	return proofs, nil
}

// acceptOne is checkWrite, and with prove also requires a proof.
func (wc *writeChecker) acceptOne(
	ctx context.Context, w pendingWrite, ops []requestedOp, out *Receipt, proofs *writeProofs, prove bool,
) error {
	err := proofRequestError("proving the write", wc.checkWrite(ctx, w, ops, out, proofs))
	if !prove {
		return err
	}

	if err == nil && out.Proof == "" {
		wc.own.forgetReceipt(out.Seq, out.Repeated)
		return fmt.Errorf("%w: entry %d has no proof: %q", ErrUnproven, out.Seq, cmp.Or(out.Unproven, "the server sent none"))
	}
	return markUnproven(err)
}

// fetchPortable returns the portable proof of an entry.
func (wc *writeChecker) fetchPortable(ctx context.Context, key string, seq uint64) (string, error) {
	e, err := wc.inclusion.proveClaim(ctx, wc.via, Claim{Key: key, Seq: &seq}, Consistency{})
	if err != nil {
		return "", proofRequestError("proving the write", err)
	}
	return e.Portable()
}

// checkWrite checks the receipt of a put or delete, which is the only element of ops, and any proof in it.
func (wc *writeChecker) checkWrite(
	ctx context.Context, w pendingWrite, ops []requestedOp, out *Receipt, proofs *writeProofs,
) error {
	if _, err := wc.proveStored(ctx, proofs, appendedFrom(out.Seq, ops), false); err != nil {
		return err
	}
	if err := wc.checkReceipt(ctx, w, &ops[0], out); err != nil {
		return err
	}
	if out.Proof == "" {
		return nil
	}
	if err := wc.proveReceipt(ctx, &ops[0], out, proofs); err != nil {
		wc.own.forgetReceipt(out.Seq, out.Repeated)
		return err
	}
	return nil
}

// proveReceipt verifies the proof in a receipt that matches op.
func (wc *writeChecker) proveReceipt(ctx context.Context, op *requestedOp, out *Receipt, proofs *writeProofs) error {
	p, _, err := parsePortable(out.Proof)
	if err != nil {
		return err
	}
	checked, err := p.toVerifier().CheckWithoutSteps(verify.Claim{Key: string(op.record.Key), Seq: &out.Seq})
	if err != nil {
		return convertError(err)
	}
	e := evidenceOf(p, checked, Claim{})
	if e.Leaf != out.LeafHash {
		// A relay can alter the value, and compute the leaf hash that the request would have had.
		return invalidProof("record", "receipt does not match the record of entry %d", out.Seq)
	}
	hashes, err := verify.ParseHashes(proofs.Consistency)
	if err != nil {
		return invalidProof("history", "%w", err)
	}
	via := wc.via
	if len(hashes) > 0 {
		via = via.withConsistencyProof(proofs.view.pin, e.Checkpoint.Size, hashes)
	}
	if _, err := wc.inclusion.acceptCheckpointOf(ctx, via, e); err != nil {
		return err
	}
	if e.proof != p { // A newer proof replaced the receipt's.
		if out.Proof, err = e.Portable(); err != nil {
			return err
		}
	}
	if err := wc.own.checkPrincipal(out.Principal, !out.Repeated); err != nil {
		return err
	}
	out.Unproven = ""
	out.Proven, err = wc.proveConditions(ctx, []requestedOp{*op}, out.Seq, e.Checkpoint, proofs)
	return err
}

// proveBatch proves that the entries from r.FirstSeq are those of the requested writes. Without all, it
// proves only those with a subject.
func (wc *writeChecker) proveBatch(
	ctx context.Context, w pendingWrite, requested []requestedOp, r *BatchReceipt, proofs *writeProofs,
	all bool,
) error {
	ops := appendedFrom(r.FirstSeq, requested)
	under, err := wc.proveStored(ctx, proofs, ops, all)
	if err != nil || !all {
		return err
	}
	isCommitted, err := acceptCommitments(ops, w.idempotencyKey)
	if err != nil {
		return err
	}
	for _, op := range ops {
		recordErr := op.checkStored(r.Time)
		principalErr := wc.own.checkPrincipal(op.stored.Principal, !r.Repeated)
		if err := errors.Join(recordErr, principalErr); err != nil {
			return err
		}
	}
	hasAdds := r.Balances != ""
	r.Committed = hasAdds && isCommitted
	if !isCommitted {
		// This request asked for commitments, so an earlier one has appended such a balance.
		r.Repeated = true
	}
	r.Proven, err = wc.proveConditions(ctx, requested, r.FirstSeq, under, proofs)
	return err
}
