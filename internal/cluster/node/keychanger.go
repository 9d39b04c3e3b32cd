package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/signer"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// ChangeKeys calls change with the newest access key table, writes the returned change to the
// ledger, and returns once it is durable and applied on this node. If another change is applied
// first, change is called again. The first change, which protects the ledger, needs no principal;
// all later changes do.
//
// It returns an error from change, access.ErrPrefixInUse, ledger.ErrAnonymous or a *nodeapi.Unavailable.
func (n *Node) ChangeKeys(ctx context.Context, principal string, change func(*access.Table) (access.Change, error)) error {
	return n.keyChanger.changeAccessKeys(ctx, principal, change)
}

// BeginKeys makes one non-blocking attempt at ChangeKeys, for manual mode. Its outcome is
// ledger.ErrKeysChanged if another change was applied first. A zero deadline means no deadline.
func (d Driver) BeginKeys(principal string, deadline time.Time, change func(*access.Table) (access.Change, error)) *Pending {
	return d.n.keyChanger.beginAccessKeyChange(principal, deadline, change)
}

// Record writes an audit trail entry, such as members/3, under the reserved prefix. It does nothing
// if the ledger is unprotected. It returns an error if name is that of an access key entry, and a
// *nodeapi.Unavailable if the cluster cannot accept or confirm the write.
func (n *Node) Record(ctx context.Context, principal, name string, value []byte) error {
	return n.keyChanger.writeAuditEntry(ctx, principal, name, value)
}

// ReplaceKey rotates the ledger's signing key. It returns once the rotation is an entry of the
// ledger and is applied on this node.
//
// It returns a *nodeapi.KeyElsewhereError, a *nodeapi.ChangeError, sign.ErrNoSigner if the ledger
// has no signing key, ledger.ErrAnonymous or a *nodeapi.Unavailable.
func (n *Node) ReplaceKey(ctx context.Context, principal string, r nodeapi.KeyReplacement) (out nodeapi.ReplacedKey, err error) {
	return n.keyChanger.replaceSigningKey(ctx, principal, r)
}

// entryType is the content type of the entries that the ledger writes under its reserved prefix.
const entryType = "application/json"

// keyChanger writes the entries under the reserved prefix: access keys, signing keys and the audit
// trail. It has no state of its own and is safe for concurrent use.
type keyChanger struct {
	opts      *Options
	ledger    *ledger.Ledger
	signer    *signer.Daemon
	clock     *clusterClock
	submitter *submitter
	reads     *readIndexer

	requireLevel func(level uint16, feature string) error
}

// changeAccessKeys implements [Node.ChangeKeys].
func (kc *keyChanger) changeAccessKeys(ctx context.Context, principal string, change func(*access.Table) (access.Change, error)) error {
	for {
		if err := kc.reads.barrier(ctx); err != nil {
			return err
		}
		p, err := kc.prepareChange(principal, change)
		if errors.Is(err, ledger.ErrKeysChanged) {
			continue
		}
		if err != nil {
			return err
		}
		switch result, err := kc.submitter.submit(ctx, p); {
		case err != nil:
			return err
		case errors.Is(result.Err, ledger.ErrKeysChanged), errors.Is(result.Err, ledger.ErrAnonymous),
			errors.Is(result.Err, ledger.ErrStaleLookups):
			continue // another change came first, so validate against the new table
		case result.Err != nil:
			return result.Err
		}
		if err := kc.reads.barrier(ctx); err != nil {
			// The leader has applied the change, but this node may be a follower.
			return &nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown,
				Detail: "the access keys were changed, but this node did not apply the change in time: " + err.Error()}
		}
		return nil
	}
}

// beginAccessKeyChange implements [Driver.BeginKeys].
func (kc *keyChanger) beginAccessKeyChange(principal string, deadline time.Time, change func(*access.Table) (access.Change, error)) *Pending {
	p, err := kc.prepareChange(principal, change)
	if err != nil {
		return &Pending{done: true, err: err}
	}
	return kc.submitter.begin(p, deadline)
}

// prepareChange validates a change against this node's key table and encodes it.
func (kc *keyChanger) prepareChange(principal string, change func(*access.Table) (access.Change, error)) (*proposal, error) {
	keys := kc.ledger.Access()
	c, err := change(keys)
	switch {
	case err != nil:
		return nil, err
	case keys.Protected() && principal == "":
		return nil, ledger.ErrAnonymous
	case !keys.Protected():
		if err := kc.checkPrefix(c.Prefix); kc.ledger.Access().Protected() {
			// The ledger has just become protected, so any entry that checkPrefix found may be
			// another client's first access key.
			return nil, ledger.ErrKeysChanged
		} else if err != nil {
			return nil, err
		}
	}

	if err := kc.requireLevel(c.Role.Level(), "access keys with the role "+string(c.Role)); err != nil {
		return nil, err
	}
	return kc.newReservedProposal(principal, c)
}

