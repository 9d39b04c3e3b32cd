package subject

import (
	"cmp"
	"context"
	"errors"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
)

const (
	// barrierTimeout is how long a stale read waits for a barrier before it turns to the store.
	barrierTimeout = 250 * time.Millisecond
	// cutOffTime is how long stale reads skip the barrier after one has failed.
	cutOffTime = time.Second
	// maxOwnKeys limits the keys that a Reader holds outside the cache.
	maxOwnKeys = 1024
)

// A Reader decrypts the values of one response, or of one part of a long response. It must not be
// kept longer, because a member that is cut off would continue to decrypt with it.
type Reader struct {
	keys *Keys
	// isCurrent indicates that a barrier was passed after the request began, so the cache can be used.
	isCurrent bool
	own       map[erasure.KeyID]*Key             // read from the store; nil until a barrier has failed
	missing   map[erasure.KeyID]*MissingKeyError // found by Prefetch or an earlier Decrypt
	// sawKeyring indicates that the store still had its keyring after the last key was found missing.
	sawKeyring bool
}

// WithholdsValues reports whether no value may be decrypted now; see ErrWithheld.
func (k *Keys) WithholdsValues() bool { return k.isWithheld() }

// NewReader returns a Reader. isCurrent states that the caller has just passed a read barrier.
func (k *Keys) NewReader(isCurrent bool) Reader {
	return Reader{keys: k, isCurrent: isCurrent && !k.isArchive}
}

// Decrypt returns the plaintext of an entry. Its errors include ErrErased, ErrWithheld, ErrCorrupt,
// *MissingKeyError and *StoreError.
func (r *Reader) Decrypt(ctx context.Context, entryKey []byte, e *erasure.Envelope, ciphertext []byte) (Plaintext, error) {
	if r.keys.isWithheld() {
		// An erasure that the ledger records is certain. The store is not asked, because it may lack a
		// key only until the restore or the replay has finished.
		return Plaintext{}, cmp.Or(r.checkStatus(e.Key), ErrWithheld)
	}
	key, err := r.Key(ctx, e.Key)
	if err != nil {
		return Plaintext{}, err
	}
	return key.Decrypt(entryKey, e, ciphertext)
}

// DecryptIfReadable returns the plaintext of an entry, or nil if the value is erased or corrupt, or
// its key is missing. An error therefore concerns the store or the ledger, and not this one value.
func (r *Reader) DecryptIfReadable(ctx context.Context, entryKey []byte, e *erasure.Envelope, ciphertext []byte) ([]byte, error) {
	plain, err := r.Decrypt(ctx, entryKey, e, ciphertext)
	missing, isMissing := errors.AsType[*MissingKeyError](err)
	switch {
	case errors.Is(err, ErrErased), errors.Is(err, ErrCorrupt), isMissing && (missing.IsLost || r.sawKeyring):
		return nil, nil
	case isMissing: // A folder that is no longer mounted lacks every key.
		_, err = r.keys.reloadKeyring(ctx, r.keys.ring.Load())
		r.sawKeyring = err == nil
	}
	return plain.Value, err
}

// Held returns a key with which r may decrypt now, or nil. It sends no request to the store, and
// leaves errors to Decrypt.
func (r *Reader) Held(ctx context.Context, id erasure.KeyID) *Key {
	if r.keys.isWithheld() {
		return nil
	}
	return r.cachedKey(ctx, id)
}

// cachedKey returns a key that is in memory and is not erased, or nil.
func (r *Reader) cachedKey(ctx context.Context, id erasure.KeyID) *Key {
	r.confirm(ctx)
	key, _ := r.keys.unlessErased(r.lookUp(id))
	return key
}

// KnowsMissing reports whether Decrypt would fail for a missing key without asking the store.
func (r *Reader) KnowsMissing(id erasure.KeyID) bool {
	return r.missing[id] != nil || r.keys.ledger.Erasure().IsOfLostStore(id)
}

