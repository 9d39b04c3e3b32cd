package ledger

import (
	"bytes"
	"fmt"
	"slices"
	"sync"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// A segment's record is the entry that commits the ledger to the segment's root. It follows the
// segment's own entries, so it is stored in a memtable or at the front of a later segment.

// recordSeqs maps segments to the seqs of their records. It contains the records applied since the
// state was opened and those found in searched segments, at about 50 bytes each.
type recordSeqs struct {
	// bounds holds the first seq of each segment in the opened state, and the size of that state. A
	// search skips any record whose range does not start and end at these bounds. Such a record is
	// either obsolete, like the many records of in-memory trees, or was already added to seqs when
	// it was applied.
	bounds map[uint64]bool

	mu   sync.Mutex
	seqs map[manifest.Range]uint64 // guarded by mu
}

func newRecordSeqs(tables []*table) *recordSeqs {
	x := &recordSeqs{bounds: map[uint64]bool{0: true}, seqs: make(map[manifest.Range]uint64)}
	for _, t := range tables {
		x.bounds[t.last+1] = true
	}
	return x
}

func (x *recordSeqs) put(segment manifest.Range, seq uint64) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.seqs[segment] = seq
}

func (x *recordSeqs) get(segment manifest.Range) (seq uint64, ok bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	seq, ok = x.seqs[segment]
	return seq, ok
}

// indexTable adds the records stored in t, unless t has already been searched.
func (x *recordSeqs) indexTable(t *table) error {
	if t.searched.Load() {
		return nil
	}
	it := t.recordReader().ByOrdinal(sstable.ScanOptions{KeysOnly: true})
	for range t.SegmentEntries() {
		if !it.Next() {
			break
		}
		e := it.Entry()
		first, last, err := tlog.ParseSegmentID(string(e.Key))
		if err != nil {
			return t.wrapError(&vfs.CorruptError{File: t.owner.fileOf(t), Reason: fmt.Sprintf("entry %d: %v", e.Seq, err)})
		}
		if x.bounds[first] && x.bounds[last+1] {
			x.put(manifest.Range{FirstSeq: first, LastSeq: last}, e.Seq)
		}
	}
	if err := it.Err(); err != nil {
		return t.wrapError(err)
	}
	t.searched.Store(true)
	return nil
}

// A TreeRecord is the entry that commits the ledger to the root of a sorted tree or of a key filter. It
// is immutable.
type TreeRecord struct {
	Seq        uint64
	Canonical  []byte // the canonical record
	Descriptor []byte // the entry's value
	Leaf       merkle.Hash
}

// recordOf returns the record of segment i, or nil if the log has not recorded the segment yet, as
// in a ledger restored from an archive.
func (v *view) recordOf(i int) (*TreeRecord, error) {
	t := v.tables[i]
	if r := t.record.Load(); r != nil {
		return r, nil
	}
	segment := manifest.Range{FirstSeq: t.first, LastSeq: t.last}
	seq, ok := v.records.get(segment)
	for _, later := range v.tables[i+1:] {
		if ok {
			break
		}
		if err := v.records.indexTable(v.gated(later)); err != nil {
			return nil, err
		}
		seq, ok = v.records.get(segment)
	}
	if !ok {
		return nil, nil
	}
	e, err := v.entryFrom(seq, false, (*table).recordReader)
	if holder := v.findTable(seq); holder != nil {
		err = holder.wrapError(err)
	}
	if err != nil || e == nil {
		return nil, err
	}
	r := &TreeRecord{Seq: seq, Descriptor: bytes.Clone(e.Value)}
	want := descriptorOf(t.Info())
	if e.Op != tlog.OpSegment || !bytes.Equal(e.Value, want.Append(nil)) {
		return nil, &DivergedError{What: "segment " + want.ID(), Detail: fmt.Sprintf("entry %d does not record the segment's root %v", seq, want.Root)}
	}
	if r.Canonical, err = EncodeRecord(*e); err != nil {
		return nil, err
	}
	r.Leaf = merkle.LeafHash(r.Canonical)
	t.record.Store(r)
	return r, nil
}

// leadingRecords returns the records of the view's segments, stopping at the first segment that has
// no record.
func (v *view) leadingRecords() ([]*TreeRecord, error) {
	records := make([]*TreeRecord, 0, len(v.tables))
	for i := range v.tables {
		r := v.tables[i].record.Load()
		if r == nil {
			if err := v.loadRecords(i); err != nil {
				return nil, err
			}
			r = v.tables[i].record.Load()
		}
		if r == nil {
			break
		}
		records = append(records, r)
	}
	return records, nil
}

// loadRecords loads the record of segment i. If that needs the object store, as after a restart, it
// loads those of the later segments at the same time.
func (v *view) loadRecords(i int) error {
	n := 1
	if slices.ContainsFunc(v.tables[i+1:], (*table).isCold) {
		n = len(v.tables) - i
	}
	return v.tables[i].owner.forEach(n, n > 1, func(j int) error {
		_, err := v.recordOf(i + j)
		return err
	})
}

// RecordOverhead is the size of a record's fixed fields.
const RecordOverhead = tlog.MaxRecordBytes - tlog.MaxKeyBytes - tlog.MaxContentTypeBytes - tlog.MaxPrincipalBytes

// EncodeRecord returns the canonical record of e.
func EncodeRecord(e Entry) ([]byte, error) {
	e.Sum()
	return tlog.AppendRecord(make([]byte, 0, RecordOverhead+len(e.Key)+len(e.ContentType)+len(e.Principal)), &e.Record)
}
