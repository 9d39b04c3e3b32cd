package xlsx

import (
	"fmt"
	"testing"
)

func TestMoreFormatsThanAreCached(t *testing.T) {
	w := &Workbook{styles: styles{codes: map[string]string{}}}
	for i := range maxParsedFormats + 1 {
		id := fmt.Sprint(200 + i)
		w.styles.formatIDs = append(w.styles.formatIDs, id)
		w.styles.codes[id] = "0.00"
		f, err := w.formatOf(fmt.Sprint(i))
		if f == nil || err != nil || len(w.styles.parsed) != i%maxParsedFormats+1 {
			t.Fatalf("style %d: got %v, %v, with %d cached formats", i, f, err, len(w.styles.parsed))
		}
	}

	var l libraryRenderer
	for i := range maxParsedFormats + 1 {
		text, err := l.renderCell(fmt.Sprintf(`0" of %d"`, i), 7)
		if text != fmt.Sprint("7 of ", i) || err != nil || len(l.styles) != i%maxParsedFormats+1 {
			t.Fatalf("format %d: got %q, %v, with %d cached styles", i, text, err, len(l.styles))
		}
	}
}

// A zero is accepted only if the other results of its formula can show that it is no placeholder.
func TestZeroOfAnUntrackedFormulaIsRejected(t *testing.T) {
	s := &Sheet{w: &Workbook{staleValues: true}, formulas: map[formulaShape]formulaResults{}, row: 1, column: 1}
	for i := range maxShapes - 1 {
		s.formulas[formulaShape{column: 2 + i}] = formulaResults{}
	}
	if err := s.trackFormula(cell{hasValue: true, value: "0", formula: "SUM(B1:C1)"}); err != nil {
		t.Errorf("the last formula that is tracked: %v", err)
	}
	if err := s.trackFormula(cell{hasValue: true, value: "0", formula: "MAX(B1:C1)"}); err == nil {
		t.Error("the zero of a further formula is accepted")
	}
}
