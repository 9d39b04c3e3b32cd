package xlsx

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/scribe-ledger/scribe/internal/base/lazy"
)

const (
	recalculate = "recalculate the workbook in Excel or LibreOffice and save it"
	zeroRemedy  = recalculate + ", or use --zero-results if 0 is correct"

	maxShapes        = 1 << 16
	maxRoundingError = 1e-4 // of a difference between large amounts
)

var constantPattern = lazy.Regexp(`"[^"]*"|[\d.]+`)

// formulaShape identifies the formulas of a column that differ only in rows and constants.
type formulaShape struct {
	column int
	hash   [sha256.Size]byte
}

// formulaResults summarizes the saved results of the formulas with one shape.
type formulaResults struct {
	order     int    // of the shape's first appearance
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
	shape := formulaShape{s.column, sha256.Sum256([]byte(cmp.Or(c.sharedID, constantPattern().ReplaceAllString(c.formula, ""))))}
	results, isTracked := s.formulas[shape]
	if !isTracked {
		results.order, isTracked = len(s.formulas), len(s.formulas) < maxShapes
	}
	switch {
	case c.value != "0" || (c.kind != "" && c.kind != "n"):
		results.hasResult = true
	case !isTracked || math.Abs(s.evaluateFormula(c.formula)) > maxRoundingError:
		return errors.New("has a formula whose result was not saved, except for a placeholder 0; " + zeroRemedy)
	case results.firstZero == "":
		results.firstZero = s.cellName()
	}
	if isTracked {
		s.formulas[shape] = results
	}
	return nil
}

// checkFormulas fails if all results of a shape may be placeholders.
func (s *Sheet) checkFormulas() error {
	for _, results := range slices.SortedFunc(maps.Values(s.formulas), func(a, b formulaResults) int { return a.order - b.order }) {
		switch {
		case !results.hasResult:
			return fmt.Errorf("cell %s has a formula whose result was not saved, or is 0 like that of all similar formulas in its column; %s",
				results.firstZero, zeroRemedy)
		case results.firstZero != "":
			s.w.o.Notef("the workbook requests a recalculation; saved results of 0, as in cell %s, are imported as 0", results.firstZero)
		}
	}
	return nil
}
