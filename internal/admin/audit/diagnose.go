package audit

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// diagnosis pinpoints the problems in a segment file. Its scans are slow, so they run only on files
// that failed verification.
type diagnosis struct {
	s   *copyAudit
	g   Segment
	t   *sstable.Table
	src segfile.Source

	holes      []sstable.Hole
	mismatched []mismatchedLeaf
}

// mismatchedLeaf is an entry whose stored leaf hash does not match its record and value.
type mismatchedLeaf struct {
	ordinal, seq uint64
	key          []byte
	stored       merkle.Hash
}

// maxReported limits the findings of each type per file.
const maxReported = 100

var errEnough = errors.New("enough")

// readSalvageable is the sequential counterpart of walkSegment for a corrupt file. It skips
// unreadable blocks.
func (x *diagnosis) readSalvageable(ctx context.Context, f *forest) (found walkResult, err error) {
	leaves := &x.s.leaves
	if err := leaves.startSegment(x.g.First, x.g.Last-x.g.First+1); err != nil {
		return found, err
	}
	var s leafBatch
	var h leafHasher
	err = x.t.Survey(sstable.ScanOptions{}, func(ordinal uint64, e *sstable.Entry) error {
		own := *e
		own.ValueHash = merkle.Hash{}
		own.Sum()
		leaf := h.hashRecord(&own.Record)
		found.entries++
		found.valueBytes += e.ValueSize
		if stored, err := x.t.Leaf(ordinal); err == nil && stored != leaf && len(x.mismatched) < maxReported {
			x.mismatched = append(x.mismatched, mismatchedLeaf{ordinal, e.Seq, bytes.Clone(e.Key), stored})
		}
		if err := leaves.addEntry(e.Seq, &leaf, e.Time); err != nil {
			return err
		}
		if r, err := parseRecord(&e.Record, e.Value); err == nil && e.Op == tlog.OpSegment {
			found.records = append(found.records, r)
		}
		if r, ok := parseFilterRecord(&e.Record); ok {
			found.records = append(found.records, r)
		}
		s.addKey(f, &sortKey{e.Op, e.Seq, e.Key})
		s.add(e.Seq, leaf)
		if len(s.seqs) == bucketEntries {
			s.flushTo(f)
		}
		return ctx.Err()
	}, func(h sstable.Hole) error {
		x.holes = append(x.holes, h)
		if len(x.holes) == maxReported {
			return errEnough
		}
		return nil
	})
	s.flushTo(f)
	if errors.Is(err, errEnough) {
		x.s.r.More, err = true, nil
	}
	return found, err
}

// addFinding adds a finding about an entry, annotated with its segment, file and block.
func (x *diagnosis) addFinding(f Finding, ordinal uint64) {
	f.Segment, f.File = tlog.SegmentID(x.g.First, x.g.Last), x.g.File
	if b, err := x.t.BlockOf(ordinal); err == nil {
		f.Offset = &b.Offset
	}
	x.s.r.add(f)
}

// reportFindings reports modified entries first, then unreadable ranges, and finally any remaining
// corruption.
func (x *diagnosis) reportFindings(ctx context.Context, u *mismatches, damage []chunkCorruption) error {
	// Without proofs, a tile that lacks some entries cannot be verified, so its other entries may
	// hide further findings.
	x.s.r.More = x.s.r.More || u.more || (u.missing && x.s.p.proofMissing)

	var reported []uint64 // ordinals
	changed, err := x.locateEntries(u.changed)
	if err != nil {
		return err
	}
	for _, c := range changed {
		problem := "the entry's record and value are not what the log has signed"
		// If the stored leaf hash is the signed one, the finding can name what the entry should be.
		if signed, err := x.s.p.isSignedLeaf(ctx, c.seq, &c.stored); err != nil {
			return err
		} else if signed {
			problem = fmt.Sprintf("the log signed a different record or value, with leaf hash %s", c.stored)
		}
		x.addFinding(Finding{Kind: KindEntry, Seq: &c.seq, Key: c.key, Problem: problem}, c.ordinal)
		reported = append(reported, c.ordinal)
	}

	for _, c := range u.changed {
		// A range of one entry was reported above.
		if c.first != c.last {
			x.s.r.add(Finding{Kind: KindEntry, Segment: tlog.SegmentID(x.g.First, x.g.Last), File: x.g.File, Seq: &c.first, Last: &c.last,
				Problem: "at least one of these entries is not what the log has signed; " +
					"the modified entry cannot be identified, because the stored hashes were also changed"})
		}
	}

	for i := range x.holes {
		h := &x.holes[i]
		f := corruptionFinding(x.g, h.Damage, nil)
		f.Problem = fmt.Sprintf("%s cannot be read: %s", describeHole(h), h.Damage.Reason)
		x.s.r.add(f)
		reported = append(reported, h.Ordinal)
	}

	// If an entry is not among the modified ones, its mismatch is blamed on the stored leaf hash. A
	// modified entry has its finding from above.
	for _, o := range x.mismatched {
		if !(span{o.seq, o.seq}).overlapsAny(u.changed) {
			x.addFinding(Finding{Kind: KindFile, Seq: &o.seq, Key: o.key,
				Problem: "the stored leaf hash does not match the entry's record and value, so proofs from this file fail"}, o.ordinal)
			reported = append(reported, o.ordinal)
		}
	}

	// A chunk that has a finding from above needs no second one.
	for _, d := range damage {
		if (u.isEmpty() && len(reported) == 0) || !slices.ContainsFunc(reported, func(at uint64) bool { return d.first <= at && at < d.end }) {
			x.s.r.add(corruptionFinding(x.g, d.err, x.src))
		}
	}
	return nil
}

