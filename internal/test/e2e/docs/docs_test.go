package docs

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

const (
	quickstartPage   = "docs/getting-started/quickstart.md"
	firstClusterPage = "docs/getting-started/first-cluster.md"
)

// TestQuickstart runs the commands of the quickstart and checks that the README shows the same
// ones.
func TestQuickstart(t *testing.T) {
	s := e2e.Start(t, e2e.Options{})
	curl := e2e.Commands(t, quickstartPage, "curl")
	if len(curl) < 5 {
		t.Fatalf("the quickstart has %d curl lines", len(curl))
	}
	for _, line := range curl {
		// With --fail-with-body, an HTTP error status makes curl fail.
		out, err := s.Shell("curl() { command curl --silent --show-error --fail-with-body \"$@\"; }\n" + line)
		if err != nil || out == "" {
			t.Errorf("%s: %v\n%s", line, err, out)
		}
		t.Logf("%s\n%s", line, out)
	}
	if out, err := s.Shell(curl[1]); err != nil || !strings.Contains(out, "hello again") {
		t.Errorf("%s: %v\n%s", curl[1], err, out)
	}
	lines := e2e.Commands(t, quickstartPage, "scribe")
	if readme := e2e.Commands(t, "README.md", "scribe"); !slices.Equal(readme, lines) {
		t.Errorf("the README has the commands %q, but the quickstart has %q", readme, lines)
	}
	if len(lines) < 4 {
		t.Fatalf("the quickstart has %d scribe lines", len(lines))
	}
	for _, line := range lines {
		out, err := s.Shell(line)
		if err != nil || out == "" {
			t.Errorf("%s: %v\n%s", line, err, out)
		}
		t.Logf("%s\n%s", line, out)
	}
	if out, err := s.Shell(".bin/scribe get greeting"); err != nil || out != "hello, scribe" && out != "hello, scribe\n" {
		t.Errorf("scribe get: %v, %q", err, out)
	}
	if out, err := s.Shell(lines[3]); err != nil || !strings.Contains(out, `"value":"hello, scribe"`) {
		t.Errorf("%s shows no value: %v\n%s", lines[3], err, out)
	}
	if out, err := s.Shell(".bin/scribe verify nothing"); err == nil {
		t.Errorf("scribe verify succeeded for a missing key: %s", out)
	}
	if out, err := s.Shell(".bin/scribe del greeting && .bin/scribe range && ! .bin/scribe get greeting"); err != nil {
		t.Errorf("scribe del, range, get: %v\n%s", err, out)
	}
}

func TestReadmeShowsAPutAGetAndAProof(t *testing.T) {
	s := e2e.Start(t, e2e.Options{})
	lines := e2e.Commands(t, "README.md", "curl")
	wanted := []string{`"seq":0`, "hello, ledger", `"checkpoint"`}
	if len(lines) != len(wanted) {
		t.Fatalf("the README has the curl lines %q", lines)
	}
	for i, line := range lines {
		if out, err := s.Shell(line); err != nil || !strings.Contains(out, wanted[i]) {
			t.Errorf("%s: %v\n%s\nwant %s", line, err, out, wanted[i])
		}
	}
}

// TestOtherPages runs the test:curl and test:scribe blocks of each remaining page on a new node.
func TestOtherPages(t *testing.T) {
	for page := range e2e.ReadPages(t) {
		if page == quickstartPage {
			continue
		}
		lines := append(e2e.Commands(t, page, "curl"), e2e.Commands(t, page, "scribe")...)
		if len(lines) == 0 {
			continue
		}
		s := e2e.Start(t, e2e.Options{})
		for _, line := range lines {
			if out, err := s.Shell(line); err != nil {
				t.Errorf("%s: %s: %v\n%s", page, line, err, out)
			}
		}
	}
}

// TestLinks checks that every relative link in the documentation points to an existing file and,
// if it has a fragment, to an existing heading.
func TestLinks(t *testing.T) {
	pages := e2e.ReadPages(t)
	link := regexp.MustCompile(`\]\(([^)#\s]*)(?:#([^)]*))?\)`)
	code := regexp.MustCompile("(?s)```.*?```")
	for page, text := range pages {
		for _, m := range link.FindAllStringSubmatch(code.ReplaceAllString(text, ""), -1) {
			if strings.Contains(m[1], "://") {
				continue
			}
			target := page
			if m[1] != "" {
				target = filepath.Join(filepath.Dir(page), m[1])
			}
			if _, err := os.Stat(filepath.Join(e2e.Root, target)); err != nil {
				t.Errorf("%s links to %s, which does not exist", page, m[1])
			} else if m[2] != "" && !hasAnchor(pages[target], m[2]) {
				t.Errorf("%s links to %s#%s, but that heading does not exist", page, m[1], m[2])
			}
		}
	}
}

