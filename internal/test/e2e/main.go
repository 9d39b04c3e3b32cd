package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// Root is the root of the repository, as seen from a suite's folder.
const Root = "../../../.."

// ModulePath is the path of the main module.
const ModulePath = "github.com/scribe-ledger/scribe"

var (
	built   string   // directory of the binaries under test; set by Main
	sources []string // their source files and directories; set by Main
)

// BinDir returns the directory that holds scribe-node and scribe. The first call stats their
// sources, so that go test invalidates its cached results when a source changes.
var BinDir = sync.OnceValue(func() string {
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

// Main builds the binaries under test, runs a suite and exits. Every suite's TestMain calls it.
func Main(m *testing.M) {
	dir, err := os.MkdirTemp("", "scribe-e2e-")
	if err == nil {
		err = prepare(dir)
	}
	status := 1
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
	} else {
		status = m.Run()
	}
	os.RemoveAll(dir)
	os.Exit(status)
}

// prepare makes the binaries available in dir/.bin, and sets the environment that they inherit.
func prepare(dir string) error {
	shared, err := buildBinaries()
	if err != nil {
		return err
	}
	built = filepath.Join(dir, ".bin")
	if err := os.Symlink(shared, built); err != nil {
		return err
	}
	out, err := exec.Command("go", "list", "-C", Root, "-deps", "-f", sourcesFormat, "./cmd/scribe-node", "./cmd/scribe").Output()
	if err != nil {
		return fmt.Errorf("list the sources of the binaries: %w", err)
	}
	sources = strings.FieldsFunc(string(out), func(r rune) bool { return r == '\n' })
	// The commands under test must not use the developer's login or known ledgers, but the go
	// command must still find its settings.
	if config, err := os.UserConfigDir(); err == nil && os.Getenv("GOENV") == "" {
		os.Setenv("GOENV", filepath.Join(config, "go", "env"))
	}
	testkit.DisableMetadataService()
	os.Setenv("XDG_CONFIG_HOME", filepath.Join(dir, "config"))
	return nil
}

// buildBinaries returns a folder with the current binaries. All suites share it, and the go command
// does not link a binary again that is up to date.
func buildBinaries() (dir string, err error) {
	name, race := "e2e", "-race=false"
	if RaceEnabled {
		name, race = "e2e-race", "-race"
	}
	if dir, err = filepath.Abs(filepath.Join(Root, ".bin", name)); err != nil {
		return "", err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", err
	}
	lock, err := os.Open(dir)
	if err != nil {
		return "", err
	}
	defer lock.Close()
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return "", fmt.Errorf("lock %s: %w", dir, err)
	}
	build := exec.Command("go", "build", "-C", Root, race, "-o", dir+"/", "./cmd/scribe-node", "./cmd/scribe")
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build the binaries: %w\n%s", err, out)
	}
	return dir, nil
}
