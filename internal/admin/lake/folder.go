package lake

import (
	"context"
	"crypto/rand"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// A folder is a directory store that writes plain files. The trailer that objstore.Dir appends would
// hide a Parquet footer.
type folder struct {
	*objstore.Dir
	path string
	mode fs.FileMode
}

// OpenFolder returns a store for Export in a directory, which it creates if necessary. Its files
// get mode.
func OpenFolder(path string, mode fs.FileMode) (objstore.Store, error) {
	if err := os.MkdirAll(path, 0o777); err != nil {
		return nil, err
	}
	dir, err := objstore.NewDir(vfs.OS{}, path, objstore.DirOptions{Existing: true})
	if err != nil {
		return nil, err
	}
	return folder{dir, path, mode}, nil
}

func (f folder) Name() string { return f.path }

// Put links a complete temporary file to its name, which fails if the name is taken. SQL tools skip
// the temporary file because of its leading dot or its extension.
func (f folder) Put(_ context.Context, key string, body objstore.Body, _ objstore.PutOptions) (objstore.Object, error) {
	o, name := objstore.Object{Key: key, Size: body.Size}, filepath.Join(f.path, key)
	temp, err := os.OpenFile(filepath.Join(f.path, "."+key+"."+rand.Text()+".partial"), os.O_WRONLY|os.O_CREATE|os.O_EXCL, f.mode)
	if err != nil {
		return o, err
	}
	defer os.Remove(temp.Name())
	_, err = io.Copy(temp, body.Section(0, body.Size))
	if err = errors.Join(err, vfs.SyncFile(temp), temp.Close()); err != nil {
		return o, err
	}
	files := vfs.Portable(vfs.NewOS())
	if err := files.Link(temp.Name(), name); err != nil {
		if _, missing := os.Lstat(name); missing == nil { // the other run may also have removed temp
			err = objstore.ErrExists
		}
		return o, err
	}
	f.removeTemporaries(key)
	return o, files.SyncDir(f.path)
}

// removeTemporaries removes what killed runs have left of the files up to key. It ignores errors,
// because the next call tries again.
func (f folder) removeTemporaries(key string) {
	entries, _ := os.ReadDir(f.path)
	for _, e := range entries {
		if name := e.Name(); strings.HasPrefix(name, ".part-") && strings.HasSuffix(name, ".partial") && name < "."+key+"/" {
			_ = os.Remove(filepath.Join(f.path, name))
		}
	}
}
