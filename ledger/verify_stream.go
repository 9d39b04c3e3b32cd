package ledger

import (
	"bytes"
	"context"
	"sync"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/vfs"
)

// A streamVerifier verifies an object while it is being downloaded, so that verification adds no
// time. It checks blocks against the local metadata tail as they arrive, and finally compares the
// downloaded tail with the local one. It is only an optimization: if it fails, the caller verifies
// the whole file to get the exact error.
type streamVerifier struct {
	fs   vfs.FS
	meta vfs.File // the local metadata tail
	want manifest.Segment
	name string // the file being downloaded

	mu      sync.Mutex
	changed sync.Cond // uses mu; signaled when arrived or ended changes
	arrived int64     // bytes written to the file
	ended   error     // why the download ended; nil while it is in progress
	file    vfs.File  // opened on first use
	done    chan struct{}
	result  error // result of verify; valid once done is closed
}

// startStreamVerifier starts verifying a file that is about to be downloaded. It returns nil if
// there is no local metadata tail. The caller must call finish.
func (s *segments) startStreamVerifier(ctx context.Context, meta vfs.File, g manifest.Segment, name string) *streamVerifier {
	if meta == nil {
		return nil
	}
	e := &streamVerifier{fs: s.opts.FS, meta: meta, want: g, name: name, done: make(chan struct{})}
	e.changed.L = &e.mu
	go func() {
		defer close(e.done)
		e.result = e.verify(ctx)
	}()
	return e
}

// setArrived records that the file now has n bytes.
func (e *streamVerifier) setArrived(n uint64) {
	if e == nil {
		return
	}
	e.mu.Lock()
	e.arrived = int64(n)
	e.changed.Broadcast()
	e.mu.Unlock()
}

// finish records why the download ended, waits for verification, and reports whether the whole file
// is valid.
func (e *streamVerifier) finish(reason error) bool {
	if e == nil {
		return false
	}
	e.mu.Lock()
	if e.ended == nil {
		e.ended = reason
	}
	e.changed.Broadcast()
	e.mu.Unlock()
	<-e.done
	return e.result == nil
}

func (e *streamVerifier) verify(ctx context.Context) error {
	defer func() {
		if e.file != nil {
			e.file.Close()
		}
	}()
	expect := infoOf(e.want)
	expect.Bytes = 0
	t, err := sstable.Open(e, sstable.Options{Expect: &expect, ResidentBytes: -1})
	if err != nil {
		return err
	}
	if err := t.Verify(ctx, nil); err != nil {
		return err
	}
	if err := sameInfo(e.name, t.Info(), infoOf(e.want)); err != nil {
		return err
	}
	return e.compareMeta()
}

// compareMeta compares the downloaded metadata tail with the one used to verify the blocks.
func (e *streamVerifier) compareMeta() error {
	from, size := int64(e.want.Object.MetaOffset), e.Size()
	downloaded, known := make([]byte, compareChunkBytes), make([]byte, compareChunkBytes)
	for at := from; at < size; at += compareChunkBytes {
		n := min(compareChunkBytes, size-at)
		if err := e.awaitBytes(at + n); err != nil {
			return err
		}
		if _, err := e.file.ReadAt(downloaded[:n], at); err != nil {
			return err
		}
		if _, err := e.meta.ReadAt(known[:n], at-from); err != nil {
			return err
		}
		if !bytes.Equal(downloaded[:n], known[:n]) {
			return &vfs.CorruptError{File: e.name, Offset: at, Reason: "metadata tail differs from the local copy"}
		}
	}
	return nil
}

const compareChunkBytes = 256 << 10

// awaitBytes waits until the file has n bytes, and opens it if necessary.
func (e *streamVerifier) awaitBytes(n int64) (err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for e.arrived < n && e.ended == nil {
		e.changed.Wait()
	}
	if e.arrived < n {
		return e.ended
	}
	if e.file == nil {
		e.file, err = e.fs.Open(e.name)
	}
	return err
}

// ReadAt implements io.ReaderAt. It blocks until the bytes have arrived, and is not safe for
// concurrent use.
func (e *streamVerifier) ReadAt(p []byte, off int64) (n int, err error) {
	from := int64(e.want.Object.MetaOffset)
	if off < from {
		data := p[:min(int64(len(p)), from-off)]
		if err := e.awaitBytes(off + int64(len(data))); err != nil {
			return 0, err
		}
		if n, err = e.file.ReadAt(data, off); err != nil || n == len(p) {
			return n, err
		}
		p, off = p[n:], from
	}
	m, err := e.meta.ReadAt(p, off-from)
	return n + m, err
}

// Size returns the size of the object.
func (e *streamVerifier) Size() int64 { return int64(e.want.Object.Bytes) }

// Name returns the name of the file being downloaded.
func (e *streamVerifier) Name() string { return e.name }
