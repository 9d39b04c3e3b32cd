package wal

import (
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/raft"
)

// Term returns the term of an entry. It returns raft.ErrCompacted below FirstIndex and
// raft.ErrUnavailable above LastIndex.
func (l *Log) Term(index uint64) (uint64, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if l.closed {
		return 0, ErrClosed
	}
	if err := l.index.checkRange(index, index+1); err != nil {
		return 0, err
	}
	return l.index.files[l.index.findFile(index)].span.term(index), nil
}

// checkRange returns an error unless the log contains entries [lo, hi).
func (t *logIndex) checkRange(lo, hi uint64) error {
	if lo < t.first() {
		return fmt.Errorf("%w: requested entry %d, but the log begins at %d", raft.ErrCompacted, lo, t.first())
	}
	if hi > t.next || lo > hi {
		return fmt.Errorf("%w: requested entries %d up to %d, but the log ends at %d", raft.ErrUnavailable, lo, hi, t.next-1)
	}
	return nil
}

// A fileRange is the part of a read that is in one file.
type fileRange struct {
	file  *logFile
	first uint64
	units []uint32
	prevs []uint64
}

// Entries returns copies of entries [lo, hi), limited to maxBytes of Data but at least one entry.
// It verifies every record's checksum. It returns the same errors as Term, or a *vfs.CorruptError.
func (l *Log) Entries(lo, hi, maxBytes uint64) ([]raft.Entry, error) {
	ranges, err := l.acquireRanges(lo, hi)
	if err != nil {
		return nil, err
	}
	defer func() {
		for _, p := range ranges {
			p.file.release()
		}
	}()
	var entries []raft.Entry
	var file *logFile // the file being read
	err = guardFault(&file, func() error {
		var recs []fileRecord
		size := uint64(0)
		for _, p := range ranges {
			file = p.file
			for i := range p.units {
				rec, err := p.readRecord(i)
				if err != nil {
					return err
				}
				n := uint64(len(rec.payload) - entryHead)
				if len(recs) > 0 && (n > maxBytes || size > maxBytes-n) {
					entries = copyEntries(&file, recs, size)
					return nil
				}
				size += n
				recs = append(recs, fileRecord{file: p.file, record: rec})
			}
		}
		entries = copyEntries(&file, recs, size)
		return nil
	})
	return entries, err
}

// MembersEntries returns copies of all raft.EntryMembers entries, in order. It returns the same
// errors as Entries.
func (l *Log) MembersEntries() ([]raft.Entry, error) {
	l.mu.RLock()
	var at []uint64
	for _, f := range l.index.files {
		at = append(at, f.span.members...)
	}
	l.mu.RUnlock()
	var out []raft.Entry
	for _, index := range at {
		entries, err := l.Entries(index, index+1, 0)
		if errors.Is(err, raft.ErrCompacted) {
			continue // trimmed concurrently
		}
		if err != nil {
			return nil, err
		}
		out = append(out, entries...)
	}
	return out, nil
}

// A fileRecord is a verified record and the file that contains it.
type fileRecord struct {
	file *logFile
	record
}

// copyEntries copies entries out of the mappings, using one allocation of size bytes for all their
// data.
func copyEntries(file **logFile, recs []fileRecord, size uint64) []raft.Entry {
	entries := make([]raft.Entry, len(recs))
	data := make([]byte, 0, size)
	for i := range recs {
		r := &recs[i]
		*file = r.file
		at := len(data)
		data = append(data, r.payload[entryHead:]...)
		entries[i] = raft.Entry{Index: r.uint64At(0), Term: r.uint64At(1), Kind: raft.EntryKind(r.kind)}
		if len(data) > at {
			entries[i].Data = data[at:len(data):len(data)]
		}
	}
	return entries
}

// acquireRanges locates entries [lo, hi) and takes references to their files atomically, so a
// concurrent truncation cannot produce a mixed result.
func (l *Log) acquireRanges(lo, hi uint64) ([]fileRange, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if l.closed {
		return nil, ErrClosed
	}
	if err := l.index.checkRange(lo, hi); err != nil {
		return nil, err
	}
	var ranges []fileRange
	for i := l.index.findFile(lo); lo < hi; i++ {
		f := l.index.files[i]
		s := &f.span
		if !s.contains(lo) {
			continue
		}
		end := min(hi, s.endIndex())
		from, to := lo-s.first, end-s.first
		f.refs.Add(1)
		ranges = append(ranges, fileRange{file: f, first: lo, units: s.offsets[from:to], prevs: s.prevSums[from:to]})
		lo = end
	}
	return ranges, nil
}

// readRecord verifies the i'th entry of the range in place.
func (p *fileRange) readRecord(i int) (record, error) {
	off, index := int64(p.units[i])*align, p.first+uint64(i)
	rec, why := recordAt(p.file.buf, p.file.hdr.id, off, p.prevs[i])
	if why == "" && (rec.typ != typeEntry || len(rec.payload) < entryHead || rec.uint64At(0) != index) {
		why = "found a different record"
	}
	if why != "" {
		return rec, p.file.corruptError(off, "entry %d: %s; %s", index, why, remedy)
	}
	return rec, nil
}
