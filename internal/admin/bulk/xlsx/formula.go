package xlsx

import (
	"errors"
	"fmt"
	"maps"
	"slices"
)

const recalculate = "recalculate the workbook in Excel or LibreOffice and save it"

// formulaColumn summarizes the saved results of a column's formulas.
type formulaColumn struct {
	firstZero string // the name of the first cell whose 0 may be a placeholder
	hasResult bool   // some formula has another result
}

// trackFormula records the result of the current cell's formula, and fails if it has none. A library
// that does not calculate stores no result, or stores 0 and requests a calculation.
func (s *Sheet) trackFormula(c cell) error {
	if !c.hasValue {
		return errors.New("has a formula whose result was not saved; " + recalculate + ", or skip the row with --skip-lines")
	}
	if !s.w.staleValues || s.w.o.ZeroResults {
		return nil
	}
	column := s.formulas[s.column]
	if c.value != "0" || c.kind != "" && c.kind != "n" {
		column.hasResult = true
	} else if column.firstZero == "" {
		column.firstZero = s.cellName()
	}
	s.formulas[s.column] = column
	return nil
}

// checkFormulas fails if all results in a column may be placeholders.
func (s *Sheet) checkFormulas() error {
	for _, number := range slices.Sorted(maps.Keys(s.formulas)) {
		switch column := s.formulas[number]; {
		case !column.hasResult:
			return fmt.Errorf("cell %s has a formula whose result was not saved, or is 0 like all results in its column; "+
				"%s, or use --zero-results if 0 is correct", column.firstZero, recalculate)
		case column.firstZero != "":
			s.w.o.Notef("the workbook requests a recalculation; saved results of 0, as in cell %s, are imported as 0", column.firstZero)
		}
	}
	return nil
}
