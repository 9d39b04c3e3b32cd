package repo

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// A makeRule is a rule of the Makefile. Its plain variables are expanded.
type makeRule struct {
	section       string // the heading under which `make help-all` lists the target
	help          string
	prerequisites []string
	recipe        []string
}

// makeRules maps each phony target to its rule.
type makeRules map[string]*makeRule

var (
	makeAssignment = regexp.MustCompile(`(?m)^(\w+) +[:?]?= *(.*)$`)
	makeReference  = regexp.MustCompile(`\$\((\w+)\)`)
	makeHeader     = regexp.MustCompile(`^([a-z0-9-]+):([^#]*)(?:## (.*))?`)
	// makeCall matches a call of make in a script or a recipe, but not in a comment.
	makeCall = regexp.MustCompile(`(?m)^[^#\n]*\bmake ([^#\n)]*)`)
)

// readMakefiles returns the text of the Makefile, followed by the files that it includes.
func readMakefiles(t *testing.T) string {
	text := readText(t, "Makefile")
	included := regexp.MustCompile(`(?m)^include \$\(addprefix (\S+),(.*)\)$`).FindStringSubmatch(text)
	for name := range strings.FieldsSeq(included[2]) {
		text += "\n" + readText(t, included[1]+name)
	}
	return text
}

// parseMakefile understands the subset of make's syntax that the Makefile's phony rules use.
func parseMakefile(text string) makeRules {
	text = expandVariables(strings.ReplaceAll(text, "\\\n", " "))
	rules := makeRules{}
	section := ""
	var rule *makeRule
	for line := range strings.SplitSeq(text, "\n") {
		header := makeHeader.FindStringSubmatch(line)
		switch {
		case strings.HasPrefix(line, "## "):
			section = strings.TrimPrefix(line, "## ")
		case header != nil:
			rule = &makeRule{section: section, prerequisites: strings.Fields(header[2]), help: header[3]}
			rules[header[1]] = rule
		case strings.HasPrefix(line, "\t") && rule != nil:
			rule.recipe = append(rule.recipe, strings.ReplaceAll(line, "$$", "$"))
		default:
			rule = nil
		}
	}
	return rules
}

// expandVariables substitutes variables, of which an unassigned one is empty. It leaves functions as
// they are.
func expandVariables(text string) string {
	values := map[string]string{"MAKE": "make"}
	expand := func(reference string) string { return values[strings.Trim(reference, "$()")] }
	for _, assignment := range makeAssignment.FindAllStringSubmatch(text, -1) {
		values[assignment[1]] = makeReference.ReplaceAllStringFunc(assignment[2], expand)
	}
	return makeReference.ReplaceAllStringFunc(text, expand)
}

// calledIn returns the targets that the calls of make in text name.
func (r makeRules) calledIn(text string) (targets []string) {
	for _, call := range makeCall.FindAllStringSubmatch(text, -1) {
		words := strings.Fields(strings.ReplaceAll(call[1], `"`, " "))
		if slices.Contains(words, "-C") {
			continue // the targets are those of another Makefile
		}
		for _, word := range words {
			if r[word] != nil {
				targets = append(targets, word)
			}
		}
	}
	return targets
}

// reach returns the given targets and those that they run, directly or indirectly.
func (r makeRules) reach(targets []string) map[string]bool {
	reached := map[string]bool{}
	for len(targets) > 0 {
		target := targets[0]
		targets = targets[1:]
		rule := r[target]
		if rule == nil || reached[target] {
			continue
		}
		reached[target] = true
		targets = slices.Concat(targets, rule.prerequisites, r.calledIn(strings.Join(rule.recipe, "\n")))
	}
	return reached
}

func TestHelpListsTargets(t *testing.T) {
	t.Chdir(root)
	text := readMakefiles(t)
	rules := parseMakefile(text)
	for target, rule := range rules {
		if rule.help == "" {
			t.Errorf("make help-all omits %s; add a comment that begins with ##", target)
		}
	}
	common := strings.Fields(regexp.MustCompile(`(?m)^COMMON_TARGETS := (.*)`).FindStringSubmatch(text)[1])
	if len(common) > 12 {
		t.Errorf("make lists %d targets, but a contributor should meet at most a dozen", len(common))
	}
	for _, target := range common {
		if rules[target] == nil {
			t.Errorf("COMMON_TARGETS has the unknown target %s", target)
		}
	}
}
