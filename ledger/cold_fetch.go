package ledger

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"strings"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/segfile"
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
		if err := f.append(p); err != nil {
			return len(p), err
		}
		onBytes(len(p))
		verifier.setArrived(f.offset)
		return len(p), nil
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

// fetchChunk appends the next n bytes of an object to its incoming file. After a failure of the store,
// the file keeps the bytes that have arrived, unless the object is corrupt.
func (s *segments) fetchChunk(ctx context.Context, g manifest.Segment, f *incomingFile, n uint64) error {
	err := s.copyRange(ctx, g, segfile.Handle{Offset: f.offset, Length: n}, func(p []byte) (int, error) {
		return len(p), f.append(p)
	})
	if cold, ok := errors.AsType[*ColdError](err); ok && vfs.IsCorrupt(err) {
		cold.Err = errors.Join(cold.Err, f.discard())
	}
	return err
}

// fetchMeta downloads the metadata tail of a segment's object, verifies it against the root, and
// durably stores it in the file name, replacing any existing file. It returns a table that reads
// the tail and the object.
func (s *segments) fetchMeta(ctx context.Context, name string, g manifest.Segment) (*table, error) {
	return s.storeTail(ctx, name, g, func(ctx context.Context, f vfs.File) error {
		tail := segfile.Handle{Offset: g.Object.MetaOffset, Length: g.Object.Bytes - g.Object.MetaOffset}
		return s.copyTailRange(ctx, g, tail, (&vfs.Appender{File: f}).Write)
	})
}

// A tailWriter writes a whole or a thin metadata tail to an empty file.
type tailWriter func(context.Context, vfs.File) error

// storeTail implements fetchMeta and fetchThin.
func (s *segments) storeTail(ctx context.Context, name string, g manifest.Segment, write tailWriter) (*table, error) {
	if s.opts.Cold == nil {
		return nil, fmt.Errorf("cannot read segment %s from %s in the object store: %w", infoOf(g).ID, g.Object.Name, ErrNoCold)
	}
	temporary := name + temporarySuffix
	t, err := s.writeMeta(ctx, temporary, g, write)
	if err != nil {
		_ = s.opts.FS.Remove(temporary) // on failure, the next Open removes it
		return nil, err
	}
	if err = s.opts.FS.Rename(temporary, name); err == nil {
		err = s.opts.FS.SyncDir(path.Dir(name))
	}
	if err != nil {
		t.release()
		return nil, err
	}
	return t, nil
}

func (s *segments) writeMeta(ctx context.Context, name string, g manifest.Segment, write tailWriter) (*table, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.closing, cancel)()
	if err := s.opts.FS.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	f, err := s.opts.FS.Create(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	err = write(ctx, f)
	if err != nil {
		return nil, err
	}
	if err := f.Sync(); err != nil {
		return nil, err
	}
	t, err := s.openCold(name, g)
	if err == nil {
		if err = t.verifyTail(ctx); err == nil {
			return t, nil
		}
		t.release()
	}
	return nil, &ColdError{Segment: infoOf(g).ID, Object: g.Object.Name, Err: s.asObjectCorruption(err, name, g)}
}

// asObjectCorruption attributes corruption in a newly downloaded metadata tail to its object. The
// object or the transfer is at fault, not a local file.
func (s *segments) asObjectCorruption(err error, name string, g manifest.Segment) error {
	var corrupt *vfs.CorruptError
	if !errors.As(err, &corrupt) || corrupt.File != name {
		return err
	}
	src, oerr := s.opts.Cold.Open(g.Object, strings.NewReader(""))
	if oerr != nil {
		return err
	}
	return &vfs.CorruptError{File: src.Name(), Offset: int64(g.Object.MetaOffset) + corrupt.Offset, Reason: corrupt.Reason}
}

// copyObject passes a segment's object, starting at off, to write in chunks.
func (s *segments) copyObject(ctx context.Context, g manifest.Segment, off uint64, write func([]byte) (int, error)) error {
	return s.copyRange(ctx, g, segfile.Handle{Offset: off, Length: g.Object.Bytes - off}, write)
}
