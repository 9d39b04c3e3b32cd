package keybackup

import (
	"errors"
	"io/fs"
	"path"

	"github.com/scribe-ledger/scribe/vfs"
)

// WithheldName is the file that makes a restored node withhold the values that have a subject, because
// the backup's keys may include some that were erased since. The node removes the file once an operator
// has dealt with those erasures.
const WithheldName = "WITHHELD"

// maxWithheldBytes is far larger than a cluster ID.
const maxWithheldBytes = 1 << 10

// Withheld is the content of the file WithheldName.
type Withheld struct {
	// InheritedList is the cluster of the checklist that the backup contains, or empty. The marks of that
	// list concern an earlier restore.
	InheritedList string
}

// Write durably creates the file in dir.
func (w Withheld) Write(fsys vfs.FS, dir string) error {
	return vfs.WriteFileAtomic(fsys, dir, WithheldName, []byte(w.InheritedList))
}

// ReadWithheld returns nil if dir lacks the file.
func ReadWithheld(fsys vfs.FS, dir string) (*Withheld, error) {
	content, err := vfs.ReadFile(fsys, path.Join(dir, WithheldName), maxWithheldBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return &Withheld{InheritedList: string(content)}, nil
}

// RemoveWithheld durably deletes the file in dir, if there is one.
func RemoveWithheld(fsys vfs.FS, dir string) error {
	err := fsys.Remove(path.Join(dir, WithheldName))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return fsys.SyncDir(dir)
}
