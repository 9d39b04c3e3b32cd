package ledger

import (
	"errors"
	"io/fs"
	"path"
	"strings"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tlog"
)

// Open removes the files left over from a crash or a compaction.

// removeTemporary removes files that a crash left half-written. It keeps complete segments that the
// manifest does not list: log replay overwrites flushed segments, and removeCompactedInputs handles
// compacted ones.
func (d *directory) removeTemporary() error {
	for _, dir := range []string{d.path, d.segmentDir()} {
		names, err := d.fs.List(dir)
		if err != nil {
			return err
		}
		for _, name := range names {
			if strings.HasSuffix(name, temporarySuffix) {
				if err := d.fs.Remove(path.Join(dir, name)); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// removeCompactedInputs deletes leftover compaction inputs: segment files whose seq range is
// contained in a larger segment that the manifest lists. A file that spans several listed segments
// is kept, because it may be the output of a pending compaction and need not be rebuilt. A file
// beyond the last listed segment is also kept, because log replay overwrites it.
func (d *directory) removeCompactedInputs(state *manifest.State) error {
	names, err := d.fs.List(d.segmentDir())
	if err != nil {
		return err
	}
	for _, name := range names {
		first, last, err := tlog.ParseSegmentID(strings.TrimSuffix(name, segmentSuffix))
		if err != nil || !strings.HasSuffix(name, segmentSuffix) {
			continue
		}
		g, ok := state.Segment(first)
		if !ok || g.LastSeq < last || g.FirstSeq == first && g.LastSeq == last {
			continue
		}
		d.logger.Info("removing the file of a compacted segment", "file", name)
		if err := d.fs.Remove(d.segmentFile(strings.TrimSuffix(name, segmentSuffix))); err != nil {
			return err
		}
	}
	return nil
}

// removeMetas removes unused metadata tails. A tail is unused if its segment has a local file or is
// not in the manifest.
func (d *directory) removeMetas(tables []*table) error {
	needed := map[string]bool{}
	for _, t := range tables {
		if t.isCold() {
			needed[path.Base(d.metaFile(t.Info().ID))] = true
		}
	}
	names, err := d.fs.List(d.segmentDir())
	if err != nil {
		return err
	}
	for _, name := range names {
		if path.Ext(name) == metaSuffix && !needed[name] {
			if err := d.fs.Remove(path.Join(d.segmentDir(), name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
		}
	}
	return nil
}

// maxQuarantinedFiles limits how many corrupt files are kept for inspection.
const maxQuarantinedFiles = 64

// quarantine moves a file, if it exists, to the quarantine directory. If that directory is full, it
// removes the file instead.
func (d *directory) quarantine(dir, base string) error {
	fsys, from, aside := d.fs, path.Join(dir, base), path.Join(d.path, quarantineName)
	if _, err := fsys.Stat(from); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	if err := fsys.MkdirAll(aside); err != nil {
		return err
	}
	names, err := fsys.List(aside)
	if err != nil {
		return err
	}
	if len(names) >= maxQuarantinedFiles {
		d.logger.Warn("removing a file not listed in the snapshot; quarantine is full", "file", from)
		return fsys.Remove(from)
	}
	d.logger.Warn("quarantining a file not listed in the snapshot", "file", from, "to", aside)
	if err := fsys.Rename(from, path.Join(aside, base)); err != nil {
		return err
	}
	return fsys.SyncDir(aside)
}

// quarantineCopy hard-links a corrupt file into the quarantine directory before it is replaced.
// This is best effort: the file is not kept if the directory is full or the link fails.
func (d *directory) quarantineCopy(name string) {
	fsys, dir := d.fs, path.Join(d.path, quarantineName)
	aside := path.Join(dir, path.Base(name))
	err := fsys.MkdirAll(dir)
	var names []string
	if err == nil {
		names, err = fsys.List(dir)
	}
	if err == nil && len(names) < maxQuarantinedFiles {
		// left by an earlier repair
		if err = fsys.Remove(aside); err == nil || errors.Is(err, fs.ErrNotExist) {
			err = fsys.Link(name, aside)
		}
	}
	if err == nil {
		err = fsys.SyncDir(dir)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // the file may have been lost
		d.logger.Warn("failed to quarantine corrupt file", "file", name, "error", err)
	}
}
