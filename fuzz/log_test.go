package fuzz

import (
	"bytes"
	"encoding/binary"
	"path"

	"github.com/cespare/xxhash/v2"

	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
	"github.com/scribe-ledger/scribe/wal"
)

const (
	logDir       = "wal"
	logFileBytes = 4096
	logHeader    = 128
	recordHead   = 16

	entryRecord  = 1
	hardRecord   = 2
	markerRecord = 3
	noteRecord   = 4
)

var logOwner = wal.Owner{Cluster: raft.ClusterID{1, 2, 3}, Node: 7}

// logFiles is a log directory, split according to docs/reference/format/wal.md. Each file header is
// a piece, and so is each record after it (type u8, kind u8, payload). The checksums inside markers
// and notes are recomputed, not edited.
type logFiles struct {
	parts  []piece
	origin []byte
}

func (l *logFiles) pieces() *[]piece { return &l.parts }

// writeLog writes a log of several files, with replaced entries and interleaved hard states.
func writeLog() (fs vfs.FS, err error) {
	fs = vfs.NewMem()
	l, err := wal.Open(wal.Options{FS: fs, Dir: logDir, Owner: logOwner, FileBytes: logFileBytes, SpareFiles: -1})
	if err != nil {
		return nil, err
	}
	index := uint64(1)
	for i, size := range []int{20, 700, 0, 1500, 30, 900, 40, 1200, 5, 60, 300} {
		term := uint64(1 + i/3)
		var batch []raft.Entry
		for k := range 1 + i%3 {
			e := raft.Entry{Index: index, Term: term, Kind: raft.EntryNormal, Data: bytes.Repeat([]byte{byte('a' + i)}, size/(1+k))}
			if i%4 == 2 {
				e.Kind = raft.EntryMembers
			}
			batch = append(batch, e)
			index++
		}
		if i == 4 || i == 9 {
			index -= 2 // The next leader replaces it.
		}
		if err := l.Append(&raft.HardState{Term: term, Vote: 1 + term%3, Commit: batch[0].Index - 1}, batch); err != nil {
			return nil, err
		}
	}
	return fs, l.Close()
}

func takeLogApart(fs vfs.FS) (*logFiles, error) {
	names, err := fs.List(logDir)
	if err != nil {
		return nil, err
	}
	l := &logFiles{}
	for _, name := range names {
		b, err := vfs.ReadFile(fs, path.Join(logDir, name), 1<<20)
		if err != nil {
			return nil, err
		}
		if name == "origin" {
			l.origin = b
			continue
		}
		l.parts = append(l.parts, piece{kind: "file", body: b[:logHeader], was: u64(b[16:]), wasLen: uint64(len(b)), fields: logHeaderFields})
		for at := logHeader; at+recordHead <= len(b) && u32(b[at:]) > 0; {
			n := int(u32(b[at:]))
			size := recordHead + (n+7)&^7
			body := append(bytes.Clone(b[at+4:at+6]), b[at+recordHead:][:n]...)
			l.parts = append(l.parts, piece{kind: "record", body: body, was: uint64(at), wasLen: uint64(size), fields: recordFields})
			at += size
		}
	}
	return l, nil
}

func logHeaderFields(b []byte) []field {
	l := &layout{b: b, at: min(8, len(b))}
	l.fixed("version", 4)
	l.fixed("flags", 4)
	for _, name := range [...]string{"file id", "file bytes", "first index", "prev id", "prev end"} {
		l.fixed(name, 8)
	}
	l.at = min(64, len(b))
	for _, name := range [...]string{"prev term", "term", "vote", "commit", "cluster", "cluster", "node"} {
		l.fixed(name, 8)
	}
	return l.fields
}

func recordFields(b []byte) []field {
	l := &layout{b: b}
	kind := l.fixed("type", 1)
	l.fixed("kind", 1)
	names := [...][]string{entryRecord: {"index", "term"}, hardRecord: {"term", "vote", "commit"}, markerRecord: {"start", "first", "last"},
		noteRecord: {"through", "last"}}
	for _, name := range names[min(kind, 5)%5] { // Other types have no fields.
		l.fixed(name, 8)
	}
	if kind == entryRecord {
		l.rest("data")
	}
	return l.fields
}

