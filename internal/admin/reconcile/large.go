package reconcile

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/payments/transfer"
)

// An intent announces a write whose companions do not fit in its batch.
type intent struct {
	companion          // of the write's first row
	Voids     []uint64 `json:"voids,omitempty"` // the seqs of the rows that append no version
}

// writeLarge appends a write that is too large to share a batch with its companions, in three
// stages: an intent, all versions atomically, and the companions. If a run stops after the versions,
// resumeLarge completes the sequence. A request still in flight from the stopped run, or from a
// concurrent run, uses the same idempotency key.
func (p *pass) writeLarge(ctx context.Context, s *step) error {
	var receipt client.BatchReceipt
	if len(s.versions) > 0 {
		in := intent{companion: s.companions[0]}
		for _, c := range s.companions {
			if c.Void {
				in.Voids = append(in.Voids, c.Seq)
			}
		}
		err := p.storeJSON(ctx, p.names.intentKey(), in, client.Condition{})
		if err != nil {
			return err
		}
		if len(s.checks) > 0 { // a range may contain the intent; stale checks must still fail
			if err := p.scanReads(ctx); err != nil {
				return err
			}
			if !p.planner.reads.isStale(s.write) {
				s.checks = p.planner.reads.checksOf(s.write)
			}
		}
		once := fmt.Sprintf("%x", sha256.Sum256([]byte(p.names.companionKey(&in.Origin))))
		if receipt, err = p.send(ctx, slices.Concat(s.versions, s.checks, s.guards), p.appendClaim(nil, s, 0), once); client.IsCode(err, client.CodeBatchTooLarge) {
			return fmt.Errorf("a batch of %d operations cannot be appended atomically: %w; raise limits.max_batch_ops or limits.max_batch_bytes",
				len(s.versions), err)
		} else if err != nil {
			return err
		}
	}
	if err := p.writeCompanions(ctx, s.companions, s.carried, receipt.FirstSeq); err != nil {
		return err
	}
	s.markDone(receipt.FirstSeq + receipt.Count)
	return nil
}

// writeCompanions writes the companions of a write whose versions were appended on their own,
// starting at seq. It writes each companion under its version's seq, and then under the origin's
// seq. The first row's companion marks the write as done, so it comes last.
func (t *Tail) writeCompanions(ctx context.Context, companions []companion, carried []client.BatchOp, seq uint64) error {
	var byVersion, byOrigin []client.BatchOp
	for _, c := range companions {
		if !c.Void {
			c.Version = new(seq)
			byVersion, seq = append(byVersion, putIfAbsent(t.names.versionKey(seq), c)), seq+1
		}
		byOrigin = append(byOrigin, putIfAbsent(t.names.companionKey(&c.Origin), c))
	}
	for _, ops := range [][]client.BatchOp{byVersion, byOrigin[1:], carried, byOrigin[:1]} {
		for chunk := range slices.Chunk(ops, windowEntries) {
			if err := t.putMissing(ctx, chunk); err != nil {
				return err
			}
		}
	}
	return nil
}

// putMissing appends those of the puts whose conditions hold.
func (t *Tail) putMissing(ctx context.Context, ops []client.BatchOp) error {
	if op := ops[0]; len(ops) == 1 {
		_, err := t.client.Put(ctx, op.Key, op.Value, client.PutOptions{ContentType: op.ContentType, If: op.If})
		if client.IsCode(err, client.CodePreconditionFailed) {
			return nil
		}
		return err
	}
	_, err := t.client.Batch(ctx, ops, "")
	if !client.IsCode(err, client.CodePreconditionFailed, client.CodeBatchTooLarge) {
		return err
	}
	// Another run has probably written them all, and bisecting would take two requests for each.
	switch absent, err := t.selectAbsent(ctx, ops); {
	case err != nil || len(absent) == 0:
		return err
	case len(absent) < len(ops):
		return t.putMissing(ctx, absent)
	}
	if err := t.putMissing(ctx, ops[:len(ops)/2]); err != nil {
		return err
	}
	return t.putMissing(ctx, ops[len(ops)/2:])
}

