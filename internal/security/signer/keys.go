package signer

import (
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/sign"
)

// verifiers returns the public keys that sign for the ledger now.
func (d *Daemon) verifiers(state *sign.State) []string {
	return state.Verifiers(d.host.TimeOfDay().UnixMicro())
}

// signers returns the private keys of this node that sign for the ledger now, and whether these are all that do.
func (d *Daemon) signers(state *sign.State) (own []*sign.Key, all bool) {
	verifiers := d.verifiers(state)
	for _, v := range verifiers {
		if k := d.private(v); k != nil {
			own = append(own, k)
		}
	}
	return own, len(verifiers) > 0 && len(own) == len(verifiers)
}

// private returns this node's private key for a public one; nil for none.
func (d *Daemon) private(verifier string) *sign.Key {
	for _, k := range *d.keys.Load() {
		if k.Verifier() == verifier {
			return k
		}
	}
	return nil
}

// Use has the node use the private keys that read returns, in place of those that it has. Options.Store is not called meanwhile. Any
// goroutine may call it.
func (d *Daemon) Use(read func(had []*sign.Key) []*sign.Key) {
	d.keysMu.Lock()
	defer d.keysMu.Unlock()
	keys := read(slices.Clone(*d.keys.Load()))
	d.keys.Store(&keys)
	d.Wake()
}

// addKey has this node use one more key, which is stored before.
func (d *Daemon) addKey(k *sign.Key) error {
	d.keysMu.Lock()
	defer d.keysMu.Unlock()
	if d.private(k.Verifier()) != nil {
		return nil
	}
	if err := d.opts.Store(k); err != nil {
		return err
	}
	keys := append(slices.Clone(*d.keys.Load()), k)
	d.keys.Store(&keys)
	return nil
}

// giveEvery is the least time between two tries to give a member the keys.
const giveEvery = 5 * time.Second

// giveKeys gives another member the ledger's keys, where there is a safe way to it.
func (d *Daemon) giveKeys(to uint64, keys []*sign.Key, now time.Time) {
	if last, ok := d.members.given[to]; ok && now.Sub(last) < giveEvery {
		return
	}
	d.members.given[to] = now
	for _, k := range keys {
		d.host.SendSecret(to, append([]byte{KindSecret}, k.Secret()...))
	}
}

// takeKey keeps a key that another member gives, if it is one of the ledger's.
func (d *Daemon) takeKey(from uint64, k *sign.Key) {
	state := d.host.Ledger().Signing()
	if d.opts.Store == nil || !slices.Contains(d.verifiers(state), k.Verifier()) {
		return // it may come again once this node knows of it
	}
	if err := d.addKey(k); err != nil {
		d.host.Logger.Warn("the ledger's key came from another member and could not be stored, so this node goes on without it",
			"from", from, "key", k, "error", err)
		return
	}
	d.host.Logger.Info("this node has the ledger's key now, from another member", "from", from, "key", k)
}
