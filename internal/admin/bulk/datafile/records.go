package datafile

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/scribe-ledger/scribe/internal/storage/system"
)

// MaxRecordBytes is the maximum size of a record in a file. It fits the largest ledger value in
// base64.
const MaxRecordBytes = 96 << 20

// Format is a file format.
type Format string

const (
	CSV    Format = "csv"
	TSV    Format = "tsv"
	NDJSON Format = "ndjson"
	JSON   Format = "json" // one array
	XLSX   Format = "xlsx"
)

// FormatNamed returns the format with a name such as "csv", or "" if there is none.
func FormatNamed(name string) Format {
	switch f := Format(strings.ToLower(name)); f {
	case CSV, TSV, NDJSON, JSON, XLSX:
		return f
	case "jsonl":
		return NDJSON
	}
	return ""
}

// FormatOf returns the format that a file's extension indicates, or "". It ignores the extension of
// a compression.
func FormatOf(file string) Format {
	file, _ = CutCompression(file)
	return FormatNamed(strings.TrimPrefix(filepath.Ext(file), "."))
}

// IsTable reports whether the format has columns.
func (f Format) IsTable() bool { return f == CSV || f == TSV || f == XLSX }

// Record is the desired state of one key.
type Record struct {
	Key         string
	Value       []byte
	ContentType string
	Subject     string // empty for a value that cannot be erased
	Delete      bool
	Line        int // first line of the record, from 1; 0 if the source has no lines
}

// ReadOptions configures how a file is read.
type ReadOptions struct {
	Format   Format       // if empty, detected from the extension, then from the first character
	Encoding string       // used if there is no byte-order mark; empty means UTF-8
	Key      *Template    // nil if the file holds entries
	Subject  *Template    // for puts that do not name their own subject; may be nil
	Note     func(string) // reports assumptions and skipped input; may be nil

	// List is the dotted path of the field in which each JSON document lists its records. If it is empty,
	// the documents are the records.
	List string

	Log            bool   // each line is a record, and Key is optional
	KeepLines      Lines  // imported as they are, whatever they look like
	SkipLines      Lines  // of a table or log
	UnfinishedLine Choice // a log's last line, if it has no line break

	// These fields apply to directories.
	AllFiles bool   // include the files of version control systems and file managers
	Secrets  Choice // files that usually hold credentials

	Workbook         WorkbookOptions
	MaxExpandedBytes int64 // of a compressed file or a workbook; 0 derives it from the file's size

	// Progress receives how much of a file of known size has been read. An error stops the reading.
	Progress func(done, total int64) error
	// Flush writes the records so far. If it is set, a log is followed as it arrives from a pipe.
	Flush func() error

	// The remaining fields apply to tables.
	Separator   byte        // 0 detects it from the header
	HeaderLine  int         // 0 selects the first row with the columns of Key
	LastLine    int         // rows that start after it are skipped; 0 means no limit
	Columns     []string    // replaces the header's names; without HeaderLine, there is no header
	Pad         bool        // fill short rows with empty cells
	NoQuotes    bool        // treat quotes as literal text
	LooseQuotes bool        // accept quotes inside a quoted cell that are not doubled
	Multiline   bool        // accept quoted cells whose lines look like rows
	Types       TypeOptions // requires Key

	Totals          Choice // totals, footers and rules
	RepeatedHeaders Choice
	FormulaEscapes  Choice // the apostrophes that an export puts before formulas
}

// reader converts the contents of one file to records.
type reader struct {
	ReadOptions
	in          *bufio.Reader // UTF-8, unless the encoding was misidentified
	stem        string        // file name without directory and extension
	extension   string        // in lower case, without that of a compression
	hasUTF8Mark bool          // the file begins with the byte-order mark of UTF-8
	rows        int
	isTable     bool
	detected    byte // the separator of a CSV or TSV file
	noted       map[string]bool
	each        func(Record) error

	listAdvice string // names the lists within the first JSON object, if it has any
	isWrapper  bool   // the first object has nothing but such a list

	types    []columnType // by column; nil for entries
	isSurvey bool         // this pass only determines the types
}

// ReadRecords calls each for every record of a file, in order. A record's value is valid only
// during the call. An error may not be detected until the end of the file, so the caller should not
// act on any record until ReadRecords returns nil.
func ReadRecords(in io.Reader, name string, o ReadOptions, each func(Record) error) error {
	r := &reader{ReadOptions: o, each: each, noted: make(map[string]bool)}
	if r.Progress == nil {
		r.Progress = func(_, _ int64) error { return nil }
	}
	plain, _ := CutCompression(filepath.Base(name))
	r.stem, r.extension = strings.TrimSuffix(plain, filepath.Ext(plain)), strings.ToLower(filepath.Ext(plain))
	err := r.readFile(in, name)
	if err == nil && r.rows == 0 {
		r.notef("the file has no records")
	}
	if err != nil && !r.Log && r.rows == 0 && r.extension == ".log" && !strings.Contains(err.Error(), logHint) {
		return fmt.Errorf("%w; %s", err, logHint)
	}
	return err
}

