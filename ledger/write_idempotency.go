package ledger

import (
	"hash/maphash"
	"iter"
	"math"
	"sort"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/hashindex"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sstable"
)

// The ledger remembers the idempotency key of a successful write in two places. The window holds
// the most recent keys, whatever their age. If the command has a retention, the key is also
// retained with the write's entries, in the memtable and then in the segment, until it expires.
// Expiry is measured in command timestamps, so all replicas agree on it.

// A keyMatch identifies the earlier writes that make a command a retry or a conflict.
type keyMatch struct {
	key     string
	request *merkle.Hash
	// sameRequestOnly is set for the unscoped form of a principal's key. The command may be a retry
	// of a request that was made before the ledger was protected, and so had no principal.
	sameRequestOnly bool
	isClaim         bool
}

// keyMatchesOf yields the keyMatch values of a command in order of precedence.
func keyMatchesOf(w *Command) iter.Seq[keyMatch] {
	return func(yield func(keyMatch) bool) {
		both := func(m keyMatch, sent string) bool {
			return yield(m) && (sent == m.key || yield(keyMatch{sent, m.request, true, m.isClaim}))
		}
		if w.IdempotencyKey != "" && !both(keyMatch{key: w.IdempotencyKey, request: &w.RequestHash}, w.SentKey()) {
			return
		}
		for _, c := range w.Claims {
			sent := c.Key
			if w.IsExtended() { // the claims of KindReconciled match only as they are
				sent = command.SentKey(w.Principal, c.Key)
			}
			if !both(keyMatch{key: c.Key, request: &c.Request, isClaim: true}, sent) {
				return
			}
		}
	}
}

// A keyUse is an earlier write that matches a command.
type keyUse struct {
	receipt Receipt      // without the leaf hash
	leaf    *merkle.Hash // valid once the write is published; nil if the write is not in the window
	isRetry bool         // the command has the write's request hash
}

// checkKeys searches the segments for the idempotency keys of w, and returns the value for
// Lookups.KeysUnusedBelow. It reads everything that applying w will read from those segments.
func (l *Ledger) checkKeys(w *Command) (unusedBelow uint64, err error) {
	if w.IdempotencyKey == "" && len(w.Claims) == 0 {
		return 0, nil
	}
	now := l.lastTime.Load() // w is applied at this time or later
	v, err := l.acquire()
	if err != nil {
		return 0, err
	}
	defer v.release()
	for m := range keyMatchesOf(w) {
		d := sstable.DigestKey(m.key)
		k, err := v.findRetainedInTables(&d, now, 0)
		if k != nil {
			_, err = v.leafAt(k.FirstSeq)
		}
		if k != nil || err != nil {
			l.corruption.report(err)
			return 0, err
		}
	}
	if w.HasFinalRejections() {
		d := rejectionDigest(w.IdempotencyKey)
		if k, err := v.findRetainedInTables(&d, now, 0); k != nil || err != nil {
			l.corruption.report(err)
			return 0, err
		}
	}
	return v.state.TreeSize, nil
}

// findKeyUse returns the first earlier write that matches w at the time now, or nil.
func (a *applier) findKeyUse(w *Command, unusedBelow uint64, now int64) (*keyUse, error) {
	for m := range keyMatchesOf(w) {
		use, err := a.findKey(&m, unusedBelow, now)
		if err != nil {
			return nil, err
		}
		if use != nil && (use.isRetry || !m.sameRequestOnly) {
			use.isRetry = use.isRetry && !m.isClaim
			return use, nil
		}
	}
	return nil, nil
}

// findKey returns the remembered write with the key of m, or nil.
func (a *applier) findKey(m *keyMatch, unusedBelow uint64, now int64) (*keyUse, error) {
	if r := a.window.Find(m.key); r != nil {
		return &keyUse{Receipt{FirstSeq: r.FirstSeq, Count: r.Count, Time: r.Time}, &r.Leaf, r.Request == *m.request}, nil
	}
	d := sstable.DigestKey(m.key)
	k, err := a.findRetained(&d, unusedBelow, now)
	if k == nil {
		return nil, err
	}
	return &keyUse{receiptOf(k), nil, k.Request == sstable.Digest(m.request[:])}, nil
}

// findRetained returns the newest retained key with the digest d, or nil.
func (a *applier) findRetained(d *sstable.Digest, unusedBelow uint64, now int64) (*sstable.RetainedKey, error) {
	if unusedBelow > a.next {
		unusedBelow = 0 // lookups cannot cover entries that were never committed
	}
	v := a.l.peekView()
	if k := v.findRetainedInMemory(d, now, unusedBelow); k != nil || v.state.TreeSize <= unusedBelow {
		return k, nil
	}
	v, err := a.l.acquire() // its segments include those of the earlier view
	if err != nil {
		return nil, err
	}
	defer v.release()
	a.l.mayWait.Store(true)
	return v.findRetainedInTables(d, now, unusedBelow)
}

