package sstable

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"github.com/cespare/xxhash/v2"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// Limits on a table's contents, which bound all of a reader's allocations. Package tlog defines the
// limits on a record.
const (
	MaxValueBytes = 64 << 20
	MaxEntries    = 1<<32 - 1 // per segment; ordinals are 32 bits
)

// Section kinds of a segment file.
const (
	sectionIndex       = 1 // top level of the index
	sectionUpper       = 2 // level-8 nodes of the segment tree
	sectionLedgerNodes = 3
	sectionProperties  = 4
)

// Info identifies and describes a segment. The manifest stores it.
type Info struct {
	ID        string // <first_seq>-<last_seq>, 16 hex digits each
	FirstSeq  uint64
	LastSeq   uint64
	Entries   uint64
	Bytes     uint64      // size of the file
	Root      merkle.Hash // RFC 6962 §2.1 root over the leaf hashes in segment order
	MinKey    []byte      // smallest key of a put or delete; nil if there are none
	MaxKey    []byte
	FirstTime int64 // time of entry FirstSeq, in microseconds since the epoch
	LastTime  int64
}

// properties is the metadata section of a segment file:
//
//	first seq u64 · last seq u64 · entries u64 · segment entries u64 · distinct keys u64
//	· first time u64 · last time u64 · data blocks u64 · key bytes u64 · value bytes u64
//	· root 32 · min key length u16, min key · max key length u16, max key
type properties struct {
	Info
	segments uint64 // OpSegment entries
	keys     uint64 // distinct keys of puts and deletes
	// Uncompressed totals, for diagnostics and planning. Verify checks them.
	blocks, keyBytes, valueBytes uint64
}

const propertiesRootAt = 10 * 8

func (p *properties) append(dst []byte) []byte {
	le := binary.LittleEndian
	for _, v := range [...]uint64{p.FirstSeq, p.LastSeq, p.Entries, p.segments, p.keys,
		uint64(p.FirstTime), uint64(p.LastTime), p.blocks, p.keyBytes, p.valueBytes} {
		dst = le.AppendUint64(dst, v)
	}
	dst = append(dst, p.Root[:]...)
	dst = append(le.AppendUint16(dst, uint16(len(p.MinKey))), p.MinKey...)
	return append(le.AppendUint16(dst, uint16(len(p.MaxKey))), p.MaxKey...)
}

// parseProperties decodes the properties section. The caller wraps errors in a *vfs.CorruptError.
func parseProperties(b []byte) (properties, error) {
	var p properties
	d := wire.NewDecoder(b)
	var firstTime, lastTime uint64
	for _, v := range [...]*uint64{&p.FirstSeq, &p.LastSeq, &p.Entries, &p.segments, &p.keys, &firstTime, &lastTime,
		&p.blocks, &p.keyBytes, &p.valueBytes} {
		*v = d.LE64()
	}
	p.FirstTime, p.LastTime = int64(firstTime), int64(lastTime)
	d.Copy(p.Root[:])
	for _, key := range [...]*[]byte{&p.MinKey, &p.MaxKey} {
		if n := d.LE16(); n > 0 {
			*key = bytes.Clone(d.Take(uint64(n)))
		}
	}
	keyed := p.Entries - p.segments // puts and deletes
	switch {
	case d.Failed():
		return p, fmt.Errorf("properties of %d bytes are truncated", len(b))
	case !d.Done():
		return p, fmt.Errorf("%d trailing bytes after the properties", d.Left())
	case p.Entries == 0 || p.Entries > MaxEntries || p.LastSeq-p.FirstSeq != p.Entries-1 || p.LastSeq < p.FirstSeq:
		return p, fmt.Errorf("properties record %d entries, which is invalid for the seqs %d to %d", p.Entries, p.FirstSeq, p.LastSeq)
	case p.segments > p.Entries || p.keys > keyed || (p.keys == 0) != (keyed == 0):
		return p, fmt.Errorf("properties record inconsistent counts: %d entries, %d segment entries and %d keys", p.Entries, p.segments, p.keys)
	case (keyed == 0) != (p.MinKey == nil) || (keyed == 0) != (p.MaxKey == nil),
		bytes.Compare(p.MinKey, p.MaxKey) > 0, len(p.MinKey) > tlog.MaxKeyBytes, len(p.MaxKey) > tlog.MaxKeyBytes:
		return p, fmt.Errorf("properties record an invalid key range for %d entries", keyed)
	}
	p.ID = tlog.SegmentID(p.FirstSeq, p.LastSeq)
	return p, nil
}

// saltOf returns the checksum salt for a segment, so that bytes from another segment never verify.
func saltOf(id string) uint64 { return xxhash.Sum64String(id) }
