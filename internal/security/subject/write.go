package subject

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/scribe-ledger/scribe/internal/base/timeline"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

const (
	// maxRequests limits the concurrent requests to the store that one call makes.
	maxRequests = 32
	// chooseTimeout limits the time for choosing one key. Several writes may be waiting for that
	// choice.
	chooseTimeout = 15 * time.Second
	// maxChoices limits how many times one write chooses a key, if each chosen key is erased before
	// it can be used.
	maxChoices = 16
)

// ForWrite returns the key of each named subject, and creates those that do not exist or were
// erased. The names must be valid. The write must be encrypted again if a key is erased after the
// returned revision.
func (k *Keys) ForWrite(ctx context.Context, names []string) (keys []*Key, revision uint64, err error) {
	if err := k.adoptStore(ctx); err != nil {
		return nil, 0, err
	}
	if err := k.CheckNotLost(ctx); err != nil {
		return nil, 0, err
	}
	// The revision is read before the keyring and the statuses, which may then only be newer.
	revision = k.ledger.Erasure().Revision
	r, err := k.keyring(ctx)
	if err != nil {
		return nil, 0, err
	}
	keys, missing, err := k.findCached(r, names)
	if err != nil {
		return nil, 0, err
	}
	hasAllKeys := len(missing) == 0
	if err := k.checkStore(ctx); err != nil {
		// An outage says nothing against the keys that the store already has.
		canUseCache := hasAllKeys && isOutage(err)
		if !canUseCache {
			return nil, 0, k.store.wrapError(err)
		}
	}
	if hasAllKeys {
		return keys, revision, nil
	}
	return keys, revision, k.fetchMissing(ctx, r, names, missing, keys)
}

// CheckNotLost returns an error if the store was found without its keyring, and still lacks it. The
// cache may then have the only copy of a key, on which no further value may depend. A write must pass
// this check unless it gets a key from ForWrite.
func (k *Keys) CheckNotLost(ctx context.Context) error {
	if !k.isLost.Load() {
		return nil
	}
	_, err := k.reloadKeyring(ctx, k.ring.Load())
	return err
}

// findCached returns the cached key for each name, and the indexes of the names that have none.
func (k *Keys) findCached(r *keyring, names []string) (keys []*Key, missing []int, err error) {
	keys = make([]*Key, len(names))
	for i, name := range names {
		repeatsName := i > 0 && name == names[i-1]
		if repeatsName && keys[i-1] != nil {
			keys[i] = keys[i-1] // which saves computing the subject's ID again
			continue
		}
		keys[i], err = k.cachedForWrite(r, name)
		if err != nil {
			return nil, nil, err
		}
		if keys[i] == nil {
			missing = append(missing, i)
		}
	}
	return keys, missing, nil
}

// fetchMissing concurrently reads or creates keys[i] for each i in missing.
func (k *Keys) fetchMissing(ctx context.Context, r *keyring, names []string, missing []int,
	keys []*Key) error {
	// The requests to the store may be those of another write, whose choice this one shares.
	defer timeline.Begin(ctx, timeline.KeyStore).End()
	ctx, cancel := enforceDeadline(ctx)
	defer cancel()
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(maxRequests)
	for _, i := range missing {
		group.Go(func() (err error) {
			keys[i], err = k.awaitForWrite(ctx, r, names[i])
			return err
		})
	}
	return group.Wait()
}

// Placeholders returns a placeholder key for each named subject. A placeholder has only the
// subject's ID, and serves to compute the request hash of a write. Nothing that a placeholder
// encrypts may be stored.
func (k *Keys) Placeholders(ctx context.Context, names []string) ([]*Key, error) {
	r, err := k.keyring(ctx)
	if err != nil {
		return nil, err
	}
	keys := make([]*Key, len(names))
	for i, name := range names {
		id, _ := r.identify(name)
		keys[i] = &Key{ID: erasure.KeyID{Subject: id, Generation: 1}}
	}
	return keys, nil
}

// cachedForWrite returns the cached key for a subject's writes, or nil if there is none that is usable.
func (k *Keys) cachedForWrite(r *keyring, name string) (*Key, error) {
	id, _ := r.identify(name)
	return k.unlessOutdated(k.cache.newest(id), name)
}

// unlessOutdated returns key, or nil if it is nil, erased, or of a period that is closed for its subject.
func (k *Keys) unlessOutdated(key *Key, name string) (*Key, error) {
	if key == nil || key.ID.Generation < k.minGeneration(name) {
		return nil, nil
	}
	return k.unlessErased(key)
}

