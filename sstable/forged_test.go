package sstable

import (
	"bytes"
	"encoding/binary"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/segfile"
)

// checkCorrupt checks that err is a *vfs.CorruptError whose message contains want.
func checkCorrupt(t *testing.T, err error, want string) {
	t.Helper()
	if !isCorrupt(err) || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want corruption with %q", err, want)
	}
}

// A forger changes a valid segment file and keeps its checksums valid.
type forger struct {
	t     *testing.T
	file  []byte
	table *Table // of the unchanged file
}

func newForger(t *testing.T, file []byte) *forger {
	return &forger{t, bytes.Clone(file), open(t, file, Options{})}
}

// changeSection replaces a section, which may change its length.
func (f *forger) changeSection(kind uint32, change func([]byte) []byte) {
	f.file = rewriteSections(f.t, f.file, segfile.MaxSections, func(k uint32, b []byte) []byte {
		if k == kind {
			return change(b)
		}
		return b
	})

	// The checksum of a block covers its offset, and later sections may have moved.
	r, err := segfile.Open(segfile.NewBytesSource("f", f.file))
	testkit.NoError(f.t, err)
	for _, k := range []uint32{sectionRetainedBlocks, sectionSummaryBlocks, sectionEncryptedBlocks, sectionSubjectTiles} {
		s, _ := r.SectionAt(k)
		for at := s.Offset; at < s.Offset+s.Length; {
			segfile.ResealBlock(f.file, at)
			at += segfile.BlockOverhead + uint64(binary.LittleEndian.Uint32(f.file[at+5:]))
		}
	}
	segfile.Reseal(f.file)
}

// extendSection appends a byte to a section.
func (f *forger) extendSection(kind uint32) {
	f.changeSection(kind, func(b []byte) []byte { return append(b, 0) })
}

func (f *forger) changeProperties(change func(*properties)) {
	p := f.table.props
	change(&p)
	f.changeSection(sectionProperties, func([]byte) []byte { return p.append(nil) })
}

// setTopSeparator sets the separator of partition n > 0, if all separators have one byte.
func (f *forger) setTopSeparator(n int, separator byte) {
	f.changeSection(sectionIndex, func(b []byte) []byte {
		b[4+len(f.table.top.parts)*topRecordLen+n-1] = separator
		return b
	})
}

// changeBlock changes the stored bytes of a block in place.
func (f *forger) changeBlock(h segfile.Handle, change func([]byte)) {
	change(f.file[h.Offset+segfile.BlockOverhead : h.Offset+h.Length])
	segfile.ResealBlock(f.file, h.Offset)
	segfile.Reseal(f.file)
}

// shortenBlock removes the last three bytes from the contents of a block of at most 130 bytes. It
// keeps the stored length, by encoding the rest as an S2 literal.
func (f *forger) shortenBlock(h segfile.Handle) {
	const methodS2, literalTag = 1, 60 << 2
	n := h.Length - segfile.BlockOverhead - 3
	f.file[h.Offset] = methodS2
	binary.LittleEndian.PutUint32(f.file[h.Offset+1:], uint32(n))
	f.changeBlock(h, func(b []byte) {
		copy(b, slices.Concat([]byte{byte(n), literalTag, byte(n - 1)}, b[:n]))
	})
}

// fileWithAllSections returns a segment of six encrypted values, with one in each block and two
// blocks in each partition. It has a batch, idempotency keys and a subject index.
func fileWithAllSections(t *testing.T) []byte {
	entries, _ := subjectEntries(0, 6)
	for i := range entries {
		entries[i].Key, entries[i].Time = []byte{'a' + byte(i)}, 1
		entries[i].Batch = Batch{0, 6}
	}
	m := newModel(0, entries)

	var buf bytes.Buffer
	opts := WriterOptions{Compression: segfile.NoCompression, BlockBytes: 1, PartitionBlocks: 2, IndexSubjects: true}
	w, err := NewWriter(&buf, m.first, m.last(), opts)
	testkit.NoError(t, err)
	for i := range m.entries {
		testkit.NoError(t, w.Add(&m.entries[i]))
	}
	w.SetRetainedKeys(SortRetainedKeys(keysOf(0, 6)))
	_, err = w.Finish()
	testkit.NoError(t, err)
	return buf.Bytes()
}