// join assembles the files. Markers, notes and headers get the new batch offsets, unless an edit
// has changed them.
func (l *logFiles) join() (files []image) {
	le := binary.LittleEndian
	var moved map[uint64]uint64 // old to new end offsets of the file's records
	for i := range l.parts {
		p := &l.parts[i]
		if p.kind == "file" || len(files) == 0 {
			header := make([]byte, logHeader)
			copy(header, p.body)
			if now, ok := moved[u64(header[48:])]; ok {
				le.PutUint64(header[48:], now)
			}
			files = append(files, image{name: logName(p.was), data: header})
			moved = map[uint64]uint64{logHeader: logHeader}
			if p.kind == "file" {
				continue
			}
		}
		f := &files[len(files)-1]
		if len(p.body) < 2 {
			continue
		}
		head, payload := make([]byte, recordHead), bytes.Clone(p.body[2:])
		le.PutUint32(head, uint32(len(payload)))
		copy(head[4:], p.body[:2])
		if now, ok := moved[firstWord(payload)]; ok && (head[4] == markerRecord || head[4] == noteRecord) {
			le.PutUint64(payload, now)
		}
		f.data = append(append(f.data, head...), payload...)
		f.data = append(f.data, make([]byte, -len(f.data)&7)...)
		moved[p.was+p.wasLen] = uint64(len(f.data))
	}
	for i := range files {
		f := &files[i]
		capacity := int(min(u64(f.data[24:]), 1<<16))
		if grown := len(f.data); grown > capacity && capacity == logFileBytes {
			capacity = grown
			le.PutUint64(f.data[24:], uint64(grown))
		}
		f.data = append(f.data, make([]byte, max(0, capacity-len(f.data)))...)
		f.heads = logHeads(f.data)
	}
	return append(files, image{name: "origin", data: bytes.Clone(l.origin), heads: originHeads(l.origin)})
}

func firstWord(b []byte) uint64 {
	if len(b) < 8 {
		return 0
	}
	return u64(b)
}

func logHeads(b []byte) []field {
	l := &layout{b: b}
	for at := logHeader; at+recordHead <= len(b) && u32(b[at:]) > 0; at += recordHead + (int(u32(b[at:]))+7)&^7 {
		l.at = at
		l.fixed("length", 4)
		l.fixed("type", 1)
		l.fixed("kind", 1)
		l.fixed("zero", 2)
	}
	return l.fields
}

func originHeads(b []byte) []field {
	l := &layout{b: b}
	for ; l.at+512 <= len(b); l.at = (l.at + 511) &^ 511 {
		l.at += 8
		for _, name := range [...]string{"version", "zero"} {
			l.fixed(name, 4)
		}
		for _, name := range [...]string{"file id", "cluster", "cluster", "node"} {
			l.fixed(name, 8)
		}
	}
	return l.fields
}

// seal fixes all checksums. Records chain to their file's header, and headers to the preceding
// batch.
func (l *logFiles) seal(files []image) {
	le := binary.LittleEndian
	sums := map[uint64]uint64{} // the previous file's checksums, by record end offset
	for _, f := range files {
		b := f.data
		if f.name == "origin" {
			for ; len(b) >= 512; b = b[512:] {
				le.PutUint64(b[48:], nonZero(xxhash.Sum64(b[:48])))
			}
			continue
		}
		if sum, ok := sums[u64(b[48:])]; ok {
			le.PutUint64(b[56:], sum)
		}
		header := nonZero(xxhash.Sum64(b[:120]))
		le.PutUint64(b[120:], header)
		sums = map[uint64]uint64{logHeader: header}
		id, prev := u64(b[16:]), header
		for at := logHeader; at+recordHead <= len(b) && u32(b[at:]) > 0; {
			n := int(u32(b[at:]))
			end := at + recordHead + (n+7)&^7
			if end > len(b) {
				break
			}
			rec := b[at:end]
			if own := map[byte]int{markerRecord: 24, noteRecord: 16}[rec[4]]; own > 0 && n == own+8 {
				le.PutUint64(rec[recordHead+own:], nonZero(seeded(0, words(header, id, uint64(at), uint64(rec[4])), rec[recordHead:][:own])))
			}
			prev = nonZero(seeded(0, words(id, uint64(at), prev), rec[:8], rec[recordHead:]))
			le.PutUint64(rec[8:], prev)
			at = end
			sums[uint64(at)] = prev
		}
	}
}

func words(all ...uint64) (b []byte) {
	for _, v := range all {
		b = binary.LittleEndian.AppendUint64(b, v)
	}
	return b
}

func nonZero(sum uint64) uint64 { return max(sum, 1) }
