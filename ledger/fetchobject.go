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

// objectPart is the suffix of an object that is coming back. Its name says which one, so that a later call goes on.
const objectPart = ".object" + partialSuffix

// fetchSyncBytes is how much of an object that comes back is written between two syncs: what a process that dies has to
// fetch again at most.
const fetchSyncBytes = 16 << 20

// fetchWhole downloads the object of a segment into a file, durably, and verifies all of it: during the download where meta
// is the meta tail that is here, otherwise after it. come is told of bytes that are here, first of those from an earlier
// try.
func (s *segments) fetchWhole(ctx context.Context, g manifest.Segment, meta vfs.File, come func(int)) (t *table, name string,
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
	come(int(f.offset))
	beside := s.verifyEarly(ctx, meta, g, f.name)
	err = s.copyObject(ctx, g, f.offset, func(p []byte) (int, error) {
		err := f.append(p)
		if err == nil {
			come(len(p))
			beside.setArrived(f.offset)
		}
		return len(p), err
	})
	if err == nil {
		name, err = f.finish()
	}
	if err != nil {
		cancel() // also what verifies
		beside.end(err)
		return nil, "", err
	}
	good := beside.end(io.ErrUnexpectedEOF)
	if good {
		expect := infoOf(g)
		expect.Bytes = 0 // as in openVerified
		t, err = s.openTable(name, expect)
	} else {
		t, err = s.openVerified(name, g)
	}
	if vfs.IsNoDescriptor(err) {
		return nil, "", err
	}
	if err != nil { // what came is not the segment: it comes anew
		return nil, "", errors.Join(&ColdError{Segment: id, Object: g.Object.Name, Err: err}, f.restart())
	}
	return t, name, nil
}

// isFetching says whether an incoming file is of an object that Fetch is downloading at this moment.
func (s *segments) isFetching(name string) bool {
	id, ok := strings.CutSuffix(name, objectPart)
	return ok && len(id) > 17 && s.files.Pinned(id[:len(id)-17])
}

// fetchPiece appends the next n bytes of an object to its incoming file.
func (s *segments) fetchPiece(ctx context.Context, g manifest.Segment, f *incomingFile, n uint64) error {
	ctx, cancel := s.whileOpen(ctx)
	defer cancel()
	cold := func(err error) error {
		return &ColdError{Segment: infoOf(g).ID, Object: g.Object.Name, Err: err}
	}
	r, err := s.opts.Cold.Fetch(ctx, g.Object, f.offset, n)
	if err != nil {
		var corrupt *vfs.CorruptError
		if errors.As(err, &corrupt) {
			err = errors.Join(err, f.restart())
		}
		return cold(err)
	}
	defer r.Close()
	buf := make([]byte, min(n, flushBufferBytes))
	for n > 0 {
		piece := buf[:min(n, flushBufferBytes)]
		if _, err := io.ReadFull(r, piece); err != nil {
			return cold(err)
		}
		if err := f.append(piece); err != nil {
			return err
		}
		n -= uint64(len(piece))
	}
	return nil
}
