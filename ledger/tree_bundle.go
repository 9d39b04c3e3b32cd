package ledger

import (
	"encoding/binary"
	"fmt"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// AppendBundle appends the C2SP tlog-tiles entry bundle for a tile of leaves: each entry's record,
// prefixed by its length as a big-endian uint16. The records are verified against the tile's
// hashes. It reads each relevant block once and retains only the records. It returns
// merkle.ErrRange if the ledger has too few entries, and tlog.ErrTreeMismatch if a record does not
// match the tree.
func (l *Ledger) AppendBundle(dst []byte, index uint64, width int) (_ []byte, err error) {
	defer func() { l.corruption.report(err) }()
	if width < 1 || width > merkle.TileWidthAt(0, index, l.NextSeq()) {
		return dst, fmt.Errorf("%w: the ledger has no bundle %d of %d entries", merkle.ErrRange, index, width)
	}
	v, err := l.acquire()
	if err != nil {
		return dst, err
	}
	defer v.release()
	first := index * merkle.TileWidth
	b := bundle{first: first, leaves: make([]merkle.Hash, width), at: make([]extent, width)}
	for next, end := first, first+uint64(width); next < end; {
		if t := v.tableOf(next); t != nil {
			n := min(end, t.last+1) - next
			if err := t.Gather(next, int(n), t.owner.copies.Transposer, b.add); err != nil {
				return dst, t.wrapError(err)
			}
			t.countRead()
			next += n
			continue
		}
		var e *Entry
		if m := v.memtableOf(next); m != nil {
			e = entryOf(m, m.At(next))
		}
		if e == nil {
			return dst, fmt.Errorf("%w: entry %d", merkle.ErrRange, next)
		}
		if err := b.add(e); err != nil {
			return dst, err
		}
		next++
	}
	// The records of a complete tile are verified against the tile's root, which avoids reading the
	// leaves that are scattered over the segment.
	if root := l.tree.Load().Level8(first, first+uint64(width)); len(root) == 0 || root[0] != merkle.RootOf(b.leaves) {
		leaves, err := l.TileHashes(merkle.Tile{Index: index, Width: width})
		if err == nil {
			err = b.compareLeaves(leaves)
		}
		if err != nil {
			return dst, err
		}
	}
	return b.append(dst), nil
}

// A bundle collects records in any order.
type bundle struct {
	first   uint64
	leaves  []merkle.Hash // computed from the records
	records []byte
	at      []extent // indexed by seq - first
}

type extent struct{ from, to int }

func (b *bundle) add(e *Entry) (err error) {
	from := len(b.records)
	if b.records, err = tlog.AppendRecord(b.records, &e.Record); err != nil {
		return err
	}
	i := e.Seq - b.first
	b.leaves[i], b.at[i] = merkle.LeafHash(b.records[from:]), extent{from, len(b.records)}
	return nil
}

// compareLeaves returns an error for the first record that does not hash to its leaf in the tree.
func (b *bundle) compareLeaves(tree []merkle.Hash) error {
	for i, leaf := range b.leaves {
		if leaf != tree[i] {
			return fmt.Errorf("%w: entry %d hashes to leaf %s, but the tree has %s", tlog.ErrTreeMismatch, b.first+uint64(i), leaf, tree[i])
		}
	}
	return nil
}

func (b *bundle) append(dst []byte) []byte {
	for _, s := range b.at {
		dst = binary.BigEndian.AppendUint16(dst, uint16(s.to-s.from))
		dst = append(dst, b.records[s.from:s.to]...)
	}
	return dst
}
