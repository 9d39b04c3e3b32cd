package xlsx

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// selectSheet returns the sheet that the options name, or else the only one with data.
func (w *Workbook) selectSheet() (sheetInfo, error) {
	at, err := w.findSheet()
	if err != nil {
		return sheetInfo{}, err
	}
	if info := w.sheets[at]; info.part == "" {
		return info, fmt.Errorf("the sheet %.40q has no cells; select another with --sheet", info.name)
	}
	return w.sheets[at], nil
}

func (w *Workbook) findSheet() (int, error) {
	if w.o.Sheet == "" {
		return w.findSheetWithData()
	}
	if at := slices.IndexFunc(w.sheets, func(s sheetInfo) bool { return strings.EqualFold(s.name, w.o.Sheet) }); at >= 0 {
		return at, nil
	}
	if n, err := strconv.Atoi(w.o.Sheet); err == nil && n >= 1 && n <= len(w.sheets) {
		return n - 1, nil
	}
	all := make([]int, len(w.sheets))
	for i := range all {
		all[i] = i
	}
	return 0, fmt.Errorf("the workbook has no sheet %q; --sheet takes a name or number: %s", w.o.Sheet, w.describeSheets(all))
}

// findSheetWithData returns the only sheet that has data, or the first sheet if all are empty.
func (w *Workbook) findSheetWithData() (int, error) {
	var filled []int
	hasData := map[string]bool{"": false} // by part, so that none is expanded twice
	for i, s := range w.sheets {
		if _, known := hasData[s.part]; !known {
			p := w.openPart(s.part)
			hasData[s.part] = p.hasData()
			if err := p.close(); err != nil {
				return 0, err
			}
		}
		if hasData[s.part] {
			filled = append(filled, i)
		}
	}
	switch len(filled) {
	case 0:
		return 0, nil
	case 1:
		return filled[0], nil
	}
	return 0, fmt.Errorf("%d sheets have data; select one by name or number with --sheet: %s", len(filled), w.describeSheets(filled))
}

// hasData reports whether the current element of a sheet contains a value or a formula.
func (p *part) hasData() bool {
	for name := range p.children() {
		switch name {
		case "sheetData", "row", "c":
			if p.hasData() {
				return true
			}
		case "v", "is", "f":
			return true
		}
	}
	return false
}

func (w *Workbook) describeSheets(indexes []int) string {
	var list []string
	for _, i := range indexes {
		if len(list) == 50 {
			return strings.Join(list, ", ") + ", …"
		}
		text := fmt.Sprintf("%d %.40q", i+1, w.sheets[i].name)
		if w.sheets[i].hidden {
			text += " (hidden)"
		}
		list = append(list, text)
	}
	return strings.Join(list, ", ")
}
