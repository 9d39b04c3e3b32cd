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

// readFolder makes a record of each regular file below dir, with its path as the key. Links below dir are not followed.
func readFolder(dir string, note func(string), each func(Record) error) error {
	dir, err := filepath.EvalSymlinks(dir)
	if err != nil {
		return err
	}
	return filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		name, err := filepath.Rel(dir, path)
		if err != nil {
			return err
		}
		if !d.Type().IsRegular() {
			note(fmt.Sprintf("%q is left out, as it is no regular file", name))
			return nil
		}
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		defer f.Close()
		value, err := io.ReadAll(io.LimitReader(f, client.MaxWriterValueBytes+1)) // each refuses what is cut off here
		if err == nil {
			err = each(Record{Key: filepath.ToSlash(name), Value: value})
		}
		if err != nil {
			return fmt.Errorf("%q: %w", name, err)
		}
		return nil
	})
}

// ExportFolder writes each value to a file below dir, which is new or empty, and returns their number. A file's path is its key without
// the folders of the range's prefix. Keys that can be no such path are named and left out, which is an error in the end.
func ExportFolder(ctx context.Context, c *client.Client, dir string, o ExportOptions) (written int64, err error) {
	root, err := openEmpty(dir)
	if err != nil {
		return 0, err
	}
	defer root.Close()
	skip, unfit := strings.LastIndexByte(o.Range.Prefix, '/')+1, 0
	err = o.list(ctx, c, func(it *item) error {
		err := writeBelow(root, it.Key[skip:], it.Value)
		if why := whyUnfit(err); why != "" {
			if unfit++; unfit <= maxRefused {
				o.notef("the key %q is left out: %s", it.Key, why)
			}
			return nil
		}
		if err == nil {
			written++
		}
		return err
	})
	if err == nil && unfit > 0 {
		err = fmt.Errorf("%d of %d keys are left out; an export to a file holds any key", unfit, written+int64(unfit))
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
		return nil, fmt.Errorf("%s is not empty; name a new folder", dir)
	} else if !errors.Is(err, io.EOF) {
		return nil, err
	}
	return os.OpenRoot(dir)
}

var errNoPath = errors.New("it is no plain path within a folder")

// writeBelow creates a file. It replaces none, even where the file system takes two keys for one name.
func writeBelow(root *os.Root, path string, value []byte) error {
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

// whyUnfit explains an error of writeBelow that is due to the key; it is empty for any other.
func whyUnfit(err error) string {
	switch {
	case errors.Is(err, errNoPath):
		return err.Error()
	case errors.Is(err, fs.ErrExist), errors.Is(err, syscall.ENOTDIR):
		return "the file of another key is in its way"
	case errors.Is(err, syscall.ENAMETOOLONG):
		return "it is too long for a file's name"
	}
	return ""
}
