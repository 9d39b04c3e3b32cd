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

// Replace returns the change by which a new key takes the place of the ledger's, signed by the new one and, unless they are lost, by
// those before: who trusts one of them can follow. The new key is stored by then; key is that of an earlier call, nil for none yet.
// Errors: sign.ErrNoSigner for a ledger without a key, *nodeapi.KeyElsewhereError, *nodeapi.ChangeError, *nodeapi.Unavailable.
func (d *Daemon) Replace(ctx context.Context, r nodeapi.KeyReplacement, key *sign.Key) (*sign.Key, *sign.Change, string, error) {
	state, now := d.host.Ledger().Signing(), d.host.TimeOfDay()
	if state == nil || state.Inherited(d.host.ClusterID) {
		return nil, nil, "", fmt.Errorf("%w: it gets its key as soon as all members can sign", sign.ErrNoSigner)
	}
	newest := state.Keys[0].Verifier
	if r.Replaces != "" && r.Replaces != newest {
		return nil, nil, "", &nodeapi.ChangeError{Problem: nodeapi.Conflict, Reason: "the ledger's newest key is another one by now: " + newest}
	}
	own, _ := d.signers(state)
	has := d.private(newest) != nil
	if r.Lost || !has {
		holder := d.host.NodeID
		if !has {
			holder = d.holder(ctx)
		}
		if !r.Lost || holder != 0 {
			return nil, nil, "", &nodeapi.KeyElsewhereError{NodeID: holder, HTTPAddr: d.addressOf(holder), Lost: r.Lost}
		}
	}
	c := &sign.Change{Origin: state.Origin, After: state.Changes, Cluster: state.Cluster, Reason: sign.Replaced, Keys: make([]sign.Public, 1)}
	if r.Lost {
		c.Reason = sign.Lost
	} else {
		c.Keys = append(c.Keys, goOn(state.Keys, now, r.KeepOld)...)
	}
	if len(c.Keys) > sign.MaxKeys { // and no key is made in vain
		return nil, nil, "", &nodeapi.ChangeError{Problem: nodeapi.Conflict, Reason: fmt.Sprintf("%d keys sign side by side already: wait until one "+
			"of them has ended, or have them end at once", len(c.Keys)-1)}
	}
	key, err := d.newKey(state, r.Key, key)
	if err != nil {
		return nil, nil, "", err
	}
	c.Keys[0].Verifier = key.Verifier()
	note, err := c.Sign(append([]*sign.Key{key}, own...)...)
	return key, c, note, err
}

// goOn returns the keys that sign for some time yet, and no longer than that.
func goOn(keys []sign.Public, now time.Time, longest time.Duration) (out []sign.Public) {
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

// newKey returns the one that was given under a public key, or makes one and stores it.
func (d *Daemon) newKey(state *sign.State, public string, made *sign.Key) (*sign.Key, error) {
	refuse := func(format string, args ...any) error {
		return &nodeapi.ChangeError{Problem: nodeapi.Invalid, Reason: fmt.Sprintf(format, args...)}
	}
	if public != "" {
		key := d.private(public)
		switch {
		case key == nil:
			return nil, refuse("this node has no private key for %.400q: put it into signing.key_file and send the node a SIGHUP", public)
		case key.Origin() != state.Origin:
			return nil, refuse("the key is for the origin %q, and the ledger's is %q", key.Origin(), state.Origin)
		case slices.Contains(d.verifiers(state), public):
			return nil, refuse("the ledger's checkpoints are signed with this key already")
		}
		changes, err := d.host.Ledger().KeyChanges()
		for _, note := range changes {
			if _, signed, _ := sign.ParseChange(note, public); slices.Contains(signed, public) {
				return nil, refuse("this key was replaced before, and may have leaked: make a new one")
			}
		}
		return key, err
	}
	if made != nil {
		return made, nil
	}
	if d.opts.Store == nil {
		return nil, refuse("this node cannot keep a new key")
	}
	key, err := sign.NewKey(state.Origin, d.host.Random)
	if err != nil {
		return nil, err
	}
	if err := d.addKey(key); err != nil {
		return nil, &nodeapi.Unavailable{Reason: nodeapi.NotReady, Detail: "the ledger keeps its key, since a new one cannot be stored: " + err.Error()}
	}
	return key, nil
}

func (d *Daemon) addressOf(id uint64) string {
	m, _ := d.host.Status().Members.Get(id)
	return m.HTTPAddr
}

// holder finds a member that has the ledger's newest key: it has the others sign the checkpoint of no entries. 0: nobody does in time.
func (d *Daemon) holder(ctx context.Context) uint64 {
	began := d.host.Now()
	order := (&message{kind: KindOrder, root: merkle.RootOf(nil)}).encode()
	for _, m := range d.host.Status().Members.Members {
		if m.ID != d.host.NodeID {
			d.host.Send(m.ID, slices.Clone(order))
		}
	}
	late := time.NewTimer(d.opts.Patience)
	defer late.Stop()
	for {
		news := d.waiting.news()
		if s := d.showed.Load(); s != nil && !s.at.Before(began) {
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

// showing is a signature of the ledger's newest key that another member has shown.
type showing struct {
	by uint64
	at time.Time
}
