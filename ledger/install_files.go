package ledger

import (
	"bytes"
	"errors"
	"io/fs"
	"path"
	"strings"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/vfs"
)

// replaceSegments updates the segments directory to match a staged state. It moves the incoming
// files in, removes unlisted files, and moves the manifest last. When replacing a corrupt state, it
// quarantines files instead of removing them. After a crash at any point, calling it again
// completes the work.
func (d *directory) replaceSegments(state *manifest.State, rebuilt bool) error {
	listed := make(map[string]bool, len(state.Segments))
	for _, g := range state.Segments {
		info := infoOf(g)
		base := info.ID + segmentSuffix
		if g.Tier == manifest.Cold {
			base = info.ID + metaSuffix
		}
		listed[base] = true
		from, to := path.Join(d.incomingDir(), base), path.Join(d.segmentDir(), base)
		if _, err := d.fs.Stat(from); errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return err
		}
		// After a crash the same file may exist in both directories.
		if same, err := d.sameFile(from, to); err != nil {
			return err
		} else if !same {
			if err := d.quarantine(d.segmentDir(), base); err != nil {
				return err
			}
		}
		if err := d.fs.Rename(from, to); err != nil {
			return err
		}
	}
	names, err := d.fs.List(d.segmentDir())
	if err != nil {
		return err
	}
	for _, name := range names {
		isSegment := strings.HasSuffix(name, segmentSuffix)
		if !isSegment && !strings.HasSuffix(name, metaSuffix) || listed[name] {
			continue
		}
		if rebuilt && isSegment {
			err = d.quarantine(d.segmentDir(), name)
		} else {
			err = d.fs.Remove(path.Join(d.segmentDir(), name))
		}
		if err != nil {
			return err
		}
	}
	if err := d.fs.SyncDir(d.segmentDir()); err != nil {
		return err
	}
	if err := d.fs.Rename(path.Join(d.incomingDir(), manifestName), path.Join(d.path, manifestName)); err != nil {
		return err
	}
	if err := d.fs.SyncDir(d.path); err != nil {
		return err
	}
	return d.fs.SyncDir(d.incomingDir())
}

// sameFile reports whether two files have the same content.
func (d *directory) sameFile(a, b string) (bool, error) {
	var files [2]vfs.File
	var sizes [2]int64
	for i, name := range [...]string{a, b} {
		f, err := d.fs.Open(name)
		if errors.Is(err, fs.ErrNotExist) {
			return false, nil
		}
		if err != nil {
			return false, err
		}
		defer f.Close()
		files[i] = f
		if sizes[i], err = f.Size(); err != nil {
			return false, err
		}
	}
	if sizes[0] != sizes[1] {
		return false, nil
	}
	var bufs [2][]byte
	for at := int64(0); at < sizes[0]; at += flushBufferBytes {
		for i, f := range files {
			bufs[i] = make([]byte, min(flushBufferBytes, sizes[0]-at))
			if n, err := f.ReadAt(bufs[i], at); n < len(bufs[i]) {
				return false, ignoreCorruption(f, err)
			}
		}
		if !bytes.Equal(bufs[0], bufs[1]) {
			return false, nil
		}
	}
	return true, nil
}

// ignoreCorruption returns nil if err indicates corruption, and otherwise returns err. A corrupt
// file is treated as different from every other file.
func ignoreCorruption(f vfs.File, err error) error {
	if err = vfs.ClassifyReadError(f.Name(), 0, err); errors.As(err, new(*vfs.CorruptError)) {
		return nil
	}
	return err
}
