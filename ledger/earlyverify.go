package ledger

import (
	"bytes"
	"context"
	"sync"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/vfs"
)

// earlyVerifier verifies the file of an object while it is downloaded, so that verification takes no extra time. It checks
// blocks as they arrive against the meta tail that is already here, and at the end compares the tail that was downloaded with
// this one. When it does not find the file good, the caller verifies the whole file and gets the exact error: earlyVerifier
// only saves work.
type earlyVerifier struct {
	fs   vfs.FS
	meta vfs.File // the meta tail that is here
	want manifest.Segment
	name string // of the file that is downloaded

	mu      sync.Mutex
	changed sync.Cond // of mu: arrived or ended has changed
	arrived int64     // how many bytes are in the file
	ended   error     // why no more bytes come; nil while they do
	file    vfs.File  // opened when it is needed
	done    chan struct{}
	verdict error // of verify; valid once done is closed
}

// verifyEarly begins to verify a file that is about to be downloaded; nil where there is no meta tail here. The caller calls
// end.
func (s *segments) verifyEarly(ctx context.Context, meta vfs.File, g manifest.Segment, name string) *earlyVerifier {
	if meta == nil {
		return nil
	}
	e := &earlyVerifier{fs: s.opts.FS, meta: meta, want: g, name: name, done: make(chan struct{})}
	e.changed.L = &e.mu
	go func() {
		defer close(e.done)
		e.verdict = e.verify(ctx)
	}()
	return e
}

// setArrived says that the file has so many bytes now.
func (e *earlyVerifier) setArrived(n uint64) {
	if e == nil {
		return
	}
	e.mu.Lock()
	e.arrived = int64(n)
	e.changed.Broadcast()
	e.mu.Unlock()
}

// end says that no more bytes come, and why. It waits for the verdict: whether the whole file is good.
func (e *earlyVerifier) end(reason error) bool {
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
	return e.verdict == nil
}

func (e *earlyVerifier) verify(ctx context.Context) error {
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

// compareMeta compares the downloaded meta tail with the one that the blocks were verified against.
func (e *earlyVerifier) compareMeta() error {
	from, size := int64(e.want.Object.MetaOffset), e.Size()
	came, known := make([]byte, scanPiece), make([]byte, scanPiece)
	for at := from; at < size; at += scanPiece {
		n := min(scanPiece, size-at)
		if err := e.await(at + n); err != nil {
			return err
		}
		if _, err := e.file.ReadAt(came[:n], at); err != nil {
			return err
		}
		if _, err := e.meta.ReadAt(known[:n], at-from); err != nil {
			return err
		}
		if !bytes.Equal(came[:n], known[:n]) {
			return &vfs.CorruptError{File: e.name, Offset: at, Reason: "its meta tail is not the one that is here"}
		}
	}
	return nil
}

const scanPiece = 256 << 10

// await waits until the file has so many bytes, and opens it.
func (e *earlyVerifier) await(n int64) (err error) {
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

// ReadAt follows io.ReaderAt, and waits for bytes that have not arrived. For one goroutine.
func (e *earlyVerifier) ReadAt(p []byte, off int64) (n int, err error) {
	from := int64(e.want.Object.MetaOffset)
	if off < from {
		data := p[:min(int64(len(p)), from-off)]
		if err := e.await(off + int64(len(data))); err != nil {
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

// Size is the object's.
func (e *earlyVerifier) Size() int64 { return int64(e.want.Object.Bytes) }

// Name is the name of the file that comes.
func (e *earlyVerifier) Name() string { return e.name }
