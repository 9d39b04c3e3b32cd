package ledger

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"strings"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/vfs"
)

// objectPart is the suffix of a partially downloaded object. The file name identifies the object,
// so a later call can resume the download.
const objectPart = ".object" + partialSuffix

// fetchSyncBytes is the number of bytes downloaded between syncs. At most that many bytes must be
// fetched again after a crash.
const fetchSyncBytes = 16 << 20

// fetchWhole durably downloads a segment's object and verifies it. If meta, the local metadata
// tail, is not nil, verification runs during the download. onBytes is called as bytes arrive,
// starting with those from an earlier attempt.
func (s *segments) fetchWhole(ctx context.Context, g manifest.Segment, meta vfs.File, onBytes func(int)) (t *table, name string,
	err error) {
	if err := s.opts.FS.MkdirAll(s.dir.incomingDir()); err != nil {
		return nil, "", err
	}
	id := infoOf(g).ID
	f := &incomingFile{fs: s.opts.FS, dir: s.dir.incomingDir(), syncBytes: fetchSyncBytes}
	f.name = path.Join(f.dir, fmt.Sprintf("%s-%x%s", id, g.Object.SHA256[:8], objectPart))
	if err := f.resume(g.Object.Bytes); err != nil {
		return nil, "", err
	}
	defer f.close()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.closing, cancel)()
	onBytes(int(f.offset))
	verifier := s.startStreamVerifier(ctx, meta, g, f.name)
	err = s.copyObject(ctx, g, f.offset, func(p []byte) (int, error) {
		err := f.append(p)
		if err == nil {
			onBytes(len(p))
			verifier.setArrived(f.offset)
		}
		return len(p), err
	})
	if err == nil {
		name, err = f.finish()
	}
	if err != nil {
		cancel() // also stops the verifier
		verifier.finish(err)
		return nil, "", err
	}
	good := verifier.finish(io.ErrUnexpectedEOF)
	if good {
		expect := infoOf(g)
		expect.Bytes = 0 // as in openVerified
		t, err = s.openTable(name, expect)
	} else {
		t, err = s.openVerified(name, g)
		if s.rebuildAfter(err, name, infoOf(g)) { // the object may be the only copy
			t, err = s.openVerified(name, g)
		}
	}
	if vfs.IsNoDescriptor(err) {
		return nil, "", err
	}
	if err != nil { // the download is invalid, so restart it from scratch
		return nil, "", errors.Join(&ColdError{Segment: id, Object: g.Object.Name, Err: err}, f.discard())
	}
	return t, name, nil
}

// isFetching reports whether Fetch is currently downloading the named incoming file.
func (s *segments) isFetching(name string) bool {
	id, ok := strings.CutSuffix(name, objectPart)
	return ok && len(id) > 17 && s.files.isPinned(id[:len(id)-17])
}

// fetchChunk appends the next n bytes of an object to its incoming file.
func (s *segments) fetchChunk(ctx context.Context, g manifest.Segment, f *incomingFile, n uint64) error {
	ctx, cancel := s.coldContext(ctx)
	defer cancel()
	cold := func(err error) error {
		return &ColdError{Segment: infoOf(g).ID, Object: g.Object.Name, Err: err}
	}
	r, err := s.opts.Cold.Fetch(ctx, g.Object, f.offset, n)
	if err != nil {
		var corrupt *vfs.CorruptError
		if errors.As(err, &corrupt) {
			err = errors.Join(err, f.discard())
		}
		return cold(err)
	}
	defer r.Close()
	buf := make([]byte, min(n, flushBufferBytes))
	for n > 0 {
		chunk := buf[:min(n, flushBufferBytes)]
		if _, err := io.ReadFull(r, chunk); err != nil {
			return cold(err)
		}
		if err := f.append(chunk); err != nil {
			return err
		}
		n -= uint64(len(chunk))
	}
	return nil
}
