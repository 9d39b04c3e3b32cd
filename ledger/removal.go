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

// removedSuffix is that of a file which only has to be removed. The next Open removes what a crash has left of them.
const removedSuffix = ".gone" + temporarySuffix

// removeObsolete does the next piece of removing files that are not needed any more: it renames those that may go, or removes one
// of them. A file that cannot be removed holds up no other.
func (c *compactor) removeObsolete() (worked bool, err error) {
	if worked, err = c.renameObsolete(); worked {
		return true, nil // an error comes again with the next call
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

// renameObsolete takes their names from the obsolete files that are not in use. This is quick, and so it is done while no other
// state can be installed and nobody can begin to use a file. The removal itself may take long.
func (c *compactor) renameObsolete() (worked bool, err error) {
	if !c.l.files.HasObsolete() {
		return false, nil
	}
	c.l.manifestMu.Lock()
	defer c.l.manifestMu.Unlock()
	needed := c.neededFiles() // another state may have brought a segment back, or it was evicted, or fetched
	unneeded := func(id string) []string {
		return slices.DeleteFunc([]string{c.l.dir.segmentFile(id), c.l.dir.metaFile(id)}, func(name string) bool { return needed[name] })
	}
	c.l.files.Collect(unneeded, func(name string) (gone bool) {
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

// neededFiles are the files that the current state reads: those of its segments, the meta tails of cold ones, and merges that
// wait to be installed.
func (c *compactor) neededFiles() map[string]bool {
	v := c.l.peek()
	out := make(map[string]bool, len(v.tables))
	for _, t := range v.tables {
		out[c.l.segments.fileOf(t)] = true
	}
	c.l.progress.mu.Lock()
	defer c.l.progress.mu.Unlock()
	for _, m := range c.l.progress.merges {
		out[c.l.segments.fileOf(m.table)] = true
	}
	return out
}

// markOvertaken marks the files of smaller merges obsolete that were built before a restart, when a merge over the same
// entries is installed.
func (c *compactor) markOvertaken(span manifest.Range) {
	names, err := c.l.waitingDirectory().fs.List(c.l.dir.segmentDir())
	if err != nil {
		return // the next Open removes them
	}
	for _, name := range names {
		id := strings.TrimSuffix(name, segmentSuffix)
		first, last, err := tlog.ParseSegmentID(id)
		if err != nil || id == name || first < span.FirstSeq || last > span.LastSeq ||
			first == span.FirstSeq && last == span.LastSeq {
			continue
		}
		c.l.files.MarkObsolete(id)
	}
}

const (
	// removeStepBytes is how much of a file is given back at a time, and removePause is the time between two steps. To free
	// gigabytes at once keeps a file system's journal busy for 100 ms and more, and a new log file waits for that.
	removeStepBytes = 64 << 20
	removePause     = 5 * time.Millisecond
)

// removeFile removes a file that nobody has open, step by step, with a call of rest between two steps. The directory is synced
// first: until then a power cut may bring back the file's earlier name, and the file under it must be complete.
func (d *directory) removeFile(name string, rest func(time.Duration) error) error {
	f, err := d.fs.OpenRW(name)
	if vfs.IsNoDescriptor(err) {
		return d.fs.Remove(name) // all at once, which needs no descriptor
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
			err = rest(removePause)
		}
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return err
	}
	return d.fs.Remove(name)
}

// createScratch creates the file in which the writer of a segment keeps what would grow in memory. drop removes it.
func (d *directory) createScratch(temporary string, rest func(time.Duration) error) (f vfs.File, drop func(), err error) {
	name := strings.TrimSuffix(temporary, temporarySuffix) + ".scratch" + temporarySuffix
	if err := d.fs.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, nil, err
	}
	if f, err = d.fs.Create(name); err != nil {
		return nil, nil, err
	}
	return f, func() {
		f.Close()
		_ = d.removeFile(name, rest) // else the next Open removes it
	}, nil
}
