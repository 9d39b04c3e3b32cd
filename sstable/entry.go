package sstable

import (
	"crypto/sha256"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// An Entry is a ledger entry with its value.
//
// ValueHash may be zero in an entry read from a segment, because the hashes of small values are not
// stored; Sum always returns it. Value is nil for keys-only reads, but ValueSize is still set.
type Entry struct {
	tlog.Record
	Value []byte
	Leaf  merkle.Hash // leaf hash, in both the ledger tree and the segment tree
	Batch Batch
}

// Sum returns the SHA-256 of the value. If ValueHash is not set, Sum computes it from Value, which
// must be present.
func (e *Entry) Sum() merkle.Hash {
	if e.ValueHash == (merkle.Hash{}) {
		e.ValueHash = sha256.Sum256(e.Value)
	}
	return e.ValueHash
}
