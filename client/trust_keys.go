package client

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/trust"
	"github.com/scribe-ledger/scribe/sign"
)

// trustedKeys holds the verifier keys and the policy that a checkpoint must satisfy.
type trustedKeys struct {
	history *history // its accepted checkpoints are discarded when the keys change
	now     func() time.Time
	// onRestore is called when the keys show that the ledger was restored.
	onRestore func()
	// keyCache only speeds up the checks of signatures. It has no say in which keys are trusted.
	keyCache sign.KeyCache

	signersMu sync.Mutex    // guards the fields below; acquired before history.mu
	sources   trust.Sources // where the caller has supplied keys
	given     trust.Given   // the keys in use from there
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
	c.sources, c.given = trust.Sources{Fixed: signers}, trust.Given{Keys: signers}
	c.setKeys(c.keys.WithGiven(signers))
	c.refreshed = ""
	c.signersMu.Unlock()
	c.suspectEndpoints() // The new keys may be those of another ledger.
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
	if next.IsRestoredSince(t.keys) {
		t.onRestore()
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
	return len(stored.Current) > 0 && t.setKeys(stored.WithGiven(t.given.Keys).Follow(t.keys.Changes...))
}

// verifiesReads reports whether the client has verifier keys.
func (t *trustedKeys) verifiesReads() bool { return len(t.currentKeys().Current) > 0 }

// Verifiers returns the verifier keys that are trusted now: the configured keys and their
// successors, without the retired ones. The list omits expiry times, so use Options.StateFile to
// keep the keys for a later client.
func (c *Client) Verifiers() []string { return c.validVerifiers() }

func (t *trustedKeys) validVerifiers() []string { return t.currentKeys().Valid(t.now()) }

// verifiersOf returns the verifier keys that are valid for checkpoints of an origin.
func (t *trustedKeys) verifiersOf(origin string) []string {
	return t.currentKeys().ValidFor(origin, t.now())
}
