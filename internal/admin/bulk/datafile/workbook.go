package datafile

import (
	"errors"
	"fmt"
	"io"

	"github.com/scribe-ledger/scribe/internal/admin/bulk/xlsx"
)

// WorkbookOptions configures how a workbook is read. See [xlsx.Options].
type WorkbookOptions struct {
	Sheet       string
	Numbers     xlsx.Numbers
	DateFormat  string
	ZeroResults bool
}

// readWorkbook reads one sheet of a workbook as a table.
func (r *reader) readWorkbook(file *io.SectionReader) error {
	book, err := xlsx.Open(file, file.Size(), xlsx.Options{
		Sheet: r.Workbook.Sheet, Numbers: r.Workbook.Numbers, DateFormat: r.Workbook.DateFormat,
		ZeroResults: r.Workbook.ZeroResults, Skips: r.skipsLine, Notef: r.notef, Progress: r.Progress,
	})
	if err != nil {
		return err
	}
	defer book.Close()
	limit := r.expansionLimit(file.Size())
	switch {
	case r.Log:
		return errors.New("the file is a workbook, not a log; omit --lines")
	case r.List != "":
		return errors.New("the file is a workbook, but --records applies only to JSON")
	case r.Format != "" && r.Format != XLSX:
		return fmt.Errorf("the file is a workbook, not %s; omit the format flag", r.Format)
	case book.ExpandedSize() > limit:
		return expansionError(limit)
	}
	sheet, err := book.OpenSheet()
	if err != nil {
		return err
	}
	// Shared strings and column names are stored once but repeated in records, so the size of the
	// records also counts toward the expansion limit.
	each, size := r.each, int64(0)
	r.each = func(rec Record) error {
		size += int64(len(rec.Value))
		if size > limit {
			return expansionError(limit)
		}
		return each(rec)
	}
	r.Format, r.Encoding = XLSX, ""
	rows := &sheetRows{sheet: sheet}
	err = r.readTable(rows)
	if rows.isEmpty() && r.HeaderLine == 0 && r.LastLine == 0 {
		return nil // like an empty text file, it needs no header
	}
	return err
}

// skipsLine reports whether the options exclude a row.
func (r *reader) skipsLine(line int) bool {
	return line < r.HeaderLine || (r.LastLine > 0 && line > r.LastLine) || r.SkipLines.has(line)
}

// sheetRows is the rowSource of a sheet.
type sheetRows struct {
	sheet           *xlsx.Sheet
	hasRows, hasEnd bool
}

func (s *sheetRows) next() (row, error) {
	line, cells, err := s.sheet.Next()
	s.hasRows, s.hasEnd = s.hasRows || err == nil, errors.Is(err, io.EOF)
	return row{cells: cells, values: s.sheet.Values(), line: line, sparse: true}, err
}

func (s *sheetRows) isEmpty() bool { return s.hasEnd && !s.hasRows }

// writeSheetRow adds the row of a key to the workbook, after the header if it is the first.
func (w *Writer) writeSheetRow(key string, cells []string) error {
	if w.written == 1 {
		if err := w.book.AddRow(w.columns.names); err != nil {
			return fmt.Errorf("the header does not fit in a workbook: %w; export to CSV or NDJSON instead", err)
		}
	}
	if err := w.book.AddRow(cells); err != nil {
		return fmt.Errorf("the row of %s does not fit in a workbook: %w; export to CSV or NDJSON instead", quoteExcerpt(key), err)
	}
	return nil
}
