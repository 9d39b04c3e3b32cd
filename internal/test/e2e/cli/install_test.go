package cli

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/base/release"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// published is the version under which the test publishes this checkout. It is constant so that the
// build cache stays effective.
const published = "v" + release.Number

// TestInstall acts as a user without a checkout: it installs and runs both binaries from a module
// archive, and imports the client library from another module.
func TestInstall(t *testing.T) {
	env := publishModule(t)
	bin := t.TempDir()
	mustExec(t, bin, append(env, "GOBIN="+bin), "go", "install",
		e2e.ModulePath+"/cmd/scribe-node@"+published, e2e.ModulePath+"/cmd/scribe@"+published)

	s := e2e.Start(t, e2e.Options{BinDir: bin})
	scribe := func(args ...string) string {
		return mustExec(t, bin, append(e2e.CleanEnv(), "SCRIBE_ENDPOINT="+s.URL("")), filepath.Join(bin, "scribe"), args...)
	}
	scribe("put", "greeting", "hello, installed")
	if got := scribe("get", "greeting"); strings.TrimSpace(got) != "hello, installed" {
		t.Errorf("scribe get: %q", got)
	}
	scribe("verify", "greeting")

	if got := scribe("--version"); !strings.HasPrefix(got, "scribe version "+published+" ") {
		t.Errorf("scribe --version: %q", got)
	}
	got := mustExec(t, bin, e2e.CleanEnv(), filepath.Join(bin, "scribe-node"), "--version")
	if !strings.HasPrefix(got, "scribe-node "+published+" ") {
		t.Errorf("scribe-node --version: %q", got)
	}
	info := regexp.MustCompile(`(?m)^scribe_build_info\{.*,version="` + published + `"\} 1$`)
	if !info.Match(s.Get("/metrics/prometheus").WantStatus(200).Body) {
		t.Errorf("the metrics have no scribe_build_info of %s", published)
	}

	other := e2e.CopyDir(t, "testdata/client")
	mustExec(t, other, env, "go", "mod", "init", "example.com/other")
	mustExec(t, other, env, "go", "get", e2e.ModulePath+"/client@"+published)
	mustExec(t, other, env, "go", "run", ".", s.URL(""))
	s.Get("/v1/kv/greeting").WantStatus(200).WantBody("hello from another module")
}

func TestEveryProgramReportsTheRelease(t *testing.T) {
	dir := t.TempDir()
	mustExec(t, e2e.Root, nil, "go", "build", "-o", dir, "./cmd/...")
	programs, err := os.ReadDir(dir)
	if err != nil || len(programs) == 0 {
		t.Fatalf("built %d programs: %v", len(programs), err)
	}

	for _, program := range programs {
		got := mustExec(t, dir, e2e.CleanEnv(), filepath.Join(dir, program.Name()), "--version")
		if !strings.HasPrefix(got, program.Name()+" ") || !strings.Contains(got, " v"+release.Number) {
			t.Errorf("%s --version: %q, want release %s", program.Name(), got, release.Number)
		}
	}
}

// publishModule commits the working tree, which may be shallow, detached or modified, to a new git
// repository. It returns an environment in which the go command fetches the module from there.
// Other modules come from the local cache or the usual proxy.
func publishModule(t *testing.T) []string {
	t.Helper()
	dir := t.TempDir()
	repository := filepath.Join(dir, "module.git")
	checkout, err := filepath.Abs(e2e.Root)
	if err != nil {
		t.Fatal(err)
	}
	git := append(os.Environ(), "GIT_DIR="+repository, "GIT_WORK_TREE="+checkout, "GIT_CONFIG_GLOBAL="+os.DevNull,
		"GIT_AUTHOR_NAME=e2e", "GIT_AUTHOR_EMAIL=e2e@localhost", "GIT_COMMITTER_NAME=e2e", "GIT_COMMITTER_EMAIL=e2e@localhost")
	mustExec(t, checkout, git, "git", "init", "--quiet")
	mustExec(t, checkout, git, "git", "add", "--all")
	mustExec(t, checkout, git, "git", "commit", "--quiet", "--message", published)
	mustExec(t, checkout, git, "git", "tag", published)

	cache := strings.TrimSpace(mustExec(t, checkout, nil, "go", "env", "GOMODCACHE"))
	proxy := strings.TrimSpace(mustExec(t, checkout, nil, "go", "env", "GOPROXY"))
	return append(os.Environ(),
		"GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=url.file://"+repository+".insteadOf", "GIT_CONFIG_VALUE_0=https://"+e2e.ModulePath,
		"GIT_ALLOW_PROTOCOL=file", // never fetch this module from the network
		"GOPRIVATE="+e2e.ModulePath, "GOSUMDB=off", "GOPROXY=file://"+cache+"/cache/download,"+proxy,
		"GOMODCACHE="+filepath.Join(dir, "mod"), "GOWORK=off",
		// makes build cache keys independent of the directory
		"GOFLAGS="+os.Getenv("GOFLAGS")+" -trimpath -modcacherw")
}

// mustExec runs a command that must succeed and returns its output.
func mustExec(t *testing.T, dir string, env []string, name string, args ...string) string {
	t.Helper()
	cmd := exec.Command(name, args...)
	cmd.Dir, cmd.Env = dir, env
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s %s: %v\n%s%s", filepath.Base(name), strings.Join(args, " "), err, out, stderr.String())
	}
	return string(out)
}
