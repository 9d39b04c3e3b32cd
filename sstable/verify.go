package sstable

import (
	"context"
	"fmt"
	"hash/maphash"
	"sync"

	"github.com/scribe-ledger/scribe/merkle"
)

// Verify rereads and verifies the whole segment. It checks every checksum, checks the order and
// coverage of seqs and keys against the index, filters, seq index and summaries, and recomputes
// every leaf and the root. It returns a *vfs.CorruptError for the first mismatch.
//
// leaf computes an entry's leaf hash; nil selects the canonical record hash. Its argument has
// ValueHash, and has Value unless the value is large. leaf must not retain the entry or its slices.
func (t *Table) Verify(ctx context.Context, leaf func(*Entry) merkle.Hash) error {
	v, err := t.Verification()
	if err != nil {
		return err
	}
	for n := range v.Pieces() {
		if err := v.Piece(ctx, n, leaf); err != nil {
			return err
		}
	}
	return v.Finish(ctx)
}

// A Verification is a Verify that is split into pieces, so that it can run on several goroutines.
// Verify each piece once, in any order or concurrently, and then call Finish. Its memory use does
// not grow with the segment.
type Verification struct {
	// OwnTree indicates that the caller computes the root from the leaves and compares it with
	// Info.Root, so the Verification hashes no inner nodes.
	OwnTree bool

	t *Table // reopened without a cache, so that no earlier read is trusted
	// The seq index and the entries both map seqs to ordinals, but in different orders. They are
	// compared as sets, by summing a hash of each pair under a random seed. Different sets have
	// equal sums with probability 2^-64.
	seed maphash.Seed
	idle sync.Pool // reusable *verifier values

	mu    sync.Mutex
	sums  pieceSums   // totals of the pieces verified so far; guarded by mu
	edges []pieceEdge // indexed by piece; guarded by mu
}

// pieceSums holds a piece's contribution to the segment's totals.
type pieceSums struct {
	keys, blocks, keyBytes, valueBytes uint64
	seqs, subjects                     uint64
}

// A pieceEdge holds the hashes of a piece's first and last keys, so that a key spanning two pieces
// is counted once.
type pieceEdge struct{ first, last uint64 }

// Verification starts a new Verification of the table.
func (t *Table) Verification() (*Verification, error) {
	fresh, err := t.reopenUncached()
	if err != nil {
		return nil, err
	}
	return &Verification{t: fresh, seed: maphash.MakeSeed(), edges: make([]pieceEdge, len(fresh.top.parts))}, nil
}

// reopenUncached reopens the table without a cache, so that no earlier read is trusted.
func (t *Table) reopenUncached() (*Table, error) {
	info := t.props.Info
	fresh, err := Open(t.src, Options{Expect: &info, ResidentBytes: -1})
	if err != nil {
		return nil, err
	}
	_, err = fresh.LedgerNodes()
	return fresh, err
}

// Pieces returns the number of pieces. Each covers about 8 MiB, in segment order.
func (v *Verification) Pieces() int { return len(v.t.top.parts) }

// Ordinals returns the ordinals [first, end) of a piece.
func (v *Verification) Ordinals(piece int) (first, end uint64) {
	p := &v.t.top.parts[piece]
	return p.first, p.end
}

