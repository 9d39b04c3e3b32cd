package manifest

import (
	"encoding/binary"
	"errors"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/merkle"
)

// IdempotencyWindowSize is how many writes with an idempotency key are remembered. It is part of the replicated state: all replicas
// forget the same key at the same entry.
const IdempotencyWindowSize = 100_000

// KeyedWrite is one successful write under an idempotency key. It never changes, so that a snapshot of the window is a
// copy of pointers.
type KeyedWrite struct {
	Key      string
	Request  merkle.Hash
	FirstSeq uint64
	Count    uint64
	Time     int64
	Leaf     merkle.Hash
}

// IdempotencyWindow has the last successful writes under idempotency keys. It is for one goroutine.
type IdempotencyWindow struct {
	size  int // how many are remembered; the same on all replicas
	byKey map[string]*KeyedWrite
	order []*KeyedWrite // oldest first
}

func newWindow(size int) *IdempotencyWindow {
	return &IdempotencyWindow{size: size, byKey: make(map[string]*KeyedWrite)}
}

// Find returns the write under a key; nil for none.
func (w *IdempotencyWindow) Find(key string) *KeyedWrite { return w.byKey[key] }

// Match returns what is remembered of a request. key has the principal in it, and sent is the key as the client has sent it: the request
// may be the retry of one from before the ledger was protected, which had no principal.
func (w *IdempotencyWindow) Match(key, sent string, request merkle.Hash) *KeyedWrite {
	if r := w.Find(key); r != nil {
		return r
	}
	if r := w.Find(sent); r != nil && r.Request == request {
		return r
	}
	return nil
}

// Add remembers a write. A full window forgets its oldest one.
func (w *IdempotencyWindow) Add(r *KeyedWrite) {
	w.byKey[r.Key] = r
	w.order = append(w.order, r)
	if len(w.order) > w.size {
		delete(w.byKey, w.order[0].Key)
		w.order[0] = nil
		w.order = w.order[1:]
	}
}

// Snapshot returns the window as it is now.
func (w *IdempotencyWindow) Snapshot() []*KeyedWrite {
	return append([]*KeyedWrite(nil), w.order...)
}

// EncodeKeyedWrites writes a snapshot: per write, key length u8 · key · request hash 32 · first seq u64 · count u64 · time u64
// · leaf hash 32, big-endian, oldest first.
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

// DecodeKeyedWrites restores what Encode wrote.
func DecodeKeyedWrites(b []byte, size int) (*IdempotencyWindow, error) {
	w := newWindow(size)
	d := wire.NewDecoder(b)
	for d.Left() > 0 {
		r := &KeyedWrite{Key: string(d.Take(uint64(d.U8())))}
		d.Copy(r.Request[:])
		r.FirstSeq, r.Count, r.Time = d.BE64(), d.BE64(), int64(d.BE64())
		d.Copy(r.Leaf[:])
		if d.Failed() || r.Key == "" || w.byKey[r.Key] != nil ||
			len(w.order) == size {
			return nil, errors.New("ledger: malformed idempotency window")
		}
		w.Add(r)
	}
	return w, nil
}

// CountKeyedWrites is how many writes an encoded idempotency window remembers. It decodes all of it.
func CountKeyedWrites(encoded []byte) (int, error) {
	m, err := DecodeKeyedWrites(encoded, IdempotencyWindowSize)
	if err != nil {
		return 0, err
	}
	return len(m.order), nil
}
