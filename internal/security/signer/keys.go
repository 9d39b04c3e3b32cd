package signer

import (
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/sign"
)

// activeVerifiers returns the verifier keys of the ledger's unexpired signing keys.
func (d *Daemon) activeVerifiers(state *sign.State) []string {
	return state.Verifiers(d.host.TimeOfDay().UnixMicro())
}

// localSigners returns the active signing keys that this node holds, and reports whether it holds
// every active key.
func (d *Daemon) localSigners(state *sign.State) (own []*sign.Key, all bool) {
	verifiers := d.activeVerifiers(state)
	for _, v := range verifiers {
		if k := d.privateKey(v); k != nil {
			own = append(own, k)
		}
	}
	return own, len(verifiers) > 0 && len(own) == len(verifiers)
}

// SigningKeys returns the keys with which this node can sign times and answers now. It is safe for
// concurrent use.
func (d *Daemon) SigningKeys() (own []*sign.Key) {
	if state := d.host.Ledger().Signing(); !state.Inherited(d.host.ClusterID) {
		own, _ = d.localSigners(state)
	}
	return own
}

// privateKey returns this node's private key for a verifier key, or nil.
func (d *Daemon) privateKey(verifier string) *sign.Key {
	for _, k := range *d.keys.Load() {
		if k.Verifier() == verifier {
			return k
		}
	}
	return nil
}

// ReloadKeys replaces the node's private keys with those that read returns, and wraps the stored keys
// again if the master key has changed. Options.Store is not called while read runs. It is safe for
// concurrent use.
func (d *Daemon) ReloadKeys(read func(had []*sign.Key) []*sign.Key) {
	d.keysMu.Lock()
	defer d.keysMu.Unlock()
	keys := read(slices.Clone(*d.keys.Load()))
	d.keys.Store(&keys)
	d.rewriteKeyFile()
	d.Wake()
}

// addKey stores k durably and then adds it to this node's keys. The source is stored first, so that
// a crash cannot leave a key whose source is unrecorded.
func (d *Daemon) addKey(k *sign.Key, from source) error {
	d.keysMu.Lock()
	defer d.keysMu.Unlock()
	if d.privateKey(k.Verifier()) != nil {
		return nil
	}
	if !d.isLocked(k.Verifier()) { // a locked key keeps the source from which it first came
		if err := d.opts.Sources.record(k.Verifier(), from); err != nil {
			return err
		}
	}
	if err := d.opts.Store(k); err != nil {
		return err
	}
	keys := append(slices.Clone(*d.keys.Load()), k)
	d.keys.Store(&keys)
	return nil
}

// keySendInterval is the minimum time between attempts to send the keys to a member.
const keySendInterval = 5 * time.Second

// sendKeys sends signing keys to another member if there is a secure connection to it.
func (d *Daemon) sendKeys(to uint64, keys []*sign.Key, now time.Time) {
	if last, ok := d.members.keysSentAt[to]; ok && now.Sub(last) < keySendInterval {
		return
	}
	d.members.keysSentAt[to] = now
	for _, k := range keys {
		d.sendSecret(to, k)
	}
}

// sendSecret sends a key to a member that may hold it, if there is a secure connection to it.
func (d *Daemon) sendSecret(to uint64, k *sign.Key) {
	if d.opts.mayHold(to) {
		d.host.SendSecret(to, append([]byte{KindSecret}, k.Secret()...))
	}
}

// handleKey stores a key received from another member if it is an active key of the ledger.
func (d *Daemon) handleKey(from uint64, k *sign.Key, via source) {
	if d.opts.Store == nil || !d.opts.mayHold(d.host.NodeID) || d.privateKey(k.Verifier()) != nil {
		return
	}
	if state := d.host.Ledger().Signing(); !slices.Contains(d.activeVerifiers(state), k.Verifier()) {
		return // it may be resent after this node applies the key change
	}
	if !d.canStore(k.Verifier()) {
		return // this node requests it when it can
	}
	if err := d.addKey(k, via); err != nil {
		d.host.Logger.Warn("cannot store signing key received from peer; continuing without it",
			"from", from, "key", k, "error", err)
		return
	}
	d.host.Logger.Info("received signing key from peer", "from", from, "key", k)
}