// Piece verifies the entries of piece n and their metadata. leaf is as in Verify and is called in
// segment order.
func (v *Verification) Piece(ctx context.Context, n int, leaf func(*Entry) merkle.Hash) error {
	if leaf == nil {
		leaf = func(e *Entry) merkle.Hash { return e.LeafHash() }
	}
	p, err := v.t.loadPartition(n)
	if err != nil {
		return err
	}
	w, _ := v.idle.Get().(*verifier)
	if w == nil {
		w = &verifier{t: v.t, keyArena: keyArena{reuse: true}}
	}
	defer v.idle.Put(w)
	w.startPiece(v, p, leaf)
	if err := w.summaries.start(v.t, p); err != nil {
		return err
	}
	if w.encrypted, err = v.t.getEncryptedKeys(n); err != nil {
		return err
	}
	for i := range p.count {
		if err := ctx.Err(); err != nil {
			return err
		}
		w.ahead.beforeRead(v.t, blockRef{p, i})
		if err := w.verifyBlock(blockRef{p, i}); err != nil {
			return err
		}
	}
	if w.offset != p.ref.dataEnd {
		// Unreachable: parseIndex has checked that the last block ends at dataEnd, and verifyBlock
		// leaves w.offset at the end of its block.
		return v.t.corruptError(w.offset, fmt.Errorf("found %d bytes that belong to no block", p.ref.dataEnd-w.offset))
	}
	if err := w.verifyLeafTile(); err != nil {
		return err
	}
	w.edge.last = maphash.Bytes(v.seed, w.lastKey)
	v.mu.Lock()
	defer v.mu.Unlock()
	v.edges[n] = w.edge
	v.sums.add(&w.sums)
	return nil
}

func (s *pieceSums) add(o *pieceSums) {
	s.keys, s.blocks, s.seqs = s.keys+o.keys, s.blocks+o.blocks, s.seqs+o.seqs
	s.keyBytes, s.valueBytes, s.subjects = s.keyBytes+o.keyBytes, s.valueBytes+o.valueBytes, s.subjects+o.subjects
}

// Finish compares the totals of all pieces with the meta tail. This also proves that every seq is
// present. The entries' (seq, ordinal) pairs cover all ordinals and equal the pairs in the seq
// index, and the seq index covers all seqs.
func (v *Verification) Finish(ctx context.Context) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	t, s := v.t, v.sums
	for n := t.top.keyed + 1; n < len(v.edges); n++ {
		if v.edges[n-1].last == v.edges[n].first {
			s.keys--
		}
	}
	if s.keys != t.props.keys || s.blocks != t.props.blocks || s.keyBytes != t.props.keyBytes || s.valueBytes != t.props.valueBytes {
		at, _ := t.file.SectionAt(sectionProperties)
		return t.corruptError(at.Offset, fmt.Errorf("segment has %d keys in %d blocks, %d key bytes and %d value bytes, but its properties "+
			"record %d, %d, %d and %d", s.keys, s.blocks, s.keyBytes, s.valueBytes, t.props.keys, t.props.blocks,
			t.props.keyBytes, t.props.valueBytes))
	}
	if err := t.verifyRetained(ctx); err != nil {
		return err
	}
	if sum, err := t.sumSubjectIndex(v.hashSubject); err != nil {
		return err
	} else if at, ok := t.file.SectionAt(sectionSubjectFences); ok && sum != s.subjects {
		return t.corruptError(at.Offset, fmt.Errorf("the subject index does not match the entries"))
	}
	// Open has verified the root against the upper tree and the last tile.
	return v.compareSeqs(ctx)
}

// compareSeqs compares the seq index with the entries.
func (v *Verification) compareSeqs(ctx context.Context) error {
	t, sum, tile := v.t, uint64(0), []byte(nil)
	for i := range t.seqs.tileCount() {
		if err := ctx.Err(); err != nil {
			return err
		}
		var err error
		if tile, err = t.readTile(t.seqs, i, tile); err != nil {
			return err
		}
		for k := range uint64(len(tile)) / t.seqs.itemBytes {
			sum += pairSum(v.seed, t.props.FirstSeq+i*seqTileWidth+k, t.seqs.itemAt(tile, k))
		}
	}
	if v.sums.seqs != sum {
		return t.corruptError(t.seqs.base, fmt.Errorf("the seq index does not match the entries"))
	}
	return nil
}

func (v *Verification) hashSubject(r subjectRecord) uint64 { return maphash.Comparable(v.seed, r) }

func pairSum(seed maphash.Seed, seq, ordinal uint64) uint64 {
	return maphash.Comparable(seed, [2]uint64{seq, ordinal})
}
