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
	"github.com/scribe-ledger/scribe/tlog"
)

// read is the first stage.
func (m *importer) read(ctx context.Context) error {
	step := m.stage("reading", -1)
	for i, name := range m.names {
		err := m.readSource(ctx, name, func(rec Record) error {
			if err := ctx.Err(); err != nil {
				return err
			}
			step(len(rec.Value))
			return m.add(rec, i)
		})
		if err != nil {
			return fmt.Errorf("%s: %w", sourceName(name), err)
		}
	}
	m.result.Records = m.input.count
	return nil
}

func (m *importer) readSource(ctx context.Context, name string, each func(Record) error) error {
	o := m.File
	o.Note = func(text string) { m.notef("%s: %s", sourceName(name), text) }
	if name == "-" {
		in := interruptible(ctx, m.Stdin)
		defer in.Close()
		return ReadRecords(in, "stdin", o, each)
	}
	f, err := os.Open(name)
	if err != nil {
		return errors.Unwrap(err) // the caller names the file
	}
	defer f.Close()
	switch info, err := f.Stat(); {
	case err != nil:
		return err
	case info.Mode().IsRegular():
		return ReadRecords(f, name, o, each)
	case !info.IsDir():
		in := interruptible(ctx, f)
		defer in.Close()
		return ReadRecords(in, name, o, each)
	case o.Key != nil || o.Format != "":
		return errors.New("the files of a folder are taken whole, with --prefix and their paths as keys; " +
			"to read their rows with --key or --format, name the files")
	}
	return readFolder(name, o.Note, each)
}

// interruptible returns a reader that ends with the context, even while a terminal or a pipe gives nothing.
func interruptible(ctx context.Context, in io.Reader) io.ReadCloser {
	r, w := io.Pipe()
	stop := context.AfterFunc(ctx, func() { w.CloseWithError(ctx.Err()) })
	go func() {
		defer stop()
		_, err := io.Copy(w, in)
		w.CloseWithError(err)
	}()
	return r
}

// add takes a record in, unless no ledger would take it.
func (m *importer) add(rec Record, source int) error {
	switch rec.Key = m.Prefix + rec.Key; {
	case rec.Key == m.Prefix:
		return errors.New("the key is empty")
	case len(rec.Key) > tlog.MaxKeyBytes:
		return fmt.Errorf("the key has %d bytes, and may have %d", len(rec.Key), tlog.MaxKeyBytes)
	case len(rec.ContentType) > tlog.MaxContentTypeBytes:
		return fmt.Errorf("the content type has %d bytes, and may have %d", len(rec.ContentType), tlog.MaxContentTypeBytes)
	case len(rec.Value) > client.MaxWriterValueBytes:
		return fmt.Errorf("the value has more than the %d MiB that an import takes", client.MaxWriterValueBytes>>20)
	}
	// The texts may be parts of the whole line, which the sorter does not count.
	rec.Key, rec.ContentType, rec.Value = strings.Clone(rec.Key), strings.Clone(rec.ContentType), bytes.Clone(rec.Value)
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

// place says where a record comes from.
func (m *importer) place(it *item) string {
	name := sourceName(m.names[it.source])
	if it.Line == 0 {
		return name
	}
	return fmt.Sprintf("line %d of %s", it.Line, name)
}
