package userfile

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// The modes of new files, before the umask applies.
const (
	Private fs.FileMode = 0o600
	Public  fs.FileMode = 0o666
)

// ModeOfValue returns the mode of a new file with a value from the ledger. subject is that of the
// value, or empty. Only the ledger's readers may see what it stores encrypted.
func ModeOfValue(subject string) fs.FileMode {
	if subject != "" {
		return Private
	}
	return Public
}

// maxStemBytes leaves space for the suffix of a draft in a file name of 255 bytes.
const maxStemBytes = 230

// A Content writes the content of a file.
type Content func(io.Writer) error

// Bytes returns the Content that consists of data.
func Bytes(data []byte) Content {
	return func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	}
}

// WritePrivate atomically and durably replaces a file, such as a key, with one of mode Private.
func WritePrivate(name string, data []byte) error {
	t, err := ResolvePrivate(name)
	if err != nil {
		return err
	}
	return t.Replace(Private, Bytes(data))
}

// Replace atomically and durably replaces the file, or writes to a stream. After an error the file
// is unchanged, unless only the sync of its directory failed. Of concurrent calls, the last one wins.
func (t Target) Replace(mode fs.FileMode, content Content) error {
	if t.isStream {
		return t.Overwrite(mode, content)
	}
	d, err := t.NewDraft(mode)
	if err != nil {
		return err
	}
	return d.complete(content, t)
}

// ReplaceLocked is Replace for a private file whose lock the caller holds. The draft is always
// FILE.tmp, so the next call removes one that a crash has left.
func (t Target) ReplaceLocked(content Content) error {
	d, err := t.NewLockedDraft()
	if err != nil {
		return err
	}
	return d.complete(content, t)
}

// NewLockedDraft creates the draft that ReplaceLocked uses. The caller must hold the file's lock.
func (t Target) NewLockedDraft() (*Draft, error) {
	path := t.Path + ".tmp"
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	return t.createFile(path, Private)
}

// Create durably writes a private file that must not exist, or writes to a stream. It removes an
// incomplete file.
func (t Target) Create(content Content) error {
	if t.isStream {
		return t.Overwrite(Private, content)
	}
	d, err := t.createFile(t.Path, Private)
	if err != nil {
		return err
	}
	if err := content(d); err != nil {
		return errors.Join(err, d.Discard())
	}
	if err := d.finish(); err != nil {
		return errors.Join(err, os.Remove(t.Path))
	}
	return syncName(t.Path)
}

// Overwrite writes the file in place, which works in a read-only directory but is not atomic. An
// existing file keeps its mode, and a new one gets mode.
func (t Target) Overwrite(mode fs.FileMode, content Content) error {
	if t.isStream {
		f, err := os.OpenFile(t.Path, os.O_WRONLY|os.O_TRUNC, 0)
		if err != nil {
			return err
		}
		return errors.Join(content(f), f.Close())
	}
	f, err := t.openFile(os.O_WRONLY|os.O_CREATE|os.O_TRUNC, mode)
	if err != nil {
		return err
	}
	return errors.Join(content(f), f.Close())
}

// OpenForAppend opens a private log by the rules of Resolve, and creates the file if necessary.
func OpenForAppend(name string) (*os.File, error) {
	t, err := Resolve(name)
	if err != nil {
		return nil, err
	}
	if t.isStream {
		return os.OpenFile(t.Path, os.O_WRONLY|os.O_APPEND, 0)
	}
	return t.openFile(os.O_WRONLY|os.O_APPEND|os.O_CREATE, Private)
}

// OpenSibling opens the private file beside the target whose name has the suffix, such as its lock.
// A file that root creates gets the target's owner, and root does not follow a link of that name.
func (t Target) OpenSibling(suffix string, flag int) (*os.File, error) {
	return t.Sibling(suffix).openFile(flag, Private)
}

func (t Target) openFile(flag int, mode fs.FileMode) (*os.File, error) {
	f, err := os.OpenFile(t.Path, flag|rootOpenFlags(), mode)
	if err != nil {
		return nil, err
	}
	if flag&os.O_CREATE == 0 {
		return f, nil
	}
	if err := t.owner.adopt(f); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// MoveTo durably renames a complete file over another target in the same directory.
func (t Target) MoveTo(to Target) error {
	if err := os.Rename(t.Path, to.Path); err != nil {
		return err
	}
	return syncName(to.Path)
}

// A Draft is a temporary file beside a target. The caller must call either Commit or Discard.
type Draft struct{ file *os.File }

// NewDraft creates a draft for a target that is not a stream. It is for callers that choose the
// final name only after writing; others use Replace.
func (t Target) NewDraft(mode fs.FileMode) (*Draft, error) {
	if t.Exists() && t.info.IsDir() {
		return nil, fmt.Errorf("%s is a directory; specify a file", t.Path)
	}
	dir, stem := filepath.Split(t.Path)
	if len(stem) > maxStemBytes {
		stem = strings.ToValidUTF8(stem[:maxStemBytes], "")
	}
	return t.createFile(dir+stem+"."+rand.Text()[:8]+".partial", mode)
}

// createFile creates a new file that has the target's owner.
func (t Target) createFile(path string, mode fs.FileMode) (*Draft, error) {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return nil, err
	}
	d := &Draft{f}
	if err := t.owner.assign(f); err != nil {
		return nil, errors.Join(err, d.Discard())
	}
	return d, nil
}

// Write implements io.Writer.
func (d *Draft) Write(b []byte) (int, error) { return d.file.Write(b) }

// Commit syncs the draft, renames it to its target or to a sibling of that, and syncs the
// directory. It removes the draft on failure.
func (d *Draft) Commit(to Target) error {
	if err := d.finish(); err != nil {
		return errors.Join(err, os.Remove(d.file.Name()))
	}
	if err := os.Rename(d.file.Name(), to.Path); err != nil {
		return errors.Join(err, os.Remove(d.file.Name()))
	}
	return syncName(to.Path)
}

// Widen gives a Private draft the permissions that a file would get which is created with mode. It is
// for a caller that learns only while writing whether the content is private. Narrowing a draft instead
// would not stop a process that has already opened it.
func (d *Draft) Widen(mode fs.FileMode) error {
	// The umask and default ACLs are known only by their effect.
	name := d.file.Name() + "~"
	probe, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	info, err := probe.Stat()
	if err := errors.Join(err, probe.Close(), os.Remove(name)); err != nil {
		return err
	}

	// A file system without modes, such as FAT, rejects the change. The draft then stays as it is.
	_ = d.file.Chmod(info.Mode().Perm())
	return nil
}

// Discard removes the draft.
func (d *Draft) Discard() error { return errors.Join(d.file.Close(), os.Remove(d.file.Name())) }

func (d *Draft) finish() error { return errors.Join(syncFile(d.file), d.file.Close()) }

func (d *Draft) complete(content Content, to Target) error {
	if err := content(d); err != nil {
		return errors.Join(err, d.Discard())
	}
	return d.Commit(to)
}
