package sstable

import (
	"cmp"
	"fmt"
	"math"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/base/quota"
	"github.com/scribe-ledger/scribe/internal/base/tally"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// Options configures Open. Zero fields take their defaults.
type Options struct {
	// ResidentBytes limits the size of the index and filters that Open loads into memory. The
	// default is 64 MiB, enough for about 40 million entries of a few hundred bytes. A larger
	// segment reads its partitions on demand through the cache, so a point read takes two cache
	// lookups. A negative value keeps none in memory. The same limit applies separately to the
	// filter of the retained idempotency keys.
	ResidentBytes int64
	// Budget, if set, also limits the resident data of all tables that share it. The caller must then
	// call Table.ReleaseResident when it no longer needs the table.
	Budget *ResidentBudget
	Cache  *BlockCache // shared between tables; if nil, every read decodes its block
	// the manifest's record of the segment, or nil to skip the check; a zero Bytes is ignored
	Expect *Info
	// Abridged indicates that the table stores only a part of each entry, such as its key without its
	// value, together with the leaf hash of the whole entry. Readers then always return the stored leaf
	// hash. Otherwise they hash the entry wherever that is cheaper than reading a tile.
	Abridged bool
	// Visits, if set, counts the entries that reads visit, whether they return or skip them. It may lack
	// 1/32 of a long scan. Merges, verification and Background scans do not count.
	Visits *atomic.Uint64
}

const defaultResidentBytes = 64 << 20

// A Table reads one sealed segment. It is immutable and safe for concurrent use. It does not own
// its source; the caller closes that once no calls are in progress.
//
// Returned entries alias immutable heap blocks. They remain valid indefinitely and must not be
// modified. Copy an entry to keep it for long, because it pins its whole block. Leaf is zero unless
// a method documents otherwise.
type Table struct {
	src        segfile.Source
	file       *segfile.Reader
	prefetcher segfile.Prefetcher // src, if it supports prefetching
	props      properties
	top        *topIndex
	parts      *resident[partition]
	upper      *upperTree
	edge       *merkle.Edge
	leaves     tileArray
	seqs       tileArray
	batches    pagedBatches
	retained   retainedKeys
	rejected   retainedKeys
	summaries  atomic.Pointer[[]summaryRef]   // see getSummaryIndex
	encrypted  atomic.Pointer[encryptedIndex] // see getEncryptedIndex
	cache      *BlockCache
	budget     *ResidentBudget
	number     uint64         // identifies the table in cache keys
	isAbridged bool           // see Options.Abridged
	visits     *atomic.Uint64 // see Options.Visits

	subjectFences *resident[[]byte] // see getSubjectFences
	nextWarmTile  uint64            // owned by WarmTiles

	// set only by WithGate
	ungated *Table
	gate    quota.Gate
}

// Open validates the footer, the section table and the sections needed for lookups, and checks them
// against opts.Expect. It returns a *vfs.CorruptError if the file is corrupt or is not the expected
// segment.
func Open(src segfile.Source, opts Options) (*Table, error) {
	file, err := segfile.Open(src)
	if err != nil {
		return nil, err
	}
	t := &Table{src: src, file: file, cache: opts.Cache, number: opts.Cache.newTable(), isAbridged: opts.Abridged, visits: opts.Visits}
	t.prefetcher, _ = src.(segfile.Prefetcher)
	for _, s := range []struct {
		kind  uint32
		parse func([]byte) error
	}{
		{sectionProperties, t.parseProperties},
		{sectionIndex, t.parseTop},
		{sectionUpper, t.parseUpper},
	} {
		b, err := file.Section(s.kind)
		if err != nil {
			return nil, err
		}
		if err := s.parse(b); err != nil {
			at, _ := file.SectionAt(s.kind)
			return nil, t.corruptError(at.Offset, err)
		}
	}
	if err := t.checkExpected(opts.Expect); err != nil {
		return nil, t.corruptError(0, err)
	}
	if err := t.openBatches(); err != nil {
		return nil, err
	}
	residentBytes := cmp.Or(opts.ResidentBytes, defaultResidentBytes)
	t.initResident(opts.Budget)
	t.initRetained()
	for _, r := range t.retainedSets() {
		if err := r.open(residentBytes); err != nil {
			return nil, err
		}
	}
	// Checking the root ties the upper tree and the last tile's leaves to the properties.
	if t.edge, err = merkle.NewEdge(t.props.Entries, t.treeNodes()); err != nil {
		return nil, err
	}
	if root := t.edge.Root(); root != t.props.Root {
		return nil, t.corruptError(0, fmt.Errorf("stored root is %s, but the computed root is %s", t.props.Root, root))
	}
	for _, c := range t.pageClaims() {
		t.budget.file(c)
	}
	if residentBytes > 0 && t.top.bytes <= uint64(residentBytes) {
		if err := t.loadAllPartitions(); err != nil {
			t.ReleaseResident()
			return nil, err
		}
	}
	return t, nil
}

// initResident prepares the table's claims on budget, which is nil if there is no shared limit.
func (t *Table) initResident(budget *ResidentBudget) {
	t.budget = budget
	if budget == nil {
		t.budget = NewResidentBudget(math.MaxInt64)
	}
	count := len(t.top.parts)
	t.parts = newResident[partition](t, count, t.top.bytes+uint64(count)*partitionOverhead)
	fences, _ := t.file.SectionAt(sectionSubjectFences)
	t.subjectFences = newResident[[]byte](t, 1, fences.Length)
}

func (t *Table) parseProperties(b []byte) (err error) {
	if t.props, err = parseProperties(b); err != nil {
		return err
	}
	t.props.Bytes = t.file.Size()
	if t.file.Salt() != saltOf(t.props.ID) {
		return fmt.Errorf("file's salt does not match segment %s", t.props.ID)
	}
	t.leaves, t.seqs = tileArrays(t.file.MetaOffset(), t.props.Entries)
	if t.seqs.endOffset() > t.file.BlocksEnd() {
		return fmt.Errorf("tiles of %d entries end at %d, beyond the last block at %d", t.props.Entries, t.seqs.endOffset(), t.file.BlocksEnd())
	}
	return nil
}

func (t *Table) parseTop(b []byte) (err error) {
	t.top, err = parseTop(b, t.props.Entries, t.props.segments, t.seqs.endOffset(), t.file.BlocksEnd(), t.file.MetaOffset())
	return err
}

func (t *Table) parseUpper(b []byte) error {
	if uint64(len(b)) != t.props.Entries/merkle.TileWidth*merkle.HashSize {
		return fmt.Errorf("upper tree of %d bytes has the wrong size for %d entries", len(b), t.props.Entries)
	}
	t.upper = t.newUpperTree(b)
	return nil
}

// checkExpected compares the file's properties with the manifest's record.
func (t *Table) checkExpected(want *Info) error {
	got := &t.props.Info
	switch {
	case want == nil:
		return nil
	case got.FirstSeq != want.FirstSeq || got.LastSeq != want.LastSeq:
		return fmt.Errorf("the file contains segment %s, not %s", got.ID, tlog.SegmentID(want.FirstSeq, want.LastSeq))
	case got.Entries != want.Entries:
		return fmt.Errorf("segment has %d entries, not %d", got.Entries, want.Entries)
	case got.Root != want.Root:
		return fmt.Errorf("segment's root is %s, not %s", got.Root, want.Root)
	case want.Bytes != 0 && got.Bytes != want.Bytes:
		return fmt.Errorf("segment's file has %d bytes, not %d", got.Bytes, want.Bytes)
	}
	return nil
}

// newTally returns the tally of the entries that one read visits.
func (t *Table) newTally() *tally.Tally { return new(tally.New(t.visits)) }

// Info describes the segment.
func (t *Table) Info() Info { return t.props.Info }

// SegmentEntries returns the number of OpSegment entries. They occupy the ordinals below that
// number.
func (t *Table) SegmentEntries() uint64 { return t.props.segments }

// Keys returns the number of distinct keys among the segment's puts and deletes.
func (t *Table) Keys() uint64 { return t.props.keys }

func (t *Table) corruptError(offset uint64, reason error) error {
	return &vfs.CorruptError{File: t.file.Name(), Offset: int64(min(offset, math.MaxInt64)), Reason: reason.Error()}
}
