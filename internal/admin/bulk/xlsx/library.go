package xlsx

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/xuri/excelize/v2"

	"github.com/scribe-ledger/scribe/internal/base/lazy"
)

// sheetName is the name of the only sheet in a new workbook.
const sheetName = "Sheet1"

var zeroAndFraction = lazy.Regexp(`^-?0 .*/`)

// libraryRenderer renders numbers with Excelize, which can format a number only as a cell of a
// workbook.
type libraryRenderer struct {
	scratch *excelize.File // in memory, so it needs no closing
	styles  map[string]int // by format code
}

// render renders v with s, the section of format f that applies to v. An error completes the
// sentence "the cell …".
func (l *libraryRenderer) render(f *format, s *section, v float64, c calendar) (string, error) {
	if s.isDate {
		t, err := s.displayedTime(v, c)
		if err != nil {
			return "", err
		}
		v = float64(t.UnixMilli()-calendar{}.epoch().UnixMilli()) / float64(oneDay.Milliseconds())
	}
	text, err := l.renderCell(f.code, v)
	// Excelize returns the plain number for a format that it does not support, and its dates before
	// March 1900 differ from those of calendar.
	isPlain := text == strconv.FormatFloat(v, 'f', -1, 64) && (s.isDate || v != math.Trunc(v))
	if err != nil || isPlain || (s.showsDay() && v < 61) {
		return "", fmt.Errorf("cannot be displayed in its number format %q; give it another format, or save the sheet as CSV", f.code)
	}
	if !s.isDate && v != 0 && math.Abs(v) < 1 && strings.HasPrefix(f.code, "#") && zeroAndFraction().MatchString(text) {
		text = strings.Replace(text, "0 ", " ", 1) // Excelize shows a whole part of 0
	}
	return text, nil
}

func (l *libraryRenderer) renderCell(code string, v float64) (text string, err error) {
	if l.scratch == nil || len(l.styles) == maxParsedFormats {
		l.scratch, l.styles = excelize.NewFile(), make(map[string]int)
	}
	style, ok := l.styles[code]
	if !ok {
		if style, err = l.scratch.NewStyle(&excelize.Style{CustomNumFmt: &code}); err != nil {
			return "", err
		}
		l.styles[code] = style
	}
	if err := l.scratch.SetCellFloat(sheetName, "A1", v, -1, 64); err != nil {
		return "", err
	}
	if err := l.scratch.SetCellStyle(sheetName, "A1", "A1", style); err != nil {
		return "", err
	}
	return l.scratch.GetCellValue(sheetName, "A1")
}
