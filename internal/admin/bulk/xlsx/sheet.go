package xlsx

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/xuri/excelize/v2"
)

// maxRowBytes limits the text of a row, whose cells may all refer to one long string.
const maxRowBytes = 16 << 20

// Sheet reads the rows of a worksheet. It ignores the sheet's declared dimension, which is often
// wrong.
type Sheet struct {
	w       *Workbook
	p       *part
	library libraryRenderer
	inData  bool // within the sheetData element
	row     int  // number of the current row
	column  int  // number of the current cell's column
	width   int  // of the previous row

	value    Value   // of the current cell
	values   []Value // of the current row
	formulas map[formulaShape]formulaResults
}

func (w *Workbook) newSheet(info sheetInfo) *Sheet {
	return &Sheet{w: w, p: w.openPart(info.part), formulas: make(map[formulaShape]formulaResults)}
}

// Next returns the number and cells of the next row that is not blank, without empty cells at its
// end. After the last row, it verifies the rest of the sheet and returns io.EOF.
func (s *Sheet) Next() (int, []string, error) {
	for s.inData || s.enterData() {
		e, ok := s.p.nextChild(2)
		s.inData = ok
		if !ok || e.Name.Local != "row" {
			continue
		}
		s.advanceRow(attributes(e.Attr).get("r"))
		if s.w.o.Skips(s.row) {
			continue
		}
		cells, err := s.readCells()
		if s.p.err != nil {
			break
		}
		if err != nil {
			return s.row, nil, err
		}
		if cells != nil {
			if attributes(e.Attr).isTrue("hidden") {
				s.w.o.Notef("hidden rows, such as row %d, are imported too", s.row)
			}
			return s.row, cells, nil
		}
	}
	if err := s.p.finish(); err != nil {
		return 0, nil, err
	}
	return 0, nil, cmp.Or(s.checkFormulas(), io.EOF)
}

// Values returns the values of the cells that Next returned, up to the last numeric or padded cell.
// The caller may retain them.
func (s *Sheet) Values() []Value { return s.values }

// enterData advances to the sheet's rows, and reports whether it found them.
func (s *Sheet) enterData() bool {
	for {
		e, ok := s.p.nextChild(1)
		if !ok || e.Name.Local == "sheetData" {
			return ok
		}
		for name, a := range s.p.children() {
			switch {
			case name == "col" && a.isTrue("hidden"):
				s.w.o.Notef("hidden columns, such as column %.5s, are imported too", a.get("min"))
			case name == "mergeCell":
				s.w.o.Notef("the value of merged cells, such as %.21s, is imported only for the first of them", a.get("ref"))
			}
		}
	}
}

// advanceRow moves to the row with the given number, or to the next row if no number is given.
func (s *Sheet) advanceRow(number string) {
	row := s.row + 1
	if number != "" {
		row, _ = strconv.Atoi(number) // 0 is rejected below
	}
	if row <= s.row {
		s.p.fail(fmt.Errorf("row %.20q is out of order", number))
	}
	s.row, s.column = row, 0
}

// advanceColumn moves to the cell with a name such as B7, or to the next cell if no name is given.
func (s *Sheet) advanceColumn(name string) {
	column, row := s.column+1, s.row
	if name != "" {
		letters := strings.TrimRight(name, "0123456789")
		column, _ = excelize.ColumnNameToNumber(letters) // errors are rejected below
		row, _ = strconv.Atoi(name[len(letters):])
	}
	if column <= s.column || column > excelize.MaxColumns || row != s.row {
		s.p.fail(fmt.Errorf("cell %.20q is out of place in row %d", name, s.row))
	}
	s.column = column
}

// cellName returns the name of the current cell.
func (s *Sheet) cellName() string {
	column, _ := excelize.ColumnNumberToName(s.column) // advanceColumn has checked it
	return column + strconv.Itoa(s.row)
}

// readCells returns the cells of the current row, or nil if all are blank.
func (s *Sheet) readCells() ([]string, error) {
	cells, size, isBlank := make([]string, 0, s.width), 0, true
	s.values = nil
	for name, a := range s.p.children() {
		if name != "c" {
			continue
		}
		s.advanceColumn(a.get("r"))
		text, err := s.textOf(s.readCell(a))
		size += len(text)
		if size > maxRowBytes {
			err = errors.New("makes its row larger than 16 MiB")
		}
		if err != nil {
			return nil, fmt.Errorf("cell %s %w", s.cellName(), err)
		}
		if s.value != (Value{}) && s.p.err == nil {
			s.values = append(append(s.values, make([]Value, s.column-1-len(s.values))...), s.value)
		}
		if text != "" && s.p.err == nil {
			cells = append(append(cells, make([]string, s.column-1-len(cells))...), text)
			isBlank = isBlank && strings.TrimSpace(text) == ""
		}
	}
	s.width = len(cells)
	if isBlank {
		return nil, nil
	}
	return cells, nil
}
