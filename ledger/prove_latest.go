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
// the key has no version among them. With a Tail, it proves the same for all entries of the
// checkpoint. See docs/reference/format/verifier.md for why it is sound.
type LatestProof struct {
	AsOf       uint64
	Newest     *Entry // without a large value; may be a tombstone; nil if there is none
	Checkpoint sign.Signed
	Segments   []PlaceInSegment // newest first; empty if the tail starts with Newest
	Tail       *Tail
}

// LatestOptions configures ProveLatest.
type LatestOptions struct {
	MinCheckpoint uint64 // minimum size of the checkpoint; must not exceed the ledger's size
	// MaxTail, if positive, requests a tail of at most that many entries. The checkpoint then covers
	// the key's newest version, unless Lagging is set.
	MaxTail int
	Lagging bool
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

// ProveLatest proves a key's newest version, or its absence, in the recorded segments and trees. It
// reads one or two blocks from each segment, from the newest to the one that has the key. It
// verifies the proof, and returns a *vfs.CorruptError if an entry no longer matches its leaf. It
// also returns ordinary read errors, errors from cover, ErrUnrecorded and ErrLongTail.
func (l *Ledger) ProveLatest(key []byte, opts LatestOptions, cover Cover) (_ *LatestProof, err error) {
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
	if opts.MaxTail > 0 {
		return l.prover.proveCurrent(v, c, key, opts, cover)
	}
	p := &LatestProof{AsOf: c.size()}
	if c, p.Newest, err = c.fromNewest(key); err != nil {
		return nil, err
	}
	if p.Checkpoint, err = l.prover.checkpointOverChain(c, opts.MinCheckpoint, cover); err != nil {
		return nil, err
	}
	return p, l.prover.provePositions(p, c, key)
}

// provePositions sets p.Segments to the position of key in each link. The oldest link must hold
// p.Newest, if there is one.
func (pr *prover) provePositions(p *LatestProof, c chain, key []byte) error {
	inclusions, err := pr.includeRecords(c, &p.Checkpoint)
	if err != nil {
		return err
	}
	p.Segments = make([]PlaceInSegment, len(c))
	return pr.segments.unlessClosed(pr.segments.forEach(len(c), c.hasCold(), func(i int) error {
		at := len(c) - 1 - i
		leaves, found, err := c[at].provePosition(key)
		if err == nil && found != (p.Newest != nil && at == 0) {
			err = c[at].corruptError("filter is inconsistent with the data")
		}
		p.Segments[i] = PlaceInSegment{SegmentInclusion: inclusions[i], Leaves: leaves}
		return c[at].wrapError(err)
	}))
}

// fromNewest returns the newest version of key in the chain, together with the link that holds it
// and all newer links. If the key has no version, it returns all links.
func (c chain) fromNewest(key []byte) (chain, *Entry, error) {
	hash := sstable.HashKey(key)
	for i, t := range slices.Backward(c) {
		if e, err := t.get(key, hash, math.MaxUint64, true); err != nil || e != nil {
			return c[i:], e, t.wrapError(err)
		}
	}
	return c, nil, nil
}

// provePosition proves the position of key's newest version in the segment. It returns that version
// and the preceding leaf. If the key is absent, it returns the two leaves around the position that
// the key would have. At either end of the segment it returns only the first or last leaf.
func (t *link) provePosition(key []byte) (leaves []LeafOfSegment, found bool, err error) {
	_, ordinal, found, err := t.Find(key, math.MaxUint64)
	if err != nil {
		return nil, false, err
	}
	from, to := ordinal, ordinal
	if from > 0 {
		from--
	}
	if !found && to == t.Entries {
		to--
	}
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
		if err := merkle.VerifyInclusion(merkle.LeafHash(leaf.Record), from, t.Entries, leaf.Inclusion, t.Root); err != nil {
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
