package fsck

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

// recordCheck collects the ledger's segment records (op 3) found in the segments.
type recordCheck struct {
	entries    []segmentRecord
	bad        []string // op 3 entries that are not valid records
	incomplete bool     // a segment could not be read, so there may be more
}

type segmentRecord struct {
	seq  uint64
	desc tlog.Descriptor
}

// add collects an op 3 entry.
func (r *recordCheck) add(e *sstable.Entry) {
	d, err := tlog.ParseDescriptor(e.Value)
	if err != nil || !bytes.Equal(e.Key, []byte(d.ID())) {
		if len(r.bad) < maxHoles {
			r.bad = append(r.bad, fmt.Sprintf("entry %d, %.64q, is not a valid segment record", e.Seq, e.Key))
		}
		return
	}
	r.entries = append(r.entries, segmentRecord{seq: e.Seq, desc: d})
}

// checkRecords replays the records in seq order. They always partition the ledger: each one adds
// the next range, or replaces adjacent ranges with the segment or in-memory tree that absorbed
// them. Apart from trees at the end, the result must match the manifest's recorded segments, and
// every listed segment must match its record.
func (c *checker) checkRecords() {
	file, r := c.places.manifest, &c.records
	for _, bad := range r.bad {
		c.addCorruption(KindSegmentRecord, c.places.segments, 0, "proofs of absence", c.advice.all, "%s", bad)
	}
	slices.SortFunc(r.entries, func(a, b segmentRecord) int { return compareSeq(a.seq, b.seq) })
	known := make(map[string]tlog.Descriptor)
	recordedAt := make(map[string]uint64)
	var line []tlog.Descriptor
	for _, e := range r.entries {
		known[e.desc.ID()], recordedAt[e.desc.ID()] = e.desc, e.seq
		if r.incomplete {
			continue
		}
		next, ok := applyRecord(line, e.desc)
		if !ok || e.desc.LastSeq >= e.seq {
			c.addCorruption(KindSegmentRecord, c.places.segments, 0, "proofs of absence", c.advice.all,
				"entry %d records segment %s, which does not follow from the records before it", e.seq, e.desc.ID())
			continue
		}
		line = next
	}
	for _, d := range c.commands.recorded {
		if _, ok := known[d.ID()]; !ok {
			known[d.ID()] = d
		} else if known[d.ID()] != d {
			c.addCorruption(KindSegmentRecord, c.places.log, 0, "", c.advice.all,
				"the log records segment %s with root %s, but the ledger has root %s", d.ID(), d.Root, known[d.ID()].Root)
		}
	}
	for _, s := range c.listedSegments() {
		if d, ok := known[idOf(s)]; ok && (d.Root != s.Root || d.Entries != s.Entries) {
			c.addCorruption(KindSegmentRecord, file, 0, "", c.advice.all,
				"segment %s is listed with root %s, but was recorded with root %s", idOf(s), s.Root, d.Root)
		}
	}
	if r.incomplete {
		c.addNotice(KindNotChecked, file, "", "not checked: the records of all segments, because not all segments could be read")
		return
	}
	for n := len(line); n > len(c.state.Recorded) && c.isTree(line[n-1], recordedAt[line[n-1].ID()]); n-- {
		line = line[:n-1]
	}
	c.compareRecorded(line)
}

// isTree reports whether the record of d at seq can be that of an in-memory tree. Such a record is
// stored in the same segment as the tree's entries, whereas a segment's record is in a later one.
func (c *checker) isTree(d tlog.Descriptor, seq uint64) bool {
	return slices.ContainsFunc(c.listedSegments(), func(s *manifest.Segment) bool { return s.FirstSeq <= d.FirstSeq && seq <= s.LastSeq })
}

// applyRecord returns the partition after record d, or false if d does not fit. It may modify line.
func applyRecord(line []tlog.Descriptor, d tlog.Descriptor) ([]tlog.Descriptor, bool) {
	end := uint64(0)
	if n := len(line); n > 0 {
		end = line[n-1].LastSeq + 1
	}
	if d.FirstSeq == end {
		return append(line, d), true
	}
	from, ok1 := slices.BinarySearchFunc(line, d.FirstSeq, func(e tlog.Descriptor, seq uint64) int { return compareSeq(e.FirstSeq, seq) })
	to, ok2 := slices.BinarySearchFunc(line, d.LastSeq, func(e tlog.Descriptor, seq uint64) int { return compareSeq(e.LastSeq, seq) })
	if ok1 && d.LastSeq >= end { // absorbs trees, or follows a restore that lost the last records
		return append(line[:from], d), true
	}
	if !ok1 || !ok2 || from >= to {
		return line, false
	}
	return slices.Replace(line, from, to+1, d), true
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
func (c *checker) compareRecorded(line []tlog.Descriptor) {
	file := c.places.manifest
	own := c.state.Recorded
	for i := range max(len(line), len(own)) {
		switch {
		case i >= len(own):
			c.addCorruption(KindSegmentRecord, file, 0, "", c.advice.manifest, "segment %s is recorded in the ledger but not in the manifest",
				line[i].ID())
		case i >= len(line):
			c.addCorruption(KindSegmentRecord, file, 0, "", c.advice.manifest, "segment %s is recorded in the manifest but not in the ledger",
				tlog.SegmentID(own[i].FirstSeq, own[i].LastSeq))
		case line[i].FirstSeq != own[i].FirstSeq || line[i].LastSeq != own[i].LastSeq || line[i].Root != own[i].Root:
			c.addCorruption(KindSegmentRecord, file, 0, "", c.advice.manifest, "the ledger records segment %s with root %s, but the manifest records %s with root %s",
				line[i].ID(), line[i].Root, tlog.SegmentID(own[i].FirstSeq, own[i].LastSeq), own[i].Root)
		default:
			continue
		}
		return // later differences are consequences of this one
	}
}
