package ledger

import (
	"errors"
	"fmt"
	"path"
	"strings"
	"sync"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// Repair replaces corrupt segment files with the valid ones in s, which must be a staging of this
// ledger's own Snapshot. The state does not change, except that an evicted segment may become local
// again. It is safe for concurrent use, and readers continue with the files they have open.
//
// Each file is replaced atomically, so a crash leaves either the corrupt file or the valid one. After
// an error, Repair can be called again with the same staging.
func (l *Ledger) Repair(s *Staging) error {
	for _, p := range s.parts {
		if !p.incoming || !p.want.Object.Exists() {
			continue
		}
		// The new file may differ in length from the corrupt one, and Open accepts that only for a
		// segment whose object the manifest lists. The object is therefore listed before the file
		// is replaced. There is nothing to list if the segment has left the manifest
		// (ErrNoSegment), or if the ledger has no object store (ErrNoCold).
		_, _, err := l.mover.listObject(infoOf(p.want).ID, p.want.Object)
		if err != nil && !errors.Is(err, ErrNoSegment) && !errors.Is(err, ErrNoCold) {
			return fmt.Errorf("ledger: repair: %w", err)
		}
	}

	l.manifestMu.Lock()
	defer l.manifestMu.Unlock()
	// Until each part is examined and received, some have no verified file to install.
	if s.next < len(s.parts) || len(s.Missing()) > 0 {
		return errors.New("ledger: repair: some segments are missing")
	}

	// Move the new files into place. Readers keep their open files until the view changes.
	replaced := make(map[uint64]*table)
	state := l.peekView().state
	for _, p := range s.parts {
		id := tlog.SegmentID(p.want.FirstSeq, p.want.LastSeq)
		if !p.incoming && !s.opts.Suspect[id] {
			// The staging trusted the local file without verifying it, so nothing was repaired.
			continue
		}
		g, ok := state.Segment(p.want.FirstSeq)
		if !ok || partOf(g) != partOf(p.want) {
			continue // no longer part of the state
		}

		// A part that is not incoming has a local file that turned out to be valid. A part with
		// isMoved was renamed by an earlier call that failed afterward.
		if p.incoming && !p.isMoved {
			to := l.segments.fileOf(p.table)
			if to == l.dir.segmentFile(id) {
				l.dir.quarantineCopy(to)
			}
			if err := l.opts.FS.Rename(path.Join(l.dir.incomingDir(), path.Base(to)), to); err != nil {
				return fmt.Errorf("ledger: repair segment %s: %w", id, err)
			}
			p.isMoved = true
		}

		replaced[p.want.FirstSeq] = p.table
		if g.Object.Exists() { // the size, and the tier of an evicted segment, may have changed
			tier := manifest.Both
			if p.table.isCold() {
				tier = manifest.Cold
			}
			next, err := state.WithObject(g.FirstSeq, g.LastSeq, g.Root, g.Object, tier, p.table.Info().Bytes)
			if err != nil {
				return fmt.Errorf("ledger: repair segment %s: %w", id, err)
			}
			state = next
		}
	}

	// The renames must be durable before the repair counts as done, or a crash could bring a
	// corrupt file back.
	if err := l.opts.FS.SyncDir(l.dir.segmentDir()); err != nil {
		return fmt.Errorf("ledger: repair: %w", err)
	}
	if err := l.opts.FS.SyncDir(l.dir.incomingDir()); err != nil {
		return fmt.Errorf("ledger: repair: %w", err)
	}

	l.updateView(func(v *view) {
		tables := append([]*table(nil), v.tables...)
		for i, t := range tables {
			if r := replaced[t.first]; r != nil {
				tables[i] = r
				if t.isCold() != r.isCold() {
					t.markObsolete() // the new table reads a different file
				}
			}
		}
		v.tables, v.state = tables, state
	})
	l.notify()

	// A file is reported only once, so without forget, a later corruption would go unreported.
	for _, t := range replaced {
		id := t.Info().ID
		l.corruption.forget(l.dir.segmentFile(id))
		l.opts.Logger.Info("segment repaired", "segment", id)
	}
	s.Close()
	return nil
}

// A corruptionReporter notifies the node of corrupt files and objects. Reads, Apply, flushes and
// compactions pass all of their errors to it.
type corruptionReporter struct {
	dir          *directory
	file, object func(error) // the corruption callbacks of Options; may be nil

	mu    sync.Mutex
	files map[string]bool // files already reported, so bounded by the file count; guarded by mu
}

// report notifies the node if err indicates corruption. A corrupt file is reported only once, but a
// corrupt object is reported every time. report ignores nil and other errors.
func (r *corruptionReporter) report(err error) {
	if err == nil || (r.file == nil && r.object == nil) {
		return // return before allocating, because every read calls report
	}
	var corrupt *vfs.CorruptError
	if !errors.As(err, &corrupt) {
		return
	}
	if errors.As(err, new(*ColdError)) || !r.isLocal(corrupt) {
		if r.object != nil {
			r.object(err)
		}
		return
	}
	if r.file != nil && r.isNew(corrupt.File) {
		r.file(err)
	}
}

func (r *corruptionReporter) isNew(file string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.files[file] {
		return false
	}
	if r.files == nil {
		r.files = make(map[string]bool)
	}
	r.files[file] = true
	return true
}

// forget re-enables reports for a file that has been repaired.
func (r *corruptionReporter) forget(file string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.files, file)
}

// isLocal reports whether the corruption is in one of the ledger's own files. A corrupt object is a
// fault of the archive, which a snapshot from another member would not fix.
func (r *corruptionReporter) isLocal(corrupt *vfs.CorruptError) bool {
	return strings.HasPrefix(corrupt.File, path.Clean(r.dir.path)+"/") || corrupt.File == r.dir.segmentDir() ||
		path.Dir(corrupt.File) == r.dir.segmentDir()
}
