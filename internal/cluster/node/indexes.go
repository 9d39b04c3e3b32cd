package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// AddIndex adds an index, and returns once this node has applied the change. The leader then indexes
// the existing documents in the background. d's ID is ignored. Adding an index that exists with the
// same definition does nothing. A new index has a supplement.
//
// It returns an error from d.Validate or Ledger.CheckAddIndex,
// ledger.ErrAnonymous or a *nodeapi.Unavailable.
func (n *Node) AddIndex(ctx context.Context, principal string, d index.Definition) error {
	d.ID = 0
	return n.indexChanger.change(ctx, indexChange{principal: principal, add: &d, name: d.Name})
}

// RebuildIndex gives the index with d's ID a supplement with d.Clear, unless it has one. The index
// keeps answering while the leader builds the supplement. It returns an error from
// Table.CheckRebuild, ledger.ErrAnonymous or a *nodeapi.Unavailable.
func (n *Node) RebuildIndex(ctx context.Context, principal string, d index.Definition) error {
	return n.indexChanger.change(ctx, indexChange{principal: principal, add: &d, name: d.Name})
}

// DropIndex drops an index, and returns once this node has applied the change. The index's rows stay
// in the ledger. It returns index.ErrNotFound, ledger.ErrAnonymous or a *nodeapi.Unavailable.
func (n *Node) DropIndex(ctx context.Context, principal, name string) error {
	return n.indexChanger.change(ctx, indexChange{principal: principal, name: name})
}

// BeginIndexChange, for manual mode, makes one non-blocking attempt to add an index, or to
// rebuild it if it has an ID. If add is nil, it drops the named index instead. Its outcome is
// ledger.ErrStaleLookups if another change was applied first. It writes no audit trail entry. A zero
// deadline means no deadline.
func (d Driver) BeginIndexChange(principal, name string, add *index.Definition, deadline time.Time) *Pending {
	c := indexChange{principal: principal, add: add, name: name}
	data, err := c.encode(d.n.ledger)
	if data == nil {
		return &Pending{done: true, err: err}
	}
	return d.n.submitter.begin(newProposal(data), deadline)
}

// An indexChange adds, rebuilds or drops the named index.
type indexChange struct {
	principal string
	name      string
	add       *index.Definition // nil to drop the index; has an ID to rebuild it
}

func (c indexChange) isRebuild() bool { return c.add != nil && c.add.ID != 0 }

// encode validates the change against the state of l and returns its command, or nil if the change
// is unnecessary.
func (c indexChange) encode(l *ledger.Ledger) ([]byte, error) {
	if c.isRebuild() {
		if exists, err := l.Indexes().CheckRebuild(c.add); exists || err != nil {
			return nil, err
		}
		return command.EncodeSupplement(c.principal, *c.add)
	}
	if c.add != nil {
		if exists, err := l.CheckAddIndex(*c.add); exists || err != nil {
			return nil, err
		}
		return command.EncodeSupplement(c.principal, *c.add)
	}
	x := l.Indexes().Find(c.name)
	if x == nil {
		return nil, index.ErrNotFound
	}
	return command.EncodeDropIndex(c.principal, *x.Definition)
}

// auditValue returns the value of the change's entry in the audit trail. The entry at seq has the
// definition, except after a rebuild, which appends no entry when it begins.
func (c indexChange) auditValue(seq uint64) []byte {
	action := "drop"
	if c.isRebuild() {
		action = "rebuild"
	} else if c.add != nil {
		action = "add"
	}
	return fmt.Appendf(nil, `{"action":%q,"index":%q,"seq":%d}`, action, c.name, seq)
}

// indexChanger adds and drops indexes. It has no state of its own and is safe for concurrent use.
type indexChanger struct {
	opts      *Options
	ledger    *ledger.Ledger
	submitter *submitter
	reads     *readIndexer
	keys      *keyChanger
}

// change validates c against the newest index table and proposes it. It repeats both steps if
// another change was applied first.
func (ic *indexChanger) change(ctx context.Context, c indexChange) error {
	for {
		if err := ic.reads.barrier(ctx); err != nil {
			return err
		}
		data, err := c.encode(ic.ledger)
		if data == nil {
			return err
		}
		switch result, err := ic.submitter.submit(ctx, newProposal(data)); {
		case err != nil:
			return err
		case result.Err == nil:
			return ic.finish(ctx, c, result.Receipt.FirstSeq)
		case !errors.Is(result.Err, ledger.ErrStaleLookups):
			return result.Err
		}
	}
}

// finish waits until this node has applied a change, and records the change in the audit trail.
func (ic *indexChanger) finish(ctx context.Context, c indexChange, seq uint64) error {
	ic.opts.Logger.Info("changed an index", "index", c.name, "dropped", c.add == nil, "by", c.principal, "seq", seq)
	problem := "this node did not apply the change in time"
	err := ic.reads.barrier(ctx)
	if err == nil && c.principal != "" {
		problem = "its audit trail entry may be missing"
		err = ic.keys.writeAuditEntry(ctx, c.principal, "indexes/"+c.name, c.auditValue(seq))
	}
	if err != nil {
		return &nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown,
			Detail: fmt.Sprintf("index %s was changed, but %s: %v", c.name, problem, err)}
	}
	return nil
}
