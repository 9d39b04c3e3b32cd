package objstore

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/vfs"
)

// List implements Store.
func (d *Dir) List(ctx context.Context, prefix, after string, limit int) (Page, error) {
	if err := CheckPrefix(prefix); err != nil {
		return Page{}, d.wrapError("list", prefix, err)
	}
	var page Page
	w := dirWalk{d: d, ctx: ctx, prefix: prefix, after: after}
	err := w.walk("", func(key string) (bool, error) {
		if len(page.Objects) == PageLimit(limit) {
			page.Next = page.Objects[len(page.Objects)-1].Key
			return false, nil
		}
		o, err := d.listEntry(key)
		if errors.Is(err, fs.ErrNotExist) {
			return true, nil // deleted concurrently
		}
		page.Objects = append(page.Objects, o)
		return true, err
	}, nil)
	if err != nil {
		return Page{}, d.wrapError("list", prefix, err)
	}
	return page, nil
}

// listEntry returns the listing entry for key. An object with a corrupt trailer is listed with its
// file size, and the corruption is reported when it is read.
func (d *Dir) listEntry(key string) (Object, error) {
	f, err := d.fs.Open(d.keyPath(key))
	if err != nil {
		return Object{}, err
	}
	o, err := readObjectInfo(f, key)
	if errors.As(err, new(*vfs.CorruptError)) {
		o.Key = key
		o.Size, err = f.Size()
	}
	o.SHA256, o.Metadata = nil, nil
	return o, errors.Join(err, f.Close())
}

// Uploads implements Store. It lists temporary files.
func (d *Dir) Uploads(ctx context.Context, prefix string, after Upload, limit int) (UploadPage, error) {
	if err := CheckPrefix(prefix); err != nil {
		return UploadPage{}, d.wrapError("list uploads", prefix, err)
	}
	var all []Upload
	w := dirWalk{d: d, ctx: ctx, prefix: prefix}
	err := w.walk("", nil, func(u Upload) {
		if strings.HasPrefix(u.Key, prefix) && u.Compare(after) > 0 {
			all = append(all, u)
		}
	})
	if err != nil {
		return UploadPage{}, d.wrapError("list uploads", prefix, err)
	}
	slices.SortFunc(all, Upload.Compare)
	n := min(len(all), PageLimit(limit))
	return UploadPage{Uploads: all[:n], More: n < len(all)}, nil
}

// AbortUpload implements Store. A put that is still writing the file will fail.
func (d *Dir) AbortUpload(ctx context.Context, u Upload) error {
	err := errors.Join(CheckKey(u.Key), ctx.Err())
	if err == nil {
		temp := tempName(path.Base(u.Key), u.ID)
		if _, _, _, ok := parseTempName(temp); !ok {
			err = ErrInvalid
		} else {
			err = d.removeTemp(path.Join(path.Dir(d.keyPath(u.Key)), temp))
		}
	}
	if err != nil && !vfs.IsNotDir(err) {
		return d.wrapError("abort upload", u.Key, err)
	}
	return nil
}

// dirWalk visits the files under a directory in key order.
type dirWalk struct {
	d             *Dir
	ctx           context.Context
	prefix, after string
}

// walk visits everything under dir, which is empty or ends with a slash. It calls object for each
// object, and stops if object returns false. It calls temp for each temporary file. Either callback
// may be nil.
func (w *dirWalk) walk(dir string, object func(key string) (bool, error), temp func(Upload)) error {
	_, err := w.visitDir(dir, object, temp)
	return err
}

func (w *dirWalk) visitDir(dir string, object func(string) (bool, error), temp func(Upload)) (bool, error) {
	if err := w.ctx.Err(); err != nil {
		return false, err
	}
	entries, err := w.listDir(dir, temp)
	if err != nil {
		return false, err
	}
	for _, e := range entries {
		more := true
		switch {
		case strings.HasSuffix(e, "/"):
			more, err = w.visitDir(e, object, temp)
		case object != nil:
			more, err = object(e)
		}
		if !more || err != nil {
			return false, err
		}
	}
	return true, nil
}

// listDir returns the sorted keys of the files and subdirectories to visit. Subdirectories have a
// trailing slash, which takes part in the sort so that the order matches that of the keys under
// them.
func (w *dirWalk) listDir(dir string, temp func(Upload)) ([]string, error) {
	names, err := w.d.fs.List(path.Join(w.d.root, dir))
	if errors.Is(err, fs.ErrNotExist) && dir != "" {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var out []string
	for _, name := range names {
		if base, id, started, ok := parseTempName(name); ok && temp != nil {
			temp(Upload{Key: dir + base, ID: id, Started: started})
		}
		key := dir + name
		if !IsListable(key) || (!w.mayMatch(key) && !w.mayMatch(key+"/")) {
			continue
		}
		info, err := w.d.fs.Stat(path.Join(w.d.root, key))
		if errors.Is(err, fs.ErrNotExist) {
			continue // deleted concurrently
		}
		if err != nil {
			return nil, err
		}
		if info.IsDir {
			key += "/"
		}
		if w.mayMatch(key) {
			out = append(out, key)
		}
	}
	slices.SortFunc(out, cmp.Compare[string])
	return out, nil
}

// mayMatch reports whether key can be in the result. If key ends with a slash, it reports whether
// any key under it can be.
func (w *dirWalk) mayMatch(key string) bool {
	if !strings.HasSuffix(key, "/") {
		return strings.HasPrefix(key, w.prefix) && key > w.after
	}
	return (strings.HasPrefix(key, w.prefix) || strings.HasPrefix(w.prefix, key)) &&
		(key > w.after || strings.HasPrefix(w.after, key))
}
