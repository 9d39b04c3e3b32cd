package bulk

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strconv"
	"strings"
)

// MaxRecordBytes bounds a record in a file. The largest value of a ledger fits, in base64.
const MaxRecordBytes = 96 << 20

// Format is a kind of file.
type Format string

const (
	CSV    Format = "csv"
	TSV    Format = "tsv"
	NDJSON Format = "ndjson"
	JSON   Format = "json" // one array
)

// FormatNamed returns the format of a name such as "csv"; empty for none.
func FormatNamed(name string) Format {
	switch f := Format(strings.ToLower(name)); f {
	case CSV, TSV, NDJSON, JSON:
		return f
	case "jsonl":
		return NDJSON
	}
	return ""
}

// FormatOf returns the format that the extension of a file names; empty for none.
func FormatOf(file string) Format { return FormatNamed(strings.TrimPrefix(filepath.Ext(file), ".")) }

// Table says whether the format has columns.
func (f Format) Table() bool { return f == CSV || f == TSV }

// Record is what a key is to hold.
type Record struct {
	Key         string
	Value       []byte
	ContentType string
	Delete      bool
	Line        int // on which it begins, from 1; 0 where there are no lines
}

// ReadOptions say how a file is read.
type ReadOptions struct {
	Format   Format       // empty: by the file's extension, else by its first character
	Encoding string       // of a file without a byte-order mark; empty is UTF-8
	Key      *Template    // nil: the file holds entries
	Note     func(string) // is told what was assumed or left out; may be nil

	// The others are for tables.
	Separator  byte     // 0: the one that the header has
	HeaderLine int      // 0: the first row that has the columns of Key
	LastLine   int      // rows that begin below it are left out; 0 for none
	Columns    []string // names in place of the header's; without HeaderLine there is no header
	Pad        bool     // a short row is filled with empty cells
	NoQuotes   bool     // a quote is a character like any other
}

// reader turns the objects of one file into records.
type reader struct {
	ReadOptions
	in    *bufio.Reader // UTF-8, unless the file is not what it is taken for
	stem  string        // the file's name without folder and extension
	rows  int
	noted map[string]bool
	each  func(Record) error
}

// ReadRecords calls each with the records of a file, in their order. A record's value is valid during the call. Only the end of a file may show
// that it is malformed, so a caller acts on no record before Read has returned nil.
func ReadRecords(in io.Reader, name string, o ReadOptions, each func(Record) error) error {
	r := &reader{ReadOptions: o, each: each, noted: make(map[string]bool)}
	r.stem = strings.TrimSuffix(filepath.Base(name), filepath.Ext(name))
	if err := r.decode(in); err != nil {
		return err
	}
	head, err := peek(r.in)
	if err != nil {
		return err
	}
	if r.Format == "" {
		r.Format = FormatOf(name)
	}
	switch text := bytes.TrimSpace(head); {
	case len(text) == 0 && len(head) < headBytes:
	case bytes.HasPrefix(text, []byte("```")):
		return errors.New("it begins with a Markdown code fence; remove the lines with ```")
	case r.Format.Table(), r.Format == "" && bytes.IndexAny(text, "[{") != 0:
		err = r.readTable(head)
	case r.HeaderLine > 0 || r.LastLine > 0 || r.Columns != nil:
		return errors.New("it is read as JSON, and --header-line, --last-line and --columns are for tables")
	default:
		err = r.readJSON()
	}
	if err == nil && r.rows == 0 {
		r.notef("it has no records")
	}
	return err
}

// object hands on the record of a JSON object.
func (r *reader) object(object []byte, line int) error {
	r.rows++
	rec, wanted := Record{Value: object, ContentType: "application/json"}, true
	err := r.checkText(object)
	switch {
	case err != nil:
	case r.Key == nil:
		if rec, wanted, err = parseEntry(object); err == nil && !wanted {
			r.notef("line %d: the ledger's own segment entries are left out", line)
		}
	default:
		rec.Key, err = r.key(object, line)
	}
	if rec.Line = line; err == nil && wanted {
		err = r.each(rec)
	}
	if err != nil {
		return fmt.Errorf("line %d: %w", line, err)
	}
	return nil
}

// notef tells of the first case of a kind.
func (r *reader) notef(format string, args ...any) {
	if r.Note != nil && !r.noted[format] {
		r.noted[format] = true
		r.Note(fmt.Sprintf(format, args...))
	}
}

// excerpt is the beginning of a text, fit for a terminal.
func excerpt(text string) string {
	if short := fmt.Sprintf("%.80s", text); len(short) < len(text) {
		text = short + "…"
	}
	if strings.Contains(text, `"`) && !strings.ContainsFunc(text, func(r rune) bool { return !strconv.IsPrint(r) }) {
		return fmt.Sprintf("%#q", text) // JSON is easier to read without escapes
	}
	return strconv.Quote(text)
}
