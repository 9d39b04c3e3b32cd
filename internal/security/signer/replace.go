package signer

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
)

// Replace prepares a key rotation. It returns the new key, which is already stored, the key change,
// and its signed note. The note is signed by the new key. The active keys that this node holds also
// sign it, so a client that trusts one of them can follow the rotation. key is the key returned by
// an earlier attempt, or nil.
//
// It returns sign.ErrNoSigner if the ledger has no key of this cluster, *nodeapi.KeyElsewhereError,
// *nodeapi.ChangeError or *nodeapi.Unavailable.
func (d *Daemon) Replace(ctx context.Context, r nodeapi.KeyReplacement, key *sign.Key) (*sign.Key, *sign.Change, string, error) {
	state, now := d.host.Ledger().Signing(), d.host.TimeOfDay()
	// A rotation keeps the origin, whereas establishKey has yet to decide whether a ledger with
	// inherited keys may keep it.
	if state == nil || state.Inherited(d.host.ClusterID) {
		return nil, nil, "", fmt.Errorf("%w: the ledger gets its signing key once all members support signatures", sign.ErrNoSigner)
	}
	newest := state.Keys[0].Verifier
	// This keeps a repeated or concurrent request from rotating twice.
	if r.Replaces != "" && r.Replaces != newest {
		return nil, nil, "", &nodeapi.ChangeError{Problem: nodeapi.Conflict, Reason: "the signing key has changed; the newest key is now " + newest}
	}

	// A regular rotation must run on a member that has the newest key, to sign the change with it.
	// A key counts as lost only if no member is found to have it, because clients cannot follow
	// such a change.
	own, _ := d.localSigners(state)
	has := d.privateKey(newest) != nil
	if r.Lost || !has {
		holder := d.host.NodeID
		if !has {
			holder = d.findKeyHolder(ctx)
		}
		// This node has the newest key, but wrapped and unopened. A regular rotation must wait for
		// it. It cannot be declared lost either while the key service has yet to deliver a master
		// key, which may open it.
		if holder == 0 && d.isLocked(newest) && (!r.Lost || d.opts.Files.awaitsMaster()) {
			return nil, nil, "", &nodeapi.Unavailable{Reason: nodeapi.NotReady,
				Detail: "signing key not replaced: the current key is wrapped, and " + d.explainLock()}
		}
		// Either a regular rotation has reached a node without the key, or a member still has the
		// key that was reported lost.
		if !r.Lost || holder != 0 {
			return nil, nil, "", &nodeapi.KeyElsewhereError{NodeID: holder, HTTPAddr: d.addressOf(holder), Lost: r.Lost}
		}
	}

	c := &sign.Change{Origin: state.Origin, After: state.Changes, Cluster: state.Cluster, Reason: sign.Replaced, Keys: make([]sign.Public, 1)}
	if r.Lost {
		c.Reason = sign.Lost
	} else {
		c.Keys = append(c.Keys, retiringKeys(state.Keys, now, r.KeepOld)...)
	}
	if len(c.Keys) > sign.MaxKeys { // checked first to avoid generating an unused key
		return nil, nil, "", &nodeapi.ChangeError{Problem: nodeapi.Conflict, Reason: fmt.Sprintf("%d signing keys are already active: wait for one to expire, or retire the old keys immediately", len(c.Keys)-1)}
	}

	key, err := d.newKey(state, r.Key, key)
	if err != nil {
		return nil, nil, "", err
	}
	c.Keys[0].Verifier = key.Verifier()
	note, err := c.Sign(append([]*sign.Key{key}, own...)...)
	return key, c, note, err
}

// retiringKeys returns the keys that remain valid after now, each expiring within longest.
func retiringKeys(keys []sign.Public, now time.Time, longest time.Duration) (out []sign.Public) {
	until := now.Add(longest).UnixMicro()
	for _, k := range keys {
		if k.Until == 0 || k.Until > until {
			k.Until = until
		}
		if k.Until > now.UnixMicro() {
			out = append(out, k)
		}
	}
	return out
}

// newKey returns the configured private key for public. If public is empty, it returns the key made
// by an earlier attempt. If there is no such key, it generates and stores one.
func (d *Daemon) newKey(state *sign.State, public string, made *sign.Key) (*sign.Key, error) {
	reject := func(format string, args ...any) error {
		return &nodeapi.ChangeError{Problem: nodeapi.Invalid, Reason: fmt.Sprintf(format, args...)}
	}
	if public != "" {
		key := d.privateKey(public)
		switch {
		case key == nil:
			return nil, reject("this node has no private key for %.400q: add it to signing.key_file and send the node a SIGHUP", public)
		case key.Origin() != state.Origin:
			return nil, reject("the key is for origin %q, but the ledger's origin is %q", key.Origin(), state.Origin)
		case slices.Contains(d.activeVerifiers(state), public):
			return nil, reject("this key already signs the ledger's checkpoints")
		}
		changes, err := d.host.Ledger().KeyChanges()
		for _, note := range changes {
			if _, signed, _ := sign.ParseChange(note, public); slices.Contains(signed, public) {
				return nil, reject("this key was replaced before and may have leaked: generate a new one")
			}
		}
		return key, err
	}
	if made != nil {
		return made, nil
	}
	if d.opts.Store == nil {
		return nil, reject("this node cannot store a new key")
	}
	if !d.opts.mayHold(d.host.NodeID) {
		return nil, reject("this node is not in signing.holders: rotate the key on one of the nodes %v", d.opts.Holders)
	}
	key, err := sign.NewKey(state.Origin, d.host.Random)
	if err != nil {
		return nil, err
	}
	if err := d.addKey(key, sourceGenerated); err != nil {
		return nil, &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "signing key not replaced: cannot store the new key: " + err.Error()}
	}
	return key, nil
}

func (d *Daemon) addressOf(id uint64) string {
	m, _ := d.host.Status().Members.Get(id)
	return m.HTTPAddr
}

// findKeyHolder returns a member that holds the newest signing key, or 0 on timeout. It probes by
// asking the other members to sign the empty checkpoint.
func (d *Daemon) findKeyHolder(ctx context.Context) uint64 {
	began := d.host.Now()
	order := (&message{kind: KindOrder, root: merkle.RootOf(nil)}).encode()
	for _, m := range d.host.Status().Members.Members {
		if m.ID != d.host.NodeID {
			d.host.Send(m.ID, slices.Clone(order))
		}
	}
	late := time.NewTimer(d.opts.Timeout)
	defer late.Stop()
	for {
		news := d.waiters.subscribe()
		if s := d.lastHolder.Load(); s != nil && !s.at.Before(began) {
			return s.by
		}
		if d.host.Manual {
			return 0
		}
		select {
		case <-news:
		case <-late.C:
			return 0
		case <-ctx.Done():
			return 0
		case <-d.host.Done:
			return 0
		}
	}
}

// keyHolder records when a member showed that it has a key.
type keyHolder struct {
	by uint64
	at time.Time
}
