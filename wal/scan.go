package wal

import (
	"encoding/binary"
	"fmt"

	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
)

const remedy = "restore the file from a peer or a backup, never delete it"

// A scanResult is the result of replaying one file.
type scanResult struct {
	batchEnd int64  // end offset of the last batch
	batchSum uint64 // checksum of that batch's marker
	end      int64  // end of the valid records: batchEnd, or the end of the note there
	endSum   uint64
	clean    bool // only zeros follow end, so appending can resume there
}

// A pendingEntry is an entry whose batch marker has not been reached yet.
type pendingEntry struct {
	index, term uint64
	off         int64
	prev        uint64
	members     bool // the entry is a raft.EntryMembers
}

// addFile checks that f continues the log and adopts the state in its header.
func (t *logIndex) addFile(f *logFile) error {
	h := &f.hdr
	switch {
	case len(t.files) == 0 || h.restart:
		for _, old := range t.files {
			old.span = fileIndex{}
		}
	case h.first != t.next || h.hard != t.hard:
		// rollFile copies both from the log, so a difference means that entries or a vote are lost.
		return f.corruptError(32, "the file starts at entry %d with hard state %v, but the previous file ends at entry %d with %v; %s", h.first, h.hard, t.next, t.hard, remedy)
	}
	t.next, t.hard = h.first, h.hard
	t.files = append(t.files, f)
	return nil
}

// replay reads the records of f, the file most recently added. successor is the header of the next
// file, or nil if f is the last. replay reads only f.buf and allocates in proportion to the number
// of records. It returns a *vfs.CorruptError if acknowledged bytes are, or may be, corrupt.
func (t *logIndex) replay(f *logFile, successor *header) (scanResult, error) {
	id, origin := f.hdr.id, f.hdr.sum
	sc := scanResult{batchEnd: headerSize, batchSum: origin, end: headerSize, endSum: origin}

	// The next file's header records where this file's last batch ends. Everything before that
	// offset was durable, and later bytes are ignored. The last file has no such record.
	limit := int64(len(f.buf))
	if successor != nil {
		limit = successor.prevEnd
		if limit < headerSize || limit > int64(len(f.buf)) {
			// Either this file has lost durable bytes, or the next file does not continue it.
			return sc, f.corruptError(0, "the next file records an end offset of %d, but this file has %d bytes; %s",
				limit, len(f.buf), remedy)
		}
	}

	// Entries and the hard state stay pending until their marker, so that a batch is recovered
	// either completely or not at all. The last file has no recorded end, so its replay continues
	// to the first invalid record, and checkTail then decides whether that is corruption.
	var batch []pendingEntry
	hard := t.hard
	next := t.next
	off, prev := sc.end, sc.endSum
	for off < limit || successor == nil {
		rec, why := recordAt(f.buf[:limit], id, off, prev)
		if why != "" {
			if successor != nil {
				return sc, f.corruptError(off, "%s, before the end offset %d recorded in the next file: entries %d to %d cannot be read; %s", why, limit, t.next, max(t.next, successor.first)-1, remedy)
			}
			return sc, t.checkTail(f, &sc, off, why)
		}

		// The record's checksum is valid, so a torn write explains none of the errors below.
		if why = rec.checkShape(origin, id); why != "" {
			return sc, f.corruptError(off, "%s; %s", why, remedy)
		}
		switch rec.typ {
		case typeEntry:
			p := pendingEntry{index: rec.uint64At(0), term: rec.uint64At(1), off: off, prev: prev,
				members: raft.EntryKind(rec.kind) == raft.EntryMembers}
			// A lower index replaces a conflicting suffix. A higher one would leave a gap.
			if p.index == 0 || p.index > next {
				return sc, f.corruptError(off, "entry %d follows entry %d; %s", p.index, next-1, remedy)
			}
			next = p.index + 1
			batch = append(batch, p)
		case typeHard:
			hard = rec.hardState()
		case typeMarker:
			// The marker must describe exactly the records since the previous batch.
			if why := checkMarker(&rec, &sc, batch, next); why != "" {
				return sc, f.corruptError(off, "%s; %s", why, remedy)
			}
			for _, p := range batch {
				t.add(f, p)
			}
			batch, t.hard = batch[:0], hard
			sc.batchEnd, sc.batchSum, sc.end, sc.endSum = rec.end, rec.sum, rec.end, rec.sum
		case typeNote:
			// A note proves that a batch was durable (see checkTail), and directly follows that
			// batch's marker.
			if off != sc.batchEnd || int64(rec.uint64At(0)) != sc.batchEnd {
				return sc, f.corruptError(off, "the note at offset %d refers to offset %d, but the batch ends at %d; %s",
					off, rec.uint64At(0), sc.batchEnd, remedy)
			}
			sc.end, sc.endSum = rec.end, rec.sum
		}
		off, prev = rec.end, rec.sum
	}

	// The checksums form a chain, so this rejects a file that is valid in itself, but is not the
	// one that the next file continues, such as a file of another log.
	if sc.batchEnd != limit || sc.batchSum != successor.prevSum {
		return sc, f.corruptError(sc.batchEnd, "the last batch ends at %d with checksum %016x, but the next file records %d and %016x; %s", sc.batchEnd, sc.batchSum, limit, successor.prevSum, remedy)
	}
	return sc, nil
}

