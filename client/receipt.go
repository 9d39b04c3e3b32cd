package client

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// A requestedOp is an operation that a client with verifier keys has sent.
type requestedOp struct {
	record    tlog.Record // without seq, time and principal
	condition Condition
}

// newRequestedOp returns the operation that the ledger must record for op.
func newRequestedOp(op *BatchOp) requestedOp {
	r := tlog.Record{Op: tlog.OpDelete, Key: []byte(op.Key), ValueHash: sha256.Sum256(nil)}
	if op.Op == OpPut {
		// The conversion replaces invalid UTF-8, as the JSON encoder does.
		r.Op, r.ContentType = tlog.OpPut, string([]rune(op.ContentType))
		r.ValueSize, r.ValueHash = uint64(len(op.Value)), sha256.Sum256(op.Value)
	}
	return requestedOp{r, op.If}
}

// checkLeaf checks that leaf belongs to the record of this operation, written as entry seq.
func (op *requestedOp) checkLeaf(leaf merkle.Hash, seq uint64, at time.Time, principal string) error {
	r := op.record
	r.Seq, r.Time, r.Principal = seq, at.UnixMicro(), principal
	record, err := tlog.AppendRecord(nil, &r)
	if err != nil || merkle.LeafHash(record) != leaf {
		return invalidProof("record", "entry %d does not match the request", seq)
	}
	return nil
}

// A pendingWrite is what a client with verifier keys knew before it first sent a write.
type pendingWrite struct {
	idempotencyKey string
	known          uint64 // the ledger had at least this many entries
	// mayRepeat indicates that the caller chose the idempotency key. Another client may then have
	// sent the write before, in which case the ledger returns that old receipt.
	mayRepeat bool
}

// beginWrite must be called before a write is sent. callersKey indicates that the caller supplied
// the idempotency key.
func (c *Client) beginWrite(idempotencyKey string, callersKey bool) pendingWrite {
	w := pendingWrite{idempotencyKey, c.knownSize(), callersKey}
	c.withOwnWrites(func(own *ownWrites) {
		if known, ok := own.unsettled.get(idempotencyKey); ok { // from an OutcomeUnknownError
			w.known, w.mayRepeat = known, false
		}
	})
	return w
}

// checkReceipt checks that the receipt of a single operation matches the request and is new.
func (c *Client) checkReceipt(ctx context.Context, w pendingWrite, op *requestedOp, r *Receipt) (err error) {
	if r.Size != op.record.ValueSize {
		return invalidProof("record", "receipt has size %d, want %d", r.Size, op.record.ValueSize)
	}
	if err := op.checkLeaf(r.LeafHash, r.Seq, r.Time, r.Principal); err != nil {
		return err
	}
	if err := c.checkPrincipal(r.Principal, false); err != nil {
		return err
	}
	r.Repeated, err = c.checkNew(ctx, w, []requestedOp{*op}, r.Seq)
	return err
}

// checkNew checks that the entries of ops, starting at seq first, can be the result of w. It
// reports whether they were known to exist before w was sent.
func (c *Client) checkNew(ctx context.Context, w pendingWrite, ops []requestedOp, first uint64) (repeated bool, err error) {
	if first+uint64(len(ops)) < first {
		return false, invalidProof("record", "invalid seq %d", first)
	}
	for i := range ops {
		if condition := ops[i].condition; condition.kind == ifSeq && condition.seq >= first {
			return false, invalidProof("record", "entry %d cannot succeed version %d", first, condition.seq)
		}
	}
	check := func() (err error) {
		c.withOwnWrites(func(own *ownWrites) {
			repeated = first < w.known
			switch other, seen := own.bySeq.get(first); {
			case seen && other != w.idempotencyKey:
				err = invalidProof("record", "entry %d is the receipt of another write", first)
			case repeated && !seen && !w.mayRepeat:
				err = invalidProof("record", "receipt names entry %d, but the ledger had %d entries before the write", first, w.known)
			default:
				own.bySeq.set(first, w.idempotencyKey)
			}
		})
		return err
	}
	if err = check(); err == nil || first < c.Pin().Size {
		return repeated, err
	}
	// Only the client's own receipts contradict this one, and a failover may have voided them.
	if _, fetchErr := c.Checkpoint(ctx); fetchErr != nil || c.ownSize() > 0 {
		return repeated, err
	}
	w.known = 0
	return false, check()
}

// forgetReceipt undoes checkNew for a receipt whose proof has failed, because its seq may belong to
// a later write.
func (c *Client) forgetReceipt(first uint64, repeated bool) {
	if !repeated {
		c.withOwnWrites(func(own *ownWrites) { own.bySeq.delete(first) })
	}
}

// recordWrite remembers that ops were appended, starting at seq first.
func (c *Client) recordWrite(ops []requestedOp, first uint64) {
	c.withOwnWrites(func(own *ownWrites) {
		own.size = max(own.size, first+uint64(len(ops)))
		for i := range ops {
			key, seq := string(ops[i].record.Key), first+uint64(i)
			if earlier, _ := own.byKey.get(key); seq >= earlier {
				own.byKey.set(key, seq)
			}
		}
	})
}

// unknownOutcome wraps the error of a write that may have been applied, and remembers what the
// client knew, so that a retry with the same idempotency key is held to the same standard.
func (c *Client) unknownOutcome(w pendingWrite, err error) error {
	if !w.mayRepeat {
		c.withOwnWrites(func(own *ownWrites) { own.unsettled.set(w.idempotencyKey, w.known) })
	}
	if errors.As(err, new(*OutcomeUnknownError)) {
		return err
	}
	return &OutcomeUnknownError{IdempotencyKey: w.idempotencyKey, Err: err}
}

