package wal

import (
	"encoding/binary"

	"github.com/scribe-ledger/scribe/raft"
)

// A Record is a log file record, as passed to InspectOptions.Visit.
type Record struct {
	File   string
	Offset int64
	Bytes  int64  // including header and padding
	Type   string // entry, hard, marker, note
	Batch  uint64 // batch number within the file, starting at 0
	Torn   bool   // part of an incomplete batch, and ignored by recovery

	Index uint64 // entry: its index; marker: the batch's first index, or 0
	Term  uint64 // entries only
	Kind  raft.EntryKind
	Data  []byte         // entries only
	Last  uint64         // marker or note: the log's last index at that point
	Hard  raft.HardState // hard states only
}

// A gap is a range of a file that contains no valid record.
type gap struct {
	from, to    int64  // to is the end of the inspected range if no valid record follows
	before      uint64 // index of the last entry before the gap, or 0
	after       uint64 // index of the first entry after the gap, or 0
	fromMarkers uint64 // highest index mentioned by a marker or note after the gap
}

// visitRecords visits the records of f and reports the entries that are lost because of replayErr,
// the error from replay.
func (in *inspector) visitRecords(f *logFile, sc *scanResult, replayErr error, successor *header, last bool) error {
	// As in replay, the bytes after the end that the next file records are not part of the log. If
	// this file is shorter than that, all of it is visited.
	limit := int64(len(f.buf))
	if successor != nil && successor.prevEnd <= limit {
		limit = max(successor.prevEnd, headerSize)
	}
	w := &walker{f: f, batchEnd: sc.batchEnd, limit: limit, corrupt: replayErr != nil, visit: in.opts.Visit}
	if replayErr == nil && !last && successor == nil {
		w.limit = sc.batchEnd // the next file is missing, so the valid length of this one is unknown
	}

	// Keep the two errors apart. An error of the visitor ends the inspection, whereas a page of the
	// mapping that cannot be read is a fault to report.
	var visitErr error
	err := guardFault(&f, func() error {
		visitErr = w.walk()
		return nil
	})
	if visitErr != nil {
		return visitErr
	}
	// If replay failed too, the file's faults are reported below, with the entries that they lose.
	if err != nil && replayErr == nil {
		in.addFault(f.path, err, 1, 0)
	}

	if replayErr == nil {
		if last {
			in.out.Tail = tailOf(sc, w)
		}
		return nil
	}

	// Replay stopped before entry next, and the next file, if any, continues after entry end.
	next, end := in.out.line.next, uint64(0)
	if successor != nil {
		end = successor.first - 1
	}
	if len(w.gaps) == 0 { // all records are valid, but they are inconsistent
		in.addFault(f.path, replayErr, next, end)
	}

	// Each gap has lost the entries between the valid entries on either side.
	for i, g := range w.gaps {
		from, to := g.before+1, g.after-1
		if g.before == 0 {
			from = next
		}
		switch {
		case g.after == 0:
			// No entry follows the gap, so only markers, notes and the next file show its extent.
			to = max(g.fromMarkers, end)
		case g.after <= g.before:
			// The indexes go back across the gap, so a suffix of the log was replaced. It is
			// unknown where the replacement began, so only the entry before g.after is reported.
			from = g.after - 1
		}
		if i > 0 {
			// Replay's error describes only the first gap.
			replayErr = f.corruptError(g.from, "no valid record from here to offset %d", g.to)
		}
		in.addFault(f.path, replayErr, from, to)
	}
	return nil
}

func tailOf(sc *scanResult, w *walker) Tail {
	switch {
	case w.torn > 0:
		return TailTorn
	case !sc.clean:
		return TailOld
	}
	return TailClean
}

// A walker visits the records of one mapped file.
type walker struct {
	f        *logFile
	batchEnd int64 // end of the last batch accepted by replay
	limit    int64
	corrupt  bool // replay found corruption, so skip invalid records instead of stopping
	visit    func(*Record) error

	batch uint64
	index uint64 // last entry visited
	torn  int    // number of records in an incomplete batch
	gaps  []gap
}