// TestForgedFiles checks that each inconsistency is reported by the check that is meant for it.
func TestForgedFiles(t *testing.T) {
	le := binary.LittleEndian
	uncompressed := WriterOptions{Compression: segfile.NoCompression, LargeValueBytes: 100}
	full := fileWithAllSections(t)
	tiled, _ := tiledModel().build(t, uncompressed)
	single := newModel(0, []Entry{put("a", nil)})
	oneKey, _ := single.build(t, uncompressed)
	large := make([]byte, 101)
	twoLarge, _ := newModel(0, []Entry{put("a", large), put("b", large)}).build(t, uncompressed)

	verify := func(table *Table) error { return table.Verify(t.Context(), nil) }
	verifyMeta := func(table *Table) error { return table.VerifyMeta(t.Context()) }
	getFirst := func(table *Table) error {
		_, err := table.GetBySeq(0, false)
		return err
	}
	findRetained := func(table *Table) error {
		_, err := table.FindRetainedKey(&keysOf(0, 1)[0].Key, 0)
		return err
	}

	for name, c := range map[string]struct {
		file  []byte
		forge func(*forger)
		use   func(*Table) error // nil if Open must fail
		want  string
	}{
		"entries without keys": {full, func(f *forger) {
			f.changeProperties(func(p *properties) { p.keys = 0 })
		}, nil, "inconsistent counts"},
		"properties of another segment": {oneKey, func(f *forger) {
			f.changeProperties(func(p *properties) { p.FirstSeq, p.LastSeq = 1, 1 })
		}, nil, "salt does not match"},
		"more entries than the tiles hold": {oneKey, func(f *forger) {
			p, props := disassemble(f.t, single), f.table.props
			props.LastSeq, props.Entries = 99, 100
			p.sections[sectionProperties] = props.append(nil)
			f.file = p.assemble(f.t)
		}, nil, "beyond the last block"},
		"keys declared as segment entries": {oneKey, func(f *forger) {
			f.changeProperties(func(p *properties) { p.segments, p.keys, p.MinKey, p.MaxKey = 1, 0, nil, nil })
		}, getFirst, "disagree on whether they hold segment entries"},

		"partitions out of order": {full, func(f *forger) { f.setTopSeparator(2, 'c') }, nil, "separator of partition 2 is out of order"},
		"partitions that overlap": {full, func(f *forger) { f.setTopSeparator(1, 'b') }, nil, "does not precede the next partition's"},
		"two blocks with one ordinal": {full, func(f *forger) {
			f.changeBlock(f.table.top.parts[0].index, func(b []byte) { b[4+indexRecordLen+12] = 0 })
		}, nil, "block 1 begins at entry 0"},
		"a block that the index skips": {oneKey, func(f *forger) {
			const skipped = segfile.BlockOverhead + 1
			p := disassemble(f.t, single)
			p.blocks = slices.Insert(p.blocks, 0, []byte("?"))
			le.PutUint64(p.parts[0][4:], skipped)
			le.PutUint64(p.sections[sectionIndex][4:], f.table.MetaOffset()+skipped)
			f.file = p.assemble(f.t)
		}, verify, "found 18 bytes that belong to no block"},
		"two entries that share a large value": {twoLarge, func(f *forger) {
			at, err := f.table.blockOfOrdinal(0, false)
			testkit.NoError(f.t, err)
			block, err := f.table.getBlock(at, false)
			testkit.NoError(f.t, err)
			f.changeBlock(at.handle(), func(b []byte) {
				copy(b, bytes.Replace(b, block.storedValue(1), block.storedValue(0), 1))
			})
		}, verify, "value of entry 1 is at 0"},

		"a wrong leaf": {tiled, func(f *forger) {
			f.changeBlock(f.table.leaves.tileHandle(0), func(b []byte) { b[0] ^= 1 })
		}, verifyMeta, "leaf tile 0 does not match its tree node"},
		"an ordinal beyond the segment": {full, func(f *forger) {
			f.changeBlock(f.table.seqs.tileHandle(0), func(b []byte) { b[0] = 6 })
		}, getFirst, "seq 0 has ordinal 6"},
		"a short seq tile": {full, func(f *forger) { f.shortenBlock(f.table.seqs.tileHandle(0)) }, getFirst, "tile of 3 bytes does not match"},

		"long batches": {full, func(f *forger) { f.extendSection(sectionBatches) }, nil, "batch section of 17 bytes"},
		"an uncounted idempotency key": {full, func(f *forger) {
			f.changeSection(sectionRetainedSummary, func(b []byte) []byte { b[0]--; return b })
		}, nil, "5 idempotency keys do not match"},
		"short fences of idempotency keys": {full, func(f *forger) {
			f.shortenBlock(f.table.retained.fences.tileHandle(0))
		}, findRetained, "tile of 5 bytes does not match"},

		"a long summary index": {full, func(f *forger) { f.extendSection(sectionSummaryIndex) }, verifyMeta, "does not match 3 partitions"},
		"a short summary": {oneKey, func(f *forger) {
			refs, err := f.table.getSummaryIndex()
			testkit.NoError(f.t, err)
			f.shortenBlock(refs[0].block)
		}, verifyMeta, "summary of 1 blocks has an invalid length"},

		"a long index of encrypted keys": {full, func(f *forger) { f.extendSection(sectionEncryptedIndex) }, verifyMeta, "encrypted keys has an invalid length"},
		"long subject fences":            {full, func(f *forger) { f.extendSection(sectionSubjectFences) }, verifyMeta, "subject index have an invalid length"},
		"a wrong subject fence": {full, func(f *forger) {
			f.changeSection(sectionSubjectFences, func(b []byte) []byte { b[0]--; return b })
		}, verifyMeta, "does not match its fence"},
		"subjects out of order": {full, func(f *forger) {
			f.changeBlock(f.table.subjectTiles().tileHandle(0), func(b []byte) { b[0] = 0xff })
		}, verifyMeta, "subject index is out of order"},
		"a subject's entry with the wrong seq": {full, func(f *forger) {
			f.changeBlock(f.table.subjectTiles().tileHandle(0), func(b []byte) { b[subjectRecordBytes-1]++ })
		}, verify, "subject index does not match the entries"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newForger(t, c.file)
			testkit.NoError(t, verify(f.table))
			c.forge(f)

			table, err := Open(segfile.NewBytesSource("forged", f.file), Options{})
			if c.use != nil {
				testkit.NoError(t, err)
				err = c.use(table)
			}
			checkCorrupt(t, err, c.want)
		})
	}
}

