package sstable

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"sort"
	"strings"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/tlog"
)

// Two sections list the keys that have an encrypted version, so that a put of another key skips the
// lookup of its subject, which could need the object store.
const (
	sectionEncryptedBlocks = 10 // per partition with such keys: the low u32 of their hashes, ascending
	sectionEncryptedIndex  = 11 // per block: its partition u32 and its handle

	encryptedRefBytes = 4 + 12
)

func isEncrypted(e *Entry) bool { return strings.HasPrefix(e.ContentType, tlog.EncryptedPrefix) }

// An encryptedBuilder keeps the blocks in the spill until the meta tail is written.
type encryptedBuilder struct {
	hashes     []uint32 // of the current partition
	current    uint32
	partitions []uint32 // that have a block
}

func (b *encryptedBuilder) add(e *Entry) {
	if !isEncrypted(e) {
		return
	}
	if hash, n := uint32(HashKey(e.Key)), len(b.hashes); n == 0 || b.hashes[n-1] != hash {
		b.hashes = append(b.hashes, hash)
	}
}

func (b *encryptedBuilder) closePartition(to *spill) error {
	b.current++
	if len(b.hashes) == 0 {
		return nil
	}
	slices.Sort(b.hashes)
	block := make([]byte, 0, 4*len(b.hashes))
	for _, hash := range b.hashes {
		block = binary.LittleEndian.AppendUint32(block, hash)
	}
	b.hashes, b.partitions = b.hashes[:0], append(b.partitions, b.current-1)
	return to.addPart(partEncrypted, block)
}

func (b *encryptedBuilder) writeSections(from *spill, out *segfile.Writer) error {
	var index []byte
	section := out.Offset()
	appendPart := func(_ partKind, block []byte) error {
		h, err := out.AppendRaw(block)
		h.Offset -= section
		index = appendHandle(binary.LittleEndian.AppendUint32(index, b.partitions[len(index)/encryptedRefBytes]), h)
		return err
	}
	if len(b.partitions) > 0 {
		if err := out.AddBlockSection(sectionEncryptedBlocks, func() error { return from.readParts(partEncrypted, appendPart) }); err != nil {
			return err
		}
	}
	return out.AddSection(sectionEncryptedIndex, index)
}

// encryptedIndex locates the blocks by partition. It is nil if the segment has no such sections.
type encryptedIndex map[int]segfile.Handle

// getEncryptedIndex reads the index on first use.
func (t *Table) getEncryptedIndex() (encryptedIndex, error) {
	if index := t.shared().encrypted.Load(); index != nil {
		return *index, nil
	}
	at, ok := t.file.SectionAt(sectionEncryptedIndex)
	if !ok {
		return nil, nil
	}
	if at.Length%encryptedRefBytes != 0 || at.Length > uint64(len(t.top.parts))*encryptedRefBytes {
		return nil, t.corruptError(at.Offset, fmt.Errorf("index of the encrypted keys has an invalid length of %d bytes", at.Length))
	}
	b, err := t.file.Section(sectionEncryptedIndex)
	if err != nil {
		return nil, err
	}
	blocks, _ := t.file.SectionAt(sectionEncryptedBlocks)
	index, d := encryptedIndex{}, wire.NewDecoder(b)
	for range len(b) / encryptedRefBytes {
		partition := int(d.LE32())
		index[partition] = decodeHandle(&d, blocks.Offset)
	}
	t.shared().encrypted.Store(&index)
	return index, nil
}

// encryptedKeys is the block of one partition.
type encryptedKeys struct {
	hashes    []byte
	isUnknown bool // the segment has no such sections
}

func (k encryptedKeys) mayContain(hash uint64) bool {
	at := func(i int) uint32 { return binary.LittleEndian.Uint32(k.hashes[4*i:]) }
	n := len(k.hashes) / 4
	i := sort.Search(n, func(i int) bool { return at(i) >= uint32(hash) })
	return k.isUnknown || (i < n && at(i) == uint32(hash))
}

func (t *Table) getEncryptedKeys(partition int) (encryptedKeys, error) {
	index, err := t.getEncryptedIndex()
	h, hasAny := index[partition]
	if !hasAny {
		return encryptedKeys{isUnknown: index == nil}, err
	}
	hashes, err := t.getSectionTile(sectionEncryptedBlocks, h)
	return encryptedKeys{hashes: hashes}, err
}

// MayHaveEncrypted reports whether the segment may have an encrypted version of key, whose HashKey
// is hash. It reads only the meta tail, and has no false negatives.
func (t *Table) MayHaveEncrypted(key []byte, hash uint64) (bool, error) {
	if index, err := t.getEncryptedIndex(); err != nil || t.props.keys == 0 || (index != nil && len(index) == 0) {
		return false, err
	}
	for n, last := t.top.search(key, math.MaxUint64), t.top.search(key, 0); n <= last; n++ {
		p, err := t.getPartition(n, true)
		if err != nil {
			return false, err
		}
		if !p.filter.mayContain(hash) {
			continue
		}
		if keys, err := t.getEncryptedKeys(n); err != nil || keys.mayContain(hash) {
			return err == nil, err
		}
	}
	return false, nil
}