// selectAbsent returns the ops whose keys are not live.
func (t *Tail) selectAbsent(ctx context.Context, ops []client.BatchOp) ([]client.BatchOp, error) {
	first, last, live := ops[0].Key, ops[0].Key, map[string]bool{}
	for _, op := range ops {
		first, last = min(first, op.Key), max(last, op.Key)
	}
	for e, err := range t.client.Range(ctx, client.RangeOptions{Start: first, End: last + "\x00", KeysOnly: true}) {
		if err != nil {
			return nil, err
		}
		live[e.Key] = true
	}
	return slices.DeleteFunc(slices.Clone(ops), func(op client.BatchOp) bool { return live[op.Key] }), nil
}

// resumeLarge writes the companions for the last intent if the ledger has its versions but not all
// of its companions.
func (t *Tail) resumeLarge(ctx context.Context) error {
	var in intent
	stored, err := loadJSON(ctx, t.client, t.names.intentKey(), &in)
	if stored == nil {
		return err
	}
	if done, err := loadJSON(ctx, t.client, t.names.companionKey(&in.Origin), new(companion)); done != nil || err != nil {
		return err
	}
	companions, carried := []companion{in.companion}, []client.BatchOp(nil)
	restored := map[uint64]*Origin{} // the other form in which the ledger may store a row, by its seq
	if err := t.forEachWindow(func(window []*write) error {
		if at := slices.IndexFunc(window, func(w *write) bool { return w.rows[0].LeafHash == in.LeafHash }); at >= 0 {
			carried = window[at].carried
			for _, r := range window[at].rows {
				restored[r.Seq] = r.asRestored()
			}
			for _, r := range window[at].rows[1:] {
				companions = append(companions, companion{Origin: r.Origin, Conflict: in.Conflict, Void: slices.Contains(in.Voids, r.Seq)})
			}
		}
		return nil
	}); err != nil {
		return err
	}
	withVersions := slices.DeleteFunc(slices.Clone(companions), func(c companion) bool { return c.Void })
	seq, found, err := t.findVersions(ctx, withVersions, restored, stored.Seq)
	if !found {
		return err
	}
	return t.writeCompanions(ctx, companions, carried, seq)
}

// asRestored returns r's origin with the value that a book which the node decides stores for a declined
// record. It returns nil for any other row.
func (r *Row) asRestored() *Origin {
	if r.ContentType != integer.TransferContentType {
		return nil
	}
	record, err := transfer.Parse(r.Value)
	if err != nil || record.Outcome != transfer.Declined {
		return nil
	}

	marked, value := r.Origin, transfer.MarkRestored(r.Value)
	marked.Size, marked.ValueHash = uint64(len(value)), fmt.Sprintf("%x", sha256.Sum256(value))
	return &marked
}

// findVersions searches for consecutive entries that have the contents of the companions' origins, or of
// their forms in restored, and returns the seq of the first. It ignores seqs below the argument after.
func (t *Tail) findVersions(ctx context.Context, companions []companion, restored map[uint64]*Origin,
	after uint64) (seq uint64, found bool, err error) {
	if len(companions) == 0 {
		return 0, false, nil
	}
	for v, err := range t.client.History(ctx, companions[0].Key(), client.HistoryOptions{}) {
		if client.IsCode(err, client.CodeKeyNotFound) {
			break
		}
		if err != nil || v.Seq < after {
			return 0, false, err
		}
		matched := 0
		for e, err := range t.client.Entries(ctx, client.EntriesOptions{From: v.Seq, Limit: uint64(len(companions)), KeysOnly: true}) {
			if err != nil {
				return 0, false, err
			}
			want := &companions[matched]
			isRestored := restored[want.Seq] != nil && restored[want.Seq].hasContentOf(e)
			if !isRestored && !want.hasContentOf(e) {
				break
			}
			matched++
		}
		if matched == len(companions) {
			return v.Seq, true, nil
		}
	}
	return 0, false, nil
}
