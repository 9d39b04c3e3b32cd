package datafile

import (
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/admin/bulk/xlsx"
)

// row is a table row and its position.
type row struct {
	cells  []string
	values []xlsx.Value // of a workbook's numeric or padded cells
	line   int          // the line on which it starts
	breaks int          // line breaks within its cells, if they count as lines
	sparse bool         // empty cells at the end may be missing, as in a workbook
	apart  bool         // it follows an empty line or a byte-order mark
	marked bool         // it follows a byte-order mark
}

func (r row) lines() lineRange { return lineRange{r.line, r.line + r.breaks} }

// cell returns the cell in column i, which is empty beyond the end of the row.
func (r row) cell(i int) string {
	if i < len(r.cells) {
		return r.cells[i]
	}
	return ""
}

// value returns the value that a workbook stores in column i, if the cell is numeric or padded.
func (r row) value(i int) xlsx.Value {
	if i < len(r.values) {
		return r.values[i]
	}
	return xlsx.Value{}
}

// isBlankFrom reports whether column i and all later columns are blank.
func (r row) isBlankFrom(i int) bool {
	return !slices.ContainsFunc(r.cells[min(i, len(r.cells)):], isFilled)
}

// reorder returns the row with the cells at the given positions.
func (r row) reorder(order []int) row {
	moved := r
	moved.cells, moved.values = nil, nil
	for _, from := range order {
		moved.cells = append(moved.cells, r.cell(from))
		if r.values != nil {
			moved.values = append(moved.values, r.value(from))
		}
	}
	return moved
}

// isLone reports whether only the first cell is filled.
func (r row) isLone() bool { return len(r.cells) > 0 && r.isBlankFrom(1) }

// hasNames reports whether r contains all of names, ignoring case.
func (r row) hasNames(names []string) bool {
	for _, name := range names {
		if name == indexField && len(r.cells) > 1 && r.cells[0] == "" && !slices.ContainsFunc(r.cells[1:], isBlank) {
			continue
		}
		if !slices.ContainsFunc(r.cells, func(cell string) bool { return sameName(cell, name) }) {
			return false
		}
	}
	return true
}

func isBlank(cell string) bool  { return strings.TrimSpace(cell) == "" }
func isFilled(cell string) bool { return !isBlank(cell) }

// A rowSource yields the rows of one table-like file, including any titles and footers.
//
// To add a format, implement next and pass the source to [reader.readTable], which finds the header
// and applies the table options. A source omits blank rows, numbers the others from 1 as the user's
// editor or spreadsheet does, and does not reuse their cells. If its format does not store empty
// cells at the end of a row, the source sets row.sparse.
type rowSource interface {
	// next returns the next row, or io.EOF. On another error, it sets the row's line if known.
	next() (row, error)
}

// rowWindow applies SkipLines and LastLine to a source, and reads one row ahead.
type rowWindow struct {
	source   rowSource
	skip     Lines
	lastLine int

	ahead  row // has no cells if err is set
	err    error
	spaced bool // the row before ahead followed an empty line
}

func (r *reader) newWindow(source rowSource) *rowWindow {
	w := &rowWindow{source: source, skip: r.SkipLines, lastLine: r.LastLine}
	w.advance()
	return w
}

func (w *rowWindow) next() (row, error) {
	current, err := w.ahead, w.err
	if err != nil {
		return current, err
	}
	w.advance()
	return current, nil
}

// isAtEnd reports whether the row that next returned was the last.
func (w *rowWindow) isAtEnd() bool { return errors.Is(w.err, io.EOF) }

func (w *rowWindow) advance() {
	end := w.ahead.lines().last
	next, err := w.source.next()
	for err == nil && w.skip.has(next.line) {
		next, err = w.source.next()
	}
	if w.lastLine > 0 && next.line > w.lastLine {
		err = io.EOF
	}
	w.err = err
	if err != nil {
		w.ahead = row{}
		return
	}
	// In a double-spaced file, an empty line does not set a row apart.
	spaced := end > 0 && next.line-1 > end && !w.skip.has(next.line-1)
	next.apart = next.marked || (spaced && !w.spaced)
	w.ahead, w.spaced = next, spaced
}
