package wal

import (
	"fmt"
	"io"
	"path"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"sync/atomic"
	"unsafe"

	"github.com/scribe-ledger/scribe/vfs"
)

// A logFile is a memory-mapped log file. path, hdr, buf, file and mapping are immutable. The other
// fields are guarded by Log.mu and modified only by the appender.
type logFile struct {
	path    string
	hdr     header
	buf     []byte // the mapped file, hdr.fileBytes long
	file    vfs.File
	mapping vfs.Mapping

	span     fileIndex
	batchEnd int64  // end offset of the last batch
	batchSum uint64 // checksum of that batch's marker
	end      int64  // offset of the next batch: batchEnd, or the end of the note there
	endSum   uint64 // checksum of the record that ends at end
	sealed   bool   // stale bytes follow end, so the file cannot be appended to

	// refs counts the log and each active reader. The last release unmaps the file and calls
	// onFree, so bytes are never unmapped or overwritten while they are being read.
	refs   atomic.Int64
	onFree func() // set before the log releases its reference; may be nil
}

func logName(id uint64) string { return fmt.Sprintf("%016x.log", id) }

// parseLogName returns the id in a log file's name.
func parseLogName(name string) (uint64, bool) {
	hex, ok := strings.CutSuffix(name, ".log")
	if !ok || len(hex) != 16 {
		return 0, false
	}
	id, err := strconv.ParseUint(hex, 16, 64)
	return id, err == nil && logName(id) == name
}

// openLogFile opens a log file, syncs it, drops its cached pages and reads the header. Dropping the
// cache avoids trusting pages that an earlier process's failed sync left marked as clean.
func openLogFile(fs vfs.FS, dir string, id uint64, writable bool) (_ *logFile, err error) {
	f := &logFile{path: path.Join(dir, logName(id))}
	f.refs.Store(1)
	if f.file, err = fs.OpenRW(f.path); err != nil {
		return nil, fmt.Errorf("wal: open log file: %w", err)
	}
	defer func() {
		if err != nil {
			f.release()
		}
	}()
	if err = f.file.Sync(); err != nil {
		return nil, fmt.Errorf("wal: sync %s before reading it: %w", f.path, err)
	}
	if err = f.file.DropCache(); err != nil {
		return nil, fmt.Errorf("wal: drop cached pages of %s: %w", f.path, err)
	}
	size, err := f.file.Size()
	if err != nil {
		return nil, fmt.Errorf("wal: size of %s: %w", f.path, err)
	}
	if size < headerSize {
		_, err = decodeHeader(f.path, make([]byte, max(size, 0)))
		return nil, err
	}
	if f.mapping, err = f.file.Map(size, writable); err != nil {
		return nil, fmt.Errorf("wal: map %s: %w", f.path, err)
	}
	f.buf = f.mapping.Bytes()
	err = guardFault(&f, func() error {
		f.hdr, err = decodeHeader(f.path, f.buf)
		return err
	})
	if err != nil {
		return nil, err
	}
	if f.hdr.id != id {
		return nil, f.corruptError(16, "the file is named %s but its header has file id %d; %s", logName(id), f.hdr.id, remedy)
	}
	f.buf = f.buf[:f.hdr.fileBytes]
	return f, nil
}

// release drops one reference.
func (f *logFile) release() {
	if f.refs.Add(-1) > 0 {
		return
	}
	if f.mapping != nil {
		f.mapping.Close()
	}
	f.file.Close()
	if f.onFree != nil {
		f.onFree()
	}
}

// write writes b at off, through the mapping or with pwrite.
func (f *logFile) write(m AppendMethod, b []byte, off int64) error {
	if m == ByStores {
		return guardFault(&f, func() error {
			copy(f.buf[off:off+int64(len(b))], b)
			return nil
		})
	}
	n, err := f.file.WriteAt(b, off)
	if err != nil {
		return err
	}
	if n < len(b) {
		return io.ErrShortWrite
	}
	return nil
}

// writeBatch writes buf at off, inserting the external chunks at their positions.
func (f *logFile) writeBatch(m AppendMethod, buf []byte, chunks []externalChunk, off int64) error {
	from := 0
	for _, p := range chunks {
		for _, b := range [][]byte{buf[from:p.at], p.data} {
			if err := f.write(m, b, off); err != nil {
				return err
			}
			off += int64(len(b))
		}
		from = p.at
	}
	return f.write(m, buf[from:], off)
}

// sync makes [off, off+n) durable. With ByPwrite it syncs the whole file.
func (f *logFile) sync(m AppendMethod, off, n int64) error {
	if m == ByStores {
		// On macOS, msync leaves the data in the drive's cache, so the file must be synced as well.
		if err := f.mapping.Sync(off, n); err != nil || runtime.GOOS != "darwin" {
			return err
		}
	}
	return f.file.Sync()
}

// guardFault runs fn, which accesses the mapping of *f. It converts a memory fault caused by a
// device error into an error instead of a crash.
func guardFault(f **logFile, fn func() error) (err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		r := recover()
		if r == nil {
			return
		}
		fault, ok := r.(interface{ Addr() uintptr })
		if !ok {
			panic(r)
		}
		off := int64(fault.Addr() - uintptr(unsafe.Pointer(unsafe.SliceData((*f).buf))))
		err = (*f).corruptError(off, "I/O error while accessing the mapped page; %s", remedy)
	}()
	return fn()
}
