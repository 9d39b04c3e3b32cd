package fsck

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

// recordCheck replays the ledger's segment records (op 3) in seq order. They always partition the
// ledger: each one adds the next range, or replaces adjacent ranges with the segment or in-memory tree
// that absorbed them.
//
// A ledger with verified reads can have a tree's record for every write. The check therefore replays
// the records after each segment, and keeps only those that it will compare.
type recordCheck struct {
	from    uint64          // an earlier check has replayed the records below this seq
	pending []segmentRecord // those of the current segment, in key order
	line    []segmentRecord // the partition so far
	// known has a key for each segment that the manifest or the log names. The value is the segment's
	// last record, or nil.
	known map[string]*tlog.Descriptor

	misfits    []segmentRecord // the first records that do not follow from the earlier ones
	bad        []string        // op 3 entries that are not valid records
	incomplete bool            // a segment could not be read, so there may be more
}

// leavesPerRecord limits the pending records to a fraction of Options.WindowEntries: 8 MiB by default.
const leavesPerRecord = 16

type segmentRecord struct {
	seq  uint64
	desc tlog.Descriptor
}

// add collects an op 3 entry.
func (r *recordCheck) add(e *sstable.Entry) {
	if e.Seq < r.from {
		return
	}
	d, err := tlog.ParseDescriptor(e.Value)
	if err != nil || !bytes.Equal(e.Key, []byte(d.ID())) {
		if len(r.bad) < maxHoles {
			r.bad = append(r.bad, fmt.Sprintf("entry %d, %.64q, is not a valid segment record", e.Seq, e.Key))
		}
		return
	}
	r.pending = append(r.pending, segmentRecord{seq: e.Seq, desc: d})
}

// expect names the segments whose records checkRecords will compare.
func (r *recordCheck) expect(listed []*manifest.Segment, logged []tlog.Descriptor) {
	r.known = make(map[string]*tlog.Descriptor)
	for _, s := range listed {
		r.known[idOf(s)] = nil
	}
	for _, d := range logged {
		r.known[d.ID()] = nil
	}
}

// replayPending applies the records of a segment. Segments must be checked in seq order.
func (r *recordCheck) replayPending() {
	slices.SortFunc(r.pending, func(a, b segmentRecord) int { return compareSeq(a.seq, b.seq) })
	for _, e := range r.pending {
		id := e.desc.ID()
		if _, isExpected := r.known[id]; isExpected {
			r.known[id] = new(e.desc)
		}
		fits := e.desc.LastSeq < e.seq
		if fits {
			r.line, fits = applyRecord(r.line, e)
		}
		if !fits && len(r.misfits) < maxFindings {
			r.misfits = append(r.misfits, e)
		}
	}
	r.pending = r.pending[:0]
}

// replayStored applies the records of a segment that has too many to sort in memory. It reads them a
// second time, in seq order.
func (r *recordCheck) replayStored(ctx context.Context, t *sstable.Table) error {
	it := t.BySeq(sstable.SeqOptions{Only: &sstable.Selection{Records: true}})
	for it.Next() {
		if err := ctx.Err(); err != nil {
			return err
		}
		r.add(it.Entry())
		r.replayPending()
	}
	return it.Err()
}

