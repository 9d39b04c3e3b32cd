package reconcile

import (
	"context"
	"fmt"

	"github.com/scribe-ledger/scribe/client"
)

// Choice says which writes of a tail are appended.
type Choice string

// The choices.
const (
	All       Choice = "all"
	Unchanged Choice = "unchanged" // those whose key has no newer version
	None      Choice = "none"
)

func (c Choice) takes(r *Row) bool {
	return c == All && r.open() || c == Unchanged && r.State == Missing
}

// maxRefusals bounds how often concurrent writes may undo the plan for one window. With Unchanged each key can do that once.
const maxRefusals = 2 * windowEntries

// Decision is the ledger's record of a choice. It is written before the first version, and again behind the last.
type Decision struct {
	Choice Choice `json:"choice"`
	Done   bool   `json:"done"`
	Origin string `json:"origin"`
	NodeID uint64 `json:"node_id"` // whose tail it was
	From   uint64 `json:"from"`    // where the histories part
	Size   uint64 `json:"tree_size"`
	Root   string `json:"root"` // of the lost history
	Counts Counts `json:"counts,omitempty"`
}

// DecisionKey is where the choice is recorded.
func (t *Tail) DecisionKey() string { return t.names.choice() }

// Decided is the last choice that was made about the former cluster; nil for none.
func (t *Tail) Decided(ctx context.Context) (*Decision, error) {
	d := new(Decision)
	if got, err := t.load(ctx, t.names.choice(), d); got == nil {
		return nil, err
	}
	return d, nil
}

// Append records a choice, appends what it takes, and visits every row with what became of it.
func (t *Tail) Append(ctx context.Context, choice Choice, visit func(*Row) error) (Counts, error) {
	before, err := t.Decided(ctx)
	if err != nil {
		return nil, err
	}
	d := Decision{Choice: choice, Origin: t.Origin, NodeID: t.NodeID, From: t.Common, Size: t.Size, Root: t.Root}
	switch same := before != nil && before.Choice == choice && before.Root == t.Root; {
	case same && before.Done:
		return t.Show(ctx, visit)
	case !same && choice != None:
		if err := t.store(ctx, t.names.choice(), d, client.Condition{}); err != nil {
			return nil, err
		}
	}
	if err := t.resumeLarge(ctx); err != nil {
		return nil, err
	}
	if d.Counts, err = t.walk(visit, func(rows []*Row) error { return t.appendWindow(ctx, choice, rows) }); err != nil {
		return nil, err
	}
	d.Done = true
	return d.Counts, t.store(ctx, t.names.choice(), d, client.Condition{})
}

func (t *Tail) appendWindow(ctx context.Context, choice Choice, rows []*Row) error {
	keys, err := t.compare(ctx, rows)
	for most, refusals := windowEntries, 0; err == nil; {
		steps := plan(choice, rows, keys, most)
		if len(steps) == 0 {
			return nil
		}
		err = t.write(ctx, steps)
		if client.IsCode(err, client.CodeBatchTooLarge) {
			if len(steps) > 1 {
				most, err = len(steps)/2, nil
				continue
			}
			err = t.writeLarge(ctx, &steps[0])
		}
		switch {
		case client.IsCode(err, client.CodePreconditionFailed, client.CodeKeyNotFound) && refusals < maxRefusals:
			refusals++
			keys, err = t.compare(ctx, rows)
		case err != nil:
			err = fmt.Errorf("append from seq %d of the tail on: %w", steps[0].row.Seq, err)
		}
	}
	return err
}

// step appends one row.
type step struct {
	row       *Row
	key       *keyState
	version   client.BatchOp // unless the companion is void
	companion companion
}

// plan returns the next batch, of at most so many rows.
func plan(choice Choice, rows []*Row, keys map[string]*keyState, most int) (steps []step) {
	live := map[*keyState]bool{} // behind the steps so far
	bytes := 0
	for _, r := range rows {
		if !choice.takes(r) {
			continue
		}
		key := keys[r.Key()]
		if _, known := live[key]; !known {
			live[key] = key.live
		}
		// The ledger judges a delete by the state before the batch.
		early := r.Op == client.OpDelete && live[key] && !key.live
		if bytes += len(r.Value); early || len(steps) == most || len(steps) > 0 && bytes > windowBytes {
			break
		}
		s := step{row: r, key: key, version: client.BatchOp{Op: r.Op, Key: r.Key(), Value: r.Value, ContentType: r.ContentType},
			companion: companion{Origin: r.Origin, Conflict: r.State == Conflict, Void: r.Op == client.OpDelete && !live[key]}}
		if choice == Unchanged {
			s.version.If = client.IfUnchangedSince(key.next)
		}
		steps, live[key] = append(steps, s), r.Op == client.OpPut
	}
	return steps
}

func (t *Tail) write(ctx context.Context, steps []step) error {
	var ops []client.BatchOp
	for _, s := range steps {
		if !s.companion.Void {
			ops = append(ops, s.version)
		}
		ops = append(ops, client.BatchOp{Op: client.OpPut, Key: t.names.companion(&s.row.Origin), Value: encode(s.companion),
			ContentType: mediaJSON, If: client.IfAbsent()})
	}
	receipt, err := t.client.Batch(ctx, ops, "")
	if err != nil {
		return err
	}
	for _, s := range steps {
		s.done(receipt.FirstSeq + receipt.Count)
	}
	return nil
}

// done notes that the step is among the ledger's first size entries.
func (s *step) done(size uint64) {
	if s.companion.Void {
		s.row.State = Void
		return
	}
	s.row.State, s.key.live, s.key.next = Appended, s.row.Op == client.OpPut, size
}
