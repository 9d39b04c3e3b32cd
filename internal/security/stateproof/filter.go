package stateproof

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"strings"

	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

const (
	// FilterPrincipal is the principal of filter records. It is not a valid name for an access key.
	FilterPrincipal = system.FilterPrincipal
	// FilterPrefix starts the key of every filter record.
	FilterPrefix = "scribe-filter/"

	// BlockBytes is the size of a block of a key filter.
	BlockBytes      = 64
	entriesPerBlock = 32
	bitsPerKey      = 8
)

// A Block is one leaf of a key filter.
type Block [BlockBytes]byte

// FilterBlocks returns the number of blocks in the filter of a segment with that many entries.
func FilterBlocks(entries uint64) uint64 { return (entries + entriesPerBlock - 1) / entriesPerBlock }

// A KeyDigest selects a key's block and bits in every filter.
type KeyDigest [4 + bitsPerKey]byte

// DigestOf returns the digest of a key.
func DigestOf(key []byte) KeyDigest {
	var buf [128]byte // most keys fit, which avoids an allocation
	sum := sha256.Sum256(append(append(buf[:0], 2), key...))
	return KeyDigest(sum[:len(KeyDigest{})])
}

// BlockIndex returns the index of the key's block in a filter with that many blocks.
func (d *KeyDigest) BlockIndex(blocks uint64) uint64 {
	return uint64(binary.BigEndian.Uint32(d[:])) % blocks
}

// Add sets the bits of a key. b must be the key's block.
func (b *Block) Add(d *KeyDigest) {
	for i, x := range d[4:] {
		b[8*i+int(x>>3&7)] |= 1 << (x & 7)
	}
}

// Excludes reports whether the key was not added. b must be the key's block.
func (b *Block) Excludes(d *KeyDigest) bool {
	for i, x := range d[4:] {
		if b[8*i+int(x>>3&7)]&(1<<(x&7)) == 0 {
			return true
		}
	}
	return false
}

// A FilterRecord is the ledger's commitment to the key filter of a segment.
type FilterRecord struct {
	Segment tlog.Descriptor
	Root    merkle.Hash
}

// Key returns the key of the delete that records f.
func (f *FilterRecord) Key() string {
	return FilterPrefix + f.Segment.ID() + "/" + f.Segment.Root.String() + "/" + f.Root.String()
}

// ParseFilterRecord returns the commitment that r makes, and reports whether it makes one.
func ParseFilterRecord(r *tlog.Record) (f FilterRecord, ok bool) {
	if r.Op != tlog.OpDelete || r.Principal != FilterPrincipal {
		return f, false
	}
	fields := strings.Split(strings.TrimPrefix(string(r.Key), FilterPrefix), "/")
	if len(fields) != 3 {
		return f, false
	}
	first, last, err := tlog.ParseSegmentID(fields[0])
	f.Segment = tlog.Descriptor{FirstSeq: first, LastSeq: last, Entries: last - first + 1}
	roots, _ := hex.DecodeString(fields[1] + fields[2]) // the comparison below rejects any other spelling
	copy(f.Root[:], roots[copy(f.Segment.Root[:], roots):])
	return f, err == nil && last < r.Seq && f.Key() == string(r.Key)
}
