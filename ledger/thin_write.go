package ledger

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/storage/thintail"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// A tileReader returns a complete leaf tile of the ledger tree.
type tileReader func(index uint64) (*thintail.Leaves, error)

// fetchThin is like fetchMeta for the thin tail of g, which is a segment of state. It returns
// errNotThinnable if applying the log after state could need the segment's idempotency keys.
func (s *segments) fetchThin(ctx context.Context, name string, g manifest.Segment, state *manifest.State, readTile tileReader,
) (*table, error) {
	return s.storeTail(ctx, name, g, func(ctx context.Context, f vfs.File) error {
		w := &thinWriter{Writer: thintail.NewWriter(f, g.Object.Bytes, g.Object.SHA256), owner: s, segment: g, state: state}
		err := w.write(ctx, readTile)
		isLocalFault := errors.Is(err, errNotThinnable) || vfs.IsShortage(err)
		if err == nil || isLocalFault || errors.As(err, new(*ColdError)) {
			return err
		}
		return &ColdError{Segment: infoOf(g).ID, Object: g.Object.Name, Err: err}
	})
}

// A thinWriter writes one thin tail. Beside sstable.ThinRanges, it keeps both trees' tiles for the entries
// of the proof blocks that proofs of other data show: segment records, filter records, access keys and
// signing key changes.
type thinWriter struct {
	*thintail.Writer
	owner   *segments
	segment manifest.Segment
	state   *manifest.State

	table  *sstable.Table   // reads the ranges written so far, and the rest from the object
	ranges []segfile.Handle // the selected leaf tiles and seq tiles of the segment
	tiles  []uint64         // the selected tiles of the ledger tree
}

func (w *thinWriter) write(ctx context.Context, readTile tileReader) error {
	if err := w.addBase(ctx); err != nil {
		return err
	}
	if w.table.HasUnexpiredKeys(w.state.LastTime) {
		return errNotThinnable
	}
	if err := w.selectProofEntries(); err != nil {
		return err
	}
	if err := w.addRanges(ctx, w.ranges); err != nil {
		return err
	}
	// The segment shares its first and last tiles with its neighbors, whose proofs must not need the store.
	first, last := w.segment.FirstSeq, w.segment.LastSeq
	edges := []uint64{first / merkle.TileWidth, last / merkle.TileWidth}
	for _, index := range slices.Concat(edges, w.tiles, w.owner.keptTiles.within(first, last)) {
		if w.HasTile(index) {
			continue
		}
		leaves, err := readTile(index)
		if err != nil {
			return err
		}
		if err := w.AddTile(index, leaves); err != nil {
			return err
		}
	}
	return w.Finish()
}

// addBase adds the ranges that every thin tail has, and opens w.table.
func (w *thinWriter) addBase(ctx context.Context) error {
	object, err := w.owner.opts.Cold.Open(w.segment.Object, nil)
	if err != nil {
		return err
	}
	file, err := segfile.Open(object)
	if err != nil {
		return err
	}
	if err := w.addRanges(ctx, sstable.ThinRanges(file, w.segment.Entries)); err != nil {
		return err
	}
	// The wrapper hides the methods for reading ahead, which would download blocks that are not needed.
	src := struct{ segfile.Source }{newThinSource(&w.Tail, object, w.segment.Object)}
	expect := infoOf(w.segment)
	expect.Bytes = w.segment.Object.Bytes
	w.table, err = sstable.Open(src, sstable.Options{Cache: w.owner.cache, ResidentBytes: -1, Expect: &expect})
	return err
}

func (w *thinWriter) addRanges(ctx context.Context, ranges []segfile.Handle) error {
	for _, h := range ranges {
		if w.Has(h) {
			continue
		}
		err := w.AddRange(h, func(write func([]byte) (int, error)) error {
			return w.owner.copyTailRange(ctx, w.segment, h, write)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// selectProofEntries fills w.ranges and w.tiles.
func (w *thinWriter) selectProofEntries() error {
	err := w.selectEntries(0, w.table.SegmentEntries(), func(e *Entry) bool {
		first, last, err := tlog.ParseSegmentID(string(e.Key))
		return err == nil && w.isCurrentSegment(first, last)
	})
	if err != nil {
		return err
	}
	keys, err := access.Decode(w.state.Access)
	if err != nil {
		return err
	}
	for _, prefix := range proofPrefixes(keys) {
		from, to, err := w.table.OrdinalsAround([]byte(prefix), access.After(prefix))
		if err != nil {
			return err
		}
		err = w.selectEntries(from, to, func(e *Entry) bool {
			if filter, ok := stateproof.ParseFilterRecord(&e.Record); ok {
				return w.isCurrentSegment(filter.Segment.FirstSeq, filter.Segment.LastSeq)
			}
			return bytes.HasPrefix(e.Key, []byte(prefix))
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// selectEntries selects the tiles of the wanted entries among the ordinals [from, to).
func (w *thinWriter) selectEntries(from, to uint64, isWanted func(*Entry) bool) error {
	it := w.table.ByOrdinal(sstable.ScanOptions{From: from, KeysOnly: true, Background: true})
	for ordinal := from; ordinal < to && it.Next(); ordinal++ {
		if e := it.Entry(); isWanted(e) {
			neighbor := max(ordinal, 1) - 1 // proves that the version is the newest
			w.ranges = append(w.ranges, w.table.LeafTileOf(neighbor), w.table.LeafTileOf(ordinal), w.table.SeqTileOf(e.Seq))
			w.tiles = append(w.tiles, e.Seq/merkle.TileWidth)
		}
	}
	return it.Err()
}

// isCurrentSegment reports whether a range of seqs is a segment of the state, or a compaction that this
// member has yet to install. No proof shows the records of other ranges.
func (w *thinWriter) isCurrentSegment(first, last uint64) bool {
	from, hasFirst := w.state.Segment(first)
	to, hasLast := w.state.Segment(last)
	return hasFirst && hasLast && from.FirstSeq == first && to.LastSeq == last
}
