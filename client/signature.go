package client

import (
	"context"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/mod/sumdb/note"

	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// keyHashBytes is the length of the hash by which a signature names its key (C2SP signed-note).
const keyHashBytes = 4

// SetVerifiers replaces the keys that are trusted to sign checkpoints, as Options.Verifiers says. With none, reads are not checked.
func (c *Client) SetVerifiers(verifiers ...string) error {
	var signers []sign.Public
	for _, text := range verifiers {
		keys, err := ParseVerifiers(text)
		if err != nil {
			return fmt.Errorf("client: a key to trust: %w", err)
		}
		for _, k := range keys {
			signers = append(signers, sign.Public{Verifier: k})
		}
	}
	if (c.opts.MaxAge > 0 || c.opts.Policy != nil) && len(signers) == 0 {
		return errors.New("client: Options.MaxAge and Options.Policy need Options.Verifiers: without a key anybody can say what the ledger is")
	}
	if c.opts.RequireSignedTime && len(signers) == 0 {
		return errors.New("client: Options.RequireSignedTime needs Options.Verifiers")
	}
	c.signersMu.Lock()
	c.signers, c.successions = signers, map[string]succession{}
	c.signersMu.Unlock()
	c.history.mu.Lock()
	defer c.history.mu.Unlock()
	c.history.forget()
	return nil
}

// checks says that reads are checked.
func (c *Client) checks() bool {
	c.signersMu.Lock()
	defer c.signersMu.Unlock()
	return len(c.signers) > 0
}

// Verifiers returns the keys that are trusted to sign checkpoints: those that were given, and those to
// which the ledger has led from them.
// Like the pin, they are worth keeping for a later client.
func (c *Client) Verifiers() []string {
	now := c.opts.Now().UnixMicro()
	c.signersMu.Lock()
	defer c.signersMu.Unlock()
	return (&sign.State{Keys: c.signers}).Verifiers(now)
}

// checkSignature checks that a trusted key has signed a checkpoint, where any is trusted, and that it meets the policy; signed says so.
// When only other keys have, it asks the ledger for a way from the trusted ones to these.
func (c *Client) checkSignature(ctx context.Context, text string, seen tlog.Checkpoint) (signed bool, err error) {
	if !c.checks() {
		return false, nil
	}
	err = openSigned(text, seen, c.verifiersOf(seen.Origin))
	if unsigned, ok := err.(*UnsignedError); ok && len(unsigned.By) > 0 {
		unsigned.Err = c.followKeys(ctx)
		// Another call may have followed first, and left nothing to follow.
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

// openSigned checks that one of the keys has signed a checkpoint, and that each signature of theirs is right. Errors: *UnsignedError,
// *SignatureError.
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
		return refuse("checkpoint", "%w", err)
	}
	return &UnsignedError{Checkpoint: seen, By: by}
}

// signersOf returns the names and hashes of the keys in whose name a checkpoint is signed. A signature that says neither is not readable.
func signersOf(text string) (by []string, readable bool) {
	_, signatures, _ := tlog.ParseCheckpoint(text)
	for line := range strings.Lines(signatures) {
		fields := strings.Fields(line) // "—", name, base64 of the hash and the signature
		if len(fields) != 3 {
			return nil, false
		}
		b, err := base64.StdEncoding.DecodeString(fields[2])
		if err != nil || len(b) <= keyHashBytes {
			return nil, false
		}
		by = append(by, printable(fields[1]+"+"+hex.EncodeToString(b[:keyHashBytes])))
	}
	return by, true
}

// trustedOf returns which of the keys have signed a checkpoint.
func trustedOf(text string, verifiers []string) []string {
	by, _ := signersOf(text)
	return slices.DeleteFunc(by, func(name string) bool {
		return !slices.ContainsFunc(verifiers, func(v string) bool { return strings.HasPrefix(v, name+"+") })
	})
}