// hasAnchor reports whether a Markdown page has a heading with the given GitHub-style anchor.
func hasAnchor(page, anchor string) bool {
	punctuation := regexp.MustCompile(`[^\pL\pN _-]`)
	for _, m := range regexp.MustCompile(`(?m)^#+ (.+)$`).FindAllStringSubmatch(page, -1) {
		if strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-") == anchor {
			return true
		}
	}
	return false
}

// TestExampleConfiguration checks that a node accepts the example file and that the configuration
// reference documents every key in it.
func TestExampleConfiguration(t *testing.T) {
	example, err := filepath.Abs(e2e.Root + "/docs/reference/scribe.example.toml")
	if err != nil {
		t.Fatal(err)
	}
	code, stdout, stderr := e2e.Run(t, nil, "scribe-node", "--config", example, "--check-config")
	if code != 0 || stderr != "" {
		t.Fatalf("exit status %d: %s%s", code, stdout, stderr)
	}
	e2e.Start(t, e2e.Options{Args: []string{"--config", example}}).Put("k", "v")
	page, err := os.ReadFile(e2e.Root + "/docs/reference/configuration.md")
	if err != nil {
		t.Fatal(err)
	}
	b, err := os.ReadFile(example)
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range regexp.MustCompile(`(?m)^([a-z0-9_]+) = `).FindAllStringSubmatch(string(b), -1) {
		if !strings.Contains(string(page), "| `"+m[1]+"` |") {
			t.Errorf("docs/reference/configuration.md has no row for %s", m[1])
		}
	}
}

// TestHelp checks that scribe-node --help lists every flag in the configuration reference and that
// the basic scribe commands have help text.
func TestHelp(t *testing.T) {
	_, help, _ := e2e.Run(t, nil, "scribe-node", "--help")
	page, err := os.ReadFile(e2e.Root + "/docs/reference/configuration.md")
	if err != nil {
		t.Fatal(err)
	}
	flags := regexp.MustCompile("--[a-z][a-z-]+").FindAllString(string(page), -1)
	flags = append(flags, "--config", "--node-id", "--data-dir", "--listen", "--raft-listen", "--initial-cluster", "--bootstrap",
		"--join", "--log-level", "--version", "--help", "--check-config", "SCRIBE_DATA_DIR", "SCRIBE_LISTEN_ADDR")
	for _, flag := range flags {
		if !strings.Contains(help, flag) {
			t.Errorf("scribe-node --help does not mention %s", flag)
		}
	}
	code, out, _ := e2e.Run(t, nil, "scribe", "--help")
	if code != 0 || !strings.Contains(out, "--endpoint") || !strings.Contains(out, "SCRIBE_ENDPOINT") {
		t.Errorf("scribe --help: exit status %d\n%s", code, out)
	}
	for _, command := range []string{"put", "get", "del", "history", "range", "verify"} {
		if !strings.Contains(out, "\n  "+command+" ") {
			t.Errorf("scribe --help does not mention %s", command)
		}
		code, text, _ := e2e.Run(t, nil, "scribe", command, "--help")
		if code != 0 || !strings.Contains(text, "Usage:") || !strings.Contains(text, "--json") {
			t.Errorf("scribe %s --help: exit status %d\n%s", command, code, text)
		}
	}
	if code, _, stderr := e2e.Run(t, nil, "scribe", "putt", "k", "v"); code != 2 || !strings.Contains(stderr, "put") {
		t.Errorf("an unknown command: exit status %d, %s", code, stderr)
	}
	if code, _, stderr := e2e.Run(t, nil, "scribe", "get", "k", "--endpoint", "http://"+e2e.FreePorts(t, 1)[0]); code != 1 || strings.Count(stderr, "\n") != 1 {
		t.Errorf("unreachable endpoint: exit status %d, %s", code, stderr)
	}
}
