package prove

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/internal/storage/system"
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
	// AtMost, if not 0, limits the size that is chosen when AsOf is 0.
	AtMost uint64
	Keys   int // maximum number of keys per proof, including deleted keys
	Bytes  int // the proof ends once its records have this size
	// Compact selects the form that replaces a key's unneeded versions with subtree hashes.
	Compact bool
	// Yield, if set, is called at short intervals while the records are collected. An error ends the
	// proof.
	Yield func() error
}

// A RangeProof proves the newest version of every key in [Start, End). See docs/reference/format/verifier.md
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
	Records               [][]byte // canonical records, in the order of the segment's tree
	FirstProof, LastProof []merkle.Hash
	// The compact form has these instead of FirstProof and LastProof. Its records may have gaps.
	Ordinals []uint64      // one per record
	Hashes   []merkle.Hash // see merkle.MultiProof
}

// ProveRange proves the contents of a key range. It returns the errors of ProveLatest, and
// merkle.ErrRange if AsOf exceeds the largest provable size.
func (pr *Prover) ProveRange(opts RangeProofOptions, cover Cover) (_ *RangeProof, err error) {
	defer pr.report(&err)
	v, c, err := pr.acquireChain()
	if err != nil {
		return nil, err
	}
	defer v.Release()
	if opts.AsOf == 0 {
		opts.AsOf = min(c.size(), cmp.Or(opts.AtMost, c.size()))
	}
	c = c.before(opts.AsOf)
	p := &RangeProof{AsOf: c.size(), Start: opts.Start, End: opts.End}
	if p.AsOf < opts.AsOf {
		return nil, fmt.Errorf("%w: proofs cover %d entries so far, not %d", merkle.ErrRange, p.AsOf, opts.AsOf)
	}
	opts.Start, opts.End = pr.withoutIndexes(opts.Start, opts.End)
	runs, err := pr.collectRuns(c, opts, p)
	if err != nil {
		return nil, err
	}
	inclusions, signed, err := pr.proveRecords(c, cover)
	if err != nil {
		return nil, err
	}
	p.Checkpoint = signed
	for i, r := range slices.Backward(runs) {
		part, err := r.prove(opts.Compact)
		if err != nil {
			return nil, c[i].WrapError(err)
		}
		part.SegmentInclusion = inclusions[len(c)-1-i]
		p.Segments = append(p.Segments, part)
	}
	return p, nil
}

// withoutIndexes limits a key range to the keys of clients. A proof still states the requested
// range, because the range's right neighbor shows that only index entries follow. The caller must
// get the proof's chain before calling withoutIndexes.
func (pr *Prover) withoutIndexes(start, end []byte) (_, _ []byte) {
	table, root := pr.ledger.Indexes(), []byte(system.Root)
	if table.Hides(start) {
		start = root
	}
	if table.Hides(end) || (end == nil && table.Hides(root)) {
		end = root
	}
	return start, end
}

// HistoryProofOptions specifies the versions for ProveHistory.
type HistoryProofOptions struct {
	Before   uint64 // prove the versions with a smaller seq; at least 1
	Cover    uint64 // segments that start at or after this seq are omitted; at least Before
	Versions int    // maximum number of versions; at least 1
	Bytes    int    // the proof ends once its versions have this size
}

// ProveHistory proves consecutive versions of a key, starting with the newest one before
// opts.Before. The proof ends with the segment in which a limit is reached. It returns the errors
// of ProveLatest.
func (pr *Prover) ProveHistory(key []byte, opts HistoryProofOptions, cover Cover) (_ *RangeProof, err error) {
	defer pr.report(&err)
	v, c, err := pr.acquireChain()
	if err != nil {
		return nil, err
	}
	defer v.Release()
	c = slices.DeleteFunc(c, func(t link) bool { return t.FirstSeq >= opts.Cover })
	p := &RangeProof{AsOf: c.size(), Start: key, End: keyAfter(key)}
	if p.Segments, err = pr.proveVersions(c, key, opts); err != nil {
		return nil, err
	}
	inclusions, signed, err := pr.proveRecords(c[len(c)-len(p.Segments):], cover)
	if err != nil {
		return nil, err
	}
	p.Checkpoint = signed
	for i := range p.Segments {
		p.Segments[i].SegmentInclusion = inclusions[i]
	}
	return p, nil
}

// proveVersions proves one run of each link, newest first, until a limit is reached. It opens the
// runs in groups of doubling size, so that it reads cold segments concurrently but rarely reads a
// segment that the proof does not need.
func (pr *Prover) proveVersions(c chain, key []byte, left HistoryProofOptions) (out []RunOfSegment, err error) {
	for width := 1; len(c) > 0; width *= 2 {
		group := c[max(0, len(c)-width):]
		c = c[:len(c)-len(group)]
		runs := make([]*run, len(group))
		if err := pr.ledger.ForEach(len(runs), group.hasCold(), func(i int) (err error) {
			runs[i], err = beginRun(&group[i], key, left.Before)
			return group[i].WrapError(err)
		}); err != nil {
			return nil, err
		}
		for _, r := range slices.Backward(runs) {
			var part RunOfSegment
			if err = r.appendHistory(key, &left); err == nil {
				part, err = r.prove(false)
			}
			if err != nil {
				return nil, r.t.WrapError(err)
			}
			out = append(out, part)
			if left.Versions == 0 {
				return out, nil
			}
		}
	}
	return out, nil
}

// appendHistory appends versions of key and counts them against the limits in left. If the versions
// run out before a limit is reached, it appends the right neighbor. left.Versions is 0 once either
// limit is reached.
func (r *run) appendHistory(key []byte, left *HistoryProofOptions) error {
	for r.isAt(key) {
		before := r.bytes
		err := r.appendHead()
		left.Versions, left.Bytes = left.Versions-1, left.Bytes-(r.bytes-before)
		if left.Bytes <= 0 {
			left.Versions = 0
		}
		if err != nil || left.Versions == 0 {
			return err
		}
	}
	return r.appendHead()
}
