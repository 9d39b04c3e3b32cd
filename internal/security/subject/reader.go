package subject

import (
	"context"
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
	own       map[erasure.KeyID]*Key // read from the store; nil until a barrier has failed
}

// NewReader returns a Reader. isCurrent states that the caller has just passed a read barrier.
func (k *Keys) NewReader(isCurrent bool) Reader {
	return Reader{keys: k, isCurrent: isCurrent && !k.isArchive}
}

// Decrypt returns the plaintext of an entry. Its errors include ErrErased, ErrCorrupt,
// *MissingKeyError and *StoreError.
func (r *Reader) Decrypt(ctx context.Context, entryKey []byte, e *erasure.Envelope, ciphertext []byte) (Plaintext, error) {
	key, err := r.key(ctx, e.Key)
	if err != nil {
		return Plaintext{}, err
	}
	return key.Decrypt(entryKey, e, ciphertext)
}

// Held returns a key with which r may decrypt now, or nil. It sends no request to the store, and
// leaves errors to Decrypt.
func (r *Reader) Held(ctx context.Context, id erasure.KeyID) *Key {
	r.confirm(ctx)
	key, _ := r.keys.unlessErased(r.lookUp(id))
	return key
}

// Prefetch reads the keys of many entries concurrently, so that Decrypt need not wait for each. It
// leaves errors to Decrypt.
func (r *Reader) Prefetch(ctx context.Context, ids []erasure.KeyID) {
	r.confirm(ctx)
	keys, requested := make([]*Key, min(len(ids), maxOwnKeys/2)), make(map[erasure.KeyID]bool)
	var group errgroup.Group
	group.SetLimit(maxRequests)
	for i, id := range ids[:len(keys)] {
		if !requested[id] && r.lookUp(id) == nil && r.checkStatus(id) == nil {
			requested[id] = true
			group.Go(func() error {
				keys[i], _ = r.keys.readKey(ctx, id)
				return nil
			})
		}
	}
	group.Wait()
	for _, key := range keys {
		if key != nil {
			r.hold(key)
		}
	}
}

func (r *Reader) key(ctx context.Context, id erasure.KeyID) (*Key, error) {
	if key := r.Held(ctx, id); key != nil {
		return key, nil
	}
	if err := r.checkStatus(id); err != nil {
		return nil, err
	}
	key, err := r.keys.readKey(ctx, id)
	if missing, ok := err.(*MissingKeyError); ok {
		// An erasure may have been ordered since the status was read.
		if r.keys.passBarrier(ctx) && r.checkStatus(id) == ErrErased {
			return nil, ErrErased
		}
		return nil, missing
	}
	if err == nil {
		r.hold(key)
	}
	return key, err
}

func (r *Reader) checkStatus(id erasure.KeyID) error {
	status, err := r.keys.status(id.Subject)
	if err == nil && status.IsErased(id) {
		return ErrErased
	}
	return err
}

// confirm decides once whether r can use the cache.
func (r *Reader) confirm(ctx context.Context) {
	if !r.isCurrent && r.own == nil {
		if r.isCurrent = r.keys.passBarrier(ctx); !r.isCurrent {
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

func (r *Reader) hold(key *Key) {
	if r.isCurrent {
		r.keys.remember(key, false) // after an error, the key is read again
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
