package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/security/trust"
	"github.com/scribe-ledger/scribe/sign"
)

// maxChanges limits the number of signing key changes in a response, and therefore its size.
const maxChanges = trust.MaxChanges

// errKeysLost indicates a signing key change that the client cannot follow automatically.
var errKeysLost = errors.New("the ledger's signing keys have changed, and no trusted key signed the change: ask its " +
	"operator for the current verifier key")

// FetchKeyChanges returns the ledger's signing key changes as signed notes, oldest first. It does
// not verify them; see sign.ParseChange and sign.HandOver.
func (c *Client) FetchKeyChanges(ctx context.Context) ([]string, error) {
	return c.direct().fetchKeyChanges(ctx)
}

func (via sender) fetchKeyChanges(ctx context.Context) ([]string, error) {
	list, err := via.fetchChangeList(ctx)
	return list.Changes, err
}

// A changeList is the unverified response of /checkpoint/key/changes.
type changeList struct {
	Changes   []string `json:"changes"` // signed notes, oldest first
	IsArchive bool     `json:"archive"` // the server may lack the latest changes
}

func (via sender) fetchChangeList(ctx context.Context) (changeList, error) {
	a, err := via.do(ctx, &call{
		method:    http.MethodGet,
		target:    "/checkpoint/key/changes",
		limit:     maxChanges * 2 * sign.MaxChangeBytes,
		lastsLong: CodeColdUnavailable,
	})
	if err != nil {
		return changeList{}, fmt.Errorf("fetching signing key changes: %w", err)
	}
	var list changeList
	if err := json.Unmarshal(a.body, &list); err != nil || len(list.Changes) > maxChanges {
		return changeList{}, &ProtocolError{Path: "/checkpoint/key/changes", Problem: "invalid list of signing key changes"}
	}
	return list, nil
}

// followKeys fetches the signing key changes and trusts each new key that an already trusted key
// has endorsed.
func (t *trustedKeys) followKeys(ctx context.Context, via sender) error {
	changes, err := via.fetchKeyChanges(ctx)
	if err != nil {
		return err
	}
	return t.applyKeyChanges(changes)
}

// refreshKeys follows the key changes if a validly signed checkpoint suggests that one of the
// trusted keys has been retired, and reports whether it did. It asks once for each set of signers.
// A failed request does not fail the read, because a server can equally omit a change.
func (t *trustedKeys) refreshKeys(ctx context.Context, via sender, note string) bool {
	if !t.currentKeys().MayBeOutdated(note) {
		return false
	}
	origin, _, _ := strings.Cut(note, "\n")
	ids, _ := trust.Signers(note)
	signers := strings.Join(slices.DeleteFunc(ids, func(id string) bool { return !strings.HasPrefix(id, origin+"+") }), " ")
	t.signersMu.Lock()
	asked := t.refreshed == signers
	t.signersMu.Unlock()
	if asked {
		return false
	}
	changes, err := via.fetchKeyChanges(ctx)
	if err != nil && !IsCode(err, CodeNoRoute) {
		return false // The next checkpoint tries again.
	}
	_ = t.applyKeyChanges(changes) // The trusted keys may be current after all.
	t.signersMu.Lock()
	defer t.signersMu.Unlock()
	t.refreshed = signers
	return true
}

// applyKeyChanges applies the changes that trusted keys have signed. It returns an error if the
// changes lead to no new key.
func (t *trustedKeys) applyKeyChanges(changes []string) error {
	t.signersMu.Lock()
	defer t.signersMu.Unlock()
	before := t.keys.Current
	t.setKeys(t.keys.Follow(changes...))
	if !slices.Equal(before, t.keys.Current) {
		return nil
	}
	why := errKeysLost
	for _, text := range changes {
		change, _, err := sign.ParseChange(text)
		if err != nil {
			continue // The server's list is not trusted.
		}
		if end, ok := change.End(); ok {
			why = fmt.Errorf("the ledger reports a failover that kept the first %d entries of %s and continues as "+
				"%s, but no trusted key signed that: ask its operator for the new verifier key (scribe "+
				"checkpoint --verifier-key)", end.Size, end.Origin, change.Origin)
		} else if change.Former.Origin != "" {
			why = fmt.Errorf("the ledger reports that it was restored and continues as %s; it may have lost the data of %s "+
				"after the first %d entries: ask the ledger's operator",
				change.Origin, change.Former.Origin, change.Former.Size)
		}
	}
	return why
}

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
