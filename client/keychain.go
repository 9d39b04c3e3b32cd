package client

import (
	"context"
	"encoding/json"
	"errors"
	"strings"

	"github.com/scribe-ledger/scribe/internal/security/trust"
)

// AddKeyChain returns a portable proof with the signing key changes that lead to its signer, so
// that CheckPortable also accepts it with an earlier key of the ledger. It returns the proof
// unchanged if there are no such changes, or if the server does not provide them. Evidence files and
// receipts of erasure always get the chain.
func (c *Client) AddKeyChain(ctx context.Context, proof string) string {
	_, note, _ := strings.Cut(proof, "\n\n")
	if len(trust.ChainKeys(note)) > 0 { // The proof in a receipt has it already.
		return proof
	}
	return proof + c.fetchChainLine(ctx, note)
}

// fetchChainLine returns the key chain of a signed checkpoint, or "". A failed request is not an
// error, because a file without a chain is still valid under its signer's key.
func (c *Client) fetchChainLine(ctx context.Context, note string) string {
	changes, _ := c.FetchKeyChanges(ctx)
	return trust.ChainLine(note, changes)
}

// embedKeyChain appends the key chain to a checkpoint, and to its copy in a JSON document. No value
// in the document can contain the checkpoint's last signature, because the checkpoint covers them.
func (c *Client) embedKeyChain(ctx context.Context, s *SignedCheckpoint, document *string) {
	line := c.fetchChainLine(ctx, s.Note)
	end := strings.TrimSpace(s.Note[strings.LastIndex(s.Note, " "):]) + `\n`
	if line == "" || !strings.Contains(*document, end+`"`) {
		return
	}
	quoted, _ := json.Marshal(line) // Strings always encode.
	s.Note, *document = s.Note+line, strings.Replace(*document, end+`"`, end+string(quoted[1:]), 1)
}

var errAcrossRestore = errors.New("its origin indicates that a restore or a failover separates the file from the given key: " +
	"ask the ledger's operator for the verifier key of that origin")

var errOtherKey = errors.New(trust.OtherKeyRemedy)

// excuseSigner makes the error of a saved checkpoint inconclusive if a restore or a key change can
// explain why none of the verifier keys has signed it. The caller must have checked the rest of the
// file.
func excuseSigner(err error, note string, verifiers []string) error {
	switch e, ok := err.(*UnsignedError); {
	case !ok || len(e.By) == 0:
	case trust.IsAcrossRestore(e.Checkpoint.Origin, verifiers):
		e.Err, e.isInconclusive = errAcrossRestore, true
	case trust.FileMayHaveOtherKey(note, verifiers):
		e.Err, e.isInconclusive = errOtherKey, true
	}
	return err
}
