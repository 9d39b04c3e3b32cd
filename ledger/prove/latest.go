package prove

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

// A LatestProof proves which version of a key is the newest among the first AsOf entries, or that
// the key has no version among them. With a Tail, it proves the same for all entries of the
// checkpoint. See docs/reference/format/verifier.md for why it is sound.
type LatestProof struct {
	AsOf       uint64
	Newest     *ledger.Entry // without a large value; may be a tombstone; nil if there is none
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
// also returns ordinary read errors, errors from cover, ledger.ErrUnrecorded and ErrLongTail.
func (pr *Prover) ProveLatest(key []byte, opts LatestOptions, cover Cover) (_ *LatestProof, err error) {
	defer pr.report(&err)
	v, c, err := pr.acquireChain()
	if err != nil {
		return nil, err
	}
	defer v.Release()
	if opts.MaxTail > 0 {
		return pr.proveCurrent(v, c, key, opts, cover)
	}
	p := &LatestProof{AsOf: c.size()}
	if c, p.Newest, err = c.fromNewest(key); err != nil {
		return nil, err
	}
	if p.Checkpoint, err = pr.checkpointOverChain(c, opts.MinCheckpoint, cover); err != nil {
		return nil, err
	}
	return p, pr.provePositions(p, c, key)
}

// provePositions sets p.Segments to the position of key in each link. The oldest link must hold
// p.Newest, if there is one.
func (pr *Prover) provePositions(p *LatestProof, c chain, key []byte) error {
	inclusions, err := pr.includeRecords(c, &p.Checkpoint)
	if err != nil {
		return err
	}
	p.Segments = make([]PlaceInSegment, len(c))
	return pr.ledger.ForEach(len(c), c.hasCold(), func(i int) error {
		at := len(c) - 1 - i
		leaves, found, err := c[at].provePosition(key)
		if err == nil && found != (p.Newest != nil && at == 0) {
			err = c[at].CorruptError("filter is inconsistent with the data")
		}
		p.Segments[i] = PlaceInSegment{SegmentInclusion: inclusions[i], Leaves: leaves}
		return c[at].WrapError(err)
	})
}

// fromNewest returns the newest version of key in the chain, together with the link that holds it
// and all newer links. If the key has no version, it returns all links.
func (c chain) fromNewest(key []byte) (chain, *ledger.Entry, error) {
	hash := sstable.HashKey(key)
	for i, t := range slices.Backward(c) {
		if e, err := t.Get(key, hash, math.MaxUint64); err != nil || e != nil {
			return c[i:], e, t.WrapError(err)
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
			return nil, false, t.CorruptError(fmt.Sprintf("entry %d: %v", e.Seq, err))
		}
		leaves = append(leaves, leaf)
	}
	return leaves, found, nil
}

// A Tail is the run of entries from a proof's AsOf to the end of its checkpoint, proven in the
// ledger tree. It extends the proof to the checkpoint without adding an entry to the ledger.
type Tail struct {
	Records               [][]byte // canonical records, in seq order
	FirstProof, LastProof []merkle.Hash
}

// ErrLongTail means that the tail of a proof would exceed its limit.
var ErrLongTail = errors.New("ledger: too many entries follow the sorted ones")

// maxTailBytes limits the total size of a tail's records.
const maxTailBytes = 1 << 20

// proveCurrent implements ProveLatest for a proof with a tail. c is the chain of v.
func (pr *Prover) proveCurrent(v ledger.View, c chain, key []byte, opts LatestOptions, cover Cover) (*LatestProof, error) {
	if c.size() < v.SegmentedSize() {
		return nil, ErrLongTail // it would include unrecorded segments
	}
	p := &LatestProof{AsOf: c.size()}
	first, size := p.AsOf, opts.MinCheckpoint
	if next := pr.ledger.NextSeq(); !opts.Lagging && next > p.AsOf {
		recent, err := v.NewestVersion(key, p.AsOf, next-1)
		if err != nil {
			return nil, err
		}
		if recent.Exists { // the tail suffices
			c, first, size = nil, recent.Seq, max(size, recent.Seq+1)
		}
	}
	if size > first+uint64(opts.MaxTail) {
		return nil, ErrLongTail
	}
	c, newest, err := c.fromNewest(key)
	if err != nil {
		return nil, err
	}
	if p.Checkpoint, err = pr.checkpointOverChain(c, size, cover); err != nil {
		return nil, err
	}
	if err := pr.proveTail(p, key, opts.MaxTail); err != nil || p.Newest != nil {
		return p, err
	}
	if len(c) == 0 && p.AsOf > 0 {
		return nil, fmt.Errorf("%w: the checkpoint has %d entries, want %d", merkle.ErrRange, p.Checkpoint.Size, size)
	}
	p.Newest = newest
	return p, pr.provePositions(p, c, key)
}

// proveTail adds the entries from p.AsOf to the end of p.Checkpoint to p. If they include a version
// of key, it sets p.Newest and starts the tail there.
func (pr *Prover) proveTail(p *LatestProof, key []byte, maxEntries int) error {
	end := p.Checkpoint.Size
	if end <= p.AsOf {
		return nil
	}
	v, err := pr.ledger.Acquire() // an earlier view may end before the checkpoint
	if err != nil {
		return err
	}
	defer v.Release()
	recent, err := v.NewestVersion(key, p.AsOf, end-1)
	if err != nil {
		return err
	}
	if recent.Exists {
		p.AsOf = recent.Seq
	}
	if end-p.AsOf > uint64(maxEntries) {
		return ErrLongTail
	}
	var records []byte
	ends := make([]int, 0, end-p.AsOf)
	for seq := p.AsOf; seq < end; seq++ {
		e, err := v.EntryAt(seq)
		if err != nil {
			return err
		}
		if e == nil {
			return fmt.Errorf("%w: entry %d", merkle.ErrRange, seq)
		}
		e.Sum()
		if records, err = tlog.AppendRecord(records, &e.Record); err != nil {
			return err
		}
		ends = append(ends, len(records))
		if len(records) > maxTailBytes {
			return ErrLongTail
		}
		if recent.Exists && seq == recent.Seq {
			p.Newest = e
		}
	}
	p.Tail = &Tail{Records: make([][]byte, len(ends))}
	from := 0
	for i, to := range ends {
		p.Tail.Records[i], from = records[from:to], to
	}
	return pr.proveRun(p.Tail, p.AsOf, &p.Checkpoint)
}

// proveRun adds the paths to a tail that starts at seq first, and verifies it.
func (pr *Prover) proveRun(t *Tail, first uint64, under *sign.Signed) (err error) {
	tree := pr.ledger.Tree()
	if t.FirstProof, err = tree.Inclusion(first, under.Size, pr.ledger); err != nil {
		return err
	}
	if t.LastProof, err = tree.Inclusion(under.Size-1, under.Size, pr.ledger); err != nil {
		return err
	}
	leaves := make([]merkle.Hash, len(t.Records))
	for i, record := range t.Records {
		leaves[i] = merkle.LeafHash(record)
	}
	if err := merkle.VerifyRun(leaves, first, under.Size, t.FirstProof, t.LastProof, under.Root); err != nil {
		return pr.ledger.CorruptTreeError(fmt.Sprintf("ledger tree from entry %d: %v", first, err))
	}
	return nil
}
