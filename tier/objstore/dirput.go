package objstore

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strconv"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/vfs"
)

// A put writes the content and trailer to a temporary file in the object's directory and syncs the
// file. It then links the file to the object's name, syncs the directory and removes the temporary
// name. After a crash the object is either complete or absent. The temporary file may remain, and
// its name records the key and the start time. With vfs.Portable, the link may be a move.
const (
	tempPrefix  = "."
	tempSuffix  = ".tmp"
	tempIDBytes = 16 + 1 + 4 // microseconds, dash, serial number, in hex
	maxSerial   = 0xffff
	dirBuffer   = 1 << 20
)

// tempName returns the temporary file name for the object file base.
func tempName(base, id string) string { return tempPrefix + base + "~" + id + tempSuffix }

// parseTempName is the inverse of tempName. It also returns the file's creation time.
func parseTempName(name string) (base, id string, started time.Time, ok bool) {
	rest, ok1 := strings.CutPrefix(name, tempPrefix)
	rest, ok2 := strings.CutSuffix(rest, tempSuffix)
	if !ok1 || !ok2 || len(rest) <= tempIDBytes+1 {
		return "", "", time.Time{}, false
	}
	base, id = rest[:len(rest)-tempIDBytes-1], rest[len(rest)-tempIDBytes:]
	micros, err1 := strconv.ParseUint(id[:16], 16, 63)
	serial, err2 := strconv.ParseUint(id[17:], 16, 16)
	if err1 != nil || err2 != nil || tempName(base, tempID(int64(micros), int(serial))) != name {
		return "", "", time.Time{}, false
	}
	return base, id, time.UnixMicro(int64(micros)), true
}

func tempID(micros int64, serial int) string { return fmt.Sprintf("%016x-%04x", micros, serial) }

// Put implements Store.
func (d *Dir) Put(ctx context.Context, key string, body Body, opts PutOptions) (Object, error) {
	if err := CheckPut(key, body, opts); err != nil {
		return Object{}, d.wrapError("put", key, err)
	}
	if opts.Instead != "" {
		return d.replaceLocked(ctx, "put", key, body, opts.Instead, opts)
	}
	o, err := d.putNew(ctx, key, body, opts)
	if err != nil {
		return Object{}, d.wrapError("put", key, err)
	}
	return o, nil
}

func (d *Dir) putNew(ctx context.Context, key string, body Body, opts PutOptions) (Object, error) {
	name := d.keyPath(key)
	if err := d.checkAbsent(name); err != nil {
		return Object{}, err
	}
	temp, o, err := d.writeTemp(ctx, key, body, opts)
	if err != nil {
		return Object{}, err
	}
	err = d.fs.Link(temp, name)
	if errors.Is(err, fs.ErrExist) {
		err = ErrExists
	}
	if err == nil || errors.Is(err, ErrExists) {
		// The caller may rely on ErrExists, so make the name durable even if another writer created
		// it.
		if serr := vfs.SyncName(d.fs, name); serr != nil {
			err = serr
		}
	}
	if rerr := d.removeTemp(temp); err == nil {
		err = rerr
	}
	return o, err
}

// checkAbsent returns ErrExists if name exists, after making the name durable.
func (d *Dir) checkAbsent(name string) error {
	info, err := d.fs.Stat(name)
	switch {
	case errors.Is(err, fs.ErrNotExist), vfs.IsNotDir(err): // MkdirAll will report the second case
		return nil
	case err != nil:
		return err
	case info.IsDir:
		return fmt.Errorf("%w: %s is a directory of other keys", ErrInvalid, name)
	}
	if err := vfs.SyncName(d.fs, name); err != nil {
		return err
	}
	return ErrExists
}

// Sync implements Syncer.
func (d *Dir) Sync(ctx context.Context, key string) error {
	if err := errors.Join(CheckKey(key), ctx.Err()); err != nil {
		return d.wrapError("sync", key, err)
	}
	if err := vfs.SyncName(d.fs, d.keyPath(key)); err != nil {
		return d.wrapError("sync", key, err)
	}
	return nil
}

