package ledger

import (
	"errors"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// removedSuffix marks a file that is awaiting removal. Open removes any left by a crash.
const removedSuffix = ".gone" + temporarySuffix

// removeObsolete performs one step of file removal: it renames the removable files, or removes one
// renamed file. A file that cannot be removed does not block the others.
func (c *compactor) removeObsolete() (worked bool, err error) {
	c.removeMu.Lock()
	defer c.removeMu.Unlock()
	if c.l.rebuilding.Load() {
		return false, nil
	}
	defer func() {
		if !worked { // The progress with one file must not hide the failure of another.
			c.l.jobs.Record(removalJob, c.l.opts.Now(), err)
		}
	}()
	worked, err = c.renameObsolete()
	if worked {
		return true, nil // the next call reports any error again
	}
	if len(c.renamed) == 0 {
		return false, err
	}
	name := c.renamed[0]
	c.renamed = c.renamed[1:]
	if rerr := c.l.dir.removeFile(name, c.l.pause); rerr != nil {
		c.renamed = append(c.renamed, name)
		return false, errors.Join(err, rerr)
	}
	return true, nil
}

// removeAllObsolete removes the obsolete files that are not in use. The remover retries and reports
// a failure.
func (c *compactor) removeAllObsolete() {
	for worked := true; worked; {
		worked, _ = c.removeObsolete()
	}
}

// renameObsolete renames the obsolete files that are not in use. Renaming is fast, so it runs while
// installations and new file users are blocked. The removal itself may be slow.
func (c *compactor) renameObsolete() (worked bool, err error) {
	if !c.l.files.hasObsolete() {
		return false, nil
	}
	c.l.manifestMu.Lock()
	defer c.l.manifestMu.Unlock()
	needed := c.neededFiles() // a snapshot, eviction or fetch may have changed which files are needed
	unneeded := func(id string) []string {
		return slices.DeleteFunc([]string{c.l.dir.segmentFile(id), c.l.dir.metaFile(id)}, func(name string) bool { return needed[name] })
	}
	c.l.files.collect(unneeded, func(name string) (gone bool) {
		renamed := name + removedSuffix
		switch rerr := c.l.opts.FS.Rename(name, renamed); {
		case rerr == nil:
			c.renamed = append(c.renamed, renamed)
			worked = true
		case !errors.Is(rerr, fs.ErrNotExist):
			err = errors.Join(err, rerr)
			return false
		}
		return true
	})
	return worked, err
}

// neededFiles returns the files that the current state uses: segment files, the metadata tails of
// cold segments, and compactions awaiting installation.
func (c *compactor) neededFiles() map[string]bool {
	v := c.l.peekView()
	out := make(map[string]bool, len(v.tables))
	for _, t := range v.tables {
		out[c.l.segments.fileOf(t)] = true
	}
	c.l.progress.mu.Lock()
	defer c.l.progress.mu.Unlock()
	for _, m := range c.l.progress.compactions {
		out[c.l.segments.fileOf(m.table)] = true
	}
	return out
}

// markSuperseded marks as obsolete the files of smaller compactions within span, which may have
// been built before a restart.
func (c *compactor) markSuperseded(span manifest.Range) {
	names, err := c.l.waitingDirectory().fs.List(c.l.dir.segmentDir())
	if err != nil {
		return // the next Open removes them
	}
	for _, name := range names {
		id := strings.TrimSuffix(name, segmentSuffix)
		first, last, err := tlog.ParseSegmentID(id)
		if err != nil || id == name || first < span.FirstSeq || last > span.LastSeq ||
			(first == span.FirstSeq && last == span.LastSeq) {
			continue
		}
		c.l.files.markObsolete(id)
	}
}

const (
	// removeStepBytes is the amount by which a file is truncated per step, and removePause is the
	// delay between steps. Freeing gigabytes in one call can occupy the file system journal for 100
	// ms or more, which blocks the creation of log files.
	removeStepBytes = 64 << 20
	removePause     = 5 * time.Millisecond
)

// removeFile truncates an unused file in steps, calling pause between them, and then removes it. It
// syncs the directory first. Before that sync, a power loss could restore the file's old name, and
// a file with that name must be complete.
func (d *directory) removeFile(name string, pause func(time.Duration) error) error {
	f, err := d.fs.OpenRW(name)
	if vfs.IsNoDescriptor(err) {
		return d.fs.Remove(name) // removing it in one step needs no descriptor
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	size, err := f.Size()
	if err == nil && size > removeStepBytes {
		err = d.fs.SyncDir(path.Dir(name))
	}
	for size -= removeStepBytes; err == nil && size > 0; size -= removeStepBytes {
		if err = f.Truncate(size); err == nil {
			err = pause(removePause)
		}
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return err
	}
	return d.fs.Remove(name)
}

func scratchName(temporary string) string {
	return strings.TrimSuffix(temporary, temporarySuffix) + ".scratch" + temporarySuffix
}

// createScratch creates the scratch file to which a segment writer spills data that would otherwise
// grow in memory. drop removes it.
func (d *directory) createScratch(temporary string, pause func(time.Duration) error) (f vfs.File, drop func(), err error) {
	name := scratchName(temporary)
	if err := d.fs.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, nil, err
	}
	if f, err = d.fs.Create(name); err != nil {
		return nil, nil, err
	}
	return f, func() {
		f.Close()
		_ = d.removeFile(name, pause) // on failure, the next Open removes it
	}, nil
}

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
		if !ok || g.LastSeq < last || (g.FirstSeq == first && g.LastSeq == last) {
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
