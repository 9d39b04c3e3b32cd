package reconcile

import (
	"context"
	"fmt"

	"github.com/scribe-ledger/scribe/client"
)

// Choice selects which writes of a tail to append.
type Choice string

// The choices.
const (
	All       Choice = "all"
	Unchanged Choice = "unchanged" // writes whose key has no newer version
	None      Choice = "none"
)

func (c Choice) selects(r *Row) bool {
	return c == All && r.isPending() || c == Unchanged && r.State == Missing
}

// maxReplans limits how often concurrent writes may invalidate the plan for one window. With
// Unchanged, each key can invalidate the plan once.
const maxReplans = 2 * windowEntries

// Decision is the ledger's record of a choice. It is written before the first version and again
// after the last.
type Decision struct {
	Choice Choice `json:"choice"`
	Done   bool   `json:"done"`
	Origin string `json:"origin"`
	NodeID uint64 `json:"node_id"` // the node that the tail came from
	From   uint64 `json:"from"`    // where the histories diverge
	Size   uint64 `json:"tree_size"`
	Root   string `json:"root"` // root of the lost history
	Counts Counts `json:"counts,omitempty"`
}

// DecisionKey returns the key under which the choice is recorded.
func (t *Tail) DecisionKey() string { return t.names.choiceKey() }

// Decided returns the last decision about the former cluster, or nil.
func (t *Tail) Decided(ctx context.Context) (*Decision, error) {
	return LoadDecision(ctx, t.client, t.ClusterID)
}

// LoadDecision returns the last decision about a former cluster, or nil.
func LoadDecision(ctx context.Context, c *client.Client, cluster string) (*Decision, error) {
	d := new(Decision)
	if got, err := loadJSON(ctx, c, keyspaceOf(cluster).choiceKey(), d); got == nil {
		return nil, err
	}
	return d, nil
}

// Append records a choice, appends the selected writes, and visits every row with its resulting
// state.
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
		if err := t.storeJSON(ctx, t.names.choiceKey(), d, client.Condition{}); err != nil {
			return nil, err
		}
	}
	if err := t.resumeLarge(ctx); err != nil {
		return nil, err
	}
	if d.Counts, err = t.walkRows(visit, func(rows []*Row) error { return t.appendWindow(ctx, choice, rows) }); err != nil {
		return nil, err
	}
	d.Done = true
	return d.Counts, t.storeJSON(ctx, t.names.choiceKey(), d, client.Condition{})
}

func (t *Tail) appendWindow(ctx context.Context, choice Choice, rows []*Row) error {
	keys, err := t.refreshStates(ctx, rows)
	for limit, replans := windowEntries, 0; err == nil; {
		steps := planBatch(choice, rows, keys, limit)
		if len(steps) == 0 {
			return nil
		}
		err = t.writeBatch(ctx, steps)
		if client.IsCode(err, client.CodeBatchTooLarge) {
			if len(steps) > 1 {
				limit, err = len(steps)/2, nil
				continue
			}
			err = t.writeLarge(ctx, &steps[0])
		}
		switch {
		case client.IsCode(err, client.CodePreconditionFailed, client.CodeKeyNotFound) && replans < maxReplans:
			replans++
			keys, err = t.refreshStates(ctx, rows)
		case err != nil:
			err = fmt.Errorf("append the tail starting at seq %d: %w", steps[0].row.Seq, err)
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

// planBatch returns the next batch, of at most limit rows. It performs no I/O.
func planBatch(choice Choice, rows []*Row, keys map[string]*keyState, limit int) (steps []step) {
	live := map[*keyState]bool{} // liveness after the steps so far
	bytes := 0
	for _, r := range rows {
		if !choice.selects(r) {
			continue
		}
		key := keys[r.Key()]
		if _, known := live[key]; !known {
			live[key] = key.live
		}
		// The ledger evaluates a delete against the state before the batch.
		early := r.Op == client.OpDelete && live[key] && !key.live
		if bytes += len(r.Value); early || len(steps) == limit || len(steps) > 0 && bytes > windowBytes {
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

func (t *Tail) writeBatch(ctx context.Context, steps []step) error {
	var ops []client.BatchOp
	for _, s := range steps {
		if !s.companion.Void {
			ops = append(ops, s.version)
		}
		ops = append(ops, client.BatchOp{Op: client.OpPut, Key: t.names.companionKey(&s.row.Origin), Value: encode(s.companion),
			ContentType: mediaJSON, If: client.IfAbsent()})
	}
	receipt, err := t.client.Batch(ctx, ops, "")
	if err != nil {
		return err
	}
	for _, s := range steps {
		s.markDone(receipt.FirstSeq + receipt.Count)
	}
	return nil
}

// markDone records that the step is among the ledger's first size entries.
func (s *step) markDone(size uint64) {
	if s.companion.Void {
		s.row.State = Void
		return
	}
	s.row.State, s.key.live, s.key.next = Appended, s.row.Op == client.OpPut, size
}
