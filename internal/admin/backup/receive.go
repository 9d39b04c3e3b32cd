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

// maxSmallBytes is the maximum size of a snapshot's text files.
const maxSmallBytes = tlog.MaxCheckpointBytes

// retryError aborts the current snapshot. Another snapshot, possibly from another member, may
// succeed.
type retryError struct{ error }

func (e retryError) Unwrap() error { return e.error }

func retryf(format string, args ...any) error { return retryError{fmt.Errorf(format, args...)} }

// An unsentError is the content of a file named "error". The snapshot continues after it.
type unsentError struct{ error }

// receiver reads the files of a snapshot. Its errors are retryErrors.
type receiver struct{ files *tar.Reader }

func interruptedError(err error) error {
	return retryf("the node's response was interrupted (its log may have the reason): %w", err)
}

// Read reads the current file.
func (r receiver) Read(p []byte) (int, error) {
	n, err := r.files.Read(p)
	if err != nil && err != io.EOF {
		err = interruptedError(err)
	}
	return n, err
}

// nextHeader advances to the next file. what names the expected content in errors.
func (r receiver) nextHeader(what string) (*tar.Header, error) {
	h, err := r.files.Next()
	switch {
	case err != nil:
		return nil, interruptedError(err)
	case h.Name == errorFile:
		text, _ := io.ReadAll(io.LimitReader(r, maxSmallBytes)) // a partial reason is still useful
		return nil, retryError{unsentError{fmt.Errorf("the node cannot send %s: %q", what, text)}}
	}
	return h, nil
}

// nextFile advances to the next file and checks its name and size.
func (r receiver) nextFile(name string, minSize, maxSize uint64) (size int64, err error) {
	h, err := r.nextHeader(name)
	switch {
	case err != nil:
		return 0, err
	case h.Name != name || uint64(h.Size) < minSize || uint64(h.Size) > maxSize:
		return 0, retryf("the node sent %.100q with %d bytes; expected %s with %d to %d", h.Name, h.Size, name, minSize, maxSize)
	}
	return h.Size, nil
}

// readFile reads the next file into memory, allocating only as data arrives.
func (r receiver) readFile(name string, least, most uint64) ([]byte, error) {
	if _, err := r.nextFile(name, least, most); err != nil {
		return nil, err
	}
	return io.ReadAll(r)
}

// readPublication reads the identity, checkpoint and manifest.
func (r receiver) readPublication(from *sourceInfo) (p archive.Publication, err error) {
	b, err := r.readFile(identityFile, 0, maxSmallBytes)
	if err != nil {
		return p, err
	}
	if err := json.Unmarshal(b, from); err != nil {
		return p, retryf("the node's %s: %w", identityFile, err)
	}
	p.Identity = from.Identity
	if p.Checkpoint, err = r.readFile(checkpointFile, 0, maxSmallBytes); err != nil {
		return p, err
	}
	if b, err = r.readFile(manifestFile, 0, ledger.MaxSnapshotBytes); err != nil {
		return p, err
	}
	if p.State, err = manifest.Decode(b); err != nil {
		return p, retryf("the node's manifest: %w", err)
	}
	return p, nil
}

// source is a segfile.Source backed by a file.
type source struct {
	*io.SectionReader
	name string
}

// Name implements segfile.Source.
func (s source) Name() string { return s.name }

// spoolFile is written sequentially and then read at arbitrary offsets.
type spoolFile interface {
	io.Writer
	io.ReaderAt
}

// spoolSegment copies a segment to a file and verifies every entry against the root in the
// manifest. name identifies the segment in errors.
func spoolSegment(ctx context.Context, to spoolFile, from io.Reader, name string, g *manifest.Segment) (objstore.SegmentFile, error) {
	h := sha256.New()
	size, err := io.Copy(io.MultiWriter(to, h), from)
	if err != nil {
		return objstore.SegmentFile{}, err
	}
	metaOffset, err := tier.VerifySegment(ctx, source{io.NewSectionReader(to, 0, size), name}, g)
	return tier.SegmentFile(g, to, uint64(size), [sha256.Size]byte(h.Sum(nil)), metaOffset), err
}
