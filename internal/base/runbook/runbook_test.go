package runbook

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

func read(t *testing.T, name string) string {
	t.Helper()
	b, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func TestEveryHeadingIsOnThePage(t *testing.T) {
	page := read(t, "../../../docs/runbook.md")
	headings := regexp.MustCompile(`Heading = "(.*)"`).FindAllStringSubmatch(read(t, "runbook.go"), -1)
	if len(headings) < 7 {
		t.Fatalf("%d headings were found", len(headings))
	}
	for _, h := range headings {
		anchor := strings.TrimPrefix(Heading(h[1]).Link(), "docs/runbook.md")
		if !strings.Contains(page, "\n## "+h[1]+"\n") || !strings.Contains(page, "]("+anchor+")") {
			t.Errorf("the page lacks the heading %q, or a link to %s", h[1], anchor)
		}
	}
}

// literals joins the strings in an expression.
func literals(e ast.Node) (text string) {
	ast.Inspect(e, func(n ast.Node) bool {
		if lit, ok := n.(*ast.BasicLit); ok && lit.Kind == token.STRING {
			s, _ := strconv.Unquote(lit.Value)
			text += s
		}
		return true
	})
	return text
}

// messages returns what a function stores in the fields of a status and, if it is one that makes details, what it returns.
func messages(f *ast.FuncDecl, makesDetails bool) (out []string) {
	isDetail := func(e ast.Expr) bool {
		if field, ok := e.(*ast.SelectorExpr); ok {
			e = field.Sel
		}
		name, ok := e.(*ast.Ident)
		return ok && (slices.Contains([]string{"Fault", "fault", "WritesFault", "Warning"}, name.Name) || makesDetails && name.Name == "Detail")
	}
	ast.Inspect(f, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.ReturnStmt:
			if makesDetails {
				out = append(out, literals(n))
			}
		case *ast.KeyValueExpr:
			if key, ok := n.Key.(*ast.Ident); ok && (isDetail(key) || key.Name == "why") {
				out = append(out, literals(n.Value))
			}
		case *ast.AssignStmt:
			for i, value := range n.Rhs {
				if isDetail(n.Lhs[i]) {
					out = append(out, literals(value))
				}
			}
		}
		return true
	})
	return slices.DeleteFunc(out, func(text string) bool {
		return !strings.Contains(strings.TrimLeft(text, ",;: "), " ") || text == "writes are refused: "
	})
}

// TestEveryMessageHasAHeading reads the details of /health out of the packages that make them.
func TestEveryMessageHasAHeading(t *testing.T) {
	count := 0
	packages := map[string][]string{
		"internal/cluster/node":     {"fault", "restoreFault", "writesFault", "admit", "spaceFault", "shortFault", "warning", "memberStatus", "putBackReason"},
		"httpapi":                   {"healthOf", "health"},
		"cmd/scribe-node":           {"why"},
		"internal/cluster/clock":    {"Warning"},
		"witness":                   {"Problem"},
		"internal/storage/readonly": nil,
		"internal/security/signer":  nil,
	}
	// Any package may add a message by a method named Warning.
	upper, _ := filepath.Glob("../../../*/*.go")
	lower, _ := filepath.Glob("../../../*/*/*.go")
	grouped, _ := filepath.Glob("../../../*/*/*/*.go")
	nested, _ := filepath.Glob("../../../*/*/*/*/*.go")
	for _, name := range slices.Concat(upper, lower, grouped, nested) {
		if pkg := filepath.Dir(name)[len("../../../"):]; !strings.HasSuffix(name, "_test.go") && strings.Contains(read(t, name), ") Warning() string") {
			packages[pkg] = append(packages[pkg], "Warning")
		}
	}
	for pkg, makers := range packages {
		names, _ := filepath.Glob(filepath.Join("../../..", pkg, "*.go"))
		seen := map[string]bool{}
		for _, name := range slices.DeleteFunc(names, func(n string) bool { return strings.HasSuffix(n, "_test.go") }) {
			file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			for _, decl := range file.Decls {
				f, ok := decl.(*ast.FuncDecl)
				if !ok {
					continue
				}
				seen[f.Name.Name] = true
				for _, text := range messages(f, slices.Contains(makers, f.Name.Name)) {
					if count++; OfDetail(text) == Other {
						t.Errorf("%s, %s: %q has no heading; add a phrase to OfDetail, and the message to docs/runbook.md", name, f.Name, text)
					}
				}
			}
		}
		for _, maker := range makers {
			if !seen[maker] {
				t.Errorf("package %s has no function %s any more; name the one that makes its messages now", pkg, maker)
			}
		}
	}
	if count < 30 {
		t.Errorf("only %d messages were found", count)
	}
}

func TestTheCauseChoosesTheHeading(t *testing.T) {
	for detail, want := range map[string]Heading{
		"segments cannot be written, so the log grows; it is tried again: no space left on device": FullDisk,
		"writes are refused: segments cannot be written: permission denied":                        DamagedDisk,
		"writes are refused: node 1 has too many open files: close idle connections":               OpenFiles,
		"the audit file cannot be written: no space left on device":                                AuditGaps,
		"the archive cannot be served: corrupt: latest at offset 0":                                StoreAway,
		"something new": Other,
	} {
		if got := OfDetail(detail); got != want {
			t.Errorf("%s: %q, want %q", detail, got, want)
		}
	}
}
