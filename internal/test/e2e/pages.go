package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// A ShellBlock is a fenced block of commands, preceded by <!-- test:NAME --> or
// <!-- untested: REASON -->.
type ShellBlock struct {
	At           int // line number in the page
	Test, Reason string
	Lines        []string
}

// ReadFiles returns the contents of the repository files that match patterns, keyed by path.
func ReadFiles(t *testing.T, patterns ...string) map[string]string {
	files := map[string]string{}
	for _, pattern := range patterns {
		names, err := filepath.Glob(filepath.Join(Root, pattern))
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range names {
			b, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			files[strings.TrimPrefix(name, Root+"/")] = string(b)
		}
	}
	return files
}

// ReadPages returns the Markdown files in the repository root and under docs, keyed by path.
func ReadPages(t *testing.T) map[string]string {
	pages := ReadFiles(t, "*.md", "docs/*.md", "docs/*/*.md", "docs/*/*/*.md")
	if len(pages) == 0 {
		t.Fatal("no pages found")
	}
	return pages
}

// ShellBlocks returns the shell blocks of all pages. In a block that uses "$ " prompts, lines
// without a prompt are output and are skipped.
func ShellBlocks(t *testing.T) map[string][]ShellBlock {
	fenced := regexp.MustCompile("(?m)^(?:<!-- test:(\\S+) -->\n| *<!-- untested: (.+) -->\n)? *```(?:console|sh|bash|shell)\n((?s).*?)```")
	command := regexp.MustCompile(`(?m)^.*<<'END'\n(?s:.*?)^END$|^.+$`) // A here-document belongs to its command.
	blocks := map[string][]ShellBlock{}
	for page, text := range ReadPages(t) {
		places := fenced.FindAllStringIndex(text, -1)
		for i, m := range fenced.FindAllStringSubmatch(text, -1) {
			b := ShellBlock{At: 1 + strings.Count(text[:places[i][0]], "\n"), Test: m[1], Reason: m[2]}
			for _, line := range command.FindAllString(strings.ReplaceAll(m[3], "\\\n", ""), -1) {
				line, prompt := strings.CutPrefix(strings.TrimSpace(line), "$ ")
				if line != "" && line[0] != '#' && prompt == strings.HasPrefix(strings.TrimSpace(m[3]), "$ ") {
					b.Lines = append(b.Lines, line)
				}
			}
			blocks[page] = append(blocks[page], b)
		}
	}
	if len(blocks["README.md"]) == 0 {
		t.Fatal("no commands were found in the README")
	}
	return blocks
}

// WantLoopback fails the test if text, taken from a page, contains a non-loopback address.
func WantLoopback(t *testing.T, text string) {
	t.Helper()
	for _, addr := range regexp.MustCompile(`[\w.-]+:\d+`).FindAllString(text, -1) {
		if !strings.HasPrefix(addr, "127.") {
			t.Fatalf("%s is not a loopback address:\n%s", addr, text)
		}
	}
}

// Commands returns the lines of the fenced blocks that page marks with <!-- test:NAME -->.
func Commands(t *testing.T, page, name string) (out []string) {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(Root, page))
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

// Shell runs a documented command line against the node under test.
func (s *Process) Shell(line string) (out string, err error) {
	s.T.Helper()
	line = strings.ReplaceAll(line, "http://127.0.0.1:8001", "http://"+s.Addr)
	line = strings.ReplaceAll(line, "http://localhost:8001", "http://"+s.Addr)
	cmd := exec.Command("bash", "-c", line)
	cmd.Dir = filepath.Dir(BinDir()) // where .bin is
	cmd.Env = append(CleanEnv(), "SCRIBE_ENDPOINT=http://"+s.Addr)
	b, err := cmd.CombinedOutput()
	return string(b), err
}
