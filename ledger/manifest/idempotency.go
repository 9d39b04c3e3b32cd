package manifest

import (
	"encoding/binary"
	"errors"
	"hash/maphash"
	"sync"

	"github.com/scribe-ledger/scribe/internal/base/hashindex"
	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/merkle"
)

// IdempotencyWindowSize is the number of writes with an idempotency key that are remembered. It is
// part of the replicated state, because all replicas must expire a key at the same entry.
const IdempotencyWindowSize = 100_000

// A KeyedWrite is a successful write with an idempotency key. It is immutable once its entries are
// published and Leaf is set, so a snapshot of the window only copies pointers.
type KeyedWrite struct {
	Key      string
	Request  merkle.Hash
	FirstSeq uint64
	Count    uint64
	Time     int64
	Leaf     merkle.Hash
}

// An IdempotencyWindow holds the most recent successful writes with idempotency keys. Its owner
// calls all methods from one goroutine, except that any goroutine may call Since, FindShared
// and NextEviction.
type IdempotencyWindow struct {
	size  int // capacity; the same on all replicas
	seed  maphash.Seed
	byKey hashindex.Index // numbers the writes as they are added, modulo 2^32
	first uint32          // number of order[0]
	mu    sync.Mutex      // held to change the fields, and by other goroutines to read them
	order []*KeyedWrite   // oldest first
}

func newWindow(size int) *IdempotencyWindow {
	return &IdempotencyWindow{size: size, seed: maphash.MakeSeed()}
}

// Find returns the write with this idempotency key, or nil.
func (w *IdempotencyWindow) Find(key string) *KeyedWrite {
	if n, ok := w.byKey.Find(maphash.String(w.seed, key), func(n uint32) bool { return w.order[n-w.first].Key == key }); ok {
		return w.order[n-w.first]
	}
	return nil
}

// FindShared is like Find, for other goroutines. The write's Leaf is valid only once its entries
// are visible to readers.
func (w *IdempotencyWindow) FindShared(key string) *KeyedWrite {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.Find(key)
}

// Add adds a write whose key is not in the window, evicting the oldest if the window is full.
func (w *IdempotencyWindow) Add(r *KeyedWrite) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.byKey.Add(maphash.String(w.seed, r.Key), w.first+uint32(len(w.order)))
	w.order = append(w.order, r)
	if len(w.order) > w.size {
		w.byKey.Remove(maphash.String(w.seed, w.order[0].Key), w.first)
		w.first++
		w.order[0] = nil
		w.order = w.order[1:]
	}
}

// NextEviction returns the oldest write of a full window. If it returns nil, the window has never
// evicted a write. The write's Leaf is valid as for FindShared.
func (w *IdempotencyWindow) NextEviction() *KeyedWrite {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.order) < w.size {
		return nil
	}
	return w.order[0]
}

// Snapshot returns the current writes, oldest first.
func (w *IdempotencyWindow) Snapshot() []*KeyedWrite {
	return append([]*KeyedWrite(nil), w.order...)
}

// Since returns copies of the writes that start at or after seq, oldest first and without their
// leaf hashes. The result named complete is the seq from which the list is complete. It is greater
// than seq if the window may have evicted a write that starts at or after seq.
func (w *IdempotencyWindow) Since(seq uint64) (writes []*KeyedWrite, complete uint64) {
	w.mu.Lock()
	order := w.Snapshot()
	w.mu.Unlock()
	complete = seq
	if len(order) == w.size {
		complete = max(seq, order[0].FirstSeq)
	}
	for _, r := range order {
		if r.FirstSeq >= seq {
			writes = append(writes, &KeyedWrite{Key: r.Key, Request: r.Request, FirstSeq: r.FirstSeq, Count: r.Count, Time: r.Time})
		}
	}
	return writes, complete
}

// EncodeKeyedWrites encodes a snapshot, big-endian and oldest first. Each write is: key length u8 ·
// key · request hash 32 · first seq u64 · count u64 · time u64 · leaf hash 32.
func EncodeKeyedWrites(order []*KeyedWrite) []byte {
	size := 0
	for _, r := range order {
		size += 1 + len(r.Key) + 2*merkle.HashSize + 3*8
	}
	b := make([]byte, 0, size)
	for _, r := range order {
		b = append(b, byte(len(r.Key)))
		b = append(b, r.Key...)
		b = append(b, r.Request[:]...)
		b = binary.BigEndian.AppendUint64(b, r.FirstSeq)
		b = binary.BigEndian.AppendUint64(b, r.Count)
		b = binary.BigEndian.AppendUint64(b, uint64(r.Time))
		b = append(b, r.Leaf[:]...)
	}
	return b
}

var errMalformedWindow = errors.New("ledger: malformed idempotency window")

// DecodeKeyedList decodes the output of EncodeKeyedWrites, without checking that the keys are
// distinct.
func DecodeKeyedList(b []byte) (writes []*KeyedWrite, err error) {
	d := wire.NewDecoder(b)
	for d.Left() > 0 {
		r := &KeyedWrite{Key: string(d.Take(uint64(d.U8())))}
		d.Copy(r.Request[:])
		r.FirstSeq, r.Count, r.Time = d.BE64(), d.BE64(), int64(d.BE64())
		d.Copy(r.Leaf[:])
		if d.Failed() || r.Key == "" || len(writes) == IdempotencyWindowSize {
			return nil, errMalformedWindow
		}
		writes = append(writes, r)
	}
	return writes, nil
}

// DecodeKeyedWrites decodes the output of EncodeKeyedWrites into a window of the given capacity.
func DecodeKeyedWrites(b []byte, size int) (*IdempotencyWindow, error) {
	writes, err := DecodeKeyedList(b)
	if err != nil || len(writes) > size {
		return nil, errMalformedWindow
	}
	w := newWindow(size)
	for _, r := range writes {
		if w.Find(r.Key) != nil {
			return nil, errMalformedWindow
		}
		w.Add(r)
	}
	return w, nil
}

// CountKeyedWrites decodes an idempotency window and returns the number of writes in it.
func CountKeyedWrites(encoded []byte) (int, error) {
	m, err := DecodeKeyedWrites(encoded, IdempotencyWindowSize)
	if err != nil {
		return 0, err
	}
	return len(m.order), nil
}

// ParseKeyedWrites decodes the output of EncodeKeyedWrites into a list.
func ParseKeyedWrites(encoded []byte) ([]*KeyedWrite, error) {
	w, err := DecodeKeyedWrites(encoded, IdempotencyWindowSize)
	if err != nil {
		return nil, err
	}
	return w.order, nil
}
