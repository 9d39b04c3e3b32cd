package ledger

import (
	"errors"
	"io/fs"
	"path"
	"strings"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tlog"
)

// When a ledger opens, files that a crash or a merge has left over are removed.

// removeTemporary removes files that a crash left half-written. It leaves complete segments that the manifest does not list: the
// replay of the log builds those of memtables again, over the same files, and removeMergedInputs says which merges stay.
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

// removeMergedInputs removes the files of segments that are part of a larger one in the manifest. Files that could be of a merge
// to come stay, so that it need not be built again. Files behind the manifest's end stay, too: the replay builds over them.
func (d *directory) removeMergedInputs(state *manifest.State) error {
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
		d.logger.Info("the file of a merged segment is removed", "file", name)
		if err := d.fs.Remove(d.segmentFile(strings.TrimSuffix(name, segmentSuffix))); err != nil {
			return err
		}
	}
	return nil
}

// removeMetas removes the meta tails that no table reads: those of segments whose files are here, or that are not listed.
func (d *directory) removeMetas(tables []*table) error {
	needed := map[string]bool{}
	for _, t := range tables {
		if t.cold() {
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

// maxDamagedFiles bounds how many damaged files are kept for people to look at.
const maxDamagedFiles = 64

// quarantine moves a file, if it exists, to the damaged ones. When there are too many of these it removes the file.
func (d *directory) quarantine(dir, base string) error {
	fsys, from, aside := d.fs, path.Join(dir, base), path.Join(d.path, damagedName)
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
	if len(names) >= maxDamagedFiles {
		d.logger.Warn("a file that the snapshot does not list is removed; too many are kept already", "file", from)
		return fsys.Remove(from)
	}
	d.logger.Warn("a file that the snapshot does not list is put aside", "file", from, "to", aside)
	if err := fsys.Rename(from, path.Join(aside, base)); err != nil {
		return err
	}
	return fsys.SyncDir(aside)
}

// quarantineCopy links a damaged file into the damaged ones, before another file takes its place. The link is a service to
// people: when there are too many, or it cannot be made, the file is not kept.
func (d *directory) quarantineCopy(name string) {
	fsys, dir := d.fs, path.Join(d.path, damagedName)
	aside := path.Join(dir, path.Base(name))
	err := fsys.MkdirAll(dir)
	var names []string
	if err == nil {
		names, err = fsys.List(dir)
	}
	if err == nil && len(names) < maxDamagedFiles {
		if err = fsys.Remove(aside); err == nil || errors.Is(err, fs.ErrNotExist) { // of an earlier repair
			err = fsys.Link(name, aside)
		}
	}
	if err == nil {
		err = fsys.SyncDir(dir)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // it may have been lost
		d.logger.Warn("a damaged file is not kept", "file", name, "error", err)
	}
}
