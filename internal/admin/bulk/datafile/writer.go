package datafile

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

	"github.com/scribe-ledger/scribe/internal/admin/bulk/xlsx"
)

// SubjectsOmitted begins the note about an export that has no place for subjects.
const SubjectsOmitted = "the export omits the subjects of values, so an import would not encrypt them without --subject"

// Shape selects whether a file holds entries or rows.
type Shape int

const (
	ShapeDefault Shape = iota // rows for a table if all values are JSON objects, otherwise entries
	ShapeEntries              // key, value, content type and subject
	ShapeRows                 // only the values, which must be JSON objects
	ShapeHistory              // like ShapeRows, for rows that are not meant to be imported
)

// WriteOptions configures how a file is written.
type WriteOptions struct {
	Format Format // empty means NDJSON
	Shape  Shape
	CRLF   bool         // end lines with CRLF instead of LF
	BOM    bool         // start with a byte-order mark
	Note   func(string) // reports where the file differs from the values; may be nil

	// The remaining fields apply to tables.
	Separator byte   // 0 selects the format's default
	Exact     bool   // do not escape cells that a spreadsheet would evaluate as formulas
	KeyColumn string // if set, the name of a first column that holds the rows' keys
}

// Writer writes a file in two passes, because the header depends on all rows. Call Survey for each
// record, then Write for each, then Close.
type Writer struct {
	o        WriteOptions
	out      *bufio.Writer // keeps its first error
	newline  string
	written  int
	text     []byte
	book     xlsx.Writer // for XLSX; written to out by Close
	surveyed int

	columns     columns
	entryFields map[string]bool // fields used by at least one entry
	defused     int             // cells escaped with an apostrophe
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
	w.o.Exact = o.Exact || o.Format == XLSX // a text cell is never evaluated
	if o.Note == nil {
		w.o.Note = func(string) {}
	}
	if o.KeyColumn != "" {
		w.o.Shape = ShapeRows
		w.columns.addColumn(o.KeyColumn)
	} else if o.Shape == ShapeDefault && !o.Format.IsTable() {
		w.o.Shape = ShapeEntries
	}
	return w
}

// Survey registers a record to be written, and rejects one that the file cannot represent.
func (w *Writer) Survey(rec Record) (err error) {
	w.surveyed++
	if w.o.Format == XLSX && w.surveyed == xlsx.MaxRows {
		return fmt.Errorf("a sheet holds at most %d rows below its header; export fewer keys, or to .csv.gz", xlsx.MaxRows-1)
	}
	w.entryFields[fieldFor("key", []byte(rec.Key))] = true
	w.entryFields[fieldFor("value", rec.Value)] = true
	if rec.ContentType != "" {
		w.entryFields["content_type"] = true
	}
	if rec.Subject != "" {
		w.entryFields["subject"] = true
	}
	if w.o.Shape == ShapeEntries {
		return nil
	}
	switch object := gjson.ParseBytes(rec.Value); {
	case !object.IsObject() || !utf8.Valid(rec.Value) || !json.Valid(rec.Value):
		err = errors.New("is not a JSON object")
	case w.o.KeyColumn != "" && !utf8.ValidString(rec.Key):
		err = errors.New("has a key that is not UTF-8")
	case w.o.Format.IsTable():
		err = w.columns.addFields(object, w.o.KeyColumn)
	}
	if err != nil && w.o.Shape == ShapeRows {
		return fmt.Errorf("the value of %s %w; --entries writes any key and value", quoteExcerpt(rec.Key), err)
	}
	if err != nil {
		w.o.Shape = ShapeEntries
		w.o.Note(fmt.Sprintf("the value of %s %v, so the columns are key and value", quoteExcerpt(rec.Key), err))
	}
	return nil
}

// Write writes a record that was previously passed to Survey.
func (w *Writer) Write(rec Record) error {
	w.written++
	if w.written == 1 {
		w.writePreamble()
	} else if w.o.Format == JSON {
		w.out.WriteString("," + w.newline)
	}
	object := rec.Value
	if w.o.Shape == ShapeEntries {
		w.text = appendEntry(w.text[:0], rec)
		object = w.text
	}
	if w.o.Format.IsTable() {
		cells := w.columns.cellsOf(gjson.ParseBytes(object))
		if w.o.KeyColumn != "" {
			cells[0] = rec.Key
		}
		if w.o.Format == XLSX {
			return w.writeSheetRow(rec.Key, cells)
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

// writePreamble writes everything that precedes the first record.
func (w *Writer) writePreamble() {
	if w.o.BOM {
		w.out.WriteString(byteOrderMark)
	}
	if w.o.Format == JSON {
		w.out.WriteString("[" + w.newline)
	}
	if !w.o.Format.IsTable() {
		return
	}
	if w.o.Shape == ShapeEntries {
		w.columns = columns{}
		for name := range strings.FieldsSeq("key key_b64 value value_b64 content_type subject") {
			if w.entryFields[name] {
				w.columns.addColumn(name)
			}
		}
	}
	if w.o.Format != XLSX {
		_ = w.writeRow(w.columns.names) // the next write returns the error
	}
}

// Discard removes any temporary file of an unfinished Writer. It may also be called after Close.
func (w *Writer) Discard() { w.book.Close() }

// Close finishes and flushes the file.
func (w *Writer) Close() error {
	defer w.Discard()
	if w.o.Format == XLSX {
		if err := w.book.Save(w.out); err != nil {
			return err
		}
	}
	if w.o.Format == JSON && w.written == 0 {
		w.out.WriteString("[]" + w.newline)
	} else if w.o.Format == JSON {
		w.out.WriteString(w.newline + "]" + w.newline)
	}
	if w.defused > 0 {
		w.o.Note(fmt.Sprintf("cells that a spreadsheet would run as formulas were prefixed with ' (%d); use --exact "+
			"to leave them unchanged", w.defused))
	}
	if w.entryFields["subject"] && w.o.Shape != ShapeEntries {
		w.o.Note(SubjectsOmitted + "; --entries keeps them")
	}
	if w.columns.lossy && w.o.Shape != ShapeHistory {
		w.o.Note("some fields are missing or not strings, and an import would convert them to strings; " +
			"--entries preserves values exactly")
	}
	return w.out.Flush()
}
