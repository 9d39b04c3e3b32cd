package sim

import (
	"errors"
	"path"
	"strings"

	"github.com/scribe-ledger/scribe/vfs"
)

// sector is a part of a file that the disk does not give.
type sector struct {
	there    bool
	file     string // stays when it is gone: an error may be told late
	from, to int64
}

const sectorBytes = 512

// hit says whether a call fails on the sector, and ends it when another file takes the place of its own, or none.
func (s *sector) hit(op vfs.Op) bool {
	if !s.there {
		return false
	}
	switch op.Kind {
	case vfs.OpReadAt:
		return path.Clean(op.Name) == s.file && op.Off < s.to && op.Off+op.Len > s.from
	case vfs.OpRename, vfs.OpRemove:
		s.there = path.Clean(op.Name) != s.file && (op.NewName == "" || path.Clean(op.NewName) != s.file)
	}
	return false
}

// blamed says whether an error is about the file of the sector, or about its segment, of which no other member has the file: they
// have merged it.
func (s *sector) blamed(err error) bool {
	var damaged *vfs.CorruptError
	return s.file != "" && errors.As(err, &damaged) &&
		(path.Clean(damaged.File) == s.file || damaged.File == strings.TrimSuffix(path.Base(s.file), path.Ext(s.file)))
}

// isBad says whether something is bad for good now. It is one thing at a time.
func (w *World) isBad() bool {
	for _, r := range w.nodes {
		if r.disk.bad.there {
			return true
		}
	}
	return w.bucket != nil && w.bucket.bad.name != ""
}

// spoilSector makes a sector of a segment's file, of a meta tail or of the manifest unreadable. The process starts again: what it
// has open goes by the name that it was opened under, and the manifest is read at the start alone.
func (w *World) spoilSector(r *replica) {
	if w.isBad() || r.id == 0 || r.old || r.wiped || r.observed.rebuilding || w.voters() < 3 || !w.member(r) || w.bucket.ailing() {
		return
	}
	files := append(r.disk.segments(), manifestFile)
	name := files[w.rand.IntN(len(files))]
	info, err := r.disk.mem.Stat(name)
	if err != nil || info.Size == 0 {
		return
	}
	from := w.rand.Int64N(info.Size) / sectorBytes * sectorBytes
	r.disk.bad = sector{there: true, file: name, from: from, to: from + sectorBytes}
	w.fault(BadSector)
	w.tell("bytes %d to %d of %s of node %d cannot be read", from, from+sectorBytes, name, r.id)
	r.end()
	w.at(w.upTo(w.plan.Latency), evStart, r, 0)
}