// Prefetch reads the keys of many entries concurrently, so that Decrypt need not wait for each. It
// leaves errors to Decrypt.
func (r *Reader) Prefetch(ctx context.Context, ids []erasure.KeyID) {
	r.confirm(ctx)
	keys, requested := make([]*Key, min(len(ids), maxOwnKeys/2)), make(map[erasure.KeyID]bool)
	failures := make([]error, len(keys))
	var group errgroup.Group
	group.SetLimit(maxRequests)
	for i, id := range ids[:len(keys)] {
		if !requested[id] && !r.KnowsMissing(id) && r.cachedKey(ctx, id) == nil && r.checkStatus(id) == nil {
			requested[id] = true
			group.Go(func() error {
				keys[i], failures[i] = r.keys.readForValue(ctx, id, r.isCurrent)
				return nil
			})
		}
	}
	group.Wait()
	for i, key := range keys {
		r.hold(key, failures[i])
	}
}

// Key returns a key that is not erased. It also does so while values are withheld, because writes
// continue. Its other errors are those of Decrypt.
func (r *Reader) Key(ctx context.Context, id erasure.KeyID) (*Key, error) {
	if key := r.cachedKey(ctx, id); key != nil {
		return key, nil
	}
	if err := r.checkStatus(id); err != nil {
		return nil, err
	}
	missing := r.missing[id]
	if missing == nil {
		key, err := r.keys.readForValue(ctx, id, r.isCurrent)
		r.hold(key, err)
		if missing = r.missing[id]; missing == nil {
			return key, err
		}
	}
	if missing.IsLost {
		return nil, missing
	}
	// An erasure may have been ordered since the status was read.
	isCurrent := r.keys.passBarrier(ctx)
	if err := r.checkStatus(id); err != nil {
		return nil, err
	}
	if isCurrent && !missing.IsDestroyed {
		r.keys.missing.add(id)
	}
	return nil, missing
}

// readForValue is like readKey, but also obeys orders, and finds out why a key is absent.
func (k *Keys) readForValue(ctx context.Context, id erasure.KeyID, isCurrent bool) (*Key, error) {
	key, err := k.readKey(ctx, id)
	if err == nil {
		if err := k.checkOrder(ctx, id, isCurrent); err != nil {
			return nil, err
		}
	}
	missing, ok := err.(*MissingKeyError)
	if !ok || missing.IsLost || missing.Corruption != nil {
		return key, err
	}
	if missing.IsLost, err = k.ledger.HasLossMarker(id.LossMarker()); err != nil {
		return nil, err
	}
	if !missing.IsLost {
		v, err := k.store.inventory(ctx, id.Subject)
		if err != nil {
			return nil, err
		}
		missing.IsDestroyed = id.Generation <= max(v.destroyed, v.ordered())
	}
	return nil, missing
}

func (r *Reader) checkStatus(id erasure.KeyID) error {
	status, err := r.keys.status(id.Subject)
	if err != nil || !status.IsErased(id) {
		return err
	}
	if status.IsExpiry() {
		return ErrExpired
	}
	return ErrErased
}

// confirm decides once whether r can use the cache.
func (r *Reader) confirm(ctx context.Context) {
	if !r.isCurrent && r.own == nil {
		r.isCurrent = r.keys.passBarrier(ctx)
		if !r.isCurrent {
			r.own = make(map[erasure.KeyID]*Key)
		}
	}
}

func (r *Reader) lookUp(id erasure.KeyID) *Key {
	if r.isCurrent {
		return r.keys.cache.key(id)
	}
	return r.own[id]
}

// hold remembers the result of readForValue.
func (r *Reader) hold(key *Key, err error) {
	if missing, ok := err.(*MissingKeyError); ok {
		if r.missing == nil || len(r.missing) == maxOwnKeys {
			r.missing = make(map[erasure.KeyID]*MissingKeyError)
		}
		r.missing[missing.Key], r.sawKeyring = missing, false
	}
	if key == nil {
		return
	}
	if r.isCurrent {
		r.keys.remember(key) // after an error, the key is read again
		return
	}
	if len(r.own) == maxOwnKeys {
		clear(r.own)
	}
	r.own[key.ID] = key
}

// passBarrier reports whether a read barrier succeeds promptly.
func (k *Keys) passBarrier(ctx context.Context) bool {
	if time.Now().UnixNano() < k.cutOffUntil.Load() {
		return false
	}
	bounded, cancel := context.WithTimeout(ctx, barrierTimeout)
	defer cancel()
	err := k.ledger.Barrier(bounded)
	if err != nil && ctx.Err() == nil {
		k.cutOffUntil.Store(time.Now().Add(cutOffTime).UnixNano())
	}
	return err == nil
}
