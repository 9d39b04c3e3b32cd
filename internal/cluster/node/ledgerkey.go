package node

import (
	"context"
	"errors"
	"time"

	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/sign"
)

// UseKeys has the node sign with the private keys that read returns, in place of those that it has: where they are kept, somebody has put
// others. Options.Signing.Store is not called meanwhile.
func (n *Node) UseKeys(read func(had []*sign.Key) []*sign.Key) { n.signer.Use(read) }

// ReplaceKey gives the ledger a new key to sign checkpoints with, and returns once that is an entry of the ledger, and applied here.
// Errors: *nodeapi.KeyElsewhereError, *nodeapi.ChangeError, sign.ErrNoSigner for a ledger without a key, ledger.ErrAnonymous,
// *Unavailable.
func (n *Node) ReplaceKey(ctx context.Context, principal string, r nodeapi.KeyReplacement) (out nodeapi.ReplacedKey, err error) {
	var key *sign.Key
	for {
		if err := n.Barrier(ctx); err != nil {
			return out, err
		}
		var c *sign.Change
		var note string
		if key, c, note, err = n.signer.Replace(ctx, r, key); err != nil {
			return out, err
		}
		data, err := command.EncodeSigners(command.Signers{Principal: principal, Note: note})
		if err != nil {
			return out, err
		}
		result, err := n.submit(ctx, newProposal(data))
		switch {
		case err != nil:
			return out, err
		case errors.Is(result.Err, sign.ErrChanged):
			continue // another change came first
		case result.Err != nil:
			return out, result.Err
		}
		out = nodeapi.ReplacedKey{Key: key.Verifier(), Seq: result.Receipt.FirstSeq, PreviousUntil: n.timeOfDay()}
		for _, k := range c.Keys[1:] {
			if until := time.UnixMicro(k.Until); until.After(out.PreviousUntil) {
				out.PreviousUntil = until
			}
		}
		if err := n.Barrier(ctx); err != nil { // the leader has applied it, and this node may be another
			return out, &nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown, Detail: "the ledger has a new key, and this node could not learn of it in time: " + err.Error()}
		}
		n.opts.Logger.Info("the ledger has a new key", "key", key, "reason", c.Reason, "by", principal, "previous_until", out.PreviousUntil)
		return out, nil
	}
}
