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
}

// PinKeyName confines the client's writes to the name of the access key that it was created with. Once
// Options.Credentials has supplied a key with another name, all writes fail with [ErrKeyNameChanged].
// Reads continue. Each new access key costs one request, and the names are the server's claim.
//
// PinKeyName asks the ledger for the name, unless the client knows it. After an error, the pin holds,
// but call PinKeyName again: if the first access key becomes invalid before its name is known, any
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
	_, err := c.withApprovedKey(ctx, &call{change: true})
	return err
}

// withApprovedKey returns the call for the next attempt of r. If the name is pinned, a write gets an
// access key with that name, so that a replacement after the check cannot reach the request.
func (d *dispatcher) withApprovedKey(ctx context.Context, r *call) (*call, error) {
	pin := d.namePin.Load()
	if pin == nil || !r.isWrite() {
		return r, nil
	}
	for {
		current := d.accessKey()
		_, approved, changed := pin.state()
		if changed != nil {
			return nil, changed
		}
		if current == approved {
			attempt := *r
			attempt.accessKey = approved
			return &attempt, nil
		}
		// A concurrent call may be checking another access key, so the loop checks the result.
		err := pin.lookups.do(ctx, "approve", func() error { return pin.approve(ctx, d, current) })
		if err != nil && d.accessKey() == current {
			return nil, fmt.Errorf("client: checking the name of the new access key: %w", err)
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
	case isUnknowable:
		p.changed = fmt.Errorf("%w by one named %q, and the first one became invalid before its name was known",
			ErrKeyNameChanged, newName)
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
