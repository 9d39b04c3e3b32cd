package sstable

import (
	"bytes"
	"errors"

	"github.com/scribe-ledger/scribe/internal/base/tally"
	"github.com/scribe-ledger/scribe/vfs"
)

// BlockInfo describes a data block, for diagnostic tools.
type BlockInfo struct {
	Offset       uint64
	StoredBytes  uint64 // including the header
	RawBytes     uint64 // uncompressed size; 0 if the block is unreadable
	FirstOrdinal uint64
	Entries      uint64
	FirstKey     []byte // nil if the block is unreadable
	Damage       *vfs.CorruptError
}

// Blocks calls visit for each data block in order, including corrupt ones. It returns an error if
// the index is corrupt, or if visit or the source fails.
func (t *Table) Blocks(visit func(*BlockInfo) error) error {
	for n := range t.top.parts {
		p, err := t.getPartition(n, false)
		if err != nil {
			return err
		}
		for i := range p.count {
			info, err := t.describeBlock(blockRef{p, i})
			if err != nil {
				return err
			}
			if err := visit(info); err != nil {
				return err
			}
		}
	}
	return nil
}

// BlockOf describes the data block that holds an ordinal.
func (t *Table) BlockOf(ordinal uint64) (*BlockInfo, error) {
	if err := t.checkOrdinal(ordinal); err != nil {
		return nil, err
	}
	at, err := t.blockOfOrdinal(ordinal, false)
	if err != nil {
		return nil, err
	}
	return t.describeBlock(at)
}

func (t *Table) describeBlock(at blockRef) (*BlockInfo, error) {
	h := at.handle()
	first, end := at.p.ordinalRange(at.i)
	info := &BlockInfo{Offset: h.Offset, StoredBytes: h.Length, FirstOrdinal: first, Entries: end - first}
	b, err := t.getBlock(at, false)
	if errors.As(err, &info.Damage) {
		return info, nil
	}
	if err != nil {
		return nil, err
	}
	var e Entry
	var keys keyArena
	if err := t.fillEntry(&e, b, 0, true, &keys, &tally.Tally{}); err != nil {
		return nil, err
	}
	info.RawBytes, info.FirstKey = uint64(len(b.data)), bytes.Clone(e.Key)
	return info, nil
}
