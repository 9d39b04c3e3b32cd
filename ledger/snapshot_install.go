package ledger

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/vfs"
)

// Install replaces the ledger's state, in memory and on disk, with a prepared staging. Only the
// apply loop may call it. Readers continue to use the views that they hold.
//
// The durable installation marker is the commit point. A crash before the marker is written leaves
// the old state. After a crash that follows the marker, Open completes the installation. After an
// error the owner must shut down and let the next Open recover. The exception is ErrNoSpace, after
// which nothing has changed and Install may be retried.
func (l *Ledger) Install(s *Staging) error {
	if s.ready == nil {
		return errors.New("ledger: install: the snapshot is not prepared")
	}
	l.manifestMu.Lock()
	defer l.manifestMu.Unlock()
	state := s.ready.view.state
	marker := Installation{Index: state.AppliedIndex, Term: state.AppliedTerm, Rebuilt: l.rebuilding.Load(),
		Manifest: xxhash.Sum64(s.encoded)}
	dir := l.waitingDirectory()
	if err := marker.write(dir.fs, l.opts.Dir); vfs.IsNoSpace(err) {
		return fmt.Errorf("%w: %w", ErrNoSpace, err)
	} else if err != nil {
		return fmt.Errorf("ledger: install snapshot at %d: %w", marker.Index, err)
	}
	if err := dir.replaceSegments(state, marker.Rebuilt); err != nil {
		l.rebuilding.Store(true) // the old state has lost files, so its manifest must not be written again
		return fmt.Errorf("ledger: install snapshot at %d: %w", marker.Index, err)
	}
	a := s.ready
	s.ready = nil
	s.Close()
	if err := l.replaceState(a); err != nil {
		return err
	}
	l.rebuilding.Store(false)
	l.warmer.wake() // it may have seen the new view while the ledger was still rebuilding
	l.opts.Logger.Info("snapshot installed", "applied_index", marker.Index, "term", marker.Term, "entries", state.TreeSize,
		"segments", len(state.Segments))
	l.notify()
	return nil
}

// Protected reports whether a prepared staging contains access keys.
func (s *Staging) Protected() bool { return s.ready != nil && s.ready.access.Protected() }

// waitingDirectory returns a directory whose opens wait for a free file descriptor, for operations
// that are not retried.
func (l *Ledger) waitingDirectory() *directory {
	return &directory{fs: vfs.RetryOpens(l.dir.fs, l.opts.AwaitDescriptor), path: l.dir.path, cluster: l.dir.cluster, logger: l.dir.logger}
}

// finishInstall completes an installation that was committed but interrupted.
func (d *directory) finishInstall(rebuild bool) error {
	marker, ok, err := ReadInstallation(d.fs, d.path)
	if err != nil || !ok {
		return err
	}
	encoded, err := vfs.ReadFile(d.fs, path.Join(d.incomingDir(), manifestName), MaxSnapshotBytes)
	if errors.Is(err, fs.ErrNotExist) || (err == nil && xxhash.Sum64(encoded) != marker.Manifest) {
		return d.checkInstalled(marker, rebuild) // already complete, or a different state is staged
	}
	if err != nil {
		return err
	}
	state, err := manifest.Decode(encoded)
	if err != nil {
		return fmt.Errorf("finish the installation at %d: %w", marker.Index, err)
	}
	if err := d.replaceSegments(state, marker.Rebuilt); err != nil {
		return fmt.Errorf("finish the installation at %d: %w", marker.Index, err)
	}
	d.logger.Info("completed interrupted snapshot installation", "applied_index", marker.Index)
	return nil
}

// checkInstalled returns an error if the state being installed has disappeared. Continuing would
// start with an empty ledger.
func (d *directory) checkInstalled(marker Installation, rebuild bool) error {
	name := path.Join(d.path, manifestName)
	if _, err := d.fs.Stat(name); rebuild || !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return &vfs.CorruptError{File: name, Reason: fmt.Sprintf("file is missing: the state at raft index %d was being installed and has been lost; "+
		"restore or fetch it again into an empty directory", marker.Index)}
}

// replaceSegments updates the segments directory to match a staged state. It moves the incoming
// files in, removes unlisted files, and moves the manifest last. If rebuilt is set, the old state
// was corrupt, and its unlisted segment files are quarantined instead of removed. After a crash at
// any point, calling it again completes the work.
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
			// The file was already in place, or an interrupted call has moved it.
			continue
		} else if err != nil {
			return err
		}

		// A file that the incoming one would overwrite is quarantined, unless the two have the same
		// content. They can, because a crash during the rename may leave the file in both
		// directories.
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

	// Clear away the segments that the new state does not list.
	names, err := d.fs.List(d.segmentDir())
	if err != nil {
		return err
	}
	for _, name := range names {
		isSegment := strings.HasSuffix(name, segmentSuffix)
		if (!isSegment && !strings.HasSuffix(name, metaSuffix)) || listed[name] {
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

	// The manifest moves only once its segments are durable, so it never lists a file that a crash
	// has lost.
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
