package migrate

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/security/access"
)

// Transactions share a batch up to these sizes.
const (
	sharedBatchOps   = 2000
	sharedBatchBytes = 1 << 20
)

// errConflict indicates that something else wrote to the destination after it was checked.
var errConflict = errors.New("another import or client keeps writing to the destination")

// A writer appends transactions to the destination, one batch at a time.
type writer struct {
	*migration
	size   uint64 // the ledger's size when the destination was last known
	maxOps int    // of a batch that transactions share
	stored int    // the transactions and parts of the plan that the ledger has

	ops         []client.BatchOp
	bytes       int
	keys        map[string]bool // the source keys in ops
	first, last int64           // the revisions in ops
	count       int64           // of the plan's revisions that end in ops
	queued      int             // the transactions and parts of the plan in ops
}

// write appends the plan's transactions after the stored ones, provided that the destination is
// unchanged since the ledger had size entries. It returns the ledger's size after the last batch.
func (m *migration) write(ctx context.Context, stored int, size uint64) (uint64, error) {
	for maxOps := sharedBatchOps; ; {
		w := &writer{migration: m, size: size, maxOps: maxOps, stored: stored, keys: map[string]bool{}, last: -1}
		err := w.writeRest(ctx)
		if !client.IsCode(err, client.CodeBatchTooLarge) || w.first == w.last {
			return w.size, err
		}
		// The ledger has lower limits, or its indexes need too many rows. Put fewer transactions in
		// each batch.
		stored, size, maxOps = w.stored, w.size, len(w.ops)/2
	}
}

// writeRest appends the transactions that the ledger lacks. If a batch fails, it remains in w.
func (w *writer) writeRest(ctx context.Context) error {
	skip := w.stored
	for t, err := range w.plan.history {
		if err != nil {
			return err
		}
		if skip > 0 {
			skip--
			continue
		}
		if err := w.add(ctx, t); err != nil {
			return err
		}
		w.queued++
		if !t.Continued {
			w.count++
		}
	}
	// Without this record, a compaction of revisions that changed nothing would look like a loss.
	if w.last < w.extent.last {
		if err := w.add(ctx, &transaction{revision: w.extent.last}); err != nil {
			return err
		}
	}
	return w.flush(ctx)
}

// add puts a transaction and its record into the batch, after flushing it if necessary.
func (w *writer) add(ctx context.Context, t *transaction) error {
	// The ledger evaluates a delete against the state before its batch.
	dependsOnBatch := slices.ContainsFunc(t.changes, func(c change) bool { return c.isDelete && w.keys[c.key] })
	if dependsOnBatch || len(w.ops)+len(t.changes) >= w.maxOps || w.bytes+t.size > sharedBatchBytes {
		if err := w.flush(ctx); err != nil {
			return err
		}
	}
	if len(w.ops) == 0 {
		w.first = t.revision
	}
	sum := t.hash()
	r := record{Source: w.extent.name, Revision: t.revision, origin: t.origin,
		Changes: []recordedChange{}, SHA256: hex.EncodeToString(sum[:])}
	if t.revision <= w.extent.compacted {
		r.CompactedAt = w.extent.compacted
	}
	for _, c := range t.changes {
		op := client.BatchOp{Op: client.OpPut, Key: w.dest.prefix + c.key, Value: c.value, ContentType: c.contentType}
		if c.isDelete {
			op.Op = client.OpDelete
		}
		w.ops, w.keys[c.key] = append(w.ops, op), true
		r.Changes = append(r.Changes, recordedChange{op.Op, humanize.KeyJSON(op.Key), c.details})
	}
	value, err := json.Marshal(r)
	w.ops = append(w.ops, client.BatchOp{Op: client.OpPut, Key: w.dest.recordKey(t.revision), Value: value, ContentType: jsonType})
	w.bytes, w.last = w.bytes+t.size, t.revision
	return err
}

func (w *writer) flush(ctx context.Context) error {
	if len(w.ops) == 0 {
		return nil
	}
	receipt, err := w.dest.c.Batch(ctx, append(w.ops, w.dest.unchangedSince(w.size)...), "")
	if client.IsCode(err, client.CodePreconditionFailed) {
		return errConflict
	}
	if unknown, ok := errors.AsType[*client.OutcomeUnknownError](err); ok {
		w.hasWritten, unknown.IdempotencyKey = true, "" // a repeated import needs no key
	}
	if err != nil {
		return fmt.Errorf("writing revisions %d to %d: %w", w.first, w.last, err)
	}
	w.hasWritten, w.written = true, w.written+w.count
	w.size, w.ops, w.bytes, w.count = receipt.LastSeq+1, nil, 0, 0
	w.stored, w.queued = w.stored+w.queued, 0
	clear(w.keys)
	w.reportProgress("writing", w.last)
	return nil
}

// unchangedSince returns checks that hold if no imported key and no record was written since the
// ledger had size entries.
func (d destination) unchangedSince(size uint64) []client.BatchOp {
	records := client.CheckPrefix(d.records, size)
	auditPrefix := d.own.Prefix()
	if !strings.HasPrefix(auditPrefix, d.keys) || d.keys == auditPrefix {
		return []client.BatchOp{records, client.CheckPrefix(d.keys, size)}
	}
	// The ledger's audit trail lies within the destination and may grow.
	return []client.BatchOp{records, client.CheckRange(d.keys, auditPrefix, size),
		client.CheckRange(string(access.After(auditPrefix)), string(access.After(d.keys)), size)}
}
