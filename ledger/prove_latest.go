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

// A LatestProof proves which version of a key is the newest among the first AsOf entries, or that
// the key has no version among them. See docs/guides/proofs.md for why it is sound.
type LatestProof struct {
	AsOf       uint64
	Newest     *Entry // without its value; may be a tombstone; nil if there is none
	Checkpoint sign.Signed
	Segments   []PlaceInSegment // newest first
}

// A SegmentInclusion proves that a segment's record is in the ledger tree of the proof's
// checkpoint.
type SegmentInclusion struct {
	Seq        uint64
	Record     []byte // canonical record
	Descriptor []byte // the record's value
	Inclusion  []merkle.Hash
}

// PlaceInSegment proves the position of a key in a segment, or the position it would have.
type PlaceInSegment struct {
	SegmentInclusion
	Leaves []LeafOfSegment // one leaf, or two adjacent leaves
}

// LeafOfSegment is an entry in the tree of its segment.
type LeafOfSegment struct {
	Ordinal   uint64
	Record    []byte // canonical record
	Inclusion []merkle.Hash
}

// ProveLatest proves a key's newest version, or its absence, in the recorded segments. It reads one
// or two blocks from each segment, from the newest to the one that has the key. It verifies the
// proof, and returns a *vfs.CorruptError if an entry no longer matches its leaf. It also returns
// ordinary read errors, errors from cover, and ErrUnrecorded.
func (l *Ledger) ProveLatest(key []byte, cover Cover) (_ *LatestProof, err error) {
	defer func() { l.corruption.report(err) }()
	v, err := l.acquire()
	if err != nil {
		return nil, err
	}
	defer v.release()
	records, err := v.provableRecords()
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
	anyCold := slices.ContainsFunc(v.tables[oldest:len(records)], (*table).isCold)
	err = l.segments.forEach(len(p.Segments), anyCold, func(i int) error {
		at := len(records) - 1 - i
		leaves, found, err := v.tables[at].provePosition(key)
		if err == nil && found != (p.Newest != nil && at == oldest) {
			err = v.tables[at].corruptError(fmt.Sprintf("filter is inconsistent with the data for key %.100q", key))
		}
		p.Segments[i].Leaves = leaves
		return v.tables[at].wrapError(err)
	})
	if err != nil {
		return nil, l.segments.unlessClosed(err)
	}
	inclusions, signed, err := l.proveRecords(records[oldest:], cover)
	if err != nil {
		return nil, err
	}
	p.Checkpoint = signed
	for i := range p.Segments {
		p.Segments[i].SegmentInclusion = inclusions[i]
	}
	return p, nil
}

// newestIn returns the newest version of key in the first n segments, and the index of the segment
// that holds it. The index is 0 if the key is not found.
func (v *view) newestIn(key []byte, n int) (segment int, e *Entry, err error) {
	hash := sstable.HashKey(key)
	for i := n - 1; i >= 0; i-- {
		t := v.tables[i]
		if e, err := t.get(key, hash, math.MaxUint64, true); err != nil || e != nil {
			return i, e, t.wrapError(err)
		}
	}
	return 0, nil, nil
}

// provePosition proves the position of key's newest version in the segment. It returns that version
// and the preceding leaf. If the key is absent, it returns the two leaves around the position that
// the key would have. At either end of the segment it returns only the first or last leaf.
func (t *table) provePosition(key []byte) (leaves []LeafOfSegment, found bool, err error) {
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
			return nil, false, t.corruptError(fmt.Sprintf("entry %d: %v", e.Seq, err))
		}
		leaves = append(leaves, leaf)
	}
	return leaves, found, nil
}

// corruptError returns the error for entries that do not match their stored hashes despite valid
// checksums.
func (t *table) corruptError(reason string) error {
	return &vfs.CorruptError{File: t.owner.fileOf(t), Reason: reason + "; restore the segment from a peer or a backup"}
}

// unlessClosed returns ErrClosed if closing the ledger may have caused err, and otherwise err.
func (s *segments) unlessClosed(err error) error {
	if errors.Is(err, context.Canceled) && s.closing.Err() != nil {
		return ErrClosed
	}
	return err
}

// provableRecords returns the records of the segments that proofs of absence can use.
func (v *view) provableRecords() ([]*segmentRecord, error) {
	records, err := v.leadingRecords()
	if err == nil && len(records) == 0 && len(v.tables) > 0 {
		err = ErrUnrecorded
	}
	return records, err
}

// proveRecords proves the inclusion of records in the ledger tree, newest segment first, under a
// checkpoint that covers them all.
func (l *Ledger) proveRecords(records []*segmentRecord, cover Cover) ([]SegmentInclusion, sign.Signed, error) {
	if s := l.Signing(); len(records) == 0 && s != nil && s.Shown.Note != "" {
		return nil, s.Shown, nil
	}
	if l.NextSeq() == 0 {
		cover = nil // the ledger is empty
	}
	last := uint64(0)
	for _, r := range records {
		last = max(last, r.seq) // a compacted segment may be recorded after newer segments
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
			return nil, signed, &vfs.CorruptError{File: l.dir.segmentDir(), Reason: fmt.Sprintf("ledger tree at entry %d: %v", r.seq, err)}
		}
		out[i] = SegmentInclusion{Seq: r.seq, Record: r.record, Descriptor: r.descriptor, Inclusion: path}
	}
	return out, signed, nil
}
