package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
)

// Idempotency keys belong to the name of an access key, so a retry under another name is applied again.
// A client with verifier keys also rejects a receipt with another writer, but only after the ledger has
// applied the write. A client with a pinned name therefore approves each new access key before a write
// carries it.

// ErrKeyNameChanged indicates that the client has not sent a write, because its access key was replaced
// by one that has, or may have, another name; see [Client.PinKeyName]. The write was not applied, unless
// an *OutcomeUnknownError reports an earlier attempt.
var ErrKeyNameChanged = errors.New("the access key was replaced")

// A namePin confines the writes of a client to the name of its first access key.
type namePin struct {
	provenName func() string // returns the writer of the client's proven receipts, or ""
	lookups    flightGroup

	mu       sync.Mutex // guards the fields below
	name     string     // empty until it is known, and in an unprotected ledger
	approved string     // the newest access key that is known to have the name
	changed  error      // wraps ErrKeyNameChanged, and is permanent
	inFlight int        // the number of attempts that carry an approved access key
}

// PinKeyName confines the client's writes to the name of the access key that it was created with. Once
// Options.Credentials has supplied a key with another name, all writes fail with [ErrKeyNameChanged].
// Reads continue. Each new access key costs one request, and the names are the server's claim.
//
// PinKeyName asks the ledger for the name, unless the client knows it. After an error, the pin holds,
// but call PinKeyName again. If the first access key is invalid before its name is known, the name of
// its replacement is pinned instead, unless a write may have been applied by then. In that case, any
// replacement counts as a key with another name. PinKeyName does nothing if the access key is fixed.
func (c *Client) PinKeyName(ctx context.Context) error {
	if c.renewal.key == nil {
		return nil
	}
	c.namePin.CompareAndSwap(nil, &namePin{provenName: c.own.provenPrincipal, approved: c.opts.Key})
	_, err := c.namePin.Load().learnName(ctx, &c.dispatcher)
	return err
}

// CheckKeyName returns the error with which the pin of [Client.PinKeyName] would stop a write now. It
// sends a request only if the access key is new.
func (c *Client) CheckKeyName(ctx context.Context) error {
	pin := c.namePin.Load()
	if pin == nil {
		return nil
	}
	_, err := pin.awaitApproved(ctx, &c.dispatcher)
	return err
}

// beginAttempt returns the call for the next attempt of r. If the name is pinned, a write gets an
// access key with that name, so that a replacement after the check cannot reach the request. Unless
// beginAttempt fails, the caller must pass its result to endAttempt.
func (d *dispatcher) beginAttempt(ctx context.Context, r *call) (*call, error) {
	pin := d.namePin.Load()
	if pin == nil || !r.isWrite() {
		return r, nil
	}

	for {
		key, err := pin.awaitApproved(ctx, d)
		if err != nil {
			return nil, err
		}
		if pin.beginAttempt(key) {
			attempt := *r
			attempt.accessKey = key
			attempt.namePin = pin
			return &attempt, nil
		}
	}
}

// endAttempt records the result of an attempt from beginAttempt.
func (d *dispatcher) endAttempt(r *call, mayBeApplied bool) {
	if r.isWrite() && mayBeApplied && !d.hasWritten.Load() {
		d.hasWritten.Store(true)
	}
	if pin := r.namePin; pin != nil {
		pin.mu.Lock()
		defer pin.mu.Unlock()
		pin.inFlight--
	}
}

// beginAttempt counts an attempt with an access key, unless another one has been approved meanwhile.
func (p *namePin) beginAttempt(key string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if key != p.approved {
		return false
	}
	p.inFlight++
	return true
}

// awaitApproved returns the current access key, once it is known to have the pinned name.
func (p *namePin) awaitApproved(ctx context.Context, d *dispatcher) (string, error) {
	for {
		current := d.accessKey()
		_, approved, changed := p.state()
		if changed != nil {
			return "", changed
		}
		if current == approved {
			return approved, nil
		}

		// A concurrent call may be checking another access key, so the loop checks the result.
		err := p.lookups.do(ctx, "approve", func() error { return p.approve(ctx, d, current) })
		if err != nil && d.accessKey() == current {
			return "", fmt.Errorf("client: checking the name of the new access key: %w", err)
		}
	}
}

func (p *namePin) state() (name, approved string, changed error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.name, p.approved, p.changed
}

// learnName returns the pinned name, which is empty while the ledger is unprotected.
func (p *namePin) learnName(ctx context.Context, d *dispatcher) (name string, err error) {
	name, approved, _ := p.state()
	name = cmp.Or(name, p.provenName())
	if name == "" {
		name, err = d.fetchKeyName(ctx, approved)
	}
	if err != nil {
		return "", err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.name = cmp.Or(p.name, name)
	return p.name, nil
}

// approve compares the name of a new access key with the pinned one, and records the result. After an
// error, the comparison can be repeated.
func (p *namePin) approve(ctx context.Context, d *dispatcher, key string) error {
	if _, approved, changed := p.state(); key == approved || changed != nil {
		return nil // A concurrent call has just decided.
	}
	newName, err := d.fetchKeyName(ctx, key)
	if err != nil {
		return err
	}
	name, err := p.learnName(ctx, d)
	isUnknowable := IsCode(err, CodeUnauthenticated)
	if err != nil && !isUnknowable {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case isUnknowable && d.hasWritten.Load():
		p.changed = fmt.Errorf("%w by one named %q, and the first one became invalid before its name was known",
			ErrKeyNameChanged, newName)
	case isUnknowable && p.inFlight > 0:
		// A node that has not learned of the replacement yet may still apply one of them.
		return errors.New("writes with the previous access key are still in flight")
	case isUnknowable:
		// Nothing was written under the unknown name, so no retry can need it.
		p.name = newName
		p.approved = key
	case newName != name:
		p.changed = fmt.Errorf("%w by one with another name, %q instead of %q", ErrKeyNameChanged, newName, name)
	default:
		p.approved = key
	}
	return nil
}

// fetchKeyName returns the name that the server reports for an access key, or "" in an unprotected ledger.
func (d *dispatcher) fetchKeyName(ctx context.Context, key string) (string, error) {
	var caller struct {
		Name string `json:"name"`
	}
	r := &call{method: http.MethodGet, target: whoamiPath, accessKey: key, lastsLong: CodeUnauthenticated}
	err := d.doJSON(ctx, r, &caller)
	return caller.Name, err
}
