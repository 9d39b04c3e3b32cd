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

// Writer builds a workbook with one sheet, all of whose cells are text. The zero value has an empty
// sheet. The caller must call Close. After an error, it must call no other method.
type Writer struct {
	file   *excelize.File
	stream *excelize.StreamWriter
	style  int
	rows   int
}

func (w *Writer) start() (err error) {
	if w.file == nil {
		w.file = excelize.NewFile()
		if w.style, err = w.file.NewStyle(&excelize.Style{NumFmt: textFormatID}); err == nil {
			w.stream, err = w.file.NewStreamWriter(sheetName)
		}
	}
	return err
}

// AddRow appends a row. It fails if a cell cannot hold its text exactly.
func (w *Writer) AddRow(cells []string) error {
	if err := w.start(); err != nil {
		return err
	}
	values := make([]any, len(cells))
	for i, text := range cells {
		if err := checkCell(text); err != nil {
			return fmt.Errorf("column %d %w", i+1, err)
		}
		if text != "" {
			values[i] = excelize.Cell{StyleID: w.style, Value: protectEscapes(text)}
		}
	}
	w.rows++
	return w.stream.SetRow("A"+strconv.Itoa(w.rows), values)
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
	if !strings.Contains(text, "_x") || !escapes.MatchString(text) {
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
