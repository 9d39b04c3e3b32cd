package repo

import (
	"go/build/constraint"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	tierScripts = []string{".ci/run", ".ci/release-check", ".ci/nightly"}

	// Every target outside these sections of the Makefile is a check.
	sectionsWithoutChecks = []string{"", "Build and run", "Packages and demos", "Tiers of checks", "Benchmarks and reports"}

	// manualRow matches a row of the table of manual checks, which must give a reason.
	manualRow = regexp.MustCompile("(?m)^\\| `(make [^`]+)` \\|[^|]+\\| \\w[^|]+\\|$")
)

// listedTargets returns the targets that a tier runs or that the manual lists as manual checks.
func listedTargets(t *testing.T, rules makeRules) map[string]bool {
	var named []string
	for _, script := range tierScripts {
		named = append(named, rules.calledIn(readText(t, script))...)
	}
	_, section, _ := strings.Cut(readText(t, "docs/internals/testing.md"), "\n### Manual checks\n")
	section, _, _ = strings.Cut(section, "\n#")
	for _, row := range manualRow.FindAllStringSubmatch(section, -1) {
		targets := rules.calledIn(row[1])
		if len(targets) == 0 {
			t.Errorf("the manual check %q is not in the Makefile", row[1])
		}
		named = append(named, targets...)
	}
	return rules.reach(named)
}

func TestEveryCheckHasATier(t *testing.T) {
	t.Chdir(root)
	rules := parseMakefile(readMakefiles(t))
	listed := listedTargets(t, rules)
	for _, target := range slices.Sorted(maps.Keys(rules)) {
		rule := rules[target]
		// A target without a recipe only groups others, and each of those is examined by itself.
		isCheck := len(rule.recipe) > 0 && !slices.Contains(sectionsWithoutChecks, rule.section)
		if isCheck && !listed[target] {
			t.Errorf("make %s is in no list; call it from one of %v, or list it under "+
				"\"Manual checks\" in docs/internals/testing.md", target, tierScripts)
		}
	}
}

// TestEveryTestIsSelected covers the tests that `make test` and `make test-slow` do not find by
// themselves. A recipe must name their package, set their build tags and match their names.
func TestEveryTestIsSelected(t *testing.T) {
	t.Chdir(root)
	rules := parseMakefile(readMakefiles(t))
	var runs []goTestRun
	listed := listedTargets(t, rules)
	// These manual checks repeat every suite, and would hide one that no tier runs.
	delete(listed, "e2e")
	delete(listed, "race")
	for target := range listed {
		for _, line := range rules[target].recipe {
			if run, ok := parseGoTest(line); ok {
				runs = append(runs, run)
			}
		}
	}
	tests := findOptionalTests(t)
	if len(tests) == 0 {
		t.Fatal("no end-to-end test was found")
	}
	for _, test := range tests {
		isSelected := slices.ContainsFunc(runs, func(run goTestRun) bool { return run.selects(test) })
		if !isSelected {
			t.Errorf("no check runs %s in %s", test.name, test.dir)
		}
	}
}

// An optionalTest is an end-to-end test, a test in another module, or one that needs a build tag.
type optionalTest struct {
	dir        string
	name       string
	constraint constraint.Expr // nil if the file has none
}

// isBuiltWith reports whether the test is compiled on Linux, given the tags.
func (o optionalTest) isBuiltWith(tags ...string) bool {
	tags = append([]string{"linux", "unix"}, tags...)
	return o.constraint == nil || o.constraint.Eval(func(tag string) bool { return slices.Contains(tags, tag) })
}

var (
	buildLine    = regexp.MustCompile(`(?m)^//go:build .*`)
	testFunction = regexp.MustCompile(`(?m)^func (Test\w+)\(\w+ \*testing\.T\)`)
)