// writeOne sends a put or delete. If prove is set, it asks for a proof with the receipt. A client
// with verifier keys checks the receipt. If that fails, the outcome is unknown, because only the
// server claims that the write was applied.
func (c *Client) writeOne(ctx context.Context, r *call, request BatchOp, callersKey, prove bool) (out Receipt, err error) {
	if prove {
		r.target += "?wait=checkpoint"
	}
	if !c.verifiesReads() {
		return c.sendWrite(ctx, r)
	}
	request.ContentType = inHeader(request.ContentType)
	w, ops := c.beginWrite(r.key, callersKey), []requestedOp{newRequestedOp(&request)}
	if r.upload != nil {
		r.upload.hashes = true
	}
	if err := c.sendChecked(ctx, w, ops, r.upload == nil || r.upload.section != nil, func() (err error) {
		out, err = c.sendWrite(ctx, r)
		return err
	}); err != nil {
		return Receipt{}, err
	}
	if r.upload != nil {
		var whole bool
		if ops[0].record.ValueSize, ops[0].record.ValueHash, whole = r.upload.sentValue(); !whole {
			return Receipt{}, c.unknownOutcome(w, invalidProof("value", "the receipt arrived before the whole value was sent"))
		}
	}
	if err = c.checkReceipt(ctx, w, &ops[0], &out); err == nil && out.Proof != "" {
		if err = c.proveReceipt(ctx, &ops[0], &out); err != nil {
			c.forgetReceipt(out.Seq, out.Repeated)
		}
	}
	if err != nil {
		return Receipt{}, c.unknownOutcome(w, proofRequestError("proving the write", err))
	}
	if prove && out.Proof == "" && out.Unproven == "" {
		out.Unproven = "the server sent no proof"
	}
	c.recordWrite(ops, out.Seq)
	return out, nil
}

// proveReceipt verifies the proof in a receipt that matches op.
func (c *Client) proveReceipt(ctx context.Context, op *requestedOp, out *Receipt) error {
	p, _, err := parsePortable(out.Proof)
	if err != nil {
		return err
	}
	e, err := p.Check(Claim{Key: string(op.record.Key), Seq: &out.Seq})
	if err != nil {
		return err
	}
	if e.Leaf != out.LeafHash {
		return invalidProof("record", "receipt does not match the record of entry %d", out.Seq)
	}
	if err := c.acceptEvidence(ctx, e); err != nil {
		return err
	}
	if e.proof != p { // A cosigned proof replaced the receipt's.
		if out.Proof, err = e.Portable(); err != nil {
			return err
		}
	}
	if err := c.checkPrincipal(out.Principal, !out.Repeated); err != nil {
		return err
	}
	out.Unproven = ""
	out.Proven, err = c.proveConditions(ctx, []requestedOp{*op}, out.Seq, e.Checkpoint)
	return err
}

// proveConditions proves that the conditions of ops held when their entries were appended at seq
// first. A record does not contain its condition, so a proxy could otherwise remove it unnoticed.
func (c *Client) proveConditions(ctx context.Context, ops []requestedOp, first uint64, under tlog.Checkpoint) (Proven, error) {
	proven := Proven{Guarantee: Included, Checkpoint: under}
	for i := range ops {
		op := &ops[i]
		if op.condition == (Condition{}) || c.opts.InclusionOnly {
			continue
		}
		s := &selection{}
		if first > 0 {
			var err error
			if s, err = c.proveSelected(ctx, string(op.record.Key), AsOfSeq(first-1), Consistency{}, false); s == nil || err != nil {
				return proven, err
			}
		}
		if !op.condition.holds(s.record) {
			return proven, invalidProof("record", "entry %d was appended although its condition did not hold", first+uint64(i))
		}
		proven.Guarantee, proven.AsOf = Current, first
	}
	return proven, nil
}

// checkPrincipal checks that a receipt names the principal of Options.Key, if the client has learned
// it. If proven is set, the client learns it from this receipt.
func (c *Client) checkPrincipal(name string, proven bool) (err error) {
	c.withOwnWrites(func(own *ownWrites) {
		if own.principal != "" && own.principal != name {
			err = invalidProof("record", "the entry was written by %q, but the access key is %q", name, own.principal)
		} else if proven && c.opts.Key != "" {
			own.principal = name
		}
	})
	return err
}

// proveBatch proves that the entries from r.FirstSeq are those of ops.
func (c *Client) proveBatch(ctx context.Context, ops []requestedOp, r *BatchReceipt) error {
	end := r.FirstSeq + r.Count
	under, err := c.awaitCheckpoint(ctx, end)
	var records []tlog.Record // the proven records of the next operations
	bundles := true
	for i := 0; i < len(ops) && err == nil; i++ {
		seq := r.FirstSeq + uint64(i)
		if len(records) == 0 && bundles {
			records, err = c.provenRecords(ctx, under, seq, min(end, seq+maxRun))
			bundles = !IsCode(err, CodeForbidden) // The access key may have prefixes.
		}
		if !bundles {
			var e *Evidence
			if e, err = c.proveClaim(ctx, Claim{Key: string(ops[i].record.Key), Seq: &seq}, Consistency{}); err == nil {
				records = []tlog.Record{e.Record}
			}
		}
		if err == nil {
			err = errors.Join(ops[i].checkLeaf(records[0].LeafHash(), seq, r.Time, records[0].Principal),
				c.checkPrincipal(records[0].Principal, !r.Repeated))
			records = records[1:]
		}
	}
	if err != nil {
		return fmt.Errorf("proving the batch: %w", err)
	}
	r.Proven, err = c.proveConditions(ctx, ops, r.FirstSeq, under)
	return err
}