func receiptOf(k *sstable.RetainedKey) Receipt {
	return Receipt{FirstSeq: k.FirstSeq, Count: uint64(k.Count), Time: k.Time}
}

// rememberKey records the idempotency key of a write whose entries are pending.
func (a *applier) rememberKey(w *Command, r *manifest.KeyedWrite) {
	a.receipts = append(a.receipts, missingLeaf{r.FirstSeq, &r.Leaf})
	a.window.Add(r)
	if w.Retention > 0 {
		a.retain(sstable.RetainedKey{Key: sstable.DigestKey(r.Key), Request: sstable.Digest(r.Request[:]), FirstSeq: r.FirstSeq,
			Count: uint32(r.Count), Time: r.Time, Expires: expiryOf(r.Time, w.Retention)})
	}
}

// retain adds k to the active memtable.
func (a *applier) retain(k sstable.RetainedKey) {
	a.l.peekView().retained.add(k)
	a.active.AddBytes(retainedKeyBytes)
}

func expiryOf(micros int64, retention time.Duration) int64 {
	return micros + min(retention.Microseconds(), math.MaxInt64-micros)
}

// An Outcome describes a successful write with an idempotency key.
type Outcome struct {
	Receipt
	Request sstable.Digest // the start of its request hash
}

// FindOutcome returns the successful write that used an idempotency key, or nil if the ledger
// does not remember one. The key must be an OwnedKey if the write had a principal. FindOutcome does
// not need the object store. It returns a *vfs.CorruptError or a *ColdError if a segment's keys are
// unreadable, and ErrClosed or ErrRebuilding.
func (l *Ledger) FindOutcome(key string) (*Outcome, error) {
	size, now := l.published.Load(), l.lastTime.Load() // load the size before the view; see findVersion
	v, err := l.acquire()
	if err != nil {
		return nil, err
	}
	defer v.release()
	if w := l.Idempotency().FindShared(key); w != nil && w.FirstSeq < size {
		return &Outcome{Receipt{FirstSeq: w.FirstSeq, Count: w.Count, Time: w.Time, LeafHash: w.Leaf}, sstable.Digest(w.Request[:])}, nil
	}
	o, err := v.findOutcome(sstable.DigestKey(key), now, size)
	l.corruption.report(err)
	return o, err
}

// findOutcome returns the write among the first size entries that retains a key at now, or nil.
func (v *view) findOutcome(d sstable.Digest, now int64, size uint64) (*Outcome, error) {
	k, err := v.findRetained(d, now)
	if k == nil || k.FirstSeq >= size {
		return nil, err
	}
	o := &Outcome{receiptOf(k), k.Request}
	if o.LeafHash, err = v.leafAt(k.FirstSeq); err != nil {
		return nil, err
	}
	return o, nil
}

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

// add retains k. It replaces an earlier record of the key, which must have expired or count rejections.
func (s *retainedSet) add(k sstable.RetainedKey) {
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

// findRetained returns the newest key with this digest that expires after now, or nil.
func (v *view) findRetained(d sstable.Digest, now int64) (*sstable.RetainedKey, error) {
	if k := v.findRetainedInMemory(&d, now, 0); k != nil {
		return k, nil
	}
	return v.findRetainedInTables(&d, now, 0)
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
	oldest := v.firstRetaining(now)
	for i := len(v.tables) - 1; i >= oldest && v.tables[i].last >= from; i-- {
		if k, err := v.tables[i].FindRetainedKey(d, now); k != nil || err != nil {
			return k, v.tables[i].wrapError(err)
		}
	}
	return nil, nil
}

// firstRetaining returns the position of the oldest segment with a key that expires after now, or the
// number of segments.
func (v *view) firstRetaining(now int64) int {
	expiries := v.expiries.Load() // for each segment, the latest expiry in it or before it
	if expiries == nil {
		expiries = new(make([]int64, len(v.tables)))
		var latest int64
		for i, t := range v.tables {
			_, expires := t.RetainedKeys()
			latest = max(latest, expires)
			(*expiries)[i] = latest
		}
		v.expiries.Store(expiries)
	}
	return sort.Search(len(*expiries), func(i int) bool { return (*expiries)[i] > now })
}

// leafAt returns the leaf hash of a published entry. It needs the object store only for a segment
// with a thin tail, which retains no key.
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