func findOptionalTests(t *testing.T) (tests []optionalTest) {
	// The Makefile computes the list of the quick packages, which includes these.
	alwaysRun := []string{"internal/test/e2e", "internal/test/e2e/smoke", "internal/test/e2e/forward", "internal/test/e2e/gateway"}
	optionalRoots := []string{"internal/test/e2e"}
	err := filepath.WalkDir(".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return err
		}
		name = filepath.ToSlash(name)
		if entry.IsDir() {
			isForeign := strings.HasPrefix(entry.Name(), ".") || entry.Name() == "testdata" || entry.Name() == "node_modules"
			if isForeign {
				return fs.SkipDir
			}
			if _, err := os.Stat(name + "/go.mod"); err == nil {
				optionalRoots = append(optionalRoots, name)
			}
			return nil
		}
		if !strings.HasSuffix(name, "_test.go") {
			return nil
		}
		for _, test := range parseTests(t, name) {
			isInOptionalPackage := isUnder(test.dir, optionalRoots) && !slices.Contains(alwaysRun, test.dir)
			needsTag := !test.isBuiltWith() && !test.isBuiltWith("race")
			if isInOptionalPackage || needsTag {
				tests = append(tests, test)
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return tests
}

func parseTests(t *testing.T, file string) (tests []optionalTest) {
	text := readText(t, file)
	test := optionalTest{dir: path.Dir(file)}
	if line := buildLine.FindString(text); line != "" {
		var err error
		test.constraint, err = constraint.Parse(line)
		if err != nil {
			t.Fatalf("%s: %v", file, err)
		}
	}
	for _, function := range testFunction.FindAllStringSubmatch(text, -1) {
		test.name = function[1]
		tests = append(tests, test)
	}
	return tests
}

// A goTestRun is a call of `go test` in a recipe.
type goTestRun struct {
	packages []string // relative to the root; a package that ends in /... includes those below it
	tags     []string
	names    *regexp.Regexp
}

var (
	goTestCall = regexp.MustCompile(`\bgo test (.*)`)
	addPrefix  = regexp.MustCompile(`\$\(addprefix ([^,]+),([^)]*)\)`)
)

func parseGoTest(line string) (run goTestRun, ok bool) {
	call := goTestCall.FindStringSubmatch(line)
	// A list that make computes has only tests that are not optional.
	if call == nil || strings.Contains(line, "$(subst ") {
		return run, false
	}
	arguments := addPrefix.ReplaceAllStringFunc(call[1], func(function string) string {
		parts := addPrefix.FindStringSubmatch(function)
		return parts[1] + strings.Join(strings.Fields(parts[2]), " "+parts[1])
	})
	words := strings.Fields(arguments)
	valueOf := func(flag string) string {
		if i := slices.Index(words, flag); i >= 0 {
			return strings.Trim(words[i+1], "'")
		}
		return ""
	}
	for _, word := range words {
		if word == "." || strings.HasPrefix(word, "./") {
			run.packages = append(run.packages, path.Join(valueOf("-C"), word))
		}
	}
	if len(run.packages) == 0 {
		run.packages = []string{valueOf("-C")}
	}
	run.tags = strings.Split(valueOf("-tags"), ",")
	topLevel, _, _ := strings.Cut(valueOf("-run"), "/")
	run.names = regexp.MustCompile(topLevel)
	return run, true
}

func (r goTestRun) selects(test optionalTest) bool {
	hasPackage := slices.ContainsFunc(r.packages, func(pkg string) bool {
		parent, isTree := strings.CutSuffix(pkg, "/...")
		return test.dir == pkg || (isTree && isUnder(test.dir, []string{parent}))
	})
	return hasPackage && test.isBuiltWith(r.tags...) && r.names.MatchString(test.name)
}

func TestWorkflowsOnlyCallTheTiers(t *testing.T) {
	t.Chdir(root)
	workflows, err := filepath.Glob(".github/workflows/*")
	if err != nil {
		t.Fatal(err)
	}
	var called []string
	for _, workflow := range workflows {
		for _, step := range regexp.MustCompile(`\brun: (make \S+|\S+)`).FindAllStringSubmatch(readText(t, workflow), -1) {
			called = append(called, step[1])
		}
	}
	slices.Sort(called)

	// The workflow that publishes the site checks nothing that .ci/run does not.
	want := append(slices.Sorted(slices.Values(tierScripts)), "make site")
	if !slices.Equal(called, want) {
		t.Errorf("the workflows call %q, want each of %q once", called, want)
	}
}
