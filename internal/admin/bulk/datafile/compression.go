package datafile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"

	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

const (
	// By default, a compressed file or workbook may expand to the larger of minExpandedBytes and
	// maxExpansion times its size. Real tables expand 3 to 30 times.
	minExpandedBytes = 256 << 20
	maxExpansion     = 200

	// maxWindowBytes limits a Zstandard decoder's memory. The zstd program has the same default.
	maxWindowBytes = 128 << 20
)

// Compression is a compression format around a text file. The zero value means none.
type Compression string

const (
	Gzip Compression = "gzip"
	Zstd Compression = "zstd"
)

// CutCompression returns the compression that a file's extension indicates, and the name without
// that extension.
func CutCompression(file string) (string, Compression) {
	extension := filepath.Ext(file)
	switch strings.ToLower(extension) {
	case ".gz", ".gzip":
		return strings.TrimSuffix(file, extension), Gzip
	case ".zst", ".zstd":
		return strings.TrimSuffix(file, extension), Zstd
	}
	return file, ""
}

// detectCompression returns the compression of a file that starts with head.
func detectCompression(head []byte) Compression {
	switch {
	case bytes.HasPrefix(head, []byte("\x1f\x8b")):
		return Gzip
	case bytes.HasPrefix(head, []byte("\x28\xb5\x2f\xfd")):
		return Zstd
	case len(head) >= 4 && head[0]>>4 == 5 && string(head[1:4]) == "\x2a\x4d\x18": // a skippable frame, as from pzstd
		return Zstd
	}
	return ""
}

// Compress calls write with a writer that compresses into out.
func (c Compression) Compress(out io.Writer, write func(io.Writer) error) (err error) {
	var w io.WriteCloser
	switch c {
	case Gzip:
		w = gzip.NewWriter(out)
	case Zstd:
		if w, err = zstd.NewWriter(out, zstd.WithEncoderConcurrency(1), zstd.WithZeroFrames(true)); err != nil {
			return err
		}
	default:
		return write(out)
	}
	if err := write(w); err != nil {
		return err // without a trailer, so that the output is not valid
	}
	return w.Close()
}

// decompressor reads all members or frames of its input. It needs no closing.
type decompressor interface {
	io.Reader
	Reset(io.Reader) error
}

func (c Compression) newDecompressor() (decompressor, error) {
	if c == Gzip {
		return new(gzip.Reader), nil
	}
	return zstd.NewReader(nil, zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxWindow(maxWindowBytes))
}

// readCompressed decompresses a file twice. The first pass only checks its size and checksums. It
// is much faster than parsing, needs no temporary space, and keeps corruption from being reported as
// a malformed row.
func (r *reader) readCompressed(file *io.SectionReader, c Compression) error {
	d, err := c.newDecompressor()
	if err != nil {
		return err
	}
	limit, size := r.expansionLimit(file.Size()), int64(0)
	if err = d.Reset(file); err == nil {
		size, err = io.Copy(io.Discard, io.LimitReader(&meter{in: d, report: func(int64) error { return r.Progress(0, file.Size()) }}, limit+1))
	}
	switch {
	case size > limit:
		return expansionError(limit)
	case errors.Is(err, zstd.ErrWindowSizeExceeded), errors.Is(err, zstd.ErrDecoderSizeExceeded):
		return fmt.Errorf("decompressing the file needs more than %d MiB of memory; unpack it with zstd -d --long=31", maxWindowBytes>>20)
	case err != nil:
		if canceled := r.Progress(0, file.Size()); canceled != nil {
			return canceled
		}
		return fmt.Errorf("the %s file is truncated or corrupt (%w); copy or download it again", c, err)
	}
	if err := d.Reset(r.measure(file)); err != nil {
		return err
	}
	return r.readText(d)
}

// expansionLimit returns the size to which a compressed file or a workbook may expand.
func (r *reader) expansionLimit(size int64) int64 {
	if r.MaxExpandedBytes > 0 {
		return min(r.MaxExpandedBytes, 1<<62)
	}
	return max(minExpandedBytes, maxExpansion*size)
}

func expansionError(limit int64) error {
	return fmt.Errorf("the file expands to more than the limit of %s; if you trust it, raise the limit with --max-expanded-size",
		humanize.Size(uint64(limit)))
}
