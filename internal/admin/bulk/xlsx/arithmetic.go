package xlsx

import (
	"go/ast"
	"go/parser"
	"math"
	"strconv"
	"strings"

	"github.com/xuri/excelize/v2"
)

const maxArithmeticBytes = 256

// evaluateFormula returns the result of a formula that applies + - * / to constants and to the
// numbers before the current cell in its row, or NaN for any other formula. Such arithmetic has the
// syntax of Go.
func (s *Sheet) evaluateFormula(formula string) float64 {
	if len(formula) <= maxArithmeticBytes {
		if e, err := parser.ParseExpr(strings.ReplaceAll(formula, "$", "")); err == nil {
			return s.evaluateExpr(e)
		}
	}
	return math.NaN()
}

func (s *Sheet) evaluateExpr(e ast.Expr) float64 {
	number := ""
	switch e := e.(type) {
	case *ast.ParenExpr:
		return s.evaluateExpr(e.X)
	case *ast.BinaryExpr:
		x, y := s.evaluateExpr(e.X), s.evaluateExpr(e.Y)
		if v, ok := map[string]float64{"+": x + y, "-": x - y, "*": x * y, "/": x / y}[e.Op.String()]; ok {
			return v
		}
	case *ast.BasicLit:
		number = e.Value
	case *ast.Ident:
		if column, row, err := excelize.CellNameToCoordinates(e.Name); err == nil && row == s.row && 0 < column && column <= len(s.values) {
			number = s.values[column-1].Text
		}
	}
	if v, err := strconv.ParseFloat(number, 64); err == nil {
		return v
	}
	return math.NaN()
}
