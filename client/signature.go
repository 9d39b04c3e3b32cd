package client

import (
	"context"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/mod/sumdb/note"

	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// keyHashBytes is the length of the key ID in a C2SP signed-note signature.
const keyHashBytes = 4

// trustedKeys holds the verifier keys and the policy that a checkpoint must satisfy.
type trustedKeys struct {
	history *history // its accepted checkpoints are discarded when the keys change
	now     func() time.Time

	signersMu   sync.Mutex    // guards the fields below; acquired before history.mu
	signers     []sign.Public // trusted verifier keys and their expiry
	policy      Policy
	successions map[string]succession // by the origin that a failover ended
}

// SetVerifiers replaces the trusted verifier keys; see Options.Verifiers. With no keys, reads are
// not verified.
func (c *Client) SetVerifiers(verifiers ...string) error {
	var signers []sign.Public
	for _, text := range verifiers {
		keys, err := ParseVerifiers(text)
		if err != nil {
			return fmt.Errorf("client: invalid verifier key: %w", err)
		}
		for _, k := range keys {
			signers = append(signers, sign.Public{Verifier: k})
		}
	}
	if (c.opts.MaxAge > 0 || c.opts.Policy != nil) && len(signers) == 0 {
		return errors.New("client: Options.MaxAge and Options.Policy require Options.Verifiers")
	}
	if c.opts.RequireSignedTime && len(signers) == 0 {
		return errors.New("client: Options.RequireSignedTime requires Options.Verifiers")
	}
	c.signersMu.Lock()
	c.signers, c.successions = signers, map[string]succession{}
	c.signersMu.Unlock()
	c.history.mu.Lock()
	defer c.history.mu.Unlock()
	c.history.startEra()
	return nil
}

// verifiesReads reports whether the client has verifier keys.
func (t *trustedKeys) verifiesReads() bool {
	t.signersMu.Lock()
	defer t.signersMu.Unlock()
	return len(t.signers) > 0
}

// Verifiers returns the trusted verifier keys: the configured keys, and the keys that the client
// has learned from signing key changes. Save them along with the pin for a later client.
func (c *Client) Verifiers() []string { return c.currentVerifiers() }

func (t *trustedKeys) currentVerifiers() []string {
	now := t.now().UnixMicro()
	t.signersMu.Lock()
	defer t.signersMu.Unlock()
	return (&sign.State{Keys: t.signers}).Verifiers(now)
}

// checkSignature checks that a trusted key has signed a checkpoint and that it meets the policy. If
// the client has no verifier keys, it returns false and no error. If only unknown keys have signed,
// it fetches the ledger's key changes and tries again.
func (c *Client) checkSignature(ctx context.Context, text string, seen tlog.Checkpoint) (signed bool, err error) {
	if !c.verifiesReads() {
		return false, nil
	}
	err = openSigned(text, seen, c.verifiersOf(seen.Origin))
	if unsigned, ok := err.(*UnsignedError); ok && len(unsigned.By) > 0 {
		unsigned.Err = c.followKeys(ctx)
		// A concurrent call may already have applied the changes.
		if again := openSigned(text, seen, c.verifiersOf(seen.Origin)); again == nil || unsigned.Err == nil {
			err = again
		} else if sign.Precedes(seen.Origin, c.Verifiers()) {
			unsigned.Err = errFormerOrigin
		}
	}
	if err == nil {
		err = c.checkPolicy(text, seen)
	}
	return err == nil, err
}

// openSigned checks that one of the verifier keys has signed a checkpoint, and that all signatures
// by those keys are valid. It returns an *UnsignedError or a *SignatureError.
func openSigned(text string, seen tlog.Checkpoint, verifiers []string) error {
	_, err := sign.Open(text, verifiers...)
	switch {
	case err == nil:
		return nil
	case errors.As(err, new(*note.InvalidSignatureError)):
		return &SignatureError{Checkpoint: seen, Err: err}
	}
	by, readable := signersOf(text)
	if !readable {
		return invalidProof("checkpoint", "%w", err)
	}
	return &UnsignedError{Checkpoint: seen, By: by}
}

// signersOf returns the name and key ID of each signature on a checkpoint. It reports false if a
// signature line is malformed.
func signersOf(text string) (by []string, readable bool) {
	_, signatures, _ := tlog.ParseCheckpoint(text)
	for line := range strings.Lines(signatures) {
		fields := strings.Fields(line) // "—", name, base64(key ID, signature)
		if len(fields) != 3 {
			return nil, false
		}
		b, err := base64.StdEncoding.DecodeString(fields[2])
		if err != nil || len(b) <= keyHashBytes {
			return nil, false
		}
		by = append(by, sanitizeText(fields[1]+"+"+hex.EncodeToString(b[:keyHashBytes])))
	}
	return by, true
}

// trustedOf returns the signers of a checkpoint that are among verifiers.
func trustedOf(text string, verifiers []string) []string {
	by, _ := signersOf(text)
	return slices.DeleteFunc(by, func(name string) bool {
		return !slices.ContainsFunc(verifiers, func(v string) bool { return strings.HasPrefix(v, name+"+") })
	})
}
