package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const (
	quickstartPage   = "docs/getting-started/quickstart.md"
	firstClusterPage = "docs/getting-started/first-cluster.md"
)

// commands returns the lines of the fenced blocks that page marks with <!-- test:NAME -->.
func commands(t *testing.T, page, name string) (out []string) {
	t.Helper()
	b, err := os.ReadFile(filepath.Join("../../..", page))
	if err != nil {
		t.Fatal(err)
	}
	for _, part := range strings.Split(string(b), "<!-- test:"+name+" -->\n")[1:] {
		_, block, ok := strings.Cut(part, "\n") // the fence and its language
		block, _, closed := strings.Cut(block, "\n```")
		if !ok || !closed || !strings.HasPrefix(part, "```") {
			t.Fatalf("%s: no fenced block after the marker test:%s", page, name)
		}
		for line := range strings.Lines(block) {
			if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "#") {
				out = append(out, line)
			}
		}
	}
	return out
}

// shell runs a documented command line against the node under test.
func (s *process) shell(line string) (out string, err error) {
	s.t.Helper()
	line = strings.ReplaceAll(line, "http://127.0.0.1:8001", "http://"+s.addr)
	line = strings.ReplaceAll(line, "http://localhost:8001", "http://"+s.addr)
	cmd := exec.Command("bash", "-c", line)
	cmd.Dir = filepath.Dir(binDir()) // where .bin is
	cmd.Env = append(cleanEnv(), "SCRIBE_ENDPOINT=http://"+s.addr)
	b, err := cmd.CombinedOutput()
	return string(b), err
}

// TestQuickstart runs the commands of the quickstart and checks that the README shows the same
// ones.
func TestQuickstart(t *testing.T) {
	s := start(t, options{})
	curl := commands(t, quickstartPage, "curl")
	if len(curl) < 5 {
		t.Fatalf("the quickstart has %d curl lines", len(curl))
	}
	for _, line := range curl {
		// With --fail-with-body, an HTTP error status makes curl fail.
		out, err := s.shell("curl() { command curl --silent --show-error --fail-with-body \"$@\"; }\n" + line)
		if err != nil || out == "" {
			t.Errorf("%s: %v\n%s", line, err, out)
		}
		t.Logf("%s\n%s", line, out)
	}
	if out, err := s.shell(curl[1]); err != nil || !strings.Contains(out, "hello again") {
		t.Errorf("%s: %v\n%s", curl[1], err, out)
	}
	lines := commands(t, quickstartPage, "scribe")
	if readme := commands(t, "README.md", "scribe"); !slices.Equal(readme, lines) {
		t.Errorf("the README has the commands %q, but the quickstart has %q", readme, lines)
	}
	if len(lines) < 4 {
		t.Fatalf("the quickstart has %d scribe lines", len(lines))
	}
	for _, line := range lines {
		out, err := s.shell(line)
		if err != nil || out == "" {
			t.Errorf("%s: %v\n%s", line, err, out)
		}
		t.Logf("%s\n%s", line, out)
	}
	if out, err := s.shell(".bin/scribe get greeting"); err != nil || out != "hello, scribe" && out != "hello, scribe\n" {
		t.Errorf("scribe get: %v, %q", err, out)
	}
	if out, err := s.shell(".bin/scribe verify nothing"); err == nil {
		t.Errorf("scribe verify succeeded for a missing key: %s", out)
	}
	if out, err := s.shell(".bin/scribe del greeting && .bin/scribe range && ! .bin/scribe get greeting"); err != nil {
		t.Errorf("scribe del, range, get: %v\n%s", err, out)
	}
}

// TestOtherPages runs the test:curl and test:scribe blocks of each remaining page on a new node.
func TestOtherPages(t *testing.T) {
	for page := range readPages(t) {
		if page == "README.md" || page == quickstartPage {
			continue
		}
		lines := append(commands(t, page, "curl"), commands(t, page, "scribe")...)
		if len(lines) == 0 {
			continue
		}
		s := start(t, options{})
		for _, line := range lines {
			if out, err := s.shell(line); err != nil {
				t.Errorf("%s: %s: %v\n%s", page, line, err, out)
			}
		}
	}
}

// TestLinks checks that every relative link in the documentation points to an existing file and,
// if it has a fragment, to an existing heading.
func TestLinks(t *testing.T) {
	pages := readPages(t)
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
			if _, err := os.Stat(filepath.Join("../../..", target)); err != nil {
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
	example, err := filepath.Abs("../../../docs/reference/scribe.example.toml")
	if err != nil {
		t.Fatal(err)
	}
	code, stdout, stderr := run(t, nil, "scribe-node", "--config", example, "--check-config")
	if code != 0 || stderr != "" {
		t.Fatalf("exit status %d: %s%s", code, stdout, stderr)
	}
	start(t, options{args: []string{"--config", example}}).put("k", "v")
	page, err := os.ReadFile("../../../docs/reference/configuration.md")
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
	_, help, _ := run(t, nil, "scribe-node", "--help")
	page, err := os.ReadFile("../../../docs/reference/configuration.md")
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
	code, out, _ := run(t, nil, "scribe", "--help")
	if code != 0 || !strings.Contains(out, "--endpoint") || !strings.Contains(out, "SCRIBE_ENDPOINT") {
		t.Errorf("scribe --help: exit status %d\n%s", code, out)
	}
	for _, command := range []string{"put", "get", "del", "history", "range", "verify"} {
		if !strings.Contains(out, "\n  "+command+" ") {
			t.Errorf("scribe --help does not mention %s", command)
		}
		code, text, _ := run(t, nil, "scribe", command, "--help")
		if code != 0 || !strings.Contains(text, "Usage:") || !strings.Contains(text, "--json") {
			t.Errorf("scribe %s --help: exit status %d\n%s", command, code, text)
		}
	}
	if code, _, stderr := run(t, nil, "scribe", "putt", "k", "v"); code != 2 || !strings.Contains(stderr, "put") {
		t.Errorf("an unknown command: exit status %d, %s", code, stderr)
	}
	if code, _, stderr := run(t, nil, "scribe", "get", "k", "--endpoint", "http://"+freePorts(t, 1)[0]); code != 1 || strings.Count(stderr, "\n") != 1 {
		t.Errorf("unreachable endpoint: exit status %d, %s", code, stderr)
	}
}