// Replace implements Store.
func (d *Dir) Replace(ctx context.Context, key string, body Body, ifMatch string, opts PutOptions) (Object, error) {
	if err := CheckReplace(key, body, opts); err != nil {
		return Object{}, d.wrapError("replace", key, err)
	}
	return d.replaceLocked(ctx, "replace", key, body, ifMatch, opts)
}

func (d *Dir) replaceLocked(ctx context.Context, op, key string, body Body, ifMatch string, opts PutOptions) (Object, error) {
	unlock, err := d.acquireLock(ctx)
	if err != nil {
		return Object{}, d.wrapError(op, key, err)
	}
	o, err := d.replaceObject(ctx, key, body, ifMatch, opts)
	if err = errors.Join(err, unlock()); err != nil {
		return Object{}, d.wrapError(op, key, err)
	}
	return o, nil
}

func (d *Dir) replaceObject(ctx context.Context, key string, body Body, ifMatch string, opts PutOptions) (Object, error) {
	if ifMatch != "" {
		old, err := d.Head(ctx, key)
		if err != nil && !errors.Is(err, ErrNotFound) {
			return Object{}, err
		}
		if err != nil || old.ETag != ifMatch {
			return Object{}, ErrChanged
		}
	}
	if info, err := d.fs.Stat(d.keyPath(key)); err == nil && info.IsDir {
		return Object{}, fmt.Errorf("%w: %s is a directory of other keys", ErrInvalid, key)
	}
	temp, o, err := d.writeTemp(ctx, key, body, opts)
	if err != nil {
		return Object{}, err
	}
	if err := d.fs.Rename(temp, d.keyPath(key)); err != nil {
		return Object{}, errors.Join(err, d.removeTemp(temp))
	}
	return o, d.fs.SyncDir(path.Dir(temp))
}

// writeTemp writes and syncs an object's file under a temporary name. It removes the file on
// failure.
func (d *Dir) writeTemp(ctx context.Context, key string, body Body, opts PutOptions) (temp string, o Object, err error) {
	name := d.keyPath(key)
	if err := d.fs.MkdirAll(path.Dir(name)); err != nil {
		if vfs.IsNotDir(err) {
			err = fmt.Errorf("%w: another key is a directory of %s: %w", ErrInvalid, key, err)
		}
		return "", Object{}, err
	}
	t := trailer{size: body.Size, modified: d.opts.Now(), sha256: body.SHA256, metadata: opts.Metadata}
	f, temp, err := d.createTemp(name, t.modified.UnixMicro())
	if err != nil {
		return "", Object{}, err
	}
	err = writeBody(ctx, f, body, t)
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		return "", Object{}, errors.Join(err, d.removeTemp(temp))
	}
	return temp, t.toObject(key), nil
}

// createTemp creates a file with a unique name, since several writers may be putting the same key.
func (d *Dir) createTemp(name string, micros int64) (vfs.File, string, error) {
	for serial := 0; ; serial++ {
		temp := path.Join(path.Dir(name), tempName(path.Base(name), tempID(micros, serial)))
		f, err := d.fs.Create(temp)
		if err == nil || !errors.Is(err, fs.ErrExist) || serial == maxSerial {
			return f, temp, err
		}
	}
}

// writeBody writes the body and its trailer, verifying the body's SHA-256 as it goes.
func writeBody(ctx context.Context, f vfs.File, body Body, t trailer) error {
	h := sha256.New()
	off := int64(0)
	for p, err := range body.Chunks(make([]byte, min(dirBuffer, body.Size)), 0, body.Size) {
		if err != nil {
			return err
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		h.Write(p)
		if _, err := f.WriteAt(p, off); err != nil {
			return err
		}
		off += int64(len(p))
	}
	if [sha256.Size]byte(h.Sum(nil)) != body.SHA256 {
		return ErrMismatch
	}
	_, err := f.WriteAt(t.encode(), body.Size)
	return err
}

// removeTemp removes a temporary file. The removal need not be durable, because a file that
// reappears is treated as an abandoned upload.
func (d *Dir) removeTemp(temp string) error {
	if err := d.fs.Remove(temp); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
