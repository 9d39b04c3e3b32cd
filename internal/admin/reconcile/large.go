package reconcile

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// writeLarge appends a value that is too large for a batch in three writes: an intent, the version
// and its companion. If a run stops between the last two writes, resumeLarge completes the
// sequence. A request still in flight from the stopped run, or from a concurrent run, uses the same
// idempotency key.
func (t *Tail) writeLarge(ctx context.Context, s *step) error {
	v := &s.version
	if v.Op != client.OpPut {
		return errors.New("the ledger's batch limits are too low for a delete and its companion; raise " +
			"limits.max_batch_ops or limits.max_batch_bytes")
	}
	if err := t.storeJSON(ctx, t.names.intentKey(), s.companion, client.Condition{}); err != nil {
		return err
	}
	once := fmt.Sprintf("%x", sha256.Sum256([]byte(t.names.companionKey(&s.row.Origin))))
	receipt, err := t.client.Put(ctx, v.Key, v.Value, client.PutOptions{ContentType: v.ContentType, If: v.If, IdempotencyKey: once})
	if err == nil {
		err = t.writeCompanion(ctx, s.companion, receipt.Seq)
	}
	if err == nil {
		s.markDone(receipt.Seq + 1)
	}
	return err
}

// writeCompanion writes the companion of a version that was appended on its own. It writes the
// companion twice: first under the version's seq, and then under the origin's seq.
func (t *Tail) writeCompanion(ctx context.Context, c companion, seq uint64) error {
	c.Version = &seq
	for _, key := range []string{t.names.versionKey(seq), t.names.companionKey(&c.Origin)} {
		if err := t.storeJSON(ctx, key, c, client.IfAbsent()); err != nil && !client.IsCode(err, client.CodePreconditionFailed) {
			return err
		}
	}
	return nil
}

// resumeLarge writes the companion for the last intent if the ledger has its version but not its
// companion.
func (t *Tail) resumeLarge(ctx context.Context) error {
	var c companion
	intent, err := loadJSON(ctx, t.client, t.names.intentKey(), &c)
	if intent == nil {
		return err
	}
	if done, err := loadJSON(ctx, t.client, t.names.companionKey(&c.Origin), new(companion)); done != nil || err != nil {
		return err
	}
	hash, err := merkle.ParseHash(c.ValueHash)
	if err != nil {
		return fmt.Errorf("%s: %w", t.names.intentKey(), err)
	}
	for v, err := range t.client.History(ctx, c.Key(), client.HistoryOptions{}) {
		if client.IsCode(err, client.CodeKeyNotFound) {
			return nil
		}
		if err != nil || v.Seq < intent.Seq {
			return err
		}
		intended := tlog.Record{Op: tlog.OpPut, Seq: v.Seq, Time: v.Time.UnixMicro(), Key: []byte(v.Key), ContentType: c.ContentType,
			Principal: v.Principal, ValueSize: c.Size, ValueHash: hash}
		if intended.Check() == nil && intended.LeafHash() == v.LeafHash {
			return t.writeCompanion(ctx, c, v.Seq)
		}
	}
	return nil
}
