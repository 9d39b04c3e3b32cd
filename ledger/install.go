package ledger

import (
	"errors"
	"fmt"
	"io/fs"
	"path"

	"github.com/cespare/xxhash/v2"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/vfs"
)

// Install makes a prepared staging the state of this ledger and of its directory. For the apply loop, which calls nothing
// else meanwhile. Readers finish on the views that they hold.
//
// The durable note decides. After a crash before it the old state is there; after a crash behind it Open finishes the work.
// After an error the owner must end, and the next Open decides. ErrNoRoom is the exception: nothing was begun, and Install
// may be called again.
func (l *Ledger) Install(s *Staging) error {
	if s.ready == nil {
		return errors.New("ledger: install: the snapshot is not prepared")
	}
	l.manifestMu.Lock()
	defer l.manifestMu.Unlock()
	state := s.ready.view.state
	note := Installation{Index: state.AppliedIndex, Term: state.AppliedTerm, Rebuilt: l.absent.Load(),
		Manifest: xxhash.Sum64(s.encoded)}
	dir := l.waitingDirectory()
	if err := note.write(dir.fs, l.opts.Dir); vfs.IsNoSpace(err) {
		return fmt.Errorf("%w: %w", ErrNoRoom, err)
	} else if err != nil {
		return fmt.Errorf("ledger: install snapshot at %d: %w", note.Index, err)
	}
	if err := dir.replaceSegments(state, note.Rebuilt); err != nil {
		l.absent.Store(true) // the old state has lost files: no flush or merge may write its manifest again
		return fmt.Errorf("ledger: install snapshot at %d: %w", note.Index, err)
	}
	a := s.ready
	s.ready = nil
	s.Close()
	if err := l.replaceState(a); err != nil {
		return err
	}
	l.absent.Store(false)
	l.opts.Logger.Info("snapshot installed", "applied_index", note.Index, "term", note.Term, "entries", state.TreeSize,
		"segments", len(state.Segments))
	l.notify()
	return nil
}

// Protected says whether a prepared staging holds keys of clients.
func (s *Staging) Protected() bool { return s.ready != nil && s.ready.access.Protected() }

// waitingDirectory is the directory for work that is not tried again: its opens wait for a file descriptor.
func (l *Ledger) waitingDirectory() *directory {
	return &directory{fs: vfs.RetryOpens(l.dir.fs, l.opts.AwaitDescriptor), path: l.dir.path, cluster: l.dir.cluster, logger: l.dir.logger}
}

// finishInstall finishes an installation that was decided and then interrupted.
func (d *directory) finishInstall(rebuild bool) error {
	note, ok, err := ReadInstallation(d.fs, d.path)
	if err != nil || !ok {
		return err
	}
	encoded, err := vfs.ReadFile(d.fs, path.Join(d.incomingDir(), manifestName), MaxSnapshotBytes)
	if errors.Is(err, fs.ErrNotExist) || (err == nil && xxhash.Sum64(encoded) != note.Manifest) {
		return d.checkInstalled(note, rebuild) // it is done, or the staged state is another one
	}
	if err != nil {
		return err
	}
	state, err := manifest.Decode(encoded)
	if err != nil {
		return fmt.Errorf("finish the installation at %d: %w", note.Index, err)
	}
	if err := d.replaceSegments(state, note.Rebuilt); err != nil {
		return fmt.Errorf("finish the installation at %d: %w", note.Index, err)
	}
	d.logger.Info("the installation of a snapshot was finished", "applied_index", note.Index)
	return nil
}

// checkInstalled gives an error when the state that was being installed is gone. To go on would mean to begin empty.
func (d *directory) checkInstalled(note Installation, rebuild bool) error {
	name := path.Join(d.path, manifestName)
	if _, err := d.fs.Stat(name); rebuild || !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return &vfs.CorruptError{File: name, Reason: fmt.Sprintf("it is missing: a state as of raft index %d was being installed, "+
		"and what came of it is gone; restore or fetch it again, into an empty directory", note.Index)}
}
