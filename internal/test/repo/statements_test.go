package repo

import (
	"go/ast"
	"go/parser"
	"go/token"
	"testing"
)

// TestStatementsArePlain enforces the two rules of docs/internals/style.md that need no judgment.
func TestStatementsArePlain(t *testing.T) {
	files := token.NewFileSet()
	for _, f := range sourceFiles(t) {
		if f.isTest {
			continue
		}
		parsed, err := parser.ParseFile(files, f.name, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(parsed, func(n ast.Node) bool {
			if problem := findDenseForm(n); problem != "" {
				t.Errorf("%s: %s", files.Position(n.Pos()), problem)
			}
			return true
		})
	}
}

func TestDenseFormsAreFound(t *testing.T) {
	for statement, isDense := range map[string]bool{
		"if n := f(); n > 0 {}":             false,
		"if n, err = f(); err != nil {}":    false,
		"switch v, ok = m[k]; { case ok: }": false,
		"_ = a || (b && c)":                 false,
		"if n++; n > 0 {}":                  true,
		"if n += f(); n > 0 {}":             true,
		"if s.n = f(); s.n > 0 {}":          true,
		"if n = f(); ready {}":              true,
		"if n = m + 1; n > 0 {}":            true,
		"switch f(); { case ready: }":       true,
		"_ = a || b && c":                   true,
	} {
		parsed, err := parser.ParseExpr("func() {" + statement + "}")
		if err != nil {
			t.Fatal(err)
		}
		isFound := false
		for n := range ast.Preorder(parsed) {
			isFound = isFound || findDenseForm(n) != ""
		}
		if isFound != isDense {
			t.Errorf("%s: dense is %t, want %t", statement, isFound, isDense)
		}
	}
}

// findDenseForm returns what is wrong with n, or "".
func findDenseForm(n ast.Node) string {
	const sideEffect = "the header has a side effect; move it to a statement of its own"
	switch n := n.(type) {
	case *ast.IfStmt:
		if !isPlainHeader(n.Init, n.Cond) {
			return sideEffect
		}
	case *ast.SwitchStmt:
		var test ast.Node = n.Body
		if n.Tag != nil {
			test = n.Tag
		}
		if !isPlainHeader(n.Init, test) {
			return sideEffect
		}
	case *ast.BinaryExpr:
		if n.Op == token.LOR && (isConjunction(n.X) || isConjunction(n.Y)) {
			return "&& inside || needs parentheses"
		}
	}
	return ""
}

// isPlainHeader reports whether init is absent, declares variables, or makes a call or a lookup whose
// last result test examines.
func isPlainHeader(init ast.Stmt, test ast.Node) bool {
	if init == nil {
		return true
	}
	assign, isAssignment := init.(*ast.AssignStmt)
	if !isAssignment {
		return false
	}
	if assign.Tok == token.DEFINE {
		return true
	}
	result, isVariable := assign.Lhs[len(assign.Lhs)-1].(*ast.Ident)
	if assign.Tok != token.ASSIGN || !isVariable || len(assign.Rhs) != 1 {
		return false
	}
	switch assign.Rhs[0].(type) {
	case *ast.CallExpr, *ast.IndexExpr, *ast.TypeAssertExpr:
		return result.Name == "_" || mentions(test, result.Name)
	}
	return false
}

func isConjunction(e ast.Expr) bool {
	b, ok := e.(*ast.BinaryExpr)
	return ok && b.Op == token.LAND
}

func mentions(root ast.Node, name string) bool {
	for n := range ast.Preorder(root) {
		if id, ok := n.(*ast.Ident); ok && id.Name == name {
			return true
		}
	}
	return false
}
