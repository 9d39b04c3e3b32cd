package sstable

import (
	"encoding/binary"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/tlog"
)

// headShare limits the size of a head block's entries to 1/headShare of the bytes of the data
// blocks and leaf hashes that they cover.
const headShare = 8

// A summaryBuilder derives the summaries and head blocks from a Writer's data blocks. It keeps
// them in the spill until the meta tail is written.
type summaryBuilder struct {
	props  *properties
	spill  *spill
	target int // size of a head block

	leaves    []byte // of the current data block
	block     dataBlock
	positions []int // of the heads in block
	covered   int   // bytes of the data blocks and leaves after the last block with heads

	summaries []byte // of the partition's blocks so far
	whole     summary
	wholes    []summary // of the finished partitions

	run     headRun
	sources int // data blocks with heads in run; 0 if there is no run
	heads   headBuilder
	encoded []byte
}

func newSummaryBuilder(props *properties, to *spill, blockBytes int) *summaryBuilder {
	return &summaryBuilder{props: props, spill: to, target: blockBytes,
		heads: headBuilder{blockBuilder: blockBuilder{firstSeq: props.FirstSeq}}}
}

// addLeaf records the leaf of the next put or delete.
func (s *summaryBuilder) addLeaf(leaf *merkle.Hash) { s.leaves = append(s.leaves, leaf[:]...) }

// addBlock records the partition's next data block, which is encoded in raw and stored at h.
func (s *summaryBuilder) addBlock(raw []byte, h segfile.Handle, sep separator) error {
	b, leaves, number := &s.block, s.leaves, len(s.summaries)/summaryBytes
	if err := b.decode(raw, s.props.FirstSeq, s.props.LastSeq); err != nil {
		return err
	}
	s.positions, s.leaves = s.positions[:0], s.leaves[:0]
	sum := summarize(b, sep, s.props.FirstSeq, func(i int) { s.positions = append(s.positions, i) })
	s.summaries = sum.append(s.summaries)
	s.whole.extend(&sum)
	s.covered += int(h.Length) + len(leaves)
	if len(s.positions) == 0 {
		return nil
	}
	isListed, withValues := s.planHeads(min(s.covered/headShare, MaxBlockBytes)) // a head block must stay valid
	s.covered = 0
	isFull := s.heads.weight >= s.target || s.heads.count()+len(s.positions) > maxBlockEntries ||
		len(s.heads.kinds)+len(b.kinds) >= maxBlockKinds
	if !isListed || isFull {
		if err := s.closeRun(); err != nil || !isListed {
			return err
		}
	}
	s.sources++
	if s.sources == 1 {
		s.run.first = number
	}
	s.run.last = number
	for _, i := range s.positions {
		var leaf *merkle.Hash
		if withValues {
			leaf = (*merkle.Hash)(leaves[i*merkle.HashSize:])
		}
		s.heads.addHead(b, i, leaf)
	}
	return nil
}

// planHeads decides whether to list the heads of the current data block, and whether to include
// their values. The listed heads must fit in budget bytes.
func (s *summaryBuilder) planHeads(budget int) (isListed, withValues bool) {
	b, keys, values := &s.block, 0, 0
	if 3*len(s.positions) > 2*b.count {
		return false, false
	}
	for _, i := range s.positions {
		prefix, suffix := b.key(i)
		keys += entryBytes + len(prefix) + len(suffix)
		values += merkle.HashSize + len(b.storedValue(i))
	}
	return keys <= budget, keys+values <= budget
}

// closeRun ends the current head run. It drops a run with the heads of a single block, which would
// save no read.
func (s *summaryBuilder) closeRun() (err error) {
	if s.sources > 1 {
		s.encoded = binary.LittleEndian.AppendUint16(s.encoded[:0], uint16(s.run.first))
		s.encoded = s.heads.finish(binary.LittleEndian.AppendUint16(s.encoded, uint16(s.run.last)))
		err = s.spill.addPart(partHeads, s.encoded)
	}
	s.heads.reset()
	s.sources = 0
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
		h.Offset -= section
		if kind == partHeads {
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

// A headBuilder accumulates the entries of a head block.
type headBuilder struct {
	blockBuilder
	keyBuf, valueBuf []byte
}

// addHead adds entry i of b. It adds a reference if leaf is nil or the value is large.
func (h *headBuilder) addHead(b *dataBlock, i int, leaf *merkle.Hash) {
	h.keyBuf = b.appendKey(h.keyBuf[:0], i)
	e := Entry{Record: tlog.Record{Op: tlog.OpPut, Seq: b.seq(i), Key: h.keyBuf}}
	if leaf != nil && !b.isLarge(i) {
		h.valueBuf = append(append(h.valueBuf[:0], leaf[:]...), b.storedValue(i)...)
		k := b.kindAt(i)
		e.Time, e.ContentType, e.Principal, e.Value = b.time(i), k.contentType, k.principal, h.valueBuf
	}
	h.add(&e, nil)
}
