package ledger

import (
	"errors"
	"fmt"
	"io/fs"
	"path"

	"github.com/scribe-ledger/scribe/vfs"
)

// partialSuffix marks an incomplete file.
const partialSuffix = ".part"

// An incomingFile is a file that is received sequentially. Its name identifies its content, so a
// later process can resume it.
//
// After a power loss, the file is valid up to the last multiple of syncBytes that is followed by at
// least one byte. This holds because nothing is written past such an offset until all earlier bytes
// are durable.
type incomingFile struct {
	fs        vfs.FS
	dir, name string
	syncBytes uint64
	file      vfs.File // nil until the first byte is received
	offset    uint64
}

// openIncoming opens the incoming file for part, resuming any earlier attempt.
func (d *directory) openIncoming(part SegmentPart, syncBytes uint64) (*incomingFile, error) {
	f := &incomingFile{fs: d.fs, dir: d.incomingDir(), syncBytes: syncBytes}
	f.name = d.incomingPart(part)
	return f, f.resume(part.Bytes)
}

func (d *directory) incomingPart(part SegmentPart) string {
	return path.Join(d.incomingDir(), fmt.Sprintf("%s-%x-%d%s", part.ID(), part.Root[:8], part.Bytes, partialSuffix))
}

// ReadIncoming fills data from a segment being staged and reports whether those bytes have arrived.
// The bytes may be unverified.
func (l *Ledger) ReadIncoming(part SegmentPart, offset uint64, data []byte) bool {
	name := l.dir.incomingSegment(part.ID())
	if info, err := l.opts.FS.Stat(name); err != nil || uint64(info.Size) != part.Bytes {
		name = l.dir.incomingPart(part)
	}
	file, err := l.opts.FS.Open(name)
	if err != nil {
		return false
	}
	defer file.Close()
	n, _ := file.ReadAt(data, int64(offset))
	return n == len(data)
}

// resume sets the offset at which to continue a file whose final size is bytes.
func (f *incomingFile) resume(bytes uint64) error {
	info, err := f.fs.Stat(f.name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if info.Size > 0 {
		f.offset = (min(uint64(info.Size), bytes) - 1) / f.syncBytes * f.syncBytes
	}
	return nil
}

func (f *incomingFile) open() (err error) {
	if f.file != nil {
		return nil
	}
	f.file, err = f.fs.OpenRW(f.name)
	if errors.Is(err, fs.ErrNotExist) {
		if f.file, err = f.fs.Create(f.name); err == nil {
			err = f.fs.SyncDir(f.dir)
		}
	}
	if err == nil {
		err = f.file.Truncate(int64(f.offset))
	}
	if err != nil {
		f.close()
	}
	return err
}

// append appends data. On error it discards the file, whose content is then unknown.
func (f *incomingFile) append(data []byte) error {
	if err := f.open(); err != nil {
		return err
	}
	for len(data) > 0 {
		n := min(uint64(len(data)), f.syncBytes-f.offset%f.syncBytes)
		_, err := f.file.WriteAt(data[:n], int64(f.offset))
		if err == nil && (f.offset+n)%f.syncBytes == 0 {
			err = f.file.Sync()
		} else if err == nil {
			err = f.file.StartSync(int64(f.offset), int64(n)) // keeps the next sync short
		}
		if err != nil {
			return errors.Join(err, f.discard())
		}
		f.offset, data = f.offset+n, data[n:]
	}
	return nil
}

// finish makes the file durable and returns its name.
func (f *incomingFile) finish() (string, error) {
	if err := f.open(); err != nil {
		return "", err
	}
	if err := f.file.Sync(); err != nil {
		return "", errors.Join(err, f.discard())
	}
	f.close()
	return f.name, nil
}

// discard removes the file and resets the offset.
func (f *incomingFile) discard() error {
	f.close()
	f.offset = 0
	if err := f.fs.Remove(f.name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

func (f *incomingFile) close() {
	if f.file != nil {
		f.file.Close()
		f.file = nil
	}
}
