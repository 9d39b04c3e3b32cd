package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

var (
	built   string   // directory of the binaries under test; set by TestMain
	sources []string // their source files and directories; set by TestMain
)

// binDir returns the directory that holds scribe-node and scribe. The first call stats their
// sources, so that go test invalidates its cached results when a source changes.
var binDir = sync.OnceValue(func() string {
	for _, name := range sources {
		_, _ = os.Stat(name)
	}
	return built
})

// sourcesFormat makes go list print the directory and files of each package in this module.
const sourcesFormat = `{{if and .Module .Module.Main}}{{$dir := .Dir}}{{.Module.GoMod}}
{{$dir}}{{range .GoFiles}}
{{$dir}}/{{.}}{{end}}{{range .EmbedFiles}}
{{$dir}}/{{.}}{{end}}{{end}}`

func TestMain(m *testing.M) {
	os.Exit(buildAndRun(m))
}

func buildAndRun(m *testing.M) int {
	dir, err := os.MkdirTemp("", "scribe-e2e-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer os.RemoveAll(dir)
	built = filepath.Join(dir, ".bin")
	if err := os.Mkdir(built, 0o755); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	args := []string{"build", "-o", built + "/"}
	if raceEnabled {
		args = append(args, "-race")
	}
	build := exec.Command("go", append(args, "./cmd/scribe-node", "./cmd/scribe")...)
	build.Dir = "../../.."
	if out, err := build.CombinedOutput(); err != nil {
		fmt.Fprintf(os.Stderr, "build the binaries: %v\n%s", err, out)
		return 1
	}
	list := exec.Command("go", "list", "-deps", "-f", sourcesFormat, "./cmd/scribe-node", "./cmd/scribe")
	list.Dir = "../../.."
	out, err := list.Output()
	if err != nil {
		fmt.Fprintf(os.Stderr, "list the sources of the binaries: %v\n", err)
		return 1
	}
	sources = strings.FieldsFunc(string(out), func(r rune) bool { return r == '\n' })
	// The commands under test must not use the developer's login or known ledgers, but the go
	// command must still find its settings.
	if config, err := os.UserConfigDir(); err == nil && os.Getenv("GOENV") == "" {
		os.Setenv("GOENV", filepath.Join(config, "go", "env"))
	}
	os.Setenv("XDG_CONFIG_HOME", filepath.Join(dir, "config"))
	return m.Run()
}