func (w *walker) walk() error {
	off, prev := int64(headerSize), w.f.hdr.sum
	for off < w.limit {
		rec, why := recordAt(w.f.buf[:w.limit], w.f.hdr.id, off, prev)
		if why == "" {
			why = rec.checkShape(w.f.hdr.sum, w.f.hdr.id)
		}
		if why != "" {
			if !w.corrupt || len(w.gaps) == maxGaps || w.isZeroFrom(off) {
				return nil
			}
			w.gaps = append(w.gaps, gap{from: off, before: w.index})
			off, prev = w.skipGap(off)
			w.gaps[len(w.gaps)-1].to = off
			continue
		}
		if err := w.visitRecord(&rec); err != nil {
			return err
		}
		off, prev = rec.end, rec.sum
	}
	return nil
}

// maxGaps limits the number of corrupt ranges reported for one file.
const maxGaps = 64

func (w *walker) isZeroFrom(off int64) bool {
	for ; off+align <= w.limit; off += align {
		if binary.LittleEndian.Uint64(w.f.buf[off:]) != 0 {
			return false
		}
	}
	return true
}

// skipGap returns the offset of the next valid record after an invalid one, and the checksum that
// it chains to. If only the payload is corrupt, the record's length and checksum still lead to the
// next record. Otherwise skipGap searches for a self-verifying marker or note.
func (w *walker) skipGap(off int64) (next int64, prev uint64) {
	buf, id := w.f.buf[:w.limit], w.f.hdr.id
	if off+recordHead <= w.limit {
		size := recordHead + alignUp(int64(binary.LittleEndian.Uint32(buf[off:])))
		sum := binary.LittleEndian.Uint64(buf[off+8:])
		if size <= w.limit-off {
			if _, why := recordAt(buf, id, off+size, sum); why == "" {
				return off + size, sum
			}
		}
	}
	for at := off + align; at+align <= w.limit; at += align {
		rec, ok := selfVerified(buf, w.f.hdr.sum, id, at, binary.LittleEndian.Uint64(buf[at:]))
		if !ok {
			continue
		}
		sum := binary.LittleEndian.Uint64(buf[at+8:])
		if _, why := recordAt(buf, id, rec.end, sum); why != "" && !w.isZeroFrom(rec.end) {
			continue // its chain checksum is corrupt too, or the write was torn
		}
		w.boundGaps(&rec)
		if rec.typ == typeMarker {
			w.batch++
		}
		return rec.end, sum
	}
	return w.limit, 0
}

// boundGaps takes the last index from rec, if rec is a marker or note, and stores it in all gaps
// that precede rec.
func (w *walker) boundGaps(rec *record) {
	last := uint64(0)
	switch rec.typ {
	case typeMarker:
		last = rec.uint64At(2)
	case typeNote:
		last = rec.uint64At(1)
	}
	for i := range w.gaps {
		w.gaps[i].fromMarkers = max(w.gaps[i].fromMarkers, last)
	}
}

func (w *walker) visitRecord(rec *record) error {
	r := Record{File: w.f.path, Offset: rec.off, Bytes: rec.end - rec.off, Batch: w.batch,
		Torn: !w.corrupt && rec.off >= w.batchEnd && rec.typ != typeNote}
	if r.Torn {
		w.torn++
	}
	switch rec.typ {
	case typeEntry:
		r.Type, r.Index, r.Term, r.Kind = "entry", rec.uint64At(0), rec.uint64At(1), raft.EntryKind(rec.kind)
		r.Data = rec.payload[entryHead:]
		w.index = r.Index
		for i := range w.gaps {
			if w.gaps[i].after == 0 {
				w.gaps[i].after = r.Index
			}
		}
	case typeHard:
		r.Type, r.Hard = "hard", rec.hardState()
	case typeMarker:
		r.Type, r.Index, r.Last = "marker", rec.uint64At(1), rec.uint64At(2)
		w.batch++
		w.boundGaps(rec)
	case typeNote:
		r.Type, r.Last = "note", rec.uint64At(1)
		w.boundGaps(rec)
	}
	if w.visit == nil {
		return nil
	}
	return w.visit(&r)
}
