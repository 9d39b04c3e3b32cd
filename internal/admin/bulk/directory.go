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
)

// readDirectory produces a record for each regular file under dir, keyed by its relative path. It
// does not follow links under dir.
func readDirectory(dir string, o ReadOptions, each func(Record) error) error {
	dir, err := filepath.EvalSymlinks(dir)
	if err != nil {
		return err
	}
	filter := fileFilter{all: o.AllFiles, secrets: o.Secrets}
	defer filter.report(o.Note)
	return filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		name, err := filepath.Rel(dir, path)
		if err != nil {
			return err
		}
		if filter.skipsMetadata(name) {
			if d.IsDir() {
				return filepath.SkipDir
			}
			return nil
		}
		if d.IsDir() {
			return nil
		}
		if !d.Type().IsRegular() {
			o.Note(fmt.Sprintf("skipped %q: not a regular file", name))
			return nil
		}
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		defer f.Close()
		// if the value is truncated here, the callback each rejects it
		value, err := io.ReadAll(io.LimitReader(f, client.MaxWriterValueBytes+1))
		if err == nil {
			var admitted bool
			if admitted, err = filter.admit(filepath.ToSlash(name), value); admitted {
				err = each(Record{Key: filepath.ToSlash(name), Value: value})
			}
		}
		if err != nil {
			return fmt.Errorf("%q: %w", name, err)
		}
		return nil
	})
}

// ExportDirectory writes each value to a file under dir, which must be new or empty, and returns
// their number. A file's path is its key without the directory part of the range's prefix. Keys
// that are not valid paths are reported and skipped, and cause an error at the end.
func ExportDirectory(ctx context.Context, c *client.Client, dir string, o ExportOptions) (written int64, err error) {
	root, err := openEmpty(dir)
	if err != nil {
		return 0, err
	}
	defer root.Close()
	skip, unfit, hasSubjects := strings.LastIndexByte(o.Range.Prefix, '/')+1, 0, false
	err = o.listLive(ctx, c, func(it *item) error {
		hasSubjects = hasSubjects || it.Subject != ""
		err := createFile(root, it.Key[skip:], it.Value)
		if why := invalidPathReason(err); why != "" {
			if unfit++; unfit <= maxRejected {
				o.notef("skipped the key %q: %s", it.Key, why)
			}
			return nil
		}
		if err == nil {
			written++
		}
		return err
	})
	if hasSubjects {
		o.notef("%s; an export to a file keeps them", subjectsOmitted)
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
func createFile(root *os.Root, path string, value []byte) error {
	name, err := filepath.Localize(path)
	if err != nil || name == "." {
		return errNoPath
	}
	if err := root.MkdirAll(filepath.Dir(name), 0o777); err != nil {
		return err
	}
	f, err := root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o666)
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
