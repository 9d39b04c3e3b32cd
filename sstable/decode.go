package sstable

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/tlog"
)

// decode initializes b from data, a block of the segment covering seqs [first, last], and validates
// its bounds, order and limits. Afterward no access to the block can go out of bounds. b retains
// data. The caller wraps errors in a *vfs.CorruptError.
func (b *dataBlock) decode(data []byte, first, last uint64) error {
	r := wire.NewDecoder(data)
	*b = dataBlock{data: data, groups: b.groups[:0], kinds: b.kinds[:0]} // reuse the slices' memory

	// The limits bound the allocations and the arithmetic below. A keyLen or valueLen of 0 means
	// that the lengths vary. Any other valueLen is the common length plus 1.
	count, shift, keyLen, valueLen := r.Uvarint(), r.U8(), r.Uvarint(), r.Uvarint()
	baseSeq := r.Uvarint()
	b.baseTime = r.Varint()
	widths := r.Take(5)
	if r.Failed() || count == 0 || count > maxBlockEntries || shift > maxGroupShift || keyLen > tlog.MaxKeyBytes ||
		valueLen > uint64(len(data))+1 || baseSeq > last-first {
		return fmt.Errorf("block of %d entries has an invalid header", count)
	}
	b.count, b.shift, b.keyLen, b.valueLen = int(count), shift, int(keyLen), int(valueLen)-1
	b.baseSeq = first + baseSeq

	if err := b.decodeKinds(&r); err != nil {
		return err
	}
	if err := b.decodeGroups(&r); err != nil {
		return err
	}

	// columnAt reads an item with one load of 8 bytes, so no column may be wider. Keys (column 3)
	// and values (column 4) have either a common length or a column of ends, never both.
	for c, col := range [...]*column{&b.seqs, &b.times, &b.kindOf, &b.keyEnds, &b.valueEnds} {
		w := widths[c]
		isOmitted := (c == 3 && keyLen > 0) || (c == 4 && valueLen > 0)
		if w > 8 || (isOmitted && w > 0) {
			return fmt.Errorf("column %d has invalid width %d", c, w)
		}
		*col = column{at: uint32(r.Offset()), width: uint32(w), mask: 1<<(8*w) - 1}
		r.Take(count * uint64(w))
	}
	if r.Failed() {
		return errors.New("block ends within its columns")
	}

	// validate reads the keys and values, so their total lengths must be checked first.
	if err := b.splitKeysAndValues(r.Offset()); err != nil {
		return err
	}
	return b.validate(last)
}

func (b *dataBlock) decodeKinds(r *wire.Decoder) error {
	n := r.Uvarint()
	if r.Failed() || n > 2*maxBlockKinds {
		return fmt.Errorf("block declares an invalid count of %d strings", n)
	}
	var few [4]string
	strings := few[:1]
	for range n {
		strings = append(strings, string(r.Take(uint64(r.U8()))))
	}
	kinds := r.Uvarint()
	if r.Failed() || kinds == 0 || kinds > maxBlockKinds {
		return fmt.Errorf("block declares an invalid count of %d entry kinds", kinds)
	}
	if kinds == 1 {
		b.kinds = b.oneKind[:]
	} else {
		b.kinds = slices.Grow(b.kinds, int(kinds))[:kinds]
	}
	for i := range b.kinds {
		flags, contentType, principal := r.U8(), r.Uvarint(), r.Uvarint()
		if r.Failed() || flags&^(opMask|flagLarge) != 0 || flags&opMask == 0 || contentType > n || principal > n {
			return fmt.Errorf("entry kind %d is invalid: flags %02x, strings %d and %d of %d", i, flags, contentType, principal, n)
		}
		b.kinds[i] = kind{flags, strings[contentType], strings[principal]}
	}
	return nil
}

func (b *dataBlock) decodeGroups(r *wire.Decoder) error {
	if n := (b.count-1)>>b.shift + 1; n == 1 {
		b.groups = b.oneGroup[:]
	} else {
		b.groups = slices.Grow(b.groups, n)[:n]
	}
	at := uint32(0)
	for i := range b.groups {
		g := &b.groups[i]
		*g = keyGroup{}
		g.prefix = r.Take(r.Uvarint())
		if r.Failed() || len(g.prefix) > tlog.MaxKeyBytes || (b.keyLen > 0 && len(g.prefix) > b.keyLen) {
			return fmt.Errorf("prefix of group %d is too long", i)
		}
		if b.keyLen > 0 {
			g.suffixes, g.suffixLen = at, uint32(b.keyLen-len(g.prefix))
			at += g.suffixLen << b.shift
		}
	}
	return nil
}

