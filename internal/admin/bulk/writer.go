package bulk

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"github.com/tidwall/gjson"
)

// Shape says what a file holds.
type Shape int

const (
	ShapeDefault Shape = iota // rows in a table if all values are JSON objects, else entries
	ShapeEntries              // key, value and content type
	ShapeRows                 // the values alone, which are JSON objects
)

// WriteOptions say how a file is written.
type WriteOptions struct {
	Format Format // empty is NDJSON
	Shape  Shape
	CRLF   bool         // ends the lines, in place of LF
	BOM    bool         // a byte-order mark comes first
	Note   func(string) // is told where the file differs from the values; may be nil

	// The others are for tables.
	Separator byte   // 0 is that of the format
	Exact     bool   // cells that a spreadsheet would run as formulas stay as they are
	KeyColumn string // names a first column of rows that has their keys; empty for none
}

// Writer writes a file in two passes, since a header depends on all rows: Survey each record, Write each, and Close.
type Writer struct {
	o       WriteOptions
	out     *bufio.Writer // keeps its first error
	newline string
	written int
	text    []byte

	columns     columns
	entryFields map[string]bool // those that an entry has needed
	defused     int             // cells that have got an apostrophe
}

// NewWriter returns a Writer that writes nothing before its first Write or Close.
func NewWriter(out io.Writer, o WriteOptions) *Writer {
	w := &Writer{o: o, out: bufio.NewWriterSize(out, 64<<10), newline: "\n", entryFields: make(map[string]bool)}
	if o.CRLF {
		w.newline = "\r\n"
	}
	if o.Format == TSV {
		w.o.Separator = cmp.Or(o.Separator, '\t')
	}
	w.o.Separator = cmp.Or(w.o.Separator, ',')
	if o.Note == nil {
		w.o.Note = func(string) {}
	}
	if o.KeyColumn != "" {
		w.o.Shape = ShapeRows
		w.columns.add(o.KeyColumn)
	} else if o.Shape == ShapeDefault && !o.Format.Table() {
		w.o.Shape = ShapeEntries
	}
	return w
}

// Survey looks at a record that is to be written, and refuses one that the file cannot hold.
func (w *Writer) Survey(rec Record) (err error) {
	w.entryFields[fieldFor("key", []byte(rec.Key))] = true
	w.entryFields[fieldFor("value", rec.Value)] = true
	if rec.ContentType != "" {
		w.entryFields["content_type"] = true
	}
	if w.o.Shape == ShapeEntries {
		return nil
	}
	switch object := gjson.ParseBytes(rec.Value); {
	case !object.IsObject() || !utf8.Valid(rec.Value) || !json.Valid(rec.Value):
		err = errors.New("is no JSON object")
	case w.o.KeyColumn != "" && !utf8.ValidString(rec.Key):
		err = errors.New("has a key that is no text")
	case w.o.Format.Table():
		err = w.columns.survey(object, w.o.KeyColumn)
	}
	if err != nil && w.o.Shape == ShapeRows {
		return fmt.Errorf("the value of %s %w; --entries writes any key and value", excerpt(rec.Key), err)
	}
	if err != nil {
		w.o.Shape = ShapeEntries
		w.o.Note(fmt.Sprintf("the value of %s %v, so the columns are key and value", excerpt(rec.Key), err))
	}
	return nil
}

// Write writes a record that Survey has seen.
func (w *Writer) Write(rec Record) error {
	if w.written++; w.written == 1 {
		w.begin()
	} else if w.o.Format == JSON {
		w.out.WriteString("," + w.newline)
	}
	object := rec.Value
	if w.o.Shape == ShapeEntries {
		w.text = appendEntry(w.text[:0], rec)
		object = w.text
	}
	if w.o.Format.Table() {
		cells := w.columns.cells(gjson.ParseBytes(object))
		if w.o.KeyColumn != "" {
			cells[0] = rec.Key
		}
		return w.writeRow(cells)
	}
	if bytes.ContainsAny(object, "\r\n") {
		var line bytes.Buffer
		if err := json.Compact(&line, object); err != nil {
			return err
		}
		object = line.Bytes()
	}
	_, err := w.out.Write(object)
	if w.o.Format != JSON {
		_, err = w.out.WriteString(w.newline)
	}
	return err
}

// begin writes what stands before the first record.
func (w *Writer) begin() {
	if w.o.BOM {
		w.out.WriteString(byteOrderMark)
	}
	if w.o.Format == JSON {
		w.out.WriteString("[" + w.newline)
	}
	if !w.o.Format.Table() {
		return
	}
	if w.o.Shape == ShapeEntries {
		w.columns = columns{}
		for name := range strings.FieldsSeq("key key_b64 value value_b64 content_type") {
			if w.entryFields[name] {
				w.columns.add(name)
			}
		}
	}
	_ = w.writeRow(w.columns.names) // the next write returns the error
}

// Close ends the file.
func (w *Writer) Close() error {
	if w.o.Format == JSON && w.written == 0 {
		w.out.WriteString("[]" + w.newline)
	} else if w.o.Format == JSON {
		w.out.WriteString(w.newline + "]" + w.newline)
	}
	if w.defused > 0 {
		w.o.Note(fmt.Sprintf("cells that a spreadsheet would run as formulas have got a ' in front (%d); --exact leaves them as they are", w.defused))
	}
	if w.o.Exact && w.columns.lossy {
		w.o.Note("some fields are missing or no strings, and an import would make strings of them; --entries keeps values as they are")
	}
	return w.out.Flush()
}