// checkRecords reports the result of the replay. Apart from trees at the end, the partition must match
// the manifest's recorded segments, and every listed segment must match its record.
func (c *checker) checkRecords() {
	file, r := c.places.manifest, &c.records
	for _, bad := range r.bad {
		c.addCorruption(KindSegmentRecord, c.places.segments, 0, "proofs of absence", c.advice.all, "%s", bad)
	}
	if !r.incomplete { // Otherwise a record may follow from one that could not be read.
		for _, e := range r.misfits {
			c.addCorruption(KindSegmentRecord, c.places.segments, 0, "proofs of absence", c.advice.all,
				"entry %d records segment %s, which does not follow from the records before it", e.seq, e.desc.ID())
		}
	}
	known, line := r.known, r.line
	for _, d := range c.commands.recorded {
		if known[d.ID()] == nil {
			known[d.ID()] = &d
		} else if *known[d.ID()] != d {
			c.addCorruption(KindSegmentRecord, c.places.log, 0, "", c.advice.all,
				"the log records segment %s with root %s, but the ledger has root %s", d.ID(), d.Root, known[d.ID()].Root)
		}
	}
	for _, s := range c.listedSegments() {
		if d := known[idOf(s)]; d != nil && (d.Root != s.Root || d.Entries != s.Entries) {
			c.addCorruption(KindSegmentRecord, file, 0, "", c.advice.all,
				"segment %s is listed with root %s, but was recorded with root %s", idOf(s), s.Root, d.Root)
		}
	}
	if r.incomplete {
		c.addNotice(KindNotChecked, file, "", "not checked: the records of all segments, because not all segments could be read")
		return
	}
	for n := len(line); n > len(c.state.Recorded) && c.isTree(line[n-1].desc, line[n-1].seq); n-- {
		line = line[:n-1]
	}
	c.compareRecorded(line)
}

// isTree reports whether the record of d at seq can be that of an in-memory tree. Such a record is
// stored in the same segment as the tree's entries, whereas a segment's record is in a later one.
func (c *checker) isTree(d tlog.Descriptor, seq uint64) bool {
	return slices.ContainsFunc(c.listedSegments(), func(s *manifest.Segment) bool { return s.FirstSeq <= d.FirstSeq && seq <= s.LastSeq })
}

// applyRecord returns the partition after record r, or line and false if r does not fit. It may modify line.
func applyRecord(line []segmentRecord, r segmentRecord) ([]segmentRecord, bool) {
	d := r.desc
	end := uint64(0)
	if n := len(line); n > 0 {
		end = line[n-1].desc.LastSeq + 1
	}
	if d.FirstSeq == end {
		return append(line, r), true
	}
	from, ok1 := slices.BinarySearchFunc(line, d.FirstSeq, func(e segmentRecord, seq uint64) int { return compareSeq(e.desc.FirstSeq, seq) })
	to, ok2 := slices.BinarySearchFunc(line, d.LastSeq, func(e segmentRecord, seq uint64) int { return compareSeq(e.desc.LastSeq, seq) })
	if ok1 && d.LastSeq >= end { // absorbs trees, or follows a restore that lost the last records
		return append(line[:from], r), true
	}
	if !ok1 || !ok2 || from >= to {
		return line, false
	}
	return slices.Replace(line, from, to+1, r), true
}

func compareSeq(a, b uint64) int {
	switch {
	case a < b:
		return -1
	case a > b:
		return 1
	}
	return 0
}

// compareRecorded compares the partition from the op 3 entries below the seal point with the one in
// the manifest.
func (c *checker) compareRecorded(line []segmentRecord) {
	file := c.places.manifest
	own := c.state.Recorded
	for i := range max(len(line), len(own)) {
		switch {
		case i >= len(own):
			c.addCorruption(KindSegmentRecord, file, 0, "", c.advice.manifest, "segment %s is recorded in the ledger but not in the manifest",
				line[i].desc.ID())
		case i >= len(line):
			c.addCorruption(KindSegmentRecord, file, 0, "", c.advice.manifest, "segment %s is recorded in the manifest but not in the ledger",
				tlog.SegmentID(own[i].FirstSeq, own[i].LastSeq))
		case line[i].desc.FirstSeq != own[i].FirstSeq || line[i].desc.LastSeq != own[i].LastSeq || line[i].desc.Root != own[i].Root:
			c.addCorruption(KindSegmentRecord, file, 0, "", c.advice.manifest, "the ledger records segment %s with root %s, but the manifest records %s with root %s",
				line[i].desc.ID(), line[i].desc.Root, tlog.SegmentID(own[i].FirstSeq, own[i].LastSeq), own[i].Root)
		default:
			continue
		}
		return // later differences are consequences of this one
	}
}