// readText reads a file in a text format.
func (r *reader) readText(in io.Reader) error {
	if err := r.decodeText(in); err != nil {
		return err
	}
	head, err := peekHead(r.in)
	if err != nil {
		return err
	}
	if named := FormatOf(r.extension); r.Format == "" && named != XLSX { // text may be misnamed
		r.Format = named
	}
	text := bytes.TrimSpace(head)
	isTable := r.Format.IsTable() || (r.Format == "" && bytes.IndexAny(text, "[{") != 0)
	switch {
	case r.Log:
		err = r.readLog(r.in)
	case bytes.HasPrefix(head, []byte("\x00\x00\x00\x00")):
		return errors.New("the file starts with NUL bytes, as a log can after a rotation; " + logHint)
	case hasAlternatingNULs(head):
		return errAlternatingNULs
	case r.Format == XLSX:
		return errors.New("the file is not a workbook; omit --format xlsx")
	case strings.HasPrefix(r.extension, ".xls") && bytes.HasPrefix(text, []byte("<")):
		return errors.New("the file is HTML or XML with the name of a workbook; open it in a spreadsheet and save it as .xlsx or CSV")
	case len(text) == 0 && len(head) < headBytes:
	case bytes.HasPrefix(text, []byte("```")):
		return errors.New("the file begins with a Markdown code fence; remove the lines with ```")
	case isTable && r.List != "":
		return errors.New("the file is read as a table, but --records applies only to JSON")
	case isTable:
		err = r.readDelimited(head)
	case r.HeaderLine > 0 || r.LastLine > 0 || r.Columns != nil || r.SkipLines != nil:
		return errors.New("the file is read as JSON, but --header-line, --last-line, --skip-lines and --columns apply only to tables")
	case r.Types.IsSet():
		return errors.New("the file is read as JSON, which has its own types; --types and --infer-types apply only to tables")
	default:
		err = r.readJSON()
	}
	return err
}

// emitObject converts a JSON object to a record and passes it to r.each. The templates are applied
// to fields, which is the object before any conversion.
func (r *reader) emitObject(object, fields []byte, line int) error {
	r.rows++
	rec, wanted := Record{Value: object, ContentType: "application/json"}, true
	err := r.checkText(object)
	switch {
	case err != nil:
	case r.Key == nil:
		switch rec, wanted, err = r.parseEntry(object, line); {
		case err != nil || wanted:
		case gjson.GetBytes(object, "expired").Bool():
			r.notef("line %d: skipped entries whose values have expired", line)
		case gjson.GetBytes(object, "erased").Bool():
			r.notef("line %d: skipped entries whose values were erased", line)
		case gjson.GetBytes(object, "principal").Str == system.ErasurePrincipal:
			r.notef("line %d: skipped the ledger's own entries about subjects", line)
		case gjson.GetBytes(object, "principal").Str == system.IndexPrincipal:
			r.notef("line %d: skipped the ledger's own index entries", line)
		default:
			r.notef("line %d: skipped the ledger's own segment entries", line)
		}
	default:
		rec.Key, err = r.expand(r.Key, "key", fields, line)
	}
	if err == nil && wanted && r.Subject != nil && rec.Subject == "" && !rec.Delete {
		rec.Subject, err = r.expand(r.Subject, "subject", fields, line)
	}
	rec.Line = line
	if err != nil {
		return fmt.Errorf("line %d: %w", line, err)
	}
	if wanted {
		if err := r.each(rec); err != nil {
			return fmt.Errorf("line %d: %w", line, err)
		}
	}
	return nil
}

// notef reports a note once per format string.
func (r *reader) notef(format string, args ...any) {
	if r.Note != nil && !r.noted[format] {
		r.noted[format] = true
		r.Note(fmt.Sprintf(format, args...))
	}
}

// quoteExcerpt returns the start of text, quoted for a terminal.
func quoteExcerpt(text string) string {
	if short := fmt.Sprintf("%.80s", text); len(short) < len(text) {
		text = short + "…"
	}
	if strings.Contains(text, `"`) && !strings.ContainsFunc(text, func(r rune) bool { return !strconv.IsPrint(r) }) {
		return fmt.Sprintf("%#q", text) // JSON is easier to read without escapes
	}
	return strconv.Quote(text)
}
