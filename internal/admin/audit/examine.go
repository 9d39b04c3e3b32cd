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

// examination finds out what exactly is wrong with a segment's file. It is slow, and only for files in which something is.
type examination struct {
	s   *copyAudit
	g   Segment
	t   *sstable.Table
	src segfile.Source

	holes []sstable.Hole
	odd   []oddLeaf
}

// oddLeaf is an entry whose leaf in the file is another than its record and value give.
type oddLeaf struct {
	ordinal, seq uint64
	key          []byte
	stored       merkle.Hash
}

// maxTold bounds what is told of one file in one way.
const maxTold = 100

var errEnough = errors.New("enough")

// read is walk for a damaged file: it reads what can be read, one entry after the other.
func (x *examination) read(ctx context.Context, f *forest) (found walked, err error) {
	leaves := &x.s.leaves
	if err := leaves.begin(x.g.First, x.g.Last-x.g.First+1); err != nil {
		return found, err
	}
	var s sheaf
	var h leafHasher
	err = x.t.Survey(sstable.ScanOptions{}, func(ordinal uint64, e *sstable.Entry) error {
		own := *e
		own.ValueHash = merkle.Hash{}
		own.Sum()
		leaf := h.of(&own.Record)
		found.entries++
		found.valueBytes += e.ValueSize
		if stored, err := x.t.Leaf(ordinal); err == nil && stored != leaf && len(x.odd) < maxTold {
			x.odd = append(x.odd, oddLeaf{ordinal, e.Seq, bytes.Clone(e.Key), stored})
		}
		if err := leaves.put(e.Seq, &leaf); err != nil {
			return err
		}
		if r, err := recordOf(&e.Record, e.Value); err == nil && e.Op == tlog.OpSegment {
			found.records = append(found.records, r)
		}
		if s.add(e.Seq, leaf); len(s.seqs) == bucketEntries {
			s.gather(f)
		}
		return ctx.Err()
	}, func(h sstable.Hole) error {
		if x.holes = append(x.holes, h); len(x.holes) == maxTold {
			return errEnough
		}
		return nil
	})
	s.gather(f)
	if errors.Is(err, errEnough) {
		x.s.r.More, err = true, nil
	}
	return found, err
}

// tell adds a finding about an entry of the file, with its block.
func (x *examination) tell(f Finding, ordinal uint64) {
	f.Segment, f.File = tlog.SegmentID(x.g.First, x.g.Last), x.g.File
	if b, err := x.t.BlockOf(ordinal); err == nil {
		f.Offset = &b.Offset
	}
	x.s.r.add(f)
}

// report tells what is wrong: entries that are not the signed ones first, then what cannot be read, then damage that is in neither.
func (x *examination) report(ctx context.Context, u *unlike, damage []pieceDamage) error {
	x.s.r.More = x.s.r.More || u.more || u.missing && x.s.p.blind // a tile with a gap and without proofs cannot be judged
	var told []uint64                                             // ordinals
	changed, err := x.find(u.changed)
	if err != nil {
		return err
	}
	for _, c := range changed {
		problem := "its record and value are not what the log has signed"
		if signed, err := x.s.p.has(ctx, c.seq, &c.stored); err != nil {
			return err
		} else if signed {
			problem = fmt.Sprintf("the log has signed another record or value: the leaf that it has is %s", c.stored)
		}
		x.tell(Finding{Kind: KindEntry, Seq: &c.seq, Key: c.key, Problem: problem}, c.ordinal)
		told = append(told, c.ordinal)
	}
	for _, c := range u.changed {
		if c.first != c.last {
			x.s.r.add(Finding{Kind: KindEntry, Segment: tlog.SegmentID(x.g.First, x.g.Last), File: x.g.File, Seq: &c.first, Last: &c.last,
				Problem: "at least one of them is not what the log has signed; the hashes that would tell which were changed, too"})
		}
	}
	for i := range x.holes {
		h := &x.holes[i]
		f := fileDamage(x.g, h.Damage, nil)
		f.Problem = fmt.Sprintf("%s cannot be read: %s", lost(h), h.Damage.Reason)
		x.s.r.add(f)
		told = append(told, h.Ordinal)
	}
	for _, o := range x.odd {
		if !(span{o.seq, o.seq}).meets(u.changed) {
			x.tell(Finding{Kind: KindFile, Seq: &o.seq, Key: o.key,
				Problem: "the file has another leaf hash for the entry than its record and value give: proofs from this file fail"}, o.ordinal)
			told = append(told, o.ordinal)
		}
	}
	for _, d := range damage {
		if u.none() && len(told) == 0 || !slices.ContainsFunc(told, func(at uint64) bool { return d.first <= at && at < d.end }) {
			x.s.r.add(fileDamage(x.g, d.err, x.src))
		}
	}
	return nil
}

// compareTail compares what the file and the manifest say of the segment's root, and of the ledger tree, with what follows from entries
// that are the signed ones. Proofs stand on both.
func (x *examination) compareTail(tiles []merkle.Hash, root merkle.Hash) ([]pieceDamage, error) {
	stored, err := x.t.LedgerNodes()
	switch {
	case isDamage(err):
	case err != nil:
		return nil, err
	case len(stored) < len(tiles) || !slices.Equal(stored[:len(tiles)], tiles): // there may be more behind the checkpoint
		err = damagef(x.g.File, "the hashes of the ledger tree that it stores are not those of the entries")
	case x.t.Info().Root != root:
		err = damagef(x.g.File, "it says that its root is %s, and its entries have root %s", x.t.Info().Root, root)
	case x.g.Root != root:
		err = damagef(x.s.copy.Name(), "it lists the segment with root %s, and the entries have root %s", x.g.Root, root)
	}
	if err != nil {
		return []pieceDamage{{err: err}}, nil
	}
	return nil, nil
}

// find says where changed entries are in the file. The seq index may be wrong, so it is a walk.
func (x *examination) find(changed []span) (out []oddLeaf, err error) {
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
		o := oddLeaf{ordinal: ordinal, seq: e.Seq, key: bytes.Clone(e.Key)}
		o.stored, _ = x.t.Leaf(ordinal) // none is as good as another one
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

// lost says which entries are in a hole.
func lost(h *sstable.Hole) string {
	text := fmt.Sprintf("%d entries", h.Entries)
	if h.Entries == 1 {
		text = "1 entry"
	}
	if h.After != nil {
		text += fmt.Sprintf(" behind the key %.64q", h.After)
	}
	if h.Before != nil {
		text += fmt.Sprintf(" before the key %.64q", h.Before)
	}
	return text
}

// fileDamage is a finding about a file's damage. src, when it is there, tells which part of the file it is in.
func fileDamage(g Segment, err error, src segfile.Source) Finding {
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

func damagef(file, format string, args ...any) error {
	return &vfs.CorruptError{File: file, Reason: fmt.Sprintf(format, args...)}
}
