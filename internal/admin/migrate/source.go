package migrate

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"iter"
	"math/bits"
)

// The limits of a transaction, beyond which it is split. A batch has at most 10,000 operations, which include a record and
// three checks. It has at most 64 MiB, in which keys and values may be encoded as base64.
const (
	maxChanges          = 10_000 - 4
	maxTransactionBytes = 40 << 20
	changeOverhead      = 256 // bytes that a change adds to the batch and the record
)

// errCompacted indicates that the source dropped a revision after it was inspected.
var errCompacted = errors.New("the source was compacted during the import")

// A Source is a store whose history can be read repeatedly. See [NewEtcd] and [NewQLDBExport].
type Source interface {
	// keyPrefix returns the prefix that all keys have.
	keyPrefix() string
	// inspect returns what the source has now.
	inspect(ctx context.Context) (extent, error)
	// transactions yields the transactions from revision from through x.last that change a key.
	// If from is at most x.compacted, it starts with the surviving changes of older transactions.
	transactions(ctx context.Context, x extent, from int64) iter.Seq2[*transaction, error]
	// state describes the live keys at x.compacted or x.last.
	state(ctx context.Context, revision int64) (sourceState, error)
}

// A sourceState describes the live keys of a source.
type sourceState struct {
	stateDigest
	leased      int64 // keys that expire with a lease
	firstLeased string
}

// An extent identifies a source and the revisions that it has.
type extent struct {
	name      string // equal in all runs of a migration
	compacted int64  // if not 0, only the state at this revision remains of the history up to it
	last      int64
	isRemote  bool     // reading the history loads a server
	notes     []string // what cannot be imported
}

// A transaction is an atomic change of the source, or a part of one. It deletes only keys that were
// live before it.
type transaction struct {
	revision int64
	origin
	changes []change
	size    int
}

// origin is the metadata of a transaction that only some sources or transactions have.
type origin struct {
	Time      string `json:"time,omitempty"`
	ID        string `json:"transaction_id,omitempty"`
	BlockTime string `json:"block_time,omitempty"`
	BlockHash string `json:"block_hash,omitempty"`

	GapFrom   int64 `json:"gap_from,omitempty"`  // the first revision that this one replaces
	Part      int   `json:"part,omitempty"`      // counts from 1 if the transaction is split
	Continued bool  `json:"continued,omitempty"` // another part follows
}

// A change is a put or delete of a source key.
type change struct {
	key         string
	value       []byte
	contentType string
	isDelete    bool
	details
}

// details is the source's metadata of a change.
type details struct {
	Version        *int64 `json:"version,omitempty"`
	CreateRevision int64  `json:"create_revision,omitempty"`
	ModRevision    int64  `json:"mod_revision,omitempty"` // only in a gap
	Lease          int64  `json:"lease,omitempty,string"`
	TableID        string `json:"table_id,omitempty"`
	Hash           string `json:"hash,omitempty"`
	Redacted       bool   `json:"redacted,omitempty"`
}

// add appends a change. If the change does not fit into the batch, add first emits the earlier
// changes as a part, and t becomes the next part.
func (t *transaction) add(c change, emit func(*transaction) error) error {
	size := 2*len(c.key) + len(c.value) + changeOverhead
	if len(t.changes) == maxChanges || (len(t.changes) > 0 && t.size+size > maxTransactionBytes) {
		full := *t
		full.Part, full.Continued = max(t.Part, 1), true
		if err := emit(&full); err != nil {
			return err
		}
		t.Part, t.changes, t.size = full.Part+1, nil, 0
	}
	t.changes, t.size = append(t.changes, c), t.size+size
	return nil
}

type digest = [sha256.Size]byte

// hashChange returns the hash of a put or delete. key is the key in the source database, without
// the destination's prefix.
func hashChange(key string, value []byte, isDelete bool) digest {
	h, kind := sha256.New(), byte('p')
	if isDelete {
		kind = 'd'
	}
	h.Write(append(binary.AppendUvarint([]byte{kind}, uint64(len(key))), key...))
	h.Write(value)
	return digest(h.Sum(nil))
}

// hash returns the hash of the transaction's changes, in order.
func (t *transaction) hash() digest {
	h := sha256.New()
	for _, c := range t.changes {
		d := hashChange(c.key, c.value, c.isDelete)
		h.Write(d[:])
	}
	return digest(h.Sum(nil))
}

// A stateDigest is the count of a set of live keys and the sum of their hashes, so it does not
// depend on their order.
type stateDigest struct {
	keys int64
	sum  [4]uint64
}

func (s *stateDigest) add(d digest) {
	s.keys++
	var carry uint64
	for i := range s.sum {
		s.sum[i], carry = bits.Add64(s.sum[i], binary.LittleEndian.Uint64(d[8*i:]), carry)
	}
}

// sequence returns an iterator over the values that produce emits, followed by its error, if any.
// When the consumer stops, emit returns an error, which produce must return.
func sequence[T any](produce func(emit func(*T) error) error) iter.Seq2[*T, error] {
	return func(yield func(*T, error) bool) {
		isStopped := false
		err := produce(func(v *T) error {
			isStopped = !yield(v, nil)
			if isStopped {
				return context.Canceled
			}
			return nil
		})
		if err != nil && !isStopped {
			yield(nil, err)
		}
	}
}

// concat yields the values of each sequence in turn, up to the first error.
func concat[T any](sequences ...iter.Seq2[*T, error]) iter.Seq2[*T, error] {
	return func(yield func(*T, error) bool) {
		for _, s := range sequences {
			for v, err := range s {
				if !yield(v, err) || err != nil {
					return
				}
			}
		}
	}
}