// checkPrefix rejects a reserved prefix if client entries already exist under it. Those entries
// would become immutable and would appear to be written by the ledger itself. The history of the
// signing keys is exempt, because it always belongs to the ledger and its readers verify its
// signatures.
func (kc *keyChanger) checkPrefix(prefix string) error {
	it, err := kc.ledger.Scan(ledger.ScanOptions{Prefix: []byte(prefix), AsOf: ^uint64(0)})
	if err != nil {
		return err
	}
	defer it.Close()
	for it.Next() {
		if key := it.Entry().Key; !bytes.Equal(key, command.SignersKey(prefix)) {
			return fmt.Errorf("%w: the ledger already has entries under %s, such as %.100q; nothing was changed; choose another prefix "+
				"with --reserved-prefix, the field reserved_prefix or the setting access.reserved_prefix", access.ErrPrefixInUse, prefix, key)
		}
	}
	return it.Err()
}

// writeAuditEntry implements [Node.Record].
func (kc *keyChanger) writeAuditEntry(ctx context.Context, principal, name string, value []byte) error {
	keys := kc.ledger.Access()
	if !keys.Protected() {
		return nil
	}
	key := []byte(keys.Prefix() + name)
	if access.IsKeyEntry(keys.Prefix(), key) {
		return fmt.Errorf("node: %s is an access key entry, not an audit trail entry", key)
	}
	_, err := kc.submitter.submitFresh(ctx, func() (*proposal, error) {
		return kc.newReservedProposal(principal, access.Change{Prefix: keys.Prefix(), Key: key, Value: append([]byte{}, value...)})
	})
	return err
}

// replaceSigningKey implements [Node.ReplaceKey].
func (kc *keyChanger) replaceSigningKey(ctx context.Context, principal string, r nodeapi.KeyReplacement) (out nodeapi.ReplacedKey, err error) {
	var key *sign.Key
	for {
		if err := kc.reads.barrier(ctx); err != nil {
			return out, err
		}
		var c *sign.Change
		var note string
		if key, c, note, err = kc.signer.Replace(ctx, r, key); err != nil {
			return out, err
		}
		data, err := command.EncodeSigners(command.Signers{Principal: principal, Note: note})
		if err != nil {
			return out, err
		}
		result, err := kc.submitter.submit(ctx, newProposal(data))
		switch {
		case err != nil:
			return out, err
		case errors.Is(result.Err, sign.ErrChanged):
			continue // another change came first
		case result.Err != nil:
			return out, result.Err
		}
		out = nodeapi.ReplacedKey{Key: key.Verifier(), Seq: result.Receipt.FirstSeq,
			PreviousUntil: kc.clock.timeOfDay()}
		for _, k := range c.Keys[1:] {
			if until := time.UnixMicro(k.Until); until.After(out.PreviousUntil) {
				out.PreviousUntil = until
			}
		}
		if err := kc.reads.barrier(ctx); err != nil {
			// The leader has applied the change, but this node may be a follower.
			return out, &nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown,
				Detail: "the signing key was replaced, but this node did not apply the change in time: " + err.Error()}
		}
		kc.opts.Logger.Info("replaced the ledger's signing key", "key", key, "reason", c.Reason,
			"by", principal, "previous_until", out.PreviousUntil)
		return out, nil
	}
}

// newReservedProposal returns a proposal for a write under the reserved prefix.
func (kc *keyChanger) newReservedProposal(principal string, c access.Change) (*proposal, error) {
	op := ledger.WriteOp{Op: tlog.OpDelete, Key: c.Key}
	if c.Value != nil {
		op.Op, op.ContentType, op.Value = tlog.OpPut, entryType, c.Value
	}
	ops := []ledger.WriteOp{op}
	for _, key := range c.Revoked {
		ops = append(ops, ledger.WriteOp{Op: tlog.OpDelete, Key: key})
	}
	data, err := command.EncodeReserved(&ledger.Command{Principal: principal, Ops: ops},
		command.Reserved{Prefix: c.Prefix, Basis: c.Basis}, kc.ledger.Indexes())
	if err != nil {
		return nil, err
	}
	return newProposal(data), nil
}
