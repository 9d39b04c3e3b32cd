package subject

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/maypok86/otter/v2"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
)

const (
	// cacheBytes limits the heap of the cached keys. It holds about 90,000 subjects.
	cacheBytes = 24 << 20
	// cacheTTL is the time between refreshes. While the store responds, it limits how long a key stays
	// in use after the store has lost it, and how long an idle key stays in memory.
	cacheTTL = 5 * time.Minute

	subjectOverhead = 160 // of the cache's node and table, and of a cachedSubject
	keyOverhead     = 96
)

// A cachedSubject is immutable. Its keys are sorted by generation. Each is durable in the store, and
// either has encrypted a value or was cleared for writes by a barrier.
type cachedSubject []*Key

// A cache holds the keys of recently used subjects. It may hold erased keys, so its users must check
// the subject's status.
type cache struct {
	subjects *otter.Cache[erasure.SubjectID, cachedSubject]
}

func newCache() *cache {
	return &cache{otter.Must(&otter.Options[erasure.SubjectID, cachedSubject]{
		MaximumWeight: cacheBytes,
		Weigher: func(_ erasure.SubjectID, s cachedSubject) uint32 {
			return uint32(subjectOverhead + len(s)*(keyOverhead+len(s[0].Name)))
		},
	})}
}

// key returns a cached key, or nil.
func (c *cache) key(id erasure.KeyID) *Key {
	s, _ := c.subjects.GetIfPresent(id.Subject)
	for _, k := range s {
		if k.ID == id {
			return k.markUsed()
		}
	}
	return nil
}

// newest returns a cached key of the subject's newest generation, or nil.
func (c *cache) newest(id erasure.SubjectID) *Key {
	if s, ok := c.subjects.GetIfPresent(id); ok {
		return s[len(s)-1].markUsed()
	}
	return nil
}

func (k *Key) markUsed() *Key {
	if k.isIdle.Load() { // spares a write to memory that all requests share
		k.isIdle.Store(false)
	}
	return k
}

func (c *cache) add(k *Key) {
	c.subjects.Compute(k.ID.Subject, func(s cachedSubject, _ bool) (cachedSubject, otter.ComputeOp) {
		s = slices.DeleteFunc(slices.Clone(s), func(old *Key) bool { return old.ID == k.ID })
		s = append(s, k)
		slices.SortStableFunc(s, func(a, b *Key) int { return cmp.Compare(a.ID.Generation, b.ID.Generation) })
		return s, otter.WriteOp
	})
}

// Refresh drops the cached keys that are idle or that the store has lost, at most once in cacheTTL.
// Nothing else expires a key, so keys stay usable while the store does not respond. It also runs
// Options.CheckStore ahead of the first write. Calls must not overlap.
func (k *Keys) Refresh(ctx context.Context) error {
	if k.ledger.Erasure().Revision == 0 || k.store.now().Before(k.refreshAt) {
		return nil
	}
	if !k.refreshAt.IsZero() {
		if err := k.refreshCache(ctx); err != nil {
			return err
		}
	}
	k.refreshAt = k.store.now().Add(cacheTTL)
	_ = k.checkStore(ctx) // a write repeats a check that has failed, and reports the error
	return nil
}

func (k *Keys) refreshCache(ctx context.Context) error {
	if _, err := k.reloadKeyring(ctx, k.ring.Load()); err != nil {
		if k.isLost.Load() {
			k.cache.subjects.InvalidateAll()
		}
		return err
	}
	return forEach(ctx, k.cache.subjects.Values(), func(ctx context.Context, s cachedSubject) error {
		mustDrop := !slices.ContainsFunc(s, func(key *Key) bool { return !key.isIdle.Load() })
		for i := 0; i < len(s) && !mustDrop; i++ {
			_, err := k.readKey(ctx, s[i].ID)
			if mustDrop = errors.As(err, new(*MissingKeyError)); err != nil && !mustDrop {
				return err
			}
			s[i].isIdle.Store(true)
		}
		if mustDrop {
			k.cache.subjects.Invalidate(s[0].ID.Subject)
		}
		return nil
	})
}

// remember caches a key unless it is erased, and reports whether it did. It reads the subject's
// status after it has cached the key. If an erasure runs concurrently, either that read sees the
// erasure, or the erasure's call to Forget drops the key.
func (k *Keys) remember(key *Key) (bool, error) {
	k.cache.add(key)
	live, err := k.unlessErased(key)
	if live == nil {
		k.Forget(key.ID.Subject)
	}
	return live != nil, err
}

// unlessErased returns key, or nil if it is nil or erased, or must be read again because a loss was
// recorded. It reads the subject's status only once per erasure revision.
func (k *Keys) unlessErased(key *Key) (*Key, error) {
	state := k.ledger.Erasure() // before the status, which may then only be newer
	if key == nil || key.losses != state.Losses {
		return nil, nil
	}
	revision := state.Revision
	if revision > 0 && key.liveAt.Load() == revision {
		return key, nil
	}
	if status, err := k.status(key.ID.Subject); err != nil || status.IsErased(key.ID) {
		return nil, err
	}
	key.liveAt.Store(revision)
	return key, nil
}

// Forget drops a subject's keys from the cache. A node calls it after it has applied a change of the
// subject's status.
func (k *Keys) Forget(id erasure.SubjectID) {
	k.cache.subjects.Invalidate(id)
	k.postponed.Delete(id)
}

// ForgetAll empties the cache. A node calls it after it has installed a snapshot, which skips the
// individual changes.
func (k *Keys) ForgetAll() {
	k.cache.subjects.InvalidateAll()
	k.postponed.Clear()
}

// Close empties the cache. k may be nil.
func (k *Keys) Close() {
	if k != nil {
		k.ForgetAll()
	}
}

// Cached returns the number of subjects whose keys are cached.
func (k *Keys) Cached() int { return k.cache.subjects.EstimatedSize() }

func (k *Keys) status(id erasure.SubjectID) (erasure.Status, error) {
	if !k.ledger.Erasure().HasStatuses() {
		return erasure.Status{}, nil
	}
	return k.statuses.SubjectStatus(id)
}
