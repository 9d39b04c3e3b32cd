package subject

import (
	"slices"
	"time"

	"github.com/maypok86/otter/v2"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
)

const (
	// cacheBytes limits the heap of the cached keys. It holds about 90,000 subjects.
	cacheBytes = 24 << 20
	// cacheTTL limits how long a key stays in use after the store has lost it, and how long an erased
	// key stays in the memory of a member that is cut off.
	cacheTTL = 5 * time.Minute

	subjectOverhead = 160 // of the cache's node and table, and of a cachedSubject
	keyOverhead     = 96
)

// A cachedSubject is immutable.
type cachedSubject struct {
	keys     []*Key // nearly always one
	writable *Key   // one of keys that a barrier has cleared for writes, or nil
}

// A cache holds the keys of recently used subjects. It may hold erased keys, so its users must check
// the subject's status.
type cache struct {
	subjects *otter.Cache[erasure.SubjectID, cachedSubject]
}

func newCache() *cache {
	return &cache{otter.Must(&otter.Options[erasure.SubjectID, cachedSubject]{
		MaximumWeight: cacheBytes,
		Weigher: func(_ erasure.SubjectID, s cachedSubject) uint32 {
			return uint32(subjectOverhead + len(s.keys)*(keyOverhead+len(s.keys[0].Name)))
		},
		ExpiryCalculator: otter.ExpiryCreating[erasure.SubjectID, cachedSubject](cacheTTL),
	})}
}

// key returns a cached key, or nil.
func (c *cache) key(id erasure.KeyID) *Key {
	s, _ := c.subjects.GetIfPresent(id.Subject)
	for _, k := range s.keys {
		if k.ID == id {
			return k
		}
	}
	return nil
}

// writable returns the key for a subject's writes, or nil.
func (c *cache) writable(id erasure.SubjectID) *Key {
	s, _ := c.subjects.GetIfPresent(id)
	return s.writable
}

func (c *cache) add(k *Key, isWritable bool) {
	c.subjects.Compute(k.ID.Subject, func(s cachedSubject, _ bool) (cachedSubject, otter.ComputeOp) {
		s.keys = append(slices.DeleteFunc(slices.Clone(s.keys), func(old *Key) bool { return old.ID == k.ID }), k)
		if isWritable {
			s.writable = k
		}
		return s, otter.WriteOp
	})
}

// remember caches a key unless it is erased, and reports whether it did. It reads the subject's
// status after it has cached the key. If an erasure runs concurrently, either that read sees the
// erasure, or the erasure's call to Forget drops the key.
func (k *Keys) remember(key *Key, isWritable bool) (bool, error) {
	k.cache.add(key, isWritable)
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
func (k *Keys) Forget(id erasure.SubjectID) { k.cache.subjects.Invalidate(id) }

// ForgetAll empties the cache. A node calls it after it has installed a snapshot, which skips the
// individual changes.
func (k *Keys) ForgetAll() { k.cache.subjects.InvalidateAll() }

// Close empties the cache and stops its goroutine. k may be nil.
func (k *Keys) Close() {
	if k != nil {
		k.ForgetAll()
		k.cache.subjects.StopAllGoroutines()
	}
}

// Cached returns the number of subjects whose keys are cached.
func (k *Keys) Cached() int { return k.cache.subjects.EstimatedSize() }

func (k *Keys) status(id erasure.SubjectID) (erasure.Status, error) {
	if !k.ledger.Erasure().HasStatuses() {
		return erasure.Status{}, nil
	}
	return k.ledger.SubjectStatus(id)
}
