package docs

import (
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// toolMistakes returns the arguments of a make or go command line that do not exist in the
// repository.
func toolMistakes(t *testing.T, line string) (wrong []string) {
	line, _, _ = strings.Cut(line, " #")
	// The quoted value of a variable is one word, although it may have spaces.
	line = regexp.MustCompile(`( [A-Z_]+=)'[^']*'`).ReplaceAllString(line, "$1")
	words := strings.Fields(strings.NewReplacer(e2e.ModulePath+"/", "./", "@latest", "", "'", "").Replace(line))
	for len(words) > 1 && strings.Contains(words[0], "=") {
		words = words[1:]
	}
	switch words[0] {
	case "go":
		return goMistakes(t, words)
	case "make":
		makefile := strings.Join(slices.Collect(maps.Values(e2e.ReadFiles(t, "Makefile", ".ci/make/*.mk"))), "\n")
		for _, word := range words[1:] {
			variable, _, set := strings.Cut(word, "=")
			if !strings.Contains(makefile, "\n"+word+":") && !(set && strings.Contains(makefile, "$("+variable+")")) {
				wrong = append(wrong, word)
			}
		}
	}
	return wrong
}

// goMistakes returns the packages, flags, tests and benchmarks in words that do not exist.
func goMistakes(t *testing.T, words []string) (wrong []string) {
	// These are the flags of go itself and of package rapid.
	source := `"C" "run" "bench" "benchtime" "benchmem" "count" "cpu" "timeout" "args" "v" "race" "tags" "fuzz" "fuzztime" "rapid.checks"`
	dir := ""
	for i, word := range words[1:] {
		if words[i] == "-C" {
			dir = word
		} else if word == "." && words[i] != "-bench" || strings.HasPrefix(word, "./") {
			files := e2e.ReadFiles(t, filepath.Join(dir, word, "*.go"))
			if len(files) == 0 {
				wrong = append(wrong, word)
			}
			if strings.HasPrefix(word, "./internal/test/e2e/") {
				maps.Copy(files, e2e.ReadFiles(t, "internal/test/e2e/flags.go"))
			}
			for _, text := range files {
				source += text
			}
		}
	}
	for i, word := range words[1:] {
		flag, _, _ := strings.Cut(strings.TrimLeft(word, "-"), "=")
		kind := map[string]string{"-run": "Test", "-bench": "Benchmark", "-fuzz": "Fuzz"}[words[i]]
		if word[0] == '-' && !strings.Contains(source, `"`+flag+`"`) || kind != "" && word != "xxx" && word != "^$" && !selects(source, kind, word) {
			wrong = append(wrong, word)
		}
	}
	return wrong
}

// selects reports whether each alternative of a go test pattern matches a function in source, and
// whether source contains the pattern's subtest names.
func selects(source, kind, pattern string) bool {
	top, below, _ := strings.Cut(pattern, "/")
	functions := regexp.MustCompile(`\nfunc (`+kind+`\w+)`).FindAllStringSubmatch(source, -1)
	alternatives := []string{top}
	if !strings.Contains(top, "(") {
		alternatives = strings.Split(top, "|")
	}
	for _, alternative := range alternatives {
		wanted := regexp.MustCompile(alternative)
		if !slices.ContainsFunc(functions, func(m []string) bool { return wanted.MatchString(m[1]) }) {
			return false
		}
	}
	return !slices.ContainsFunc(regexp.MustCompile(`[a-zA-Z]+`).FindAllString(below, -1), func(name string) bool {
		return !strings.Contains(source, `"`+name)
	})
}

func TestToolMistakes(t *testing.T) {
	for line, want := range map[string]string{
		"make sim SEEDS=1 simm SEED=1":                            "simm SEED=1",
		"make large LARGE='-run X' nope":                          "nope",
		"GOGC=off go run ./internal/test/sim/run -seed 1 -sead 1": "-sead",
		"go test ./tlog ./tlogs -run Nope -bench .":               "./tlogs Nope",
		"go test ./tlog -bench 'TreeInclusion|Nope'":              "TreeInclusion|Nope",
		"go test -C bench/cold -bench 'Cold/(scan|nope)' .":       "Cold/(scan|nope)",
	} {
		if got := strings.Join(toolMistakes(t, line), " "); got != want {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
}
