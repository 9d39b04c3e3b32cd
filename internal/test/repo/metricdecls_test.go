package repo

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// This file finds the declarations of metrics in the source, in the forms that package metricset
// documents. No process could list them all: many exist only under some condition, and they belong
// to several programs.

// A metric is one declaration.
type metric struct {
	name, kind, help string
	labels           []string
}

var metricName = regexp.MustCompile(`^scribe_\w+$`)

// metricMention matches a literal that is a metric's name or the start of one.
var metricMention = regexp.MustCompile(`"scribe_\w+"|Namespace: +"scribe"`)

var commentLine = regexp.MustCompile(`(?m)^\s*//.*`)

// declaredMetrics returns the metrics of all production packages by name.
func declaredMetrics(t *testing.T) map[string]metric {
	t.Helper()
	metrics := make(map[string]metric)
	mentions := make(map[string]string) // the file that has each literal
	for _, f := range sourceFiles(t) {
		if f.isTest {
			continue
		}
		source := readText(t, f.name)
		for _, literal := range metricMention.FindAllString(commentLine.ReplaceAllString(source, ""), -1) {
			mentions[literal] = f.name
		}
		for _, m := range findMetrics(t, f.name, source) {
			if _, ok := metrics[m.name]; ok {
				t.Errorf("%s declares %s a second time", f.name, m.name)
			}
			metrics[m.name] = m
		}
	}

	// Without this check, a declaration in an unknown form would silently be missing from the page.
	for literal, file := range mentions {
		if _, ok := metrics[strings.Trim(literal, `"`)]; !ok {
			t.Errorf("%s has %s, which is not a declared metric; see the forms in package metricset", file, literal)
		}
	}
	return metrics
}

// findMetrics returns the metrics that one source file declares.
func findMetrics(t *testing.T, name, source string) (found []metric) {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), name, source, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}

	ast.Inspect(file, func(n ast.Node) bool {
		var m metric
		switch n := n.(type) {
		case *ast.CallExpr:
			m = readCall(n)
		case *ast.CompositeLit:
			m = readOptions(n)
		}
		// Code that reads a metric also has its name, but no sentence after it.
		isDeclaration := metricName.MatchString(m.name) && strings.HasSuffix(m.help, ".")
		if !isDeclaration {
			return true
		}

		switch {
		case isHistogramCall(n):
			m.kind = "histogram"
		case strings.HasSuffix(m.name, "_total"):
			m.kind = "counter"
		default:
			m.kind = "gauge"
		}
		found = append(found, m)
		return false // The options inside a call are not a second declaration.
	})
	return found
}

// readCall reads f(options, labels...) or f(name, help, labels...).
func readCall(call *ast.CallExpr) (m metric) {
	if len(call.Args) == 0 {
		return m
	}
	rest := call.Args[1:]
	options, hasOptions := call.Args[0].(*ast.CompositeLit)
	switch {
	case hasOptions:
		m = readOptions(options)
	case len(rest) > 0:
		m = metric{name: readString(call.Args[0]), help: readString(rest[0])}
		rest = rest[1:]
	}
	for _, arg := range rest {
		m.labels = append(m.labels, readLabels(arg)...)
	}
	return m
}

// readOptions reads a literal such as prometheus.GaugeOpts.
func readOptions(options *ast.CompositeLit) (m metric) {
	for _, element := range options.Elts {
		field, ok := element.(*ast.KeyValueExpr)
		if !ok {
			continue
		}
		switch types.ExprString(field.Key) {
		case "Name":
			m.name = readString(field.Value)
		case "Help":
			m.help = readString(field.Value)
		case "ConstLabels":
			m.labels = readLabels(field.Value)
		}
	}
	return m
}

// readLabels returns the label names in a string, a slice literal or the keys of a map literal.
func readLabels(e ast.Expr) (labels []string) {
	switch e := e.(type) {
	case *ast.BasicLit:
		labels = append(labels, readString(e))
	case *ast.KeyValueExpr:
		labels = readLabels(e.Key)
	case *ast.CompositeLit:
		for _, element := range e.Elts {
			labels = append(labels, readLabels(element)...)
		}
	}
	return labels
}

// readString returns the value of a string literal or a sum of them, and otherwise "".
func readString(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.BasicLit:
		text, _ := strconv.Unquote(e.Value) // A number gives "".
		return text
	case *ast.BinaryExpr:
		left, right := readString(e.X), readString(e.Y)
		if left != "" && right != "" {
			return left + right
		}
	}
	return ""
}

func isHistogramCall(n ast.Node) bool {
	call, ok := n.(*ast.CallExpr)
	return ok && strings.Contains(types.ExprString(call.Fun), "Histogram")
}

func TestMetricDeclarationsAreFound(t *testing.T) {
	const source = `package p
var (
	_ = set.Counter("scribe_a_total", "Two " + "parts.")
	_ = desc("scribe_b", "B.", "peer", "class")
	_ = NewHistogramVec(HistogramOpts{Name: "scribe_c", Help: "C."}, []string{"route"})
	_ = GaugeOpts{Name: "scribe_d", Help: "D.", ConstLabels: Labels{"port": "http"}}
	_ = readGauge("scribe_b", "node")
	_ = desc("scribe_e_" + kind, "Not spelled out.")
)`
	want := []metric{
		{"scribe_a_total", "counter", "Two parts.", nil},
		{"scribe_b", "gauge", "B.", []string{"peer", "class"}},
		{"scribe_c", "histogram", "C.", []string{"route"}},
		{"scribe_d", "gauge", "D.", []string{"port"}},
	}
	if got := findMetrics(t, "sample.go", source); !reflect.DeepEqual(got, want) {
		t.Errorf("found %v, want %v", got, want)
	}
}
