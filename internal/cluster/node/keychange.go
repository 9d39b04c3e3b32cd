package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tlog"
)

// entryType is the content type of what the ledger itself writes below its reserved prefix.
const entryType = "application/json"

// ChangeKeys has change judge by the newest keys, puts what it returns into the ledger, and returns once that is durable and applied
// here. change is called again when another change came first; it is for all who see an open ledger to begin its protection, and
// later ones need a principal. Errors: those of change, ledger.ErrAnonymous, and *Unavailable.
func (n *Node) ChangeKeys(ctx context.Context, principal string, change func(*access.Table) (access.Change, error)) error {
	if err := n.awaitLevel(ctx, levelKeys); err != nil {
		return err
	}
	for {
		if err := n.Barrier(ctx); err != nil {
			return err
		}
		p, err := n.prepareKeys(principal, change)
		if errors.Is(err, ledger.ErrKeysChanged) {
			continue
		}
		if err != nil {
			return err
		}
		switch result, err := n.submit(ctx, p); {
		case err != nil:
			return err
		case errors.Is(result.Err, ledger.ErrKeysChanged), errors.Is(result.Err, ledger.ErrAnonymous):
			continue // somebody was first, and change has to know
		case result.Err != nil:
			return result.Err
		}
		if err := n.Barrier(ctx); err != nil { // the leader has applied it, and this node may be another
			return &nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown, Detail: "the keys are changed, and this node could not learn of it in time: " + err.Error()}
		}
		return nil
	}
}

// prepareKeys judges a change by the keys that this node has.
func (n *Node) prepareKeys(principal string, change func(*access.Table) (access.Change, error)) (*proposal, error) {
	keys := n.ledger.Access()
	c, err := change(keys)
	switch {
	case err != nil:
		return nil, err
	case keys.Protected() && principal == "":
		return nil, ledger.ErrAnonymous
	case !keys.Protected():
		if err := n.checkPrefix(c.Prefix); n.ledger.Access().Protected() {
			return nil, ledger.ErrKeysChanged // what is there may be the first key of somebody else
		} else if err != nil {
			return nil, err
		}
	}
	return prepareReserved(principal, c)
}

// BeginKeys is one try of ChangeKeys without the wait, for the owner of a node in manual mode. Its outcome is ledger.ErrKeysChanged
// when another change came first. A zero deadline is none.
func (n *Node) BeginKeys(principal string, deadline time.Time, change func(*access.Table) (access.Change, error)) *Pending {
	out := &Pending{n: n}
	if _, why := n.levels().KeepsBack(n.status.Load().Members, levelKeys); n.status.Load().Members.Level < levelKeys {
		out.done, out.err = true, unreadKeys(why)
		return out
	}
	var err error
	if out.p, err = n.prepareKeys(principal, change); err == nil {
		if !deadline.IsZero() {
			out.p.deadline = n.deadlineOf(deadline)
		}
		err = n.begin(out.p)
	}
	out.done, out.err = err != nil, err
	return out
}

// unreadKeys refuses keys in a cluster in which a member could not read them.
func unreadKeys(why string) error {
	return &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "keys take a version that every member understands: " + why}
}

// checkPrefix refuses a reserved prefix with entries of clients below it: nobody could change them any more, and they would pass for
// the ledger's own. How the keys that sign have changed is the ledger's from the beginning, and whoever reads it asks who has signed.
func (n *Node) checkPrefix(prefix string) error {
	it, err := n.ledger.Scan(ledger.ScanOptions{Prefix: []byte(prefix), AsOf: ^uint64(0)})
	if err != nil {
		return err
	}
	defer it.Close()
	for it.Next() {
		if key := it.Entry().Key; !bytes.Equal(key, command.SignersKey(prefix)) {
			return fmt.Errorf("the ledger has entries below %s already, such as %.100q; choose another reserved prefix", prefix, key)
		}
	}
	return it.Err()
}

func prepareReserved(principal string, c access.Change) (*proposal, error) {
	op := ledger.WriteOp{Op: tlog.OpDelete, Key: c.Key}
	if c.Value != nil {
		op.Op, op.ContentType, op.Value = tlog.OpPut, entryType, c.Value
	}
	data, err := command.EncodeReserved(&ledger.Command{Principal: principal, Ops: []ledger.WriteOp{op}},
		command.Reserved{Prefix: c.Prefix, Basis: c.Basis})
	if err != nil {
		return nil, err
	}
	return newProposal(data), nil
}

// Record puts an entry of the audit trail below the reserved prefix, such as members/3. It does nothing in an open ledger. Errors:
// *Unavailable.
func (n *Node) Record(ctx context.Context, principal, name string, value []byte) error {
	keys := n.ledger.Access()
	if !keys.Protected() {
		return nil
	}
	key := []byte(keys.Prefix() + name)
	if access.Concerns(keys.Prefix(), key) {
		return fmt.Errorf("node: %s is the entry of a key, and not one of the audit trail", key)
	}
	p, err := prepareReserved(principal, access.Change{Prefix: keys.Prefix(), Key: key, Value: append([]byte{}, value...)})
	if err != nil {
		return err
	}
	result, err := n.submit(ctx, p)
	if err != nil {
		return err
	}
	return result.Err
}

// awaitLevel waits until the cluster speaks a level. A new cluster does within moments; one with a member that runs an older version
// never does, and the error names that.
func (n *Node) awaitLevel(ctx context.Context, level uint16) error {
	const look = 20 * time.Millisecond
	for deadline := time.Now().Add(startGrace); ; {
		st := n.status.Load()
		if st.Members.Level >= level {
			return nil
		}
		older, why := n.levels().KeepsBack(st.Members, level)
		if older || time.Now().After(deadline) {
			return unreadKeys(why)
		}
		select {
		case <-ctx.Done():
			return unreadKeys(why)
		case <-n.ended:
			return &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "the node has ended"}
		case <-time.After(look):
		}
	}
}

// refuseUnread refuses, as the leader, what not every member could read. Who sent it has seen a membership that did not last.
func (n *Node) refuseUnread() {
	level := n.core.Status().Members.Level
	unread := func(p *proposal) bool { return command.NeedsLevel(p.data) > level }
	if level >= identity.Level || !slices.ContainsFunc(n.parked, unread) {
		return
	}
	n.filterParked(func(p *proposal) bool {
		if unread(p) {
			p.resolve(outcome{err: &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "not every member understands keys yet"}})
		}
		return !unread(p)
	})
}