// compareTail compares the segment root and ledger tree nodes stored in the file and the manifest
// with those computed from the verified entries. Proofs depend on both.
func (x *diagnosis) compareTail(tiles []merkle.Hash, root merkle.Hash) ([]chunkCorruption, error) {
	stored, err := x.t.LedgerNodes()
	switch {
	case isCorruption(err):
	case err != nil:
		return nil, err
	case len(stored) < len(tiles) || !slices.Equal(stored[:len(tiles)], tiles):
		// the file may extend past the checkpoint
		err = corruptionf(x.g.File, "the stored ledger tree hashes do not match the entries")
	case x.t.Info().Root != root:
		// sstable.Open ties the root to the stored tree nodes, and walkSegment ties the stored leaves
		// to the entries. Only this check ties the nodes to the leaves (Verification.OwnTree).
		err = corruptionf(x.g.File, "the stored root is %s, but the entries have root %s", x.t.Info().Root, root)
	case x.g.Root != root:
		err = corruptionf(x.s.copy.Name(), "the manifest lists the segment with root %s, but the entries have root %s", x.g.Root, root)
	}
	if err != nil {
		return []chunkCorruption{{err: err}}, nil
	}
	return nil, nil
}

// locateEntries finds the modified entries in the file. It scans, because the seq index may be
// wrong.
func (x *diagnosis) locateEntries(changed []span) (out []mismatchedLeaf, err error) {
	var seqs []uint64
	for _, c := range changed {
		if c.first == c.last {
			seqs = append(seqs, c.first)
		}
	}
	if len(seqs) == 0 {
		return nil, nil
	}
	err = x.t.Survey(sstable.ScanOptions{KeysOnly: true}, func(ordinal uint64, e *sstable.Entry) error {
		if !slices.Contains(seqs, e.Seq) {
			return nil
		}
		o := mismatchedLeaf{ordinal: ordinal, seq: e.Seq, key: bytes.Clone(e.Key)}
		o.stored, _ = x.t.Leaf(ordinal) // an unreadable leaf is treated as a mismatch
		if out = append(out, o); len(out) == len(seqs) {
			return errEnough
		}
		return nil
	}, nil)
	if errors.Is(err, errEnough) {
		err = nil
	}
	return out, err
}

// describeHole describes the entries in an unreadable range.
func describeHole(h *sstable.Hole) string {
	text := fmt.Sprintf("%d entries", h.Entries)
	if h.Entries == 1 {
		text = "1 entry"
	}
	if h.After != nil {
		text += fmt.Sprintf(" after the key %.64q", h.After)
	}
	if h.Before != nil {
		text += fmt.Sprintf(" before the key %.64q", h.Before)
	}
	return text
}

// corruptionFinding converts err to a finding about g's file. If src is not nil, the finding names
// the affected section.
func corruptionFinding(g Segment, err error, src segfile.Source) Finding {
	f := Finding{Kind: KindFile, Segment: tlog.SegmentID(g.First, g.Last), File: g.File, Problem: err.Error()}
	var damage *vfs.CorruptError
	if !errors.As(err, &damage) {
		return f
	}
	f.Problem = damage.Reason
	if damage.File != "" {
		at := uint64(max(damage.Offset, 0))
		f.Offset = &at
		if src != nil {
			f.Problem = sstable.Part(src, g.Last-g.First+1, at) + ": " + f.Problem
		}
	}
	return f
}

func corruptionf(file, format string, args ...any) error {
	return &vfs.CorruptError{File: file, Reason: fmt.Sprintf(format, args...)}
}
