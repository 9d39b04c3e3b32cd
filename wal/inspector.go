package wal

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/vfs"
)

// An inspector holds the state of a running inspection.
type inspector struct {
	opts InspectOptions
	out  *Inspection
	// broken indicates that the state after the preceding files is unknown, so the next header must
	// be trusted.
	broken bool
}

// addFault records a problem in a file and the entries [from, to] that are lost because of it. If
// from > to, no entries are lost.
func (in *inspector) addFault(file string, err error, from, to uint64) {
	f := Fault{File: file, Err: err}
	if corrupt, ok := errors.AsType[*vfs.CorruptError](err); ok {
		f = Fault{File: file, Offset: corrupt.Offset, Reason: strings.TrimSuffix(corrupt.Reason, "; "+remedy)}
	}
	if from <= to {
		f.FirstLost, f.LastLost = from, to
	}
	in.out.Faults = append(in.out.Faults, f)
}

// classifyNames sorts the directory's files into log files, spares, the origin file and foreign
// files.
func (in *inspector) classifyNames(names []string) (ids []uint64, origin bool) {
	for _, name := range names {
		if id, ok := parseLogName(name); ok {
			ids = append(ids, id)
		} else if _, ok := parseSpareName(name); ok {
			in.out.Spares = append(in.out.Spares, name)
		} else if name == originName {
			origin = true
		} else if name != originName+".tmp" && name != copyMarkName {
			// The mark of a copy is not foreign, because fsck advises moving foreign files away.
			in.out.Foreign = append(in.out.Foreign, name)
		}
	}
	slices.Sort(ids)
	return ids, origin
}

// readOrigin reads the origin file and returns the IDs of the files that have not been trimmed.
func (in *inspector) readOrigin(ids []uint64) (used []uint64) {
	name := path.Join(in.opts.Dir, originName)
	o, err := readOriginFile(in.opts.FS, name)
	if err != nil {
		in.addFault(name, err, 1, 0)
		return ids
	}
	in.out.Origin, in.out.Owner = o.id, o.owner
	trimmed, used := splitTrimmed(ids, o.id)
	for _, id := range trimmed {
		in.out.Trimmed = append(in.out.Trimmed, logName(id))
	}
	return used
}

// checkNames finds missing files.
func (in *inspector) checkNames(ids []uint64, haveOrigin bool) {
	expected := max(in.out.Origin, 1)
	switch {
	case haveOrigin && in.out.Origin == 0 && len(ids) > 0: // the origin file is corrupt
		expected = ids[0]
	case !haveOrigin && len(ids) == 0:
		return
	}
	missing := func(through uint64) {
		if expected <= through {
			name := path.Join(in.opts.Dir, logName(expected))
			in.addFault(name, &vfs.CorruptError{File: name, Reason: fmt.Sprintf(
				"the file is missing and its entries are lost (files %d to %d)", expected, through)}, 1, 0)
		}
	}
	for _, id := range ids {
		missing(id - 1)
		expected = id + 1
	}
	if len(ids) == 0 {
		missing(expected)
	}
}

// readHeaders reads the header of each file. A file whose header is unreadable gets a zero header.
func (in *inspector) readHeaders(ids []uint64) []*logFile {
	files := make([]*logFile, len(ids))
	for i, id := range ids {
		f, err := openReadOnly(in.opts.FS, in.opts.Dir, id)
		files[i] = f
		in.out.Files = append(in.out.Files, FileReport{Name: logName(id), ID: id, Damaged: err != nil})
		if info, serr := in.opts.FS.Stat(f.path); serr == nil {
			in.out.Files[i].Bytes = info.Size
		}
		if err != nil {
			in.addFault(f.path, err, 1, 0)
			continue
		}
		f.unmap()
		r := &in.out.Files[i]
		r.Restart, r.FirstNext, r.Hard = f.hdr.restart, f.hdr.first, f.hdr.hard
	}
	return files
}

