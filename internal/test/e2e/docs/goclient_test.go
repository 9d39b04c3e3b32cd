package docs

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestGoClientGuide compiles all Go blocks of the client guides as one program and runs it against
// a node. The first block is a complete main package, and the others are functions.
func TestGoClientGuide(t *testing.T) {
	const page = "docs/guides/go-client.md"
	s := e2e.Start(t, e2e.Options{})
	var source strings.Builder
	pages := e2e.ReadPages(t)
	text := pages[page] + pages["docs/guides/transactions.md"] + pages["docs/guides/modeling.md"]
	for _, m := range regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(text, -1) {
		source.WriteString(m[1])
	}
	program := strings.NewReplacer(
		"import (\n", "import (\n\"encoding/json\"\n\"errors\"\n\"math/big\"\n\"strconv\"\n", // used only by the later blocks
		"http://127.0.0.1:8001", s.URL(""),
	).Replace(source.String())
	file := filepath.Join(t.TempDir(), "main.go")
	if err := os.WriteFile(file, []byte(program), 0o600); err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command("go", "run", file).CombinedOutput()
	if err != nil || !strings.Contains(string(out), "entry 0: one book") {
		t.Errorf("%s: %v\n%s", page, err, out)
	}
}
