package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/trust"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// trustedKeys holds the verifier keys and the policy that a checkpoint must satisfy.
type trustedKeys struct {
	history *history // its accepted checkpoints are discarded when the keys change
	now     func() time.Time

	signersMu sync.Mutex // guards the fields below; acquired before history.mu
	given     []string   // the keys that the caller supplied
	keys      trust.Keys
	policy    Policy
	refreshed string // the signers of the checkpoint for which key changes were last fetched
}

// SetVerifiers replaces the trusted verifier keys; see Options.Verifiers. A key that the client
// knows to be retired stays retired. With no keys, reads are not verified.
func (c *Client) SetVerifiers(verifiers ...string) error {
	var signers []string
	for _, text := range verifiers {
		keys, err := ParseVerifiers(text)
		if err != nil {
			return fmt.Errorf("client: invalid verifier key: %w", err)
		}
		signers = append(signers, keys...)
	}
	if len(signers) == 0 {
		if err := c.opts.checkUnverified(); err != nil {
			return err
		}
	}
	c.signersMu.Lock()
	if len(signers) == 0 {
		c.keys = trust.Keys{}
	}
	c.given, c.keys, c.refreshed = signers, c.keys.WithGiven(signers), ""
	c.signersMu.Unlock()
	c.history.mu.Lock()
	defer c.history.mu.Unlock()
	c.history.startEra()
	return nil
}

// checkUnverified returns an error if an option requires verifier keys.
func (o *Options) checkUnverified() error {
	if o.MaxAge > 0 || o.Policy != nil {
		return errors.New("client: Options.MaxAge and Options.Policy require Options.Verifiers")
	}
	if o.RequireSignedTime {
		return errors.New("client: Options.RequireSignedTime requires Options.Verifiers")
	}
	return nil
}

func (t *trustedKeys) currentKeys() trust.Keys {
	t.signersMu.Lock()
	defer t.signersMu.Unlock()
	return t.keys
}

// setKeys replaces the keys and reports whether they changed. If so, it discards the accepted
// checkpoints, which may have a retired signer or extend past a failover. The caller must hold
// signersMu.
func (t *trustedKeys) setKeys(next trust.Keys) bool {
	if next.Equal(t.keys) {
		return false
	}
	t.keys = next
	t.history.mu.Lock()
	defer t.history.mu.Unlock()
	t.history.startEra()
	return true
}

// mergeKeys combines the keys from a state file with the client's own, and reports whether the
// client's keys changed.
func (t *trustedKeys) mergeKeys(stored trust.Keys) bool {
	t.signersMu.Lock()
	defer t.signersMu.Unlock()
	return len(stored.Current) > 0 && t.setKeys(stored.WithGiven(t.given).Follow(t.keys.Changes...))
}

// verifiesReads reports whether the client has verifier keys.
func (t *trustedKeys) verifiesReads() bool { return len(t.currentKeys().Current) > 0 }

// Verifiers returns the verifier keys that are trusted now: the configured keys and their
// successors, without the retired ones. The list omits expiry times, so use Options.StateFile to
// keep the keys for a later client.
func (c *Client) Verifiers() []string { return c.currentKeys().Valid(c.now()) }

// verifiersOf returns the verifier keys that are valid for checkpoints of an origin.
func (t *trustedKeys) verifiersOf(origin string) []string {
	return t.currentKeys().ValidFor(origin, t.now())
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
		changes, fetchErr := c.FetchKeyChanges(ctx)
		unsigned.Err = fetchErr
		if fetchErr == nil {
			unsigned.Err = c.applyKeyChanges(changes)
		}
		isUnfetched := fetchErr != nil && !IsCode(fetchErr, CodeNoRoute) && !Refused(fetchErr)
		isExplained := isUnfetched || c.currentKeys().IsReplacedIn(changes, seen.Origin)
		// A concurrent call may already have applied the changes.
		if again := openSigned(text, seen, c.verifiersOf(seen.Origin)); again == nil || unsigned.Err == nil {
			err = again
		} else if sign.Precedes(seen.Origin, c.Verifiers()) {
			unsigned.Err, unsigned.isInconclusive = errFormerOrigin, true
		}
		if final, ok := err.(*UnsignedError); ok && isExplained {
			final.isInconclusive = true
		} else if ok && c.archiveMayPredate(ctx, text, seen, changes) {
			final.Err, final.isInconclusive = errOtherKey, true
		} else if ok {
			err = cmp.Or(c.checkNotOvertaken(ctx, text, seen), err)
		}
	}
	if err == nil && c.refreshKeys(ctx, text) {
		if err = openSigned(text, seen, c.verifiersOf(seen.Origin)); err != nil {
			err = cmp.Or(c.checkNotOvertaken(ctx, text, seen), err)
		}
	}
	if err == nil {
		err = c.checkPolicy(text, seen)
	}
	return err == nil, err
}

// signersOf returns the name and key ID of each signature on a checkpoint. It reports false if a
// signature line is malformed.
func signersOf(text string) (by []string, readable bool) {
	by, readable = trust.Signers(text)
	for i := range by {
		by[i] = sanitizeText(by[i])
	}
	return by, readable
}

// trustedOf returns the signers of a checkpoint that are among verifiers.
func trustedOf(text string, verifiers []string) []string {
	by, _ := signersOf(text)
	return slices.DeleteFunc(by, func(name string) bool {
		return !slices.ContainsFunc(verifiers, func(v string) bool { return strings.HasPrefix(v, name+"+") })
	})
}
