package backup

import (
	"archive/tar"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
)

// maxSmallBytes bounds the files of a snapshot that hold text.
const maxSmallBytes = tlog.MaxCheckpointBytes

// retryError ends the work on one snapshot, where another snapshot may do, perhaps from another member.
type retryError struct{ error }

func (e retryError) Unwrap() error { return e.error }

func retryf(format string, args ...any) error { return retryError{fmt.Errorf(format, args...)} }

// receiver reads the files of a snapshot. Its errors are retryErrors.
type receiver struct{ files *tar.Reader }

func brokenOff(err error) error {
	return retryf("the node's answer broke off (its log may say why): %w", err)
}

// Read reads the current file.
func (r receiver) Read(p []byte) (int, error) {
	n, err := r.files.Read(p)
	if err != nil && err != io.EOF {
		err = brokenOff(err)
	}
	return n, err
}

// next goes to the next file, which must have this name and a size within these bounds.
func (r receiver) next(name string, least, most uint64) (size int64, err error) {
	h, err := r.files.Next()
	switch {
	case err != nil:
		return 0, brokenOff(err)
	case h.Name == errorFile:
		text, _ := io.ReadAll(io.LimitReader(r, maxSmallBytes)) // a part of the reason is better than none
		return 0, retryf("the node cannot send %s: %q", name, text)
	case h.Name != name || uint64(h.Size) < least || uint64(h.Size) > most:
		return 0, retryf("the node sent %.100q with %d bytes, where %s with %d to %d is due", h.Name, h.Size, name, least, most)
	}
	return h.Size, nil
}

// file reads the next file into memory, which grows as the bytes come.
func (r receiver) file(name string, least, most uint64) ([]byte, error) {
	if _, err := r.next(name, least, most); err != nil {
		return nil, err
	}
	return io.ReadAll(r)
}

// publication reads the first three files.
func (r receiver) publication() (p archive.Publication, err error) {
	b, err := r.file(identityFile, 0, maxSmallBytes)
	if err != nil {
		return p, err
	}
	if err := json.Unmarshal(b, &p.Identity); err != nil {
		return p, retryf("the node's %s: %w", identityFile, err)
	}
	if p.Checkpoint, err = r.file(checkpointFile, 0, maxSmallBytes); err != nil {
		return p, err
	}
	if b, err = r.file(manifestFile, 0, ledger.MaxSnapshotBytes); err != nil {
		return p, err
	}
	if p.State, err = manifest.Decode(b); err != nil {
		return p, retryf("the node's manifest: %w", err)
	}
	return p, nil
}

// source is a segment in a file.
type source struct {
	*io.SectionReader
	name string
}

// Name implements segfile.Source.
func (s source) Name() string { return s.name }

// file is written from its beginning, and then read.
type file interface {
	io.Writer
	io.ReaderAt
}

// spool copies a segment into a file, and checks every entry against the root in the manifest. Errors call the segment by name.
func spool(ctx context.Context, to file, from io.Reader, name string, g *manifest.Segment) (objstore.SegmentFile, error) {
	h := sha256.New()
	size, err := io.Copy(io.MultiWriter(to, h), from)
	if err != nil {
		return objstore.SegmentFile{}, err
	}
	metaOffset, err := tier.VerifySegment(ctx, source{io.NewSectionReader(to, 0, size), name}, g)
	return tier.SegmentFile(g, to, uint64(size), [sha256.Size]byte(h.Sum(nil)), metaOffset), err
}