// splitKeysAndValues splits the bytes after the columns into keys and values.
func (b *dataBlock) splitKeysAndValues(at int) error {
	rest := b.data[at:]
	keys, values := uint64(0), uint64(0)
	if b.keyLen > 0 {
		g := &b.groups[len(b.groups)-1]
		keys = uint64(g.suffixes) + uint64(g.suffixLen)*uint64((b.count-1)&(1<<b.shift-1)+1)
	} else {
		keys = b.columnAt(&b.keyEnds, b.count-1)
	}
	if b.valueLen >= 0 {
		values = uint64(b.count) * uint64(b.valueLen)
	} else {
		values = b.columnAt(&b.valueEnds, b.count-1)
	}
	if keys > uint64(len(rest)) || values != uint64(len(rest))-keys {
		return fmt.Errorf("block has %d bytes of keys and values, but declares %d for keys and %d for values", len(rest), keys, values)
	}
	b.keys, b.values = rest[:keys:keys], rest[keys:]
	return nil
}

// validate checks the bounds and order of the entries. It runs on every block read, so it does
// minimal work, one column at a time.
func (b *dataBlock) validate(last uint64) error {
	if err := b.checkEnds(); err != nil {
		return err
	}
	maxSeq := last - b.baseSeq
	for i := range b.count {
		if b.columnAt(&b.seqs, i) > maxSeq {
			return fmt.Errorf("entry %d of the block has a seq beyond the end of the segment", i)
		}
	}
	if err := b.checkKinds(); err != nil {
		return err
	}
	return b.checkKeys()
}

// checkKinds checks that each entry's kind exists and that large value references are well formed.
func (b *dataBlock) checkKinds() error {
	large := false
	for i := range b.kinds {
		large = large || b.kinds[i].flags&flagLarge != 0
	}
	if b.kindOf.width == 0 && !large {
		return nil // all entries use the first kind
	}
	for i := range b.count {
		if b.columnAt(&b.kindOf, i) >= uint64(len(b.kinds)) {
			return fmt.Errorf("entry %d of the block has an undefined kind", i)
		}
		if b.isLarge(i) {
			if _, ok := parseLarge(b.storedValue(i)); !ok {
				return fmt.Errorf("entry %d of the block has an invalid large value reference", i)
			}
		}
	}
	return nil
}

// checkKeys checks the order of the entries and the length of the keys.
func (b *dataBlock) checkKeys() error {
	plain := len(b.kinds) == 1 && b.op(0) != tlog.OpSegment // entries are ordered by key
	var before []byte                                       // suffix of the previous key in the same group
	for i := range b.count {
		prefix, suffix := b.key(i)
		if n := len(prefix) + len(suffix); n == 0 || n > tlog.MaxKeyBytes {
			return fmt.Errorf("entry %d of the block has a key of %d bytes", i, n)
		}
		higher := plain && i&(1<<b.shift-1) != 0 && bytes.Compare(before, suffix) < 0
		if i > 0 && !higher {
			if !b.isOrdered(i-1, i) {
				return fmt.Errorf("entry %d of the block is out of order", i)
			}
			b.repeatsKey = b.repeatsKey || b.compareKeys(i-1, i) == 0
		}
		before = suffix
	}
	return nil
}

func (b *dataBlock) checkEnds() error {
	for _, c := range [...]struct {
		is   bool
		ends *column
	}{{b.keyLen == 0, &b.keyEnds}, {b.valueLen < 0, &b.valueEnds}} {
		end := uint64(0)
		for i := 0; c.is && i < b.count; i++ {
			next := b.columnAt(c.ends, i)
			if next < end { // the last end is in bounds, so ascending ends all are
				return fmt.Errorf("entry %d of the block has an end offset below its start offset", i)
			}
			end = next
		}
		if end > math.MaxUint32 {
			// Unreachable: splitKeysAndValues has checked that the last end is within the block,
			// and segfile limits a block to MaxBlockBytes.
			return errors.New("block is too long")
		}
	}
	return nil
}

// isOrdered reports whether entry i precedes entry j in segment order.
func (b *dataBlock) isOrdered(i, j int) bool {
	if a, z := b.op(i), b.op(j); a == tlog.OpSegment || z == tlog.OpSegment {
		return a == z && b.seq(i) < b.seq(j) // OpSegment entries never share a block with keys
	}
	c := b.compareKeys(i, j)
	return c < 0 || (c == 0 && b.seq(i) > b.seq(j))
}
