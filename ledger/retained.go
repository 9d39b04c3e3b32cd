package ledger

import (
	"hash/maphash"
	"math"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/hashindex"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sstable"
)

// retainedKeyBytes is the memory of a key in a retainedSet, including its share of the index.
const retainedKeyBytes = sstable.RetainedKeyBytes + 32

// A retainedSet holds the retained idempotency keys of one memtable's writes. It is safe for
// concurrent use. A sealed memtable's set is immutable, so its fields can be read without the lock.
type retainedSet struct {
	expected int // number of keys to allocate for

	mu       sync.Mutex
	seed     maphash.Seed    // prevents clients from choosing colliding keys
	byDigest hashindex.Index // indexes into keys
	keys     []sstable.RetainedKey
}

// add retains the key of a write. It replaces an earlier use of the key, which must have expired.
func (s *retainedSet) add(w *manifest.KeyedWrite, retention time.Duration) {
	k := sstable.RetainedKey{Key: sstable.DigestKey(w.Key), Request: sstable.Digest(w.Request[:]), FirstSeq: w.FirstSeq,
		Count: uint32(w.Count), Time: w.Time, Expires: w.Time + min(retention.Microseconds(), math.MaxInt64-w.Time)}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.keys == nil {
		s.seed, s.keys = maphash.MakeSeed(), make([]sstable.RetainedKey, 0, s.expected+s.expected/16)
		s.byDigest.Reserve(s.expected)
	}
	if i, reused := s.indexOf(&k.Key); reused {
		s.keys[i] = k
		return
	}
	s.byDigest.Add(maphash.Bytes(s.seed, k.Key[:]), uint32(len(s.keys)))
	s.keys = append(s.keys, k)
}

func (s *retainedSet) indexOf(d *sstable.Digest) (i uint32, ok bool) {
	if len(s.keys) == 0 {
		return 0, false
	}
	return s.byDigest.Find(maphash.Bytes(s.seed, d[:]), func(i uint32) bool { return s.keys[i].Key == *d })
}

// find returns the key with this digest if it expires after now, or nil.
func (s *retainedSet) find(d *sstable.Digest, now int64) *sstable.RetainedKey {
	s.mu.Lock()
	defer s.mu.Unlock()
	if i, ok := s.indexOf(d); ok && s.keys[i].Expires > now {
		return new(s.keys[i])
	}
	return nil
}

func (s *retainedSet) count() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.keys)
}

// findRetainedInMemory returns the key with this digest if a memtable has it and it expires after
// now. It may skip the memtables that end before the seq from.
func (v *view) findRetainedInMemory(d *sstable.Digest, now int64, from uint64) *sstable.RetainedKey {
	k := v.retained.find(d, now)
	for i := 0; k == nil && i < len(v.sealed) && v.sealed[i].last >= from; i++ {
		k = v.sealed[i].retained.find(d, now)
	}
	return k
}

// findRetainedInTables is like findRetainedInMemory, for the segments.
func (v *view) findRetainedInTables(d *sstable.Digest, now int64, from uint64) (*sstable.RetainedKey, error) {
	for i := len(v.tables) - 1; i >= 0 && v.tables[i].last >= from; i-- {
		if k, err := v.tables[i].FindRetainedKey(d, now); k != nil || err != nil {
			return k, v.tables[i].wrapError(err)
		}
	}
	return nil, nil
}

// leafAt returns the leaf hash of a published entry. It does not need the object store.
func (v *view) leafAt(seq uint64) (merkle.Hash, error) {
	var leaf [1]merkle.Hash
	err := v.readLeaves(seq, leaf[:])
	return leaf[0], err
}

// retainedUsage returns the number of retained keys in the memtables and in the segments that have
// an unexpired key at now, and the memory that lookups of those keys use.
func (v *view) retainedUsage(now int64) (keys, bytes int) {
	keys = v.retained.count()
	for _, s := range v.sealed {
		keys += s.retained.count()
	}
	bytes = keys * retainedKeyBytes
	for _, t := range v.tables {
		if n, expires := t.RetainedKeys(); expires > now {
			keys += int(n)
		}
		bytes += t.RetainedIndexBytes()
	}
	return keys, bytes
}
