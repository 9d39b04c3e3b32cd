package ledger

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// LatestProof proves which version of a key is the newest among the ledger's first AsOf entries, or that there is none.
// docs/guides/proofs.md says why it does.
type LatestProof struct {
	AsOf       uint64
	Newest     *Entry // a tombstone too, without its value; nil when there is none
	Checkpoint sign.Signed
	Segments   []PlaceInSegment // from the newest one down
}

// SegmentInclusion is the entry that records a segment, in the ledger tree of the proof's checkpoint.
type SegmentInclusion struct {
	Seq        uint64
	Record     []byte // canonical
	Descriptor []byte // its value
	Inclusion  []merkle.Hash
}

// PlaceInSegment shows where a key stands in a segment, or would stand.
type PlaceInSegment struct {
	SegmentInclusion
	Leaves []LeafOfSegment // one, or two neighbours
}

// LeafOfSegment is an entry in the tree of its segment.
type LeafOfSegment struct {
	Ordinal   uint64
	Record    []byte // canonical
	Inclusion []merkle.Hash
}

// ProveLatest proves a key's newest version as of the segments that the log has recorded, or that it has none. It reads one
// or two blocks of each segment down to the one that has the key. What it returns was verified; an entry that does not give
// its leaf any more is a *vfs.CorruptError. Errors are those of other reads, of cover, and ErrUnrecorded.
func (l *Ledger) ProveLatest(key []byte, cover Cover) (_ *LatestProof, err error) {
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
	p := &LatestProof{}
	oldest := len(records)
	if oldest > 0 {
		p.AsOf = v.tables[oldest-1].last + 1
		if oldest, p.Newest, err = v.newestIn(key, len(records)); err != nil {
			return nil, err
		}
	}
	p.Segments = make([]PlaceInSegment, len(records)-oldest)
	away := slices.ContainsFunc(v.tables[oldest:len(records)], (*table).cold)
	err = l.segments.each(len(p.Segments), away, func(i int) error {
		at := len(records) - 1 - i
		leaves, found, err := v.tables[at].place(key)
		if err == nil && found != (p.Newest != nil && at == oldest) {
			err = v.tables[at].damaged(fmt.Sprintf("its filter is wrong about the key %.100q", key))
		}
		p.Segments[i].Leaves = leaves
		return v.tables[at].failed(err)
	})
	if err != nil {
		return nil, l.unlessClosed(err)
	}
	inclusions, signed, err := l.include(records[oldest:], cover)
	if err != nil {
		return nil, err
	}
	p.Checkpoint = signed
	for i := range p.Segments {
		p.Segments[i].SegmentInclusion = inclusions[i]
	}
	return p, nil
}

// newestIn returns the newest version of key in the view's first n segments, and the segment that has it; 0 when none has.
func (v *view) newestIn(key []byte, n int) (segment int, e *Entry, err error) {
	hash := sstable.HashKey(key)
	for i := n - 1; i >= 0; i-- {
		t := v.tables[i]
		if e, err := t.get(key, hash, math.MaxUint64, true); err != nil || e != nil {
			return i, e, t.failed(err)
		}
	}
	return 0, nil, nil
}

// place proves where the newest version of a key stands in the segment, or would stand: that version with the leaf before it,
// or the two leaves around its place. At an end of the segment it is the first or the last leaf alone.
func (t *table) place(key []byte) (leaves []LeafOfSegment, found bool, err error) {
	_, ordinal, found, err := t.Find(key, math.MaxUint64)
	if err != nil {
		return nil, false, err
	}
	from, to := ordinal, ordinal
	if from > 0 {
		from--
	}
	if !found && to == t.Info().Entries {
		to--
	}
	info := t.Info()
	for ; from <= to; from++ {
		e, err := t.At(from, true)
		if err != nil {
			return nil, false, err
		}
		leaf := LeafOfSegment{Ordinal: from}
		if leaf.Inclusion, err = t.Inclusion(from); err != nil {
			return nil, false, err
		}
		if leaf.Record, err = tlog.AppendRecord(nil, &e.Record); err != nil {
			return nil, false, err
		}
		if err := merkle.VerifyInclusion(merkle.LeafHash(leaf.Record), from, info.Entries, leaf.Inclusion, info.Root); err != nil {
			return nil, false, t.damaged(fmt.Sprintf("entry %d: %v", e.Seq, err))
		}
		leaves = append(leaves, leaf)
	}
	return leaves, found, nil
}

// damaged is the error for stored entries that do not give the stored hashes, whatever their checksums say.
func (t *table) damaged(reason string) error {
	return &vfs.CorruptError{File: t.owner.fileOf(t), Reason: reason + "; restore the segment from a peer or a backup"}
}

// unlessClosed returns err, or ErrClosed when it may have come of that.
func (l *Ledger) unlessClosed(err error) error {
	if errors.Is(err, context.Canceled) && l.closing.Err() != nil {
		return ErrClosed
	}
	return err
}

// provable returns the records of the segments that proofs of absence can stand on.
func (v *view) provable() ([]*segmentRecord, error) {
	records, err := v.recorded()
	if err == nil && len(records) == 0 && len(v.tables) > 0 {
		err = ErrUnrecorded
	}
	return records, err
}

// include proves the records in the ledger tree, from the newest segment's down, under a checkpoint that covers all of them.
func (l *Ledger) include(records []*segmentRecord, cover Cover) ([]SegmentInclusion, sign.Signed, error) {
	if s := l.Signing(); len(records) == 0 && s != nil && s.Shown.Note != "" {
		return nil, s.Shown, nil
	}
	if l.NextSeq() == 0 {
		cover = nil // there is nothing to be covered
	}
	last := uint64(0)
	for _, r := range records {
		last = max(last, r.seq) // a merge is recorded later than newer segments
	}
	signed, err := l.checkpointOver(last, cover)
	if err != nil {
		return nil, signed, err
	}
	tree := l.tree.Load()
	out := make([]SegmentInclusion, len(records))
	for i := range out {
		r := records[len(records)-1-i]
		path, err := tree.Inclusion(r.seq, signed.Size, l)
		if err != nil {
			return nil, signed, err
		}
		if err := merkle.VerifyInclusion(r.leaf, r.seq, signed.Size, path, signed.Root); err != nil {
			return nil, signed, &vfs.CorruptError{File: l.dir.segmentDir(), Reason: fmt.Sprintf("the ledger tree, at entry %d: %v", r.seq, err)}
		}
		out[i] = SegmentInclusion{Seq: r.seq, Record: r.record, Descriptor: r.descriptor, Inclusion: path}
	}
	return out, signed, nil
}
