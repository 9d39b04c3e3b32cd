package ledger

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
)

// RangeProofOptions specifies the range for ProveRange.
type RangeProofOptions struct {
	Start, End []byte // key bounds; a nil End is unbounded
	// AsOf is the ledger size at which to prove versions, or 0 for the largest provable size. If a
	// compacted segment spans AsOf, the proof is for a larger size and also includes newer
	// versions.
	AsOf uint64
	// AtMost, if not 0, limits the size that a zero AsOf selects.
	AtMost uint64
	Keys   int // maximum number of keys per proof, including deleted keys
	Bytes  int // maximum total size of the records
}

// A RangeProof proves the newest version of every key in [Start, End). See docs/guides/proofs.md
// for why it is sound.
type RangeProof struct {
	AsOf       uint64
	Start, End []byte // the range covered; if More is set, the rest begins at End
	More       bool
	Checkpoint sign.Signed
	Segments   []RunOfSegment // newest first
}

// RunOfSegment holds a segment's entries in a key range, plus one neighbor on each side.
type RunOfSegment struct {
	SegmentInclusion
	First                 uint64   // ordinal of the first record
	Records               [][]byte // canonical records, consecutive in the segment's tree
	FirstProof, LastProof []merkle.Hash
}

// ProveRange proves the contents of a key range. It returns the errors of ProveLatest, and
// merkle.ErrRange if AsOf exceeds the largest provable size.
func (l *Ledger) ProveRange(opts RangeProofOptions, cover Cover) (_ *RangeProof, err error) {
	defer func() { l.corruption.report(err) }()
	v, err := l.acquire()
	if err != nil {
		return nil, err
	}
	defer v.release()
	c, err := v.provableChain()
	if err != nil {
		return nil, err
	}
	if opts.AsOf == 0 {
		opts.AsOf = min(c.size(), cmp.Or(opts.AtMost, c.size()))
	}
	n := 0 // number of links that store the first AsOf entries
	for n < len(c) && c[n].FirstSeq < opts.AsOf {
		n++
	}
	c = c[:n]
	p := &RangeProof{AsOf: c.size(), Start: opts.Start, End: opts.End}
	if p.AsOf < opts.AsOf {
		return nil, fmt.Errorf("%w: proofs cover %d entries so far, not %d", merkle.ErrRange, p.AsOf, opts.AsOf)
	}
	runs, err := l.segments.collectRuns(c, opts, p)
	if err != nil {
		return nil, l.segments.unlessClosed(err)
	}
	inclusions, signed, err := l.prover.proveRecords(c, cover)
	if err != nil {
		return nil, err
	}
	p.Checkpoint = signed
	for i, r := range slices.Backward(runs) {
		part, err := r.prove()
		if err != nil {
			return nil, c[i].wrapError(err)
		}
		part.SegmentInclusion = inclusions[n-1-i]
		p.Segments = append(p.Segments, part)
	}
	return p, nil
}

// collectRuns reads the range from all links, key by key, until it reaches a limit. It records in
// p where it stopped.
func (s *segments) collectRuns(c chain, opts RangeProofOptions, p *RangeProof) ([]*run, error) {
	runs := make([]*run, len(c))
	err := s.forEach(len(runs), c.hasCold(), func(i int) (err error) {
		runs[i], err = beginRun(&c[i], opts.Start, opts.AsOf)
		return c[i].wrapError(err)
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
			if err := r.appendVersions(key, &left); err != nil {
				return nil, r.t.wrapError(err)
			}
		}
		if left >= 0 {
			continue
		}
		// This key's versions exceed the remaining budget, so it starts the next proof. If it
		// already starts this proof, the proof covers only this key and includes only its newest
		// version in each segment. Older versions do not matter.
		if p.End, p.More = key, true; bytes.Equal(key, opts.Start) {
			p.End = append(slices.Clip(key), 0)
			p.More = opts.End == nil || bytes.Compare(p.End, opts.End) < 0
		}
		for _, r := range runs {
			r.keepNewest()
		}
		break
	}
	for _, r := range runs {
		if err := r.finish(); err != nil {
			return nil, r.t.wrapError(err)
		}
	}
	return runs, nil
}
