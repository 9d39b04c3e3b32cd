package client

import (
	"context"
	"crypto/sha256"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/verify"
	"github.com/scribe-ledger/scribe/tlog"
)

// The node chooses the envelope of a put with a subject, so the client cannot predict its record. A
// client with verifier keys proves the record instead, and reads the value back to obtain its salt.

// inheritHeader declares that the client can check a put that has inherited the subject of its key.
const inheritHeader = "X-Scribe-Inherit-Subject"

// An appendedOp is a requested operation and the seq that the server has reported for it.
type appendedOp struct {
	*requestedOp
	seq uint64
}

// appendedFrom returns the puts and deletes of a batch whose first entry has the given seq.
func appendedFrom(first uint64, ops []requestedOp) (out []appendedOp) {
	for i := range ops {
		if !ops[i].isCheck {
			out = append(out, appendedOp{&ops[i], first + uint64(len(out))})
		}
	}
	return out
}

// readBack proves that each put with a subject was stored encrypted, with the requested value and
// subject. It sets the stored record of each such put. It modifies the slice.
func (wc *writeChecker) readBack(ctx context.Context, ops []appendedOp) error {
	ops = slices.DeleteFunc(ops, func(op appendedOp) bool { return !op.isEncrypted() })
	if len(ops) == 0 {
		return nil
	}
	size := uint64(0)
	for _, op := range ops {
		size = max(size, op.seq+1)
	}
	if err := wc.proveStored(ctx, ops, size); err != nil {
		return err
	}
	return wc.checkStoredValues(ctx, ops, size)
}

// checkStoredValues compares puts with their stored records, which are among the first size entries.
func (wc *writeChecker) checkStoredValues(ctx context.Context, ops []appendedOp, size uint64) error {
	if len(ops) == 1 {
		return wc.checkStoredValue(ctx, ops[0], nil)
	}
	keys := make([]string, len(ops))
	for i, op := range ops {
		keys[i] = string(op.record.Key)
	}
	for len(ops) > 0 { // One response at a time bounds the memory.
		page, err := wc.c.fetchValues(ctx, keys, GetOptions{Version: AsOfSeq(size - 1)})
		if err != nil {
			return err
		}
		for i, v := range page.Values {
			if err := wc.checkStoredValue(ctx, ops[i], v); err != nil {
				return err
			}
		}
		ops, keys = ops[len(page.Values):], keys[len(page.Values):]
	}
	return nil
}

// proveStored sets the stored record of each operation. All are among the first size entries.
func (wc *writeChecker) proveStored(ctx context.Context, ops []appendedOp, size uint64) (err error) {
	var under tlog.Checkpoint
	var run []tlog.Record // consecutive proven records
	bundles := len(ops) > 1
	if bundles {
		if under, err = wc.c.awaitCheckpoint(ctx, size); err != nil {
			return err
		}
	}
	for _, op := range ops {
		if bundles && (len(run) == 0 || op.seq-run[0].Seq >= uint64(len(run))) {
			run, err = wc.c.records.provenRecords(ctx, under, op.seq, min(size, op.seq+maxRun))
			bundles = !IsCode(err, CodeForbidden) // The access key may have prefixes.
		}
		if !bundles {
			var e *Evidence
			if e, err = wc.c.proveClaim(ctx, Claim{Key: string(op.record.Key), Seq: &op.seq}, Consistency{}); err == nil {
				run = []tlog.Record{e.Record}
			}
		}
		if err != nil {
			return err
		}
		if len(run) == 0 {
			return invalidProof("record", "invalid seq %d", op.seq)
		}
		op.stored = new(run[op.seq-run[0].Seq])
	}
	return nil
}

// checkStoredValue compares a put with its stored record. v is a version of its key, or nil.
func (wc *writeChecker) checkStoredValue(ctx context.Context, op appendedOp, v *Value) (err error) {
	r, want := op.stored, &op.record
	if contentType, subjectID := verify.DescribeValue(r); subjectID == "" {
		return invalidProof("record", "entry %d was stored without its subject, so it is not encrypted and cannot be erased", r.Seq)
	} else if r.Op != tlog.OpPut || string(r.Key) != string(want.Key) || r.ValueSize != want.ValueSize || contentType != want.ContentType {
		return invalidProof("record", "entry %d does not match the request", r.Seq)
	}
	if v == nil || v.Seq != r.Seq || v.KeyMissing { // The key may have been written again.
		v, err = wc.c.versions.fetchValue(ctx, r, Consistency{})
	} else {
		err = wc.c.checkContent(ctx, v.toContent(), r)
	}
	if err == nil && !v.Erased && (v.Subject != op.subject && !op.isInherited || sha256.Sum256(v.Data) != want.ValueHash) {
		return invalidProof("value", "entry %d has another value or subject than the request", r.Seq)
	}
	return err
}
