package runbook

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
)

func readFile(t *testing.T, name string) string {
	t.Helper()
	b, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func TestEveryHeadingIsOnThePage(t *testing.T) {
	page := readFile(t, "../../../docs/runbook.md")
	headings := regexp.MustCompile(`Heading = "(.*)"`).FindAllStringSubmatch(readFile(t, "runbook.go"), -1)
	if len(headings) < 7 {
		t.Fatalf("found only %d headings", len(headings))
	}
	for _, h := range headings {
		anchor := strings.TrimPrefix(Heading(h[1]).Link(), "docs/runbook.md")
		if !strings.Contains(page, "\n## "+h[1]+"\n") || !strings.Contains(page, "]("+anchor+")") {
			t.Errorf("the page lacks the heading %q, or a link to %s", h[1], anchor)
		}
	}
}

func TestEveryCodeHasASectionAndIsDocumented(t *testing.T) {
	page := readFile(t, "../../../docs/runbook.md")
	codes := regexp.MustCompile(`Code = "(.*?)"`).FindAllStringSubmatch(readFile(t, "../condition/code.go"), -1)
	if len(codes) < 20 {
		t.Fatalf("found only %d codes", len(codes))
	}
	for _, match := range codes {
		code := condition.Code(match[1])
		heading := For(code)
		if heading == Other && code != condition.Other {
			t.Errorf("%s has no runbook section", code)
		}
		row := "`" + string(code) + "`.*" + strings.TrimPrefix(heading.Link(), "docs/runbook.md")
		if !regexp.MustCompile(row).MatchString(page) {
			t.Errorf("the runbook has no table row that links %s to %q", code, heading)
		}
	}
}
