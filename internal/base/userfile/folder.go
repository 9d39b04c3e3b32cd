package userfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
)

const privateFolder fs.FileMode = 0o700

// ErrLink indicates that root has met a link in another user's Folder.
var ErrLink = errors.New("root does not follow a link at or inside another user's folder")

// A Folder is a private directory that belongs to a target, such as a cache beside a state file. It is
// created with its first file. The zero value has no path.
//
// If the target is foreign, what root creates gets the target's owner. That user can replace any name in the
// folder at any time, so each operation opens the folder again, and follows no link at or inside it.
type Folder struct {
	parent string   // the directory of the outermost folder
	names  []string // lead from parent to this folder
	owner  *owner   // nil unless the target is foreign
}

// Folder returns the folder at a path, or the zero value if the path is empty.
func (t Target) Folder(path string) Folder {
	if path == "" {
		return Folder{}
	}

	f := Folder{parent: directoryOf(path), names: []string{filepath.Base(path)}}
	if t.IsForeign() {
		f.owner = t.owner
	}
	return f
}

// IsZero reports whether f is the zero value.
func (f Folder) IsZero() bool { return f.names == nil }

// Sub returns the folder with a name inside f.
func (f Folder) Sub(name string) Folder {
	f.names = append(slices.Clip(f.names), name)
	return f
}

// List creates the folder if necessary, and returns the sorted names in it.
func (f Folder) List() ([]string, error) {
	root, err := f.open()
	if err != nil {
		return nil, err
	}
	defer root.Close()

	entries, err := fs.ReadDir(root.FS(), ".")
	names := make([]string, len(entries))
	for i, entry := range entries {
		names[i] = entry.Name()
	}
	return names, err
}

// Open opens a file for reading.
func (f Folder) Open(name string) (*os.File, error) {
	root, err := f.open()
	if err != nil {
		return nil, err
	}
	defer root.Close()

	file, err := root.Open(name)
	if err != nil {
		return nil, err
	}
	if f.owner == nil {
		return file, nil
	}
	if err := checkNoLink(root, name, file); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

// Create replaces a file with an empty one of mode Private, which it opens for reading and writing.
func (f Folder) Create(name string) (*os.File, error) {
	root, err := f.open()
	if err != nil {
		return nil, err
	}
	defer root.Close()

	// Truncating would write through a link, whereas an exclusive creation fails at one.
	if err := root.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	file, err := root.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_EXCL, Private)
	if err != nil {
		return nil, err
	}
	if err := f.owner.assign(file); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

// Rename renames a file within the folder.
func (f Folder) Rename(from, to string) error {
	root, err := f.open()
	if err != nil {
		return err
	}
	defer root.Close()
	return root.Rename(from, to)
}

// Remove removes a file, or a folder with its contents. A missing name is no error.
func (f Folder) Remove(name string) error {
	root, err := f.open()
	if err != nil {
		return err
	}
	defer root.Close()
	return root.RemoveAll(name)
}

// open creates the folder if necessary, and opens it.
func (f Folder) open() (*os.Root, error) {
	if f.owner == nil {
		// The caller's own folder may be a link to a larger volume.
		path := f.parent + filepath.Join(f.names...)
		if err := os.MkdirAll(path, privateFolder); err != nil {
			return nil, err
		}
		return os.OpenRoot(path)
	}

	root, err := os.OpenRoot(f.parent)
	if err != nil {
		return nil, err
	}
	for _, name := range f.names {
		inner, err := f.openForeign(root, name)
		_ = root.Close() // Nothing was written through it.
		if err != nil {
			return nil, err
		}
		root = inner
	}
	return root, nil
}

// openForeign is one step of open for another user's folder.
func (f Folder) openForeign(parent *os.Root, name string) (*os.Root, error) {
	err := parent.Mkdir(name, privateFolder)
	isNew := err == nil
	if !isNew && !errors.Is(err, fs.ErrExist) {
		return nil, err
	}

	named, err := lstatUnlessLink(parent, name)
	if err != nil {
		return nil, err
	}
	root, err := parent.OpenRoot(name)
	if err != nil {
		return nil, err
	}

	opened, err := root.Stat(".")
	if err != nil {
		return nil, errors.Join(err, root.Close())
	}
	if !os.SameFile(named, opened) {
		// A link has replaced the name in between.
		return nil, errors.Join(linkError(parent, name), root.Close())
	}

	if isNew {
		if err := f.assignEmpty(root); err != nil {
			return nil, errors.Join(err, root.Close())
		}
	}
	return root, nil
}

// checkNoLink returns ErrLink unless an open file is the one with a name, and no link has led to it.
func checkNoLink(parent *os.Root, name string, file *os.File) error {
	named, err := lstatUnlessLink(parent, name)
	if err != nil {
		return err
	}
	opened, err := file.Stat()
	if err != nil {
		return err
	}
	if !os.SameFile(named, opened) {
		return linkError(parent, name)
	}
	return nil
}

// lstatUnlessLink describes the file with a name, or returns ErrLink if that is a link.
func lstatUnlessLink(parent *os.Root, name string) (fs.FileInfo, error) {
	info, err := parent.Lstat(name)
	if err != nil {
		return nil, err
	}
	if info.Mode()&fs.ModeSymlink != 0 {
		return nil, linkError(parent, name)
	}
	return info, nil
}

func linkError(parent *os.Root, name string) error {
	return fmt.Errorf("%s: %w", filepath.Join(parent.Name(), name), ErrLink)
}

// assignEmpty gives a new folder to the owner. A folder with contents has been renamed into its place.
func (f Folder) assignEmpty(root *os.Root) error {
	dir, err := root.Open(".")
	if err != nil {
		return err
	}
	defer dir.Close()

	if names, _ := dir.Readdirnames(1); len(names) > 0 {
		return nil
	}
	return f.owner.assign(dir)
}
