package vfs

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"path/filepath"
	"sync"
	"time"
)

// Portable returns an FS that also works on a file system without hard links or directory sync, such
// as exFAT or SMB. It is for the files that a command writes for its user, such as a backup, and never
// for a node's own data. It differs from fsys only where a feature is missing:
//
//   - Without hard links, Link moves the file, so the old name may be gone afterward. It still never
//     replaces a file.
//   - Without directory sync, SyncDir syncs the files that Link and Rename of this FS have put into
//     the directory. A name is then as durable as the file system or its server makes it. A file is
//     still complete whenever it has its name, because callers sync it first.
//
// Every other failure of a sync is returned.
func Portable(fsys FS) FS { return &portable{FS: fsys} }

type portable struct {
	FS
	unsynced sync.Map // its keys are the new names whose directory has not been synced since
}

const (
	// moveLockName is the file that is locked while Link moves a file into its directory.
	moveLockName = ".move.lock"
	moveLockPoll = 2 * time.Millisecond
	moveLockWait = time.Minute
)

func (p *portable) Link(oldName, newName string) error {
	err := p.FS.Link(oldName, newName)
	if lacksLinks(err) {
		err = p.moveIfAbsent(oldName, newName)
	}
	if err != nil {
		return err
	}
	p.unsynced.Store(newName, nil)
	return nil
}

// moveIfAbsent renames a file, or returns fs.ErrExist if newName exists. It uses two guards, because
// a network file system may enforce either one only among the processes of one machine.
func (p *portable) moveIfAbsent(oldName, newName string) error {
	lock, err := p.awaitLock(filepath.Join(filepath.Dir(newName), moveLockName))
	if err != nil {
		return err
	}
	err = pathError("rename", newName, renameExclusive(oldName, newName))
	if isUnimplemented(err) {
		err = fmt.Errorf("%w, and has no exclusive rename, so two writers could replace each other's file; "+
			"use another file system: %w", errNoLinks, err)
	}
	return errors.Join(err, lock.Close())
}

// awaitLock takes a lock that others hold only for one rename.
func (p *portable) awaitLock(name string) (io.Closer, error) {
	for waited := time.Duration(0); ; waited += moveLockPoll {
		lock, err := p.Lock(name)
		if !errors.Is(err, ErrLocked) || waited >= moveLockWait {
			return lock, err
		}
		time.Sleep(moveLockPoll)
	}
}

func (p *portable) Rename(oldName, newName string) error {
	if err := p.FS.Rename(oldName, newName); err != nil {
		return err
	}
	p.unsynced.Store(newName, nil)
	return nil
}

func (p *portable) SyncDir(dir string) error {
	names := p.unsyncedIn(dir)
	err := p.FS.SyncDir(dir)
	if isUnimplemented(err) {
		err = nil
		for _, name := range names {
			err = errors.Join(err, p.syncFile(name))
		}
	}
	if err != nil {
		return err
	}
	// The names stay until now, so that neither a concurrent call nor a retry returns before they are synced.
	for _, name := range names {
		p.unsynced.Delete(name)
	}
	return nil
}

// SyncName makes the name of an existing file durable. Unlike SyncDir, it also does so on a Portable FS
// if another process has created the name.
func SyncName(fsys FS, name string) error {
	if p, isPortable := fsys.(*portable); isPortable {
		p.unsynced.Store(name, nil)
	}
	return fsys.SyncDir(path.Dir(name))
}

func (p *portable) unsyncedIn(dir string) []string {
	var names []string
	for key := range p.unsynced.Range {
		name := key.(string)
		if filepath.Dir(name) == filepath.Clean(dir) {
			names = append(names, name)
		}
	}
	return names
}

func (p *portable) syncFile(name string) error {
	f, err := p.OpenRW(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // another process has already deleted the file
	}
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}

func (p *portable) MkdirAll(dir string) error {
	err := p.FS.MkdirAll(dir)
	if errors.Is(err, errNoDirSync) {
		return makeAll(filepath.Clean(dir), p.SyncDir)
	}
	return err
}
