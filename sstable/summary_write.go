package sstable

import (
	"encoding/binary"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/segfile"
)

const (
	// headShare limits the copies of heads to this fraction of the data blocks and their leaves.
	headShare = 8
	// headRunOverhead estimates the bytes of a head run apart from its entries.
	headRunOverhead = headRunBytes + segfile.BlockOverhead + 32
)

// A summaryBuilder derives the summaries and head blocks from a Writer's data blocks. It keeps
// them in the spill until the meta tail is written.
//
// Each data block earns credit in proportion to its size, and its heads are copied if the credit
// pays for them. Heads are therefore copied only where they are rare, and a scan reads a bounded
// number of bytes for each byte that it returns.
type summaryBuilder struct {
	t      *Table // provides the segment's properties to fillEntry
	spill  *spill
	target int // size of a head block

	leaves    []byte // of the current data block
	block     dataBlock
	positions []int // of the heads in block
	keys      keyArena

	summaries []byte // of the partition's blocks so far
	whole     summary
	wholes    []summary // of the finished partitions

	credit     int
	run        headRun
	sources    int // data blocks with heads in run; 0 if there is no run
	heads      blockBuilder
	headLeaves []byte
	encoded    []byte
}

func newSummaryBuilder(props *properties, to *spill, blockBytes int) *summaryBuilder {
	return &summaryBuilder{t: &Table{props: *props}, spill: to, target: blockBytes, keys: keyArena{reuse: true},
		heads: blockBuilder{firstSeq: props.FirstSeq}}
}

// addLeaf records the leaf of the next put or delete.
func (s *summaryBuilder) addLeaf(leaf *merkle.Hash) { s.leaves = append(s.leaves, leaf[:]...) }

// addBlock records the partition's next data block, which is encoded in raw and stored at h.
func (s *summaryBuilder) addBlock(raw []byte, h segfile.Handle, sep separator) error {
	b, props, cost := &s.block, &s.t.props, 0
	if err := b.decode(raw, props.FirstSeq, props.LastSeq); err != nil {
		return err
	}
	s.positions = s.positions[:0]
	sum := summarize(b, sep, props.FirstSeq, func(i int) {
		prefix, suffix := b.key(i)
		cost += merkle.HashSize + entryBytes + len(prefix) + len(suffix) + len(b.storedValue(i))
		s.positions = append(s.positions, i)
	})
	number := len(s.summaries) / summaryBytes
	s.summaries = sum.append(s.summaries)
	s.whole.extend(&sum)

	leaves := s.leaves
	s.leaves = s.leaves[:0]
	s.credit = min(s.credit, s.target) + (int(h.Length)+len(leaves))/headShare
	if cost == 0 {
		return nil
	}
	if cost+headRunOverhead > s.credit {
		s.credit = 0
		return s.closeRun()
	}
	s.credit -= cost
	if s.heads.weight >= s.target || s.heads.count()+len(s.positions) > maxBlockEntries || len(s.heads.kinds)+len(b.kinds) > maxBlockKinds {
		if err := s.closeRun(); err != nil {
			return err
		}
	}
	s.copyHeads(number, leaves)
	return nil
}

// copyHeads adds the heads of the current data block, which has the given number, to the run.
func (s *summaryBuilder) copyHeads(number int, leaves []byte) {
	if s.sources == 0 {
		s.run.first, s.credit = number, s.credit-headRunOverhead
	}
	s.run.last = number
	s.sources++
	var e Entry
	for _, i := range s.positions {
		var large *largeValue
		if s.block.isLarge(i) {
			large = new(s.block.largeRef(i))
		}
		_ = s.t.fillEntry(&e, &s.block, i, large != nil, &s.keys) // fails only if it reads a large value
		s.heads.add(&e, large)
		s.headLeaves = append(s.headLeaves, leaves[i*merkle.HashSize:][:merkle.HashSize]...)
	}
}

// closeRun ends the current head run. It drops a copy of a single block's heads, which would save
// no read.
func (s *summaryBuilder) closeRun() (err error) {
	if s.sources > 1 {
		s.encoded = binary.LittleEndian.AppendUint16(s.encoded[:0], uint16(s.run.first))
		s.encoded = binary.LittleEndian.AppendUint16(s.encoded, uint16(s.run.last))
		s.encoded = binary.LittleEndian.AppendUint16(s.encoded, uint16(s.heads.count()))
		s.encoded = s.heads.finish(append(s.encoded, s.headLeaves...))
		err = s.spill.addPart(partHeads, s.encoded)
	}
	s.heads.reset()
	s.sources, s.headLeaves = 0, s.headLeaves[:0]
	return err
}

// closePartition ends the partition, if it has blocks of keys.
func (s *summaryBuilder) closePartition() error {
	if len(s.summaries) == 0 {
		return nil
	}
	if err := s.closeRun(); err != nil {
		return err
	}
	err := s.spill.addPart(partSummaries, s.summaries)
	s.wholes = append(s.wholes, s.whole)
	s.summaries, s.whole = s.summaries[:0], summary{}
	return err
}

// writeSections appends the sections of the summaries, if the segment has keys.
func (s *summaryBuilder) writeSections(out *segfile.Writer) error {
	if len(s.wholes) == 0 {
		return nil
	}
	var index, runs []byte
	section := out.Offset()
	appendPart := func(kind partKind, b []byte) error {
		var run headRun
		if kind == partHeads {
			run.first, run.last, b = int(binary.LittleEndian.Uint16(b)), int(binary.LittleEndian.Uint16(b[2:])), b[4:]
		} else {
			b = append(b, runs...)
		}
		h, err := out.AppendBlock(b)
		if h.Offset -= section; kind == partHeads {
			run.block = h
			runs = run.append(runs)
		} else {
			index, runs = appendHandle(s.wholes[len(index)/summaryRefBytes].append(index), h), runs[:0]
		}
		return err
	}
	err := out.AddBlockSection(sectionSummaryBlocks, func() error { return s.spill.readParts(partHeads|partSummaries, appendPart) })
	if err != nil {
		return err
	}
	return out.AddSection(sectionSummaryIndex, index)
}
