package bulk

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/bulk/datafile"
	"github.com/scribe-ledger/scribe/internal/base/userfile"
	"github.com/scribe-ledger/scribe/internal/payments/terms"
)

// ExportDirectory writes each value to a file under dir, which must be new or empty, and returns
// their number. A file's path is its key without the directory part of the range's prefix. Keys
// that are not valid paths, and accounts with terms, are reported and skipped, and cause an error at
// the end.
func ExportDirectory(ctx context.Context, c *client.Client, dir string, o ExportOptions) (written int64, err error) {
	root, err := openEmpty(dir)
	if err != nil {
		return 0, err
	}
	defer root.Close()
	skip, unfit, hasSubjects := strings.LastIndexByte(o.Range.Prefix, '/')+1, 0, false
	skipKey := func(key, why string) {
		unfit++
		if unfit <= maxRejected {
			o.notef("skipped the key %q: %s", key, why)
		}
	}

	err = o.listLive(ctx, c, func(it *item) error {
		hasSubjects = hasSubjects || it.Subject != ""
		if !terms.Of(it.ContentType).IsZero() {
			// An import of the balance alone would undo a freeze.
			skipKey(it.Key, "a file in a directory cannot hold the account's terms")
			return nil
		}

		err := createFile(root, it.Key[skip:], userfile.ModeOfValue(it.Subject), it.Value)
		if why := invalidPathReason(err); why != "" {
			skipKey(it.Key, why)
			return nil
		}
		if err != nil {
			return err
		}
		written++
		return nil
	})
	if hasSubjects {
		o.notef("%s; an export to a file keeps them", datafile.SubjectsOmitted)
	}
	if err == nil && unfit > 0 {
		err = fmt.Errorf("%d of %d keys were skipped; export to a file to include all keys", unfit, written+int64(unfit))
	}
	if err != nil {
		return written, fmt.Errorf("%s is incomplete: %w", dir, err)
	}
	return written, nil
}

func openEmpty(dir string) (*os.Root, error) {
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return nil, err
	}
	f, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if _, err := f.ReadDir(1); err == nil {
		return nil, fmt.Errorf("%s is not empty; use a new directory", dir)
	} else if !errors.Is(err, io.EOF) {
		return nil, err
	}
	return os.OpenRoot(dir)
}

var errNoPath = errors.New("the key is not a plain relative path")

// createFile creates a file under root. It never overwrites one, even if the file system maps two
// keys to the same name.
func createFile(root *os.Root, path string, mode fs.FileMode, value []byte) error {
	name, err := filepath.Localize(path)
	if err != nil || name == "." {
		return errNoPath
	}
	if err := root.MkdirAll(filepath.Dir(name), 0o777); err != nil {
		return err
	}
	f, err := root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	_, err = f.Write(value)
	if err = errors.Join(err, f.Close()); err != nil {
		return errors.Join(err, root.Remove(name))
	}
	return nil
}

// invalidPathReason explains an error from createFile that was caused by the key. It returns "" for
// other errors.
func invalidPathReason(err error) string {
	switch {
	case errors.Is(err, errNoPath):
		return err.Error()
	case errors.Is(err, fs.ErrExist), errors.Is(err, syscall.ENOTDIR):
		return "the path conflicts with the file of another key"
	case errors.Is(err, syscall.ENAMETOOLONG):
		return "the key is too long for a file name"
	}
	return ""
}
