package userfile

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// CreateTree atomically creates the private directory dir, with what fill writes to a draft beside
// it. If fill fails or dir exists, no draft remains.
func CreateTree(dir string, fill func(draft string) error) error {
	dir = filepath.Clean(dir)
	draft, err := os.MkdirTemp(filepath.Dir(dir), "."+filepath.Base(dir)+".draft-")
	if path, ok := errors.AsType[*fs.PathError](err); ok {
		err = path.Err // The draft's name would only confuse.
	}
	if err != nil {
		return fmt.Errorf("cannot create %s: %w", dir, err)
	}

	if err := fill(draft); err != nil {
		return errors.Join(err, os.RemoveAll(draft))
	}

	// The rename of a directory fails if anything has taken the name meanwhile.
	if err := os.Rename(draft, dir); err != nil {
		return errors.Join(err, os.RemoveAll(draft))
	}
	return syncName(dir)
}