func checkMarker(rec *record, sc *scanResult, batch []pendingEntry, next uint64) string {
	first := uint64(0)
	if len(batch) > 0 {
		first = batch[0].index
	}
	if int64(rec.uint64At(0)) != sc.batchEnd || rec.uint64At(1) != first || rec.uint64At(2) != next-1 {
		return fmt.Sprintf("the marker describes a batch at offset %d with entries %d to %d, but the batch at "+
			"offset %d has entries %d to %d", rec.uint64At(0), rec.uint64At(1), rec.uint64At(2), sc.batchEnd, first, next-1)
	}
	return ""
}

// checkTail classifies the bytes after the last valid batch of the last file as corruption or as a
// torn tail. off is the offset of the first invalid record.
//
// A batch is written only after the previous batch is durable, so a later record can prove that the
// invalid batch was durable. Two kinds of record are such proof:
//
//   - a marker for a batch that starts after sc.batchEnd
//   - a note that covers bytes after sc.batchEnd
//
// A durable batch may have been acknowledged, so with such proof the invalid bytes are corruption.
// Without it, nothing after sc.batchEnd was acknowledged, and the tail is torn or empty.
func (t *logIndex) checkTail(f *logFile, sc *scanResult, off int64, why string) error {
	var proof int64
	lost, last := t.next, uint64(0)
	clean := true
	for at := sc.end; at+align <= int64(len(f.buf)); at += align {
		word := binary.LittleEndian.Uint64(f.buf[at:])
		if word == 0 {
			continue
		}
		clean = false
		rec, ok := selfVerified(f.buf, f.hdr.sum, f.hdr.id, at, word)
		if !ok {
			continue
		}
		begins := int64(rec.uint64At(0))
		if rec.typ == typeMarker {
			if first := rec.uint64At(1); first != 0 {
				lost = min(lost, first)
			}
			if begins == sc.batchEnd {
				continue
			}
			last = max(last, rec.uint64At(2))
		} else {
			if begins == sc.batchEnd {
				continue
			}
			last = max(last, rec.uint64At(1))
		}
		if proof == 0 {
			proof = at
		}
	}
	sc.clean = clean
	if proof == 0 {
		return nil
	}
	what := fmt.Sprintf("entries %d to %d cannot be read", lost, last)
	if last < lost {
		what = fmt.Sprintf("a hard state or entries after %d cannot be read", lost-1)
	}
	return f.corruptError(off, "%s, and the record at %d proves that the batch from %d was durable: %s; %s",
		why, proof, sc.batchEnd, what, remedy)
}

// selfVerified decodes the marker or note at off using only its own checksum. word is the 8 bytes
// at off.
func selfVerified(buf []byte, origin, id uint64, off int64, word uint64) (rec record, ok bool) {
	const (
		marker = uint64(markerBytes) | uint64(typeMarker)<<32
		note   = uint64(noteBytes) | uint64(typeNote)<<32
	)
	n := int64(0)
	switch word {
	case marker:
		n = markerBytes
	case note:
		n = noteBytes
	default:
		return rec, false
	}
	end := off + recordHead + n
	if end > int64(len(buf)) {
		return rec, false
	}
	rec = record{off: off, end: end, typ: recordType(word >> 32), payload: buf[off+recordHead : end : end]}
	return rec, rec.uint64At(int(n/8)-1) == selfSum(origin, id, off, rec.typ, rec.payload[:n-8])
}

// corruptError returns a *vfs.CorruptError for offset off of f.
func (f *logFile) corruptError(off int64, format string, args ...any) error {
	return &vfs.CorruptError{File: f.path, Offset: off, Reason: fmt.Sprintf(format, args...)}
}