// awaitForWrite returns a key for a subject's writes. Concurrent calls share one choice, so that
// they do not each create a key.
func (k *Keys) awaitForWrite(ctx context.Context, r *keyring, name string) (*Key, error) {
	for i := range maxChoices {
		var isOwnChoice bool
		chosen := k.choosing.DoChan(name, func() (any, error) {
			isOwnChoice = true
			if key, err := k.cachedForWrite(r, name); key != nil || err != nil {
				return key, err
			}
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), chooseTimeout)
			defer cancel()
			return k.choose(ctx, name)
		})
		select {
		case <-ctx.Done():
			return nil, k.store.wrapError(k.store.explainTimeout(ctx))
		case result := <-chosen:
			mayPredateWrite := i == 0 && !isOwnChoice
			if result.Err != nil && mayPredateWrite {
				// The store may have recovered between that failure and the start of this write.
				continue
			}
			if result.Err != nil {
				return nil, result.Err
			}
			// The shared choice may predate this write's revision, so check the status again.
			if key, err := k.unlessOutdated(result.Val.(*Key), name); key != nil || err != nil {
				return key, err
			}
		}
	}
	return nil, k.store.wrapError(errors.New("each key of the subject was destroyed before it could be used"))
}

// choose reads or creates a subject's live key, and approves it for writes. It returns nil if the
// key was erased, or a loss was recorded, in the meantime.
func (k *Keys) choose(ctx context.Context, name string) (*Key, error) {
	state := k.ledger.Erasure()
	key, err := k.readOrCreate(ctx, state, name)
	if missing, ok := errors.AsType[*MissingKeyError](err); ok && missing.Corruption == nil {
		// The key has disappeared since it was listed or created, as in an erasure.
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if err := k.ledger.Barrier(ctx); err != nil {
		return nil, err
	}
	key.losses = state.Losses
	if isLive, err := k.remember(key); isLive || err != nil {
		return key, err
	}
	if status, err := k.status(key.ID.Subject); err != nil || !status.IsErased(key.ID) {
		return nil, err
	}
	// The erasure may not have seen the key. Without permission, a later sweep deletes it.
	if err := k.store.newDestroyer(ctx).delete(ctx, keyObject(key.ID)); !errors.As(err, new(deniedError)) {
		return nil, err
	}
	return nil, nil
}

// readOrCreate returns a durable key of the subject's live generation.
func (k *Keys) readOrCreate(ctx context.Context, state *erasure.State, name string) (*Key, error) {
	r, err := k.keyring(ctx)
	if err != nil {
		return nil, err
	}
	id, _ := r.identify(name)
	status, err := k.status(id)
	if err != nil {
		return nil, err
	}
	v, err := k.store.inventory(ctx, id)
	if err != nil {
		return nil, err
	}
	if err := k.applyOrders(ctx, v, status); err != nil {
		return nil, err
	}
	generation := max(v.liveGeneration(status, state), k.minGeneration(name))
	i := slices.IndexFunc(v.keys, func(key erasure.KeyID) bool { return key.Generation == generation })
	if i < 0 {
		// The subject is new, or all of its keys are erased, lost or of closed periods.
		return k.createKey(ctx, erasure.KeyID{Subject: id, Generation: generation}, name)
	}
	if err := k.checkAdoption(ctx, v.keys[i]); err != nil {
		return nil, err
	}
	if err := k.store.sync(ctx, keyObject(v.keys[i])); err != nil { // its creator may have crashed
		return nil, err
	}
	return k.readKey(ctx, v.keys[i])
}

// createKey stores a new key. It first confirms that the store still has the keyring, which it lacks
// after a rotation, or if its folder is no longer mounted.
func (k *Keys) createKey(ctx context.Context, id erasure.KeyID, name string) (*Key, error) {
	loaded := k.ring.Load()
	r := loaded.keyring
	_, err := k.store.get(ctx, r.object())
	if errors.Is(err, objstore.ErrNotFound) {
		r, err = k.reloadKeyring(ctx, loaded)
	}
	if err != nil {
		return nil, err
	}
	key := &Key{ID: id, Name: plainName(name), secret: newSecret()}
	rand.Read(key.ID.Random[:])
	if err := k.store.put(ctx, keyObject(key.ID), r.wrapKey(key)); err != nil {
		return nil, err
	}
	// Reading the key back verifies its only copy, before a value depends on it.
	_, err = k.store.get(ctx, keyObject(key.ID))
	if errors.Is(err, objstore.ErrNotFound) {
		return nil, &MissingKeyError{Key: key.ID}
	}
	if err != nil {
		return nil, err
	}
	return key, nil
}
