package client

import (
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/security/trust"
)

// After a disaster, the operator replaces the verifier key file and accepts the loss in the state
// file. A running client takes over both when it meets an untrusted checkpoint.

// AddVerifierFiles adds to Options.VerifierFiles, and reads those files. Call it after SetVerifiers,
// which removes all files, and before SetStateFile and the first request.
func (c *Client) AddVerifierFiles(names ...string) error {
	c.signersMu.Lock()
	defer c.signersMu.Unlock()
	sources := c.sources
	for _, name := range names {
		path, err := filepath.Abs(name)
		if err != nil {
			return fmt.Errorf("client: %w", err)
		}
		file, err := trust.ReadKeyFile(path)
		if err != nil {
			return fmt.Errorf("client: reading the verifier keys: %w", err)
		}
		sources.Files = append(sources.Files, file)
	}
	c.sources, c.given = sources, trust.Given{Keys: sources.Keys()}
	c.setKeys(c.keys.WithGiven(c.given.Keys))
	return nil
}

// rereading lets concurrent calls share one read of the files.
type rereading struct {
	mu    sync.Mutex // held while reading; acquired before all other locks of the trust
	begun atomic.Uint64
}

// reread takes over a replaced key file and an accepted loss. Unusable files change nothing.
func (ca *checkpointAcceptor) reread() {
	ca.endpoints.notifier.hold()
	defer ca.endpoints.notifier.release()

	begun := ca.rereading.begun.Load()
	ca.rereading.mu.Lock()
	defer ca.rereading.mu.Unlock()
	if !ca.rereading.begun.CompareAndSwap(begun, begun+1) {
		return // Another call has read the files while this one waited.
	}
	ca.rereadKeyFiles()
	if f := ca.state.Load(); f != nil {
		if found, err := trust.Load(f.name); err == nil && found.Pin.Origin != "" {
			_, _ = ca.mergeOffline(f, found) // The caller reports the error of its own checkpoint.
		}
	}
}

// rememberPinSigners must precede a change of the pin, so that a key file cannot revive its signers.
func (t *trustedKeys) rememberPinSigners() {
	t.signersMu.Lock()
	defer t.signersMu.Unlock()
	if len(t.sources.Files) > 0 {
		pin, _ := t.history.pinnedNote()
		t.given = t.given.WithSigners(t.keys, pin)
	}
}

// rereadKeyFiles continues from the keys that the files have now, except for the retired ones.
func (t *trustedKeys) rereadKeyFiles() {
	t.signersMu.Lock()
	defer t.signersMu.Unlock()
	if len(t.sources.Files) == 0 {
		return
	}
	pin, _ := t.history.pinnedNote()
	t.sources = t.sources.Reread()
	t.given = t.given.Replace(t.sources.Keys(), t.keys, pin)
	t.setKeys(t.keys.WithGiven(t.given.Keys))
}

var errNoKeyAfterLoss = errors.New("the client has no key for that origin: give it the ledger's new verifier key")

// mergeOffline takes over the keys and an accepted loss from the content of a state file. It reports
// whether that has settled the pin. If not, the caller must compare the two pins before it saves.
func (ca *checkpointAcceptor) mergeOffline(f *stateFile, found trust.State) (isSettled bool, _ error) {
	verdict := trust.JudgeStoredPin(ca.history.lineage(), found.Lineage())
	if verdict == trust.ReplaceStoredPin {
		return true, nil
	}
	ca.rememberPinSigners()
	ca.mergeStoredKeys(f, found)
	if verdict == trust.ComparePins {
		return false, nil
	}
	origin, keys := found.Pin.Origin, ca.currentKeys()
	if len(keys.Current) > 0 && !keys.Covers(origin) {
		return false, fmt.Errorf("%w: the state file has accepted a loss and continues with %s, but %w",
			ErrInconclusive, origin, errNoKeyAfterLoss)
	}
	dropped, isAdopted := ca.history.adopt(found, keys)
	if !isAdopted {
		return false, nil
	}
	f.savedPin.Store(&found.Pin.Checkpoint)
	ca.endpoints.warn(fmt.Sprintf("the state file records an accepted loss; continuing with %s; the former pin was %q", origin, dropped))
	return true, nil
}

// mergeStoredKeys takes over the keys from the content of a state file, unless they are outdated.
func (ca *checkpointAcceptor) mergeStoredKeys(f *stateFile, found trust.State) {
	if saved := f.savedPin.Load(); saved != nil && trust.IsPutBack(found.Pin.Checkpoint, *saved) {
		return
	}
	pin, _ := ca.history.pinnedNote()
	isAheadOfFile := pin.Origin == found.Pin.Origin && pin.Size > found.Pin.Size
	wasTrusted := isAheadOfFile && ca.checkTrustedSigner(pin.Note, pin.Checkpoint) == nil
	hasNewKeys := ca.mergeKeys(found.Keys)
	if hasNewKeys && wasTrusted && ca.checkTrustedSigner(pin.Note, pin.Checkpoint) != nil {
		// Only a retired key, which may have leaked, vouches for the further entries.
		ca.history.reset(found.Pin)
	}
}

var errListedLostEntries = fmt.Errorf("%w: the list may have entries that were lost since; repeat it", ErrInconclusive)

// walkOneHistory runs a list, whose entries must not be from both sides of an accepted loss. If the
// client takes over a loss before the first entry, the list can start again.
func (h *history) walkOneHistory(walk func(yield func(*Entry) bool) error, yield func(*Entry) bool) error {
	for {
		resets := h.resets.Load()
		hasYielded, isStopped := false, false
		err := walk(func(e *Entry) bool {
			if hasYielded && resets != h.resets.Load() {
				return false
			}
			resets, hasYielded = h.resets.Load(), true
			isStopped = !yield(e)
			return !isStopped
		})
		switch {
		case isStopped || resets == h.resets.Load():
			return err
		case hasYielded:
			return errListedLostEntries
		case err == nil:
			return nil
		}
	}
}