// checkOwners reports files that belong to another member's log.
func (in *inspector) checkOwners(files []*logFile) {
	want := in.opts.Owner
	if want == nil && in.out.Origin > 0 {
		want = &in.out.Owner
	}
	if in.out.Origin > 0 && in.out.Owner != *want {
		f := &logFile{path: path.Join(in.opts.Dir, originName)}
		in.addFault(f.path, f.corruptError(originOwnerOffset, "the file belongs to the log of %s, but is in the log of %s",
			in.out.Owner, *want), 1, 0)
	}
	for i, f := range files {
		switch {
		case f.hdr.id == 0:
		case want == nil:
			want = &f.hdr.owner
		case f.hdr.owner != *want:
			in.out.Files[i].Damaged = true
			in.addFault(f.path, f.corruptError(ownerOffset, "the file belongs to the log of %s, but is in the log of %s", f.hdr.owner,
				*want), 1, 0)
		}
	}
	if want != nil {
		in.out.Owner = *want
	}
}

// inspectFile replays one file as Open does, then visits its records.
func (in *inspector) inspectFile(files []*logFile, i int, f *logFile) error {
	t, r := &in.out.line, &in.out.Files[i]
	if in.opts.Progress != nil {
		defer in.opts.Progress(r.Bytes)
	}
	if f.hdr.id == 0 {
		in.broken = true
		return nil
	}
	if in.broken || (i > 0 && files[i-1].hdr.id != f.hdr.id-1) {
		t.truncate(f.hdr.first) // the missing part may have truncated the log; trust the header
		t.next, t.hard, in.broken = f.hdr.first, f.hdr.hard, false
	}
	if err := f.mapReadOnly(in.opts.FS); err != nil {
		in.addFault(f.path, err, 1, 0)
		r.Damaged, in.broken = true, true
		return nil
	}
	defer f.unmap()
	var successor *header
	last := i+1 == len(files)
	if !last && files[i+1].hdr.id == f.hdr.id+1 {
		successor = &files[i+1].hdr
	}
	enterErr := t.addFile(f)
	if enterErr != nil { // report the mismatch and trust the header
		in.addFault(f.path, enterErr, 1, 0)
		r.Damaged = true
		t.truncate(f.hdr.first)
		t.next, t.hard = f.hdr.first, f.hdr.hard
		t.files = append(t.files, f)
	}
	var sc scanResult
	err := guardFault(&f, func() (err error) {
		sc, err = t.replay(f, successor)
		return err
	})
	r.Used = sc.batchEnd
	if err != nil {
		r.Damaged, in.broken = true, !last
	}
	return in.visitRecords(f, &sc, err, successor, last)
}

// finish fills in the summary fields and runs the checks that span files.
func (in *inspector) finish() {
	out := in.out
	for _, f := range out.line.files {
		for i := range out.Files {
			if r := &out.Files[i]; r.ID == f.hdr.id && !f.span.isEmpty() {
				r.Entries, r.First, r.Last = uint64(len(f.span.offsets)), f.span.first, f.span.endIndex()-1
			}
		}
	}
	out.First, out.Last, out.Hard = out.line.first(), out.line.next-1, out.line.hard
	in.checkTerms()
	if n := len(out.line.files); n > 0 && len(out.Faults) == 0 && out.Hard.Commit > out.Last {
		f := out.line.files[n-1]
		in.addFault(f.path, f.corruptError(0, "entry %d is recorded as committed, but the log ends at %d", out.Hard.Commit, out.Last),
			out.Last+1, out.Hard.Commit)
	}
}

// checkTerms checks that terms never decrease and never exceed the hard state's term (Raft §5.1,
// §5.4.1).
func (in *inspector) checkTerms() {
	last := uint64(0)
	for _, f := range in.out.line.files {
		for _, run := range f.span.runs {
			off := int64(f.span.offsets[run.first-f.span.first]) * align
			switch {
			case run.term < last:
				in.addFault(f.path, f.corruptError(off, "entry %d has term %d but follows an entry of term %d", run.first, run.term, last), 1, 0)
			case run.term > in.out.Hard.Term && len(in.out.Faults) == 0:
				in.addFault(f.path, f.corruptError(off, "entry %d has term %d, but the hard state has term %d",
					run.first, run.term, in.out.Hard.Term), 1, 0)
			}
			last = max(last, run.term)
		}
	}
}
