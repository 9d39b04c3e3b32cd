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

// writeLarge appends a value that fits into no batch: the intent, then the version, then its companion. A run that ends between the
// last two is finished by resumeLarge. A request of that run that is still under way, or one of a run beside this, has the same
// idempotency key.
func (t *Tail) writeLarge(ctx context.Context, s *step) error {
	v := &s.version
	if v.Op != client.OpPut {
		return errors.New("the ledger takes no batch of a delete and its companion; raise limits.max_batch_ops or limits.max_batch_bytes")
	}
	if err := t.store(ctx, t.names.large(), s.companion, client.Condition{}); err != nil {
		return err
	}
	once := fmt.Sprintf("%x", sha256.Sum256([]byte(t.names.companion(&s.row.Origin))))
	receipt, err := t.client.Put(ctx, v.Key, v.Value, client.PutOptions{ContentType: v.ContentType, If: v.If, IdempotencyKey: once})
	if err == nil {
		err = t.accompany(ctx, s.companion, receipt.Seq)
	}
	if err == nil {
		s.done(receipt.Seq + 1)
	}
	return err
}

// accompany writes the companion of a version that was appended alone, under the version's seq and then under the origin's.
func (t *Tail) accompany(ctx context.Context, c companion, seq uint64) error {
	c.Version = &seq
	for _, key := range []string{t.names.version(seq), t.names.companion(&c.Origin)} {
		if err := t.store(ctx, key, c, client.IfAbsent()); err != nil && !client.IsCode(err, client.CodePreconditionFailed) {
			return err
		}
	}
	return nil
}

// resumeLarge gives the version of the last intent its companion, if the ledger has the one and lacks the other.
func (t *Tail) resumeLarge(ctx context.Context) error {
	var c companion
	intent, err := t.load(ctx, t.names.large(), &c)
	if intent == nil {
		return err
	}
	if done, err := t.load(ctx, t.names.companion(&c.Origin), new(companion)); done != nil || err != nil {
		return err
	}
	hash, err := merkle.ParseHash(c.ValueHash)
	if err != nil {
		return fmt.Errorf("%s: %w", t.names.large(), err)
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
			return t.accompany(ctx, c, v.Seq)
		}
	}
	return nil
}
