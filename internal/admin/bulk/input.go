package bulk

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/bulk/datafile"
	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/tlog"
)

// readInput is the first stage.
func (m *importer) readInput(ctx context.Context) error {
	step := m.beginStage("reading", -1)
	for i, name := range m.names {
		o, isMeasured := m.File, false
		o.Note = func(text string) { m.notef("%s: %s", sourceName(name), text) }
		o.Progress = func(done, total int64) error {
			isMeasured = true
			if m.FileProgress != nil && total > 0 {
				m.FileProgress(sourceName(name), done, total)
			}
			return ctx.Err()
		}
		if m.Duplicates != Last {
			o.Flush = func() error { return m.flushInput(ctx) }
		} else if o.Log { // a repeated import would otherwise write the superseded values again
			o.Note("with --duplicates last, nothing is written until the input ends; to follow a pipe, omit it and add {#} to --key")
		}
		err := m.readSource(ctx, name, o, func(rec datafile.Record) error {
			if err := ctx.Err(); err != nil {
				return err
			}
			if !isMeasured {
				step(len(rec.Value))
			}
			return m.addRecord(rec, i)
		})
		if err != nil {
			return fmt.Errorf("%s: %w", sourceName(name), err)
		}
	}
	return nil
}

func (m *importer) readSource(ctx context.Context, name string, o datafile.ReadOptions, each func(datafile.Record) error) error {
	if name == "-" {
		in := cancelableReader(ctx, m.Stdin)
		defer in.Close()
		return datafile.ReadRecords(in, "stdin", o, each)
	}
	f, err := os.Open(name)
	if err != nil {
		return errors.Unwrap(err) // the caller names the file
	}
	defer f.Close()
	switch info, err := f.Stat(); {
	case err != nil:
		return err
	case info.Mode().IsRegular() && info.Size() > 0: // some file systems report 0 for generated files
		return datafile.ReadRecords(io.NewSectionReader(f, 0, info.Size()), name, o, each)
	case !info.IsDir():
		in := cancelableReader(ctx, f)
		defer in.Close()
		return datafile.ReadRecords(in, name, o, each)
	case o.Key != nil || o.Format != "" || o.Log || o.List != "":
		return errors.New("files in a directory are imported whole, with --prefix and their paths as keys; to read " +
			"their rows with --key, --format, --records or --lines, name the files")
	}
	return datafile.ReadDirectory(name, o, each)
}

// cancelableReader returns a reader that fails when ctx is done, even while it is blocked on a
// terminal or pipe.
func cancelableReader(ctx context.Context, in io.Reader) io.ReadCloser {
	r, w := io.Pipe()
	stop := context.AfterFunc(ctx, func() { w.CloseWithError(ctx.Err()) })
	go func() {
		defer stop()
		_, err := io.Copy(w, in)
		w.CloseWithError(err)
	}()
	return r
}

// addRecord adds a record to the input, or fails if no ledger could accept it.
func (m *importer) addRecord(rec datafile.Record, source int) error {
	rec.Key = m.Prefix + rec.Key
	switch {
	case rec.Key == m.Prefix:
		return errors.New("the key is empty")
	case len(rec.Key) > tlog.MaxKeyBytes:
		return fmt.Errorf("the key has %d bytes; the limit is %d", len(rec.Key), tlog.MaxKeyBytes)
	case len(rec.ContentType) > tlog.MaxContentTypeBytes:
		return fmt.Errorf("the content type has %d bytes; the limit is %d", len(rec.ContentType), tlog.MaxContentTypeBytes)
	case rec.Subject != "" && len(rec.ContentType) > erasure.MaxContentTypeBytes:
		return fmt.Errorf("the content type has %d bytes; with a subject, the limit is %d", len(rec.ContentType), erasure.MaxContentTypeBytes)
	case erasure.IsEnvelope(rec.ContentType):
		return errors.New("the value is ciphertext, which only its own ledger can read; export it as plaintext")
	case len(rec.Value) > client.MaxWriterValueBytes:
		return fmt.Errorf("the value exceeds the import limit of %d MiB", client.MaxWriterValueBytes>>20)
	}
	if rec.Subject != "" {
		if err := erasure.CheckName(rec.Subject); err != nil {
			return err
		}
		rec.Subject, m.hasSubjects = strings.Clone(rec.Subject), true
	}
	// Clone the strings: they may alias the whole line, which the sorter does not account for.
	rec.Key, rec.ContentType, rec.Value = strings.Clone(rec.Key), strings.Clone(integer.WithoutCommitment(rec.ContentType)), bytes.Clone(rec.Value)
	if m.input.count == 0 {
		m.shared = rec.Key
	}
	for !strings.HasPrefix(rec.Key, m.shared) {
		m.shared = m.shared[:len(m.shared)-1]
	}
	return m.input.add(&item{Record: rec, order: uint64(m.input.count), source: uint64(source)})
}

func sourceName(name string) string {
	if name == "-" {
		return "standard input"
	}
	return name
}

// describeOrigin returns the file and line that a record came from.
func (m *importer) describeOrigin(it *item) string {
	name := sourceName(m.names[it.source])
	if it.Line == 0 {
		return name
	}
	return fmt.Sprintf("line %d of %s", it.Line, name)
}
