package reconcile

import (
	"context"
	"fmt"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/manifest"
)

// Choice selects which writes of a tail to append.
type Choice string

// The choices.
const (
	All       Choice = "all"
	Unchanged Choice = "unchanged" // writes whose keys and reads have no newer version
	None      Choice = "none"
)

func (c Choice) selects(r *Row) bool {
	return (c == All && r.isPending()) || (c == Unchanged && r.State == Missing)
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
	case same && before.Done && before.Counts[RuleViolated] == 0 && (!t.IgnoresUnknownReads || before.Counts[Uncertain] == 0):
		return t.Show(ctx, visit)
	case !same && choice != None:
		if err := t.storeJSON(ctx, t.names.choiceKey(), d, client.Condition{}); err != nil {
			return nil, err
		}
	}
	if err := t.resumeLarge(ctx); err != nil {
		return nil, err
	}
	p, err := t.newPass(ctx, choice)
	if err != nil {
		return nil, err
	}
	if d.Counts, err = p.walkRows(ctx, visit, func(window []*write) error { return p.appendWindow(ctx, choice, window) }); err != nil {
		return nil, err
	}
	d.Done = true
	return d.Counts, t.storeJSON(ctx, t.names.choiceKey(), d, client.Condition{})
}

func (p *pass) appendWindow(ctx context.Context, choice Choice, window []*write) error {
	keys, err := p.refreshStates(ctx, window)
	for limit, replans := windowEntries, 0; err == nil; {
		steps := p.planner.planBatch(choice, window, keys, limit)
		if len(steps) == 0 {
			return nil
		}
		err = p.writeBatch(ctx, steps)
		if client.IsCode(err, client.CodeBatchTooLarge) {
			if len(steps) > 1 {
				limit, err = len(steps)/2, nil
				continue
			}
			err = p.writeLarge(ctx, &steps[0])
		}
		switch {
		case isRejectedByBook(err) && len(steps) > 1:
			limit, err = len(steps)/2, nil
		case isRejectedByBook(err):
			// The states of the later writes of its keys change too.
			p.planner.rejected[steps[0].seq()] = true
			keys, err = p.refreshStates(ctx, window)
		case client.IsCode(err, client.CodePreconditionFailed, client.CodeKeyNotFound, client.CodeIdempotencyMismatch) && replans < maxReplans:
			replans++
			planned := keys
			keys, err = p.refreshStates(ctx, window)
			p.planner.noteChanges(planned, keys)
		case err != nil:
			err = fmt.Errorf("append the tail starting at seq %d: %w", steps[0].seq(), err)
		}
	}
	return err
}

// writeBatch appends the steps atomically. The versions of each write are consecutive, so that a
// late retry of the write gets a valid receipt.
func (p *pass) writeBatch(ctx context.Context, steps []step) error {
	var ops []client.BatchOp
	var claims []*command.Claim
	for _, s := range steps {
		claims = p.appendClaim(claims, &s, len(ops))
		ops = append(ops, s.versions...)
		for _, c := range s.companions {
			ops = append(ops, putIfAbsent(p.names.companionKey(&c.Origin), c))
		}
		ops = append(ops, s.carried...)
	}
	for _, s := range steps { // last, because claims count only the writes
		ops = append(ops, s.checks...)
		ops = append(ops, s.guards...)
	}
	receipt, err := p.send(ctx, ops, claims, "")
	if err != nil {
		return err
	}
	for _, s := range steps {
		s.markDone(receipt.FirstSeq + receipt.Count)
	}
	return nil
}

// appendClaim appends the claim of a step, unless a different request has since used its key.
func (p *pass) appendClaim(claims []*command.Claim, s *step, first int) []*command.Claim {
	if c := s.claim(first); c != nil && p.retries.findUse(s.request) == nil {
		return append(claims, c)
	}
	return claims
}

// send appends ops and their claims atomically.
func (p *pass) send(ctx context.Context, ops []client.BatchOp, claims []*command.Claim, idempotencyKey string) (client.BatchReceipt, error) {
	receipt, err := p.client.Reconcile(ctx, ops, manifest.EncodeKeyedWrites(claims), idempotencyKey)
	for _, c := range claims {
		p.retries.claimed[c.Key] = err == nil
	}
	return receipt, err
}

func putIfAbsent(key string, c companion) client.BatchOp {
	return client.BatchOp{Op: client.OpPut, Key: key, Value: encode(c), ContentType: mediaJSON, If: client.IfAbsent()}
}
