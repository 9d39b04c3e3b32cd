package xlsx

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"unicode/utf16"

	"github.com/xuri/excelize/v2"
)

// MaxRows is the number of rows in a sheet.
const MaxRows = excelize.TotalRows

// textFormatID is the built-in format "@", with which a cell stays text when it is edited.
const textFormatID = 49

const (
	// maxExactDigits is the number of digits that a spreadsheet keeps of a number.
	maxExactDigits = 15
	// maxShownDecimals is the number of decimal places that a number format can have.
	maxShownDecimals = 30
)

// Writer builds a workbook with one sheet. The zero value has an empty sheet. The caller must call
// Close. After an error, it must call no other method.
type Writer struct {
	// ColumnWidth, if set, is the width in characters of each column of the first row. A spreadsheet
	// shows ### for a number that is wider than its column.
	ColumnWidth float64

	file         *excelize.File
	stream       *excelize.StreamWriter
	textStyle    int
	numberStyles map[int]int // by the number of decimal places
	rows         int
}

func (w *Writer) start() (err error) {
	if w.file != nil {
		return nil
	}
	w.file, w.numberStyles = excelize.NewFile(), make(map[int]int)
	w.textStyle, err = w.file.NewStyle(&excelize.Style{NumFmt: textFormatID})
	if err != nil {
		return err
	}
	w.stream, err = w.file.NewStreamWriter(sheetName)
	return err
}

// AddRow appends a row of text. It fails if a cell cannot hold its text exactly.
func (w *Writer) AddRow(texts []string) error {
	cells := make([]Cell, len(texts))
	for i, text := range texts {
		cells[i].Text = text
	}
	return w.AddCells(cells)
}

// A Cell is a value to write.
type Cell struct {
	Text string
	// IsDecimal indicates that Text has a form such as -12.50. It is stored as a number with those decimal
	// places, unless a spreadsheet would round it.
	IsDecimal bool
}

// AddCells is like AddRow for a row that can have numbers.
func (w *Writer) AddCells(cells []Cell) error {
	if err := w.start(); err != nil {
		return err
	}
	if w.rows == 0 && w.ColumnWidth > 0 {
		if err := w.stream.SetColWidth(1, len(cells), w.ColumnWidth); err != nil {
			return err
		}
	}

	values := make([]any, len(cells))
	for i, cell := range cells {
		var err error
		values[i], err = w.convertCell(cell)
		if err != nil {
			return fmt.Errorf("column %d %w", i+1, err)
		}
	}
	w.rows++
	return w.stream.SetRow("A"+strconv.Itoa(w.rows), values)
}

// convertCell returns the value that Excelize writes for a cell.
func (w *Writer) convertCell(cell Cell) (any, error) {
	if cell.Text == "" {
		return nil, nil
	}
	if cell.IsDecimal {
		whole, fraction, _ := strings.Cut(cell.Text, ".")
		if digits := strings.TrimLeft(whole+fraction, "-0"); len(digits) <= maxExactDigits {
			return w.convertNumber(cell.Text, len(fraction))
		}
	}
	return excelize.Cell{StyleID: w.textStyle, Value: protectEscapes(cell.Text)}, checkCell(cell.Text)
}

func (w *Writer) convertNumber(text string, decimals int) (any, error) {
	number, err := strconv.ParseFloat(text, 64)
	if err != nil {
		return nil, fmt.Errorf("is no number: %w", err)
	}
	if decimals > maxShownDecimals {
		return number, nil // The default format shows an exponent.
	}

	if _, hasStyle := w.numberStyles[decimals]; !hasStyle {
		format := strconv.FormatFloat(0, 'f', decimals, 64)
		w.numberStyles[decimals], err = w.file.NewStyle(&excelize.Style{CustomNumFmt: &format})
		if err != nil {
			return nil, fmt.Errorf("has no number format: %w", err)
		}
	}
	return excelize.Cell{StyleID: w.numberStyles[decimals], Value: number}, nil
}

// checkCell rejects text that Excelize would truncate or alter.
func checkCell(text string) error {
	length := 0
	for _, r := range text {
		if (r < ' ' && r != '\t' && r != '\n' && r != '\r') || r == 0xfffe || r == 0xffff {
			return fmt.Errorf("has the control character %U", r)
		}
		length += utf16.RuneLen(r)
	}
	if length > excelize.TotalCellChars {
		return fmt.Errorf("has %d characters, but a cell holds at most %d", length, excelize.TotalCellChars)
	}
	return nil
}

// protectEscapes splits text that looks like an escape, such as _x000D_, into runs that do not.
// Programs disagree on how to escape an escape, but all of them join runs.
func protectEscapes(text string) any {
	if !strings.Contains(text, "_x") || !escapes().MatchString(text) {
		return text
	}
	var runs []excelize.RichTextRun
	for run := range strings.SplitAfterSeq(text, "_") {
		if run != "" {
			runs = append(runs, excelize.RichTextRun{Text: run})
		}
	}
	return runs
}

// Save writes the workbook to out. It may be called once.
func (w *Writer) Save(out io.Writer) error {
	if err := w.start(); err != nil {
		return err
	}
	if err := w.stream.Flush(); err != nil {
		return err
	}
	return w.file.Write(out)
}

// Close removes the temporary file of a large sheet.
func (w *Writer) Close() {
	if w.file != nil {
		_ = w.file.Close() // the workbook has been saved or abandoned
	}
}
