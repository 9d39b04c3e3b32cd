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
	"github.com/scribe-ledger/scribe/vfs"
)

// fetchMeta downloads the metadata tail of a segment's object, verifies it against the root, and
// durably stores it in the file name, replacing any existing file. It returns a table that reads
// the tail and the object.
func (s *segments) fetchMeta(ctx context.Context, name string, g manifest.Segment) (*table, error) {
	if s.opts.Cold == nil {
		return nil, fmt.Errorf("cannot read segment %s from %s in the object store: %w", infoOf(g).ID, g.Object.Name, ErrNoCold)
	}
	temporary := name + temporarySuffix
	t, err := s.writeMeta(ctx, temporary, g)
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

func (s *segments) writeMeta(ctx context.Context, name string, g manifest.Segment) (*table, error) {
	ctx, cancel := s.coldContext(ctx)
	defer cancel()
	if err := s.opts.FS.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	f, err := s.opts.FS.Create(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	err = s.copyObject(ctx, g, g.Object.MetaOffset, (&vfs.Appender{File: f}).Write)
	if err == nil {
		err = f.Sync()
	}
	if err != nil {
		return nil, err
	}
	t, err := s.openCold(name, g)
	if err == nil {
		if err = t.VerifyMeta(ctx); err == nil {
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
	failed := func(err error) error {
		return &ColdError{Segment: infoOf(g).ID, Object: g.Object.Name, Err: err}
	}
	left := g.Object.Bytes - off
	r, err := s.opts.Cold.Fetch(ctx, g.Object, off, left)
	if err != nil {
		return failed(err)
	}
	defer r.Close()
	buf := make([]byte, min(left, flushBufferBytes))
	for left > 0 {
		n, err := io.ReadFull(r, buf[:min(left, flushBufferBytes)])
		if err != nil {
			return failed(err)
		}
		if _, err := write(buf[:n]); err != nil {
			return err
		}
		left -= uint64(n)
	}
	return nil
}
