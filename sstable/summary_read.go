package sstable

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// getSummaryIndex returns a summaryRef for each partition, indexed by its number, or nil if the
// segment has no summaries. It reads the index on first use.
func (t *Table) getSummaryIndex() ([]summaryRef, error) {
	if refs := t.shared().summaries.Load(); refs != nil {
		return *refs, nil
	}
	at, ok := t.file.SectionAt(sectionSummaryIndex)
	if !ok {
		return nil, nil
	}
	refs := make([]summaryRef, len(t.top.parts))
	if n := len(refs) - t.top.keyed; at.Length != uint64(n)*summaryRefBytes {
		return nil, t.corruptError(at.Offset, fmt.Errorf("summary index of %d bytes does not match %d partitions", at.Length, n))
	}
	b, err := t.file.Section(sectionSummaryIndex)
	if err != nil {
		return nil, err
	}
	d := wire.NewDecoder(b)
	for n := t.top.keyed; n < len(refs); n++ {
		refs[n] = summaryRef{decodeSummary(&d), decodeHandle(&d, t.summariesOffset())}
	}
	t.shared().summaries.Store(&refs)
	return refs, nil
}

func (t *Table) summariesOffset() uint64 {
	at, _ := t.file.SectionAt(sectionSummaryBlocks)
	return at.Offset
}

// getPartitionSummary returns the summaries of p's blocks, which ref locates.
func (t *Table) getPartitionSummary(p *partition, ref *summaryRef, fill bool) (*partitionSummary, error) {
	key := cacheKey{t.number, ref.block.Offset}
	if c, _ := t.cache.get(key); c.summary != nil && len(c.summary.blocks) == p.count {
		return c.summary, nil
	}
	b, err := t.file.SectionBlock(sectionSummaryBlocks, ref.block, nil)
	if err != nil {
		return nil, err
	}
	s, err := parsePartitionSummary(b, p.count, t.summariesOffset())
	if err != nil {
		return nil, t.corruptError(ref.block.Offset, err)
	}
	if fill {
		t.cache.put(key, cacheValue{summary: s})
	}
	return s, nil
}

// getHeadBlock returns the head block of a run in p, validated against the index.
func (t *Table) getHeadBlock(p *partition, run *headRun, fill bool) (*dataBlock, error) {
	key := cacheKey{t.number, run.block.Offset + 1} // a corrupt handle must not find a data block
	if c, _ := t.cache.get(key); c.block != nil {
		return c.block, nil
	}
	raw, err := t.file.SectionBlock(sectionSummaryBlocks, run.block, nil)
	if err != nil {
		return nil, err
	}
	b := new(dataBlock)
	if err = b.decode(raw, t.props.FirstSeq, t.props.LastSeq); err == nil {
		err = cmp.Or(b.checkHeads(), b.checkSeparators(p, run.first, run.last))
	}
	if err != nil {
		return nil, t.corruptError(run.block.Offset, err)
	}
	if fill {
		t.cache.put(key, cacheValue{block: b})
	}
	return b, nil
}

// checkHeads checks that b consists of references and of puts that have a leaf hash.
func (b *dataBlock) checkHeads() error {
	for i := range b.count {
		if n := len(b.storedValue(i)); b.kindAt(i).flags != byte(tlog.OpPut) || (0 < n && n < merkle.HashSize) {
			return fmt.Errorf("entry %d of the head block is invalid", i)
		}
	}
	return nil
}

// verifySummaryBlocks reads and validates all summaries and head blocks, but no data blocks.
func (t *Table) verifySummaryBlocks(ctx context.Context) error {
	for n := t.top.keyed; n < len(t.top.parts); n++ {
		if err := ctx.Err(); err != nil {
			return err
		}
		var v summaryVerifier
		p, err := t.getPartition(n, false)
		if err != nil {
			return err
		}
		if err := v.start(t, p); err != nil {
			return err
		}
		if v.stored == nil {
			return nil
		}
		for i := range v.stored.runs {
			if _, err := t.getHeadBlock(p, &v.stored.runs[i], false); err != nil {
				return err
			}
		}
	}
	return nil
}

// A summaryVerifier compares the summaries and head blocks of a partition with its data blocks.
type summaryVerifier struct {
	t      *Table
	ref    *summaryRef
	stored *partitionSummary // nil if the partition has no summaries
	whole  summary
	heads  *dataBlock // of the current run
	next   int        // position in heads
	key    []byte
}

func (v *summaryVerifier) start(t *Table, p *partition) error {
	*v = summaryVerifier{t: t}
	refs, err := t.getSummaryIndex()
	if refs != nil && p.ref.keyed {
		v.ref = &refs[p.number]
		v.stored, err = t.getPartitionSummary(p, v.ref, false)
	}
	return err
}

// verifyBlock checks the partition's next data block b, given the leaf hashes of its entries.
func (v *summaryVerifier) verifyBlock(at blockRef, b *dataBlock, leaves []merkle.Hash) (err error) {
	if v.stored == nil {
		return nil
	}
	t, run := v.t, v.stored.findRun(at.i)
	if run != nil && run.first == at.i {
		if v.heads, err = t.getHeadBlock(at.p, run, false); err != nil {
			return err
		}
		v.next = 0
	}
	isListed := true
	sum := summarize(b, at.p.separatorOf(at.i), t.props.FirstSeq, func(i int) {
		if run != nil {
			isListed = isListed && v.next < v.heads.count && v.matchesHead(b, i, leaves[i])
			v.next++
		}
	})
	if !isListed || (run != nil && run.last == at.i && v.next != v.heads.count) {
		return t.corruptError(run.block.Offset, errors.New("head block does not match the entries"))
	}
	if sum != v.stored.blocks[at.i] {
		return t.corruptError(v.ref.block.Offset, fmt.Errorf("summary of block %d does not match its entries", at.i))
	}
	v.whole.extend(&sum)
	if at.i == at.p.count-1 && v.whole != v.ref.summary {
		index, _ := t.file.SectionAt(sectionSummaryIndex)
		return t.corruptError(index.Offset, fmt.Errorf("summary of partition %d does not match its entries", at.p.number))
	}
	return nil
}

// matchesHead reports whether the next entry of the head block is, or refers to, entry i of b.
func (v *summaryVerifier) matchesHead(b *dataBlock, i int, leaf merkle.Hash) bool {
	h, n := v.heads, v.next
	v.key = b.appendKey(v.key[:0], i)
	if h.seq(n) != b.seq(i) || h.compareKey(n, v.key) != 0 {
		return false
	}
	stored := h.storedValue(n)
	return len(stored) == 0 || (h.time(n) == b.time(i) && *h.kindAt(n) == *b.kindAt(i) &&
		merkle.Hash(stored) == leaf && bytes.Equal(stored[merkle.HashSize:], b.storedValue(i)))
}
