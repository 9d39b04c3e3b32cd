package sim

import (
	"errors"
	"path"
	"strings"

	"github.com/scribe-ledger/scribe/vfs"
)

// A sector is an unreadable range of a file.
type sector struct {
	active   bool
	file     string // kept after the fault ends, since an error may be reported late
	from, to int64
}

const sectorBytes = 512

// failsOp reports whether op fails on the sector. It clears the fault if op replaces or removes the
// file.
func (s *sector) failsOp(op vfs.Op) bool {
	if !s.active {
		return false
	}
	switch op.Kind {
	case vfs.OpReadAt:
		return path.Clean(op.Name) == s.file && op.Off < s.to && op.Off+op.Len > s.from
	case vfs.OpRename, vfs.OpRemove:
		s.active = path.Clean(op.Name) != s.file && (op.NewName == "" || path.Clean(op.NewName) != s.file)
	}
	return false
}

// explainsError reports whether the bad sector explains err. The error must concern either the
// sector's file, or its segment after the other members have compacted that segment.
func (s *sector) explainsError(err error) bool {
	var damaged *vfs.CorruptError
	return s.file != "" && errors.As(err, &damaged) &&
		(path.Clean(damaged.File) == s.file || damaged.File == strings.TrimSuffix(path.Base(s.file), path.Ext(s.file)))
}

// hasBadMedia reports whether a persistent fault is active. At most one is active at a time.
func (w *World) hasBadMedia() bool {
	for _, r := range w.nodes {
		if r.disk.bad.active {
			return true
		}
	}
	return w.bucket != nil && w.bucket.bad.name != ""
}

// injectBadSector makes a sector of a segment file, a meta tail or the manifest unreadable. It
// restarts the process, because open files are identified by the name they were opened with and the
// manifest is read only at startup.
func (w *World) injectBadSector(r *replica) {
	if w.hasBadMedia() || r.id == 0 || r.old || r.wiped || r.observed.rebuilding || w.countVoters() < 3 || !w.isMember(r) || w.bucket.hasCorruptObject() {
		return
	}
	files := append(r.disk.listSegments(), manifestFile)
	name := files[w.rand.IntN(len(files))]
	info, err := r.disk.mem.Stat(name)
	if err != nil || info.Size == 0 {
		return
	}
	from := w.rand.Int64N(info.Size) / sectorBytes * sectorBytes
	r.disk.bad = sector{active: true, file: name, from: from, to: from + sectorBytes}
	w.countFault(BadSector)
	w.traceFault("bytes %d to %d of %s of node %d cannot be read", from, from+sectorBytes, name, r.id)
	r.stop()
	w.schedule(w.upTo(w.plan.Latency), evStart, r, 0)
}
