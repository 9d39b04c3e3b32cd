package xlsx

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
)

// builtinFormats maps the ID of each built-in number format to its code. A workbook need not define
// these formats.
var builtinFormats = map[string]string{
	"0": "General", "1": "0", "2": "0.00", "3": "#,##0", "4": "#,##0.00",
	"5": `$#,##0_);($#,##0)`, "6": `$#,##0_);($#,##0)`, "7": `$#,##0.00_);($#,##0.00)`, "8": `$#,##0.00_);($#,##0.00)`,
	"9": "0%", "10": "0.00%", "11": "0.00E+00", "12": "# ?/?", "13": "# ??/??",
	"15": "d-mmm-yy", "16": "d-mmm", "17": "mmm-yy",
	"18": "h:mm AM/PM", "19": "h:mm:ss AM/PM", "20": "h:mm", "21": "h:mm:ss",
	"37": "#,##0_);(#,##0)", "38": "#,##0_);(#,##0)", "39": "#,##0.00_);(#,##0.00)", "40": "#,##0.00_);(#,##0.00)",
	"41": `_(* #,##0_);_(* \(#,##0\);_(* "-"_);_(@_)`,
	"42": `_($* #,##0_);_($* \(#,##0\);_($* "-"_);_(@_)`,
	"43": `_(* #,##0.00_);_(* \(#,##0.00\);_(* "-"??_);_(@_)`,
	"44": `_($* #,##0.00_);_($* \(#,##0.00\);_($* "-"??_);_(@_)`,
	"45": "mm:ss", "46": "[h]:mm:ss", "47": "mm:ss.0", "48": "##0.0E+0", "49": "@",
}

// regionalDates lists, by ID, the built-in formats that show a date in the reader's locale. Each
// value is the part of the format code that follows the date.
var regionalDates = map[string]string{
	"14": "", "22": " h:mm",
	"27": "", "28": "", "29": "", "30": "", "31": "", "36": "", "50": "", "51": "", "54": "", "57": "", "58": "", // East Asian
}

// isoDateFormat is the default for regional dates, because it reads the same in every region.
const isoDateFormat = "yyyy-mm-dd"

const (
	maxFormatBytes   = 1024 // Excel allows 255 characters
	maxParsedFormats = 1024 // Excel allows about 250 per workbook
)

// styles holds the number formats of a workbook's cell styles.
type styles struct {
	formatIDs []string           // by style index
	codes     map[string]string  // by format ID, if the workbook defines it
	parsed    map[string]*format // by format ID; a cache
}

func (w *Workbook) readStyles(p *part) error {
	w.styles.codes = make(map[string]string)
	for list := range p.children() {
		for name, a := range p.children() {
			switch {
			case list == "numFmts" && name == "numFmt":
				w.styles.codes[w.retain(p, a.get("numFmtId"))] = unescape(w.retain(p, a.get("formatCode")))
			case list == "cellXfs" && name == "xf":
				w.styles.formatIDs = append(w.styles.formatIDs, w.retain(p, cmp.Or(a.get("numFmtId"), "0")))
			}
		}
	}
	return p.finish()
}

// formatOf returns the number format of a cell's style. An error completes the sentence "the
// cell …".
func (w *Workbook) formatOf(style string) (*format, error) {
	s, id := &w.styles, "0"
	if i, err := strconv.Atoi(cmp.Or(style, "0")); err == nil && i >= 0 && i < len(s.formatIDs) {
		id = s.formatIDs[i]
	} else if err != nil || i != 0 {
		return nil, fmt.Errorf("has the style %.20q, which is missing; the workbook is corrupt", style)
	}
	if f := s.parsed[id]; f != nil {
		return f, nil
	}
	code, known := s.codes[id]
	if !known {
		code, known = builtinFormats[id]
	}
	switch suffix, isRegional := regionalDates[id]; {
	case len(code) > maxFormatBytes:
		return nil, errors.New("has a number format that is too long; give it another format")
	case known:
	case !isRegional:
		return nil, fmt.Errorf("has the regional number format %.10s, which the workbook does not define; give it another format", id)
	default:
		code = cmp.Or(w.o.DateFormat, isoDateFormat) + suffix
	}
	if s.parsed == nil || len(s.parsed) == maxParsedFormats {
		s.parsed = make(map[string]*format)
	}
	s.parsed[id] = parseFormat(code)
	s.parsed[id].isRegional = !known
	return s.parsed[id], nil
}

// CheckDateFormat returns an error unless code is a number format that shows a year, month and day.
func CheckDateFormat(code string) error {
	if s := parseFormat(code).sections[0]; !s.has(year) || !s.has(month) || !s.has(day) || s.has(digit) {
		return errors.New("expected a spreadsheet's format code with a year, month and day, such as yyyy-mm-dd")
	}
	return nil
}
