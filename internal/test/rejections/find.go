package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"regexp"
	"slices"
	"strings"
)

// A rule says what counts as a rejection in one package.
type rule struct {
	// verdicts matches the functions and the types that create a verdict.
	verdicts *regexp.Regexp
	// newErrors indicates that every error counts, unless it only passes another error on.
	newErrors bool
	// problems matches the functions that reject by returning a description instead of "".
	problems *regexp.Regexp
}

var (
	proofVerdicts = regexp.MustCompile(`^(invalidProof|malformedProof|formatError|[sS]hortProofError|` +
		`(Proof|Unsigned|Signature|Unwitnessed|Fork|Ended|Rollback|LostTail|Stale)Error)$`)
	formatRule = rule{verdicts: proofVerdicts, newErrors: true}
	auditRule  = rule{
		verdicts: regexp.MustCompile(`^(corruptionf|reject|rejectEntry|reportUnreadable|Finding|` +
			`(corruption|badProof|tile|reversal|breach)Finding)$`),
		problems: regexp.MustCompile(`^(find|check|compare)`),
	}
)

// rules has the packages on which a verdict rests. .ci/make/checks.mk lists them in VERIFIERS.
var rules = map[string]rule{
	"client":                       {verdicts: proofVerdicts},
	"internal/admin/audit":         auditRule,
	"internal/payments/books":      auditRule,
	"internal/security/cosig":      formatRule,
	"internal/security/erasure":    formatRule,
	"internal/security/stateproof": formatRule,
	"internal/security/trust":      formatRule,
	"internal/security/verify":     formatRule,
	"merkle":                       formatRule,
	"sign":                         formatRule,
	"tlog":                         formatRule,
	"witness":                      formatRule,
}

// excuse starts the comment that says why no test can reach a rejection.
const excuse = "// Unreachable: "

var (
	sentinelName = regexp.MustCompile(`^(\w+\.)?[eE]rr[A-Z]`)
	causeName    = regexp.MustCompile(`(^err|Err|\.Err\(\))$`)
)

// A rejection is an expression that rejects a proof, a receipt or an audited entry.
type rejection struct {
	at        position
	text      string // its first line
	isExcused bool
}

// findRejections returns the rejections in the functions of a source file.
func findRejections(file string, r rule) ([]rejection, error) {
	source, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	positions := token.NewFileSet()
	syntax, err := parser.ParseFile(positions, file, source, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	lines := strings.Split(string(source), "\n")

	var found []rejection
	for _, declaration := range syntax.Decls {
		function, isFunction := declaration.(*ast.FuncDecl)
		if !isFunction {
			continue
		}
		ast.Inspect(function, func(n ast.Node) bool {
			if !r.isRejection(n, function.Name.Name) {
				return true
			}
			at := positions.Position(n.Pos())
			text := strings.TrimSpace(lines[at.Line-1])
			found = append(found, rejection{position{at.Line, at.Column}, text, endsWithExcuse(lines[:at.Line-1])})
			return false // The arguments belong to the same rejection.
		})
	}
	return found, nil
}

// isRejection reports whether n, which is in the named function, is a rejection.
func (r rule) isRejection(n ast.Node, function string) bool {
	switch n := n.(type) {
	case *ast.CompositeLit:
		return len(n.Elts) > 0 && r.verdicts.MatchString(lastName(n.Type))
	case *ast.CallExpr:
		return r.verdicts.MatchString(lastName(n.Fun)) || (r.newErrors && isNewError(n))
	case *ast.ReturnStmt:
		if len(n.Results) == 0 {
			return false
		}
		returnsSentinel := r.newErrors && isNamed(n.Results[len(n.Results)-1], sentinelName)
		returnsProblem := r.problems != nil && r.problems.MatchString(function) && isText(n.Results[0])
		return returnsSentinel || returnsProblem
	}
	return false
}

// lastName returns the name of a function or a type, without its package or receiver.
func lastName(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.Ident:
		return e.Name
	case *ast.SelectorExpr:
		return e.Sel.Name
	}
	return ""
}

func isNamed(e ast.Expr, name *regexp.Regexp) bool { return name.MatchString(types.ExprString(e)) }

// isNewError reports whether a call creates an error that has no other error as its cause.
func isNewError(call *ast.CallExpr) bool {
	function := types.ExprString(call.Fun)
	hasCause := slices.ContainsFunc(call.Args, func(argument ast.Expr) bool { return isNamed(argument, causeName) })
	return (function == "errors.New" || function == "fmt.Errorf") && !hasCause
}

// isText reports whether e is a string that is not empty, or formats one.
func isText(e ast.Expr) bool {
	switch e := e.(type) {
	case *ast.BasicLit:
		return e.Kind == token.STRING && e.Value != `""`
	case *ast.CallExpr:
		return types.ExprString(e.Fun) == "fmt.Sprintf"
	}
	return false
}

// endsWithExcuse reports whether lines end with a comment that has an excuse.
func endsWithExcuse(lines []string) bool {
	for _, line := range slices.Backward(lines) {
		line = strings.TrimSpace(line)
		if !strings.HasPrefix(line, "//") {
			return false
		}
		if strings.HasPrefix(line, excuse) {
			return true
		}
	}
	return false
}
