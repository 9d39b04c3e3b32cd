package ledger

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
)

// RangeProofOptions say what ProveRange is to prove.
type RangeProofOptions struct {
	Start, End []byte // of the keys; a nil End is no bound
	// AsOf is the size of the ledger that the versions are wanted of; 0 is the newest size that can be proven. The proof may be
	// as of a larger one, and show newer versions, too, where a merge has joined entries of both sides.
	AsOf  uint64
	Keys  int // most keys of one proof, deleted ones included
	Bytes int // of records at which it ends before that
}

// RangeProof proves which versions are the newest ones of all keys in [Start, End). docs/guides/proofs.md says why it does.
type RangeProof struct {
	AsOf       uint64
	Start, End []byte // the part of the range that the proof is of: where more is set, the rest begins at End
	More       bool
	Checkpoint sign.Signed
	Segments   []RunOfSegment // from the newest one down to the first
}

// RunOfSegment is all that a segment has of a range, with one neighbour to each side.
type RunOfSegment struct {
	SegmentInclusion
	First                 uint64   // ordinal of the first one
	Records               [][]byte // canonical; they stand side by side in the segment's tree
	FirstProof, LastProof []merkle.Hash
}

// ProveRange proves what a range of keys holds. Errors are those of ProveLatest, and merkle.ErrRange when there is no proof as of
// a size as large as AsOf.
func (l *Ledger) ProveRange(opts RangeProofOptions, cover Cover) (_ *RangeProof, err error) {
	defer func() { l.damage.report(err) }()
	v, err := l.acquire()
	if err != nil {
		return nil, err
	}
	defer v.release()
	records, err := v.provable()
	if err != nil {
		return nil, err
	}
	tables := v.tables[:len(records)]
	if opts.AsOf == 0 && len(tables) > 0 {
		opts.AsOf = tables[len(tables)-1].last + 1
	}
	n := 0 // segments that hold the ledger's first AsOf entries
	for n < len(tables) && tables[n].first < opts.AsOf {
		n++
	}
	p := &RangeProof{Start: opts.Start, End: opts.End}
	if n > 0 {
		p.AsOf = tables[n-1].last + 1
	}
	if p.AsOf < opts.AsOf {
		return nil, fmt.Errorf("%w: proofs are as of %d entries, not yet of %d", merkle.ErrRange, p.AsOf, opts.AsOf)
	}
	runs, err := l.gather(tables[:n], opts, p)
	if err != nil {
		return nil, l.unlessClosed(err)
	}
	inclusions, signed, err := l.include(records[:n], cover)
	if err != nil {
		return nil, err
	}
	p.Checkpoint = signed
	for i, r := range slices.Backward(runs) {
		part, err := r.prove()
		if err != nil {
			return nil, tables[i].failed(err)
		}
		part.SegmentInclusion = inclusions[n-1-i]
		p.Segments = append(p.Segments, part)
	}
	return p, nil
}

// gather reads the entries of a range from all segments, key by key, until a bound is reached, and says in p how far it came.
func (l *Ledger) gather(tables []*table, opts RangeProofOptions, p *RangeProof) ([]*run, error) {
	runs := make([]*run, len(tables))
	away := slices.ContainsFunc(tables, (*table).cold)
	err := l.segments.each(len(runs), away, func(i int) (err error) {
		runs[i], err = beginRun(tables[i], opts.Start, opts.AsOf)
		return tables[i].failed(err)
	})
	if err != nil {
		return nil, err
	}
	left := opts.Bytes
	for keys := 0; ; keys++ {
		key := leastKey(runs)
		if key == nil || opts.End != nil && bytes.Compare(key, opts.End) >= 0 {
			break
		}
		if keys == opts.Keys || left <= 0 {
			p.End, p.More = key, true
			break
		}
		for _, r := range runs {
			if err := r.take(key, &left); err != nil {
				return nil, r.t.failed(err)
			}
		}
		if left >= 0 {
			continue
		}
		// The key has too many versions for what was left. It begins the next proof; and the proof that it begins is of this key
		// alone, and has the newest version of each segment: those behind it do not matter.
		if p.End, p.More = key, true; bytes.Equal(key, opts.Start) {
			p.End = append(slices.Clip(key), 0)
			p.More = opts.End == nil || bytes.Compare(p.End, opts.End) < 0
		}
		for _, r := range runs {
			r.keepOne()
		}
		break
	}
	for _, r := range runs {
		if err := r.end(); err != nil {
			return nil, r.t.failed(err)
		}
	}
	return runs, nil
}