func TestPeekLedgerNodesReportsMissingNodes(t *testing.T) {
	file, _ := smallModel().build(t, smallOptions)
	table := open(t, file, Options{})
	dst := make([]merkle.Hash, 1)
	testkit.NoError(t, table.PeekLedgerNodes(nil, 0, dst))
	checkCorrupt(t, table.PeekLedgerNodes(nil, 1, dst), "too few ledger nodes")

	at, _ := table.file.SectionAt(sectionLedgerNodes)
	truncated := bytes.NewReader(file[:at.Offset+1])
	checkCorrupt(t, table.PeekLedgerNodes(truncated, 0, dst), "the file ends early")
}

func TestRebuildRejectsMissingEntries(t *testing.T) {
	file, info := smallModel().build(t, smallOptions)
	info.LastSeq++
	_, err := rebuildInPlace(t, file, &info, RebuildOptions{Writer: smallOptions})
	checkCorrupt(t, err, "the data blocks have 8 of 9 entries")
}

func TestWriterRejectsDuplicateRetainedKey(t *testing.T) {
	e := put("k", nil)
	e.Time = 1
	w, err := NewWriter(io.Discard, 0, 0, WriterOptions{})
	testkit.NoError(t, err)
	testkit.NoError(t, w.Add(&newModel(0, []Entry{e}).entries[0]))

	w.SetRetainedKeys(SortRetainedKeys(slices.Repeat(keysOf(0, 1), 2)))
	if _, err := w.Finish(); err == nil || !strings.Contains(err.Error(), "duplicated or out of order") {
		t.Errorf("Finish: %v", err)
	}
}
