package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

const (
	modulePath = "github.com/scribe-ledger/scribe"
	// published is the version under which the test finds this checkout. It is always the same one, so that the build
	// cache serves what has not changed.
	published = "v0.0.1"
)

// TestInstall does what a user does who has no checkout: it installs both programs from a module archive and uses them, and
// gets the client library for a program of another module.
func TestInstall(t *testing.T) {
	env := publish(t)
	bin := t.TempDir()
	command(t, bin, append(env, "GOBIN="+bin), "go", "install",
		modulePath+"/cmd/scribe-node@"+published, modulePath+"/cmd/scribe@"+published)

	s := start(t, options{programs: bin})
	scribe := func(args ...string) string {
		return command(t, bin, append(cleanEnv(), "SCRIBE_ENDPOINT="+s.url("")), filepath.Join(bin, "scribe"), args...)
	}
	scribe("put", "greeting", "hello, installed")
	if got := scribe("get", "greeting"); strings.TrimSpace(got) != "hello, installed" {
		t.Errorf("scribe get: %q", got)
	}
	scribe("verify", "greeting")

	if got := scribe("--version"); !strings.HasPrefix(got, "scribe version "+published+" ") {
		t.Errorf("scribe --version: %q", got)
	}
	got := command(t, bin, cleanEnv(), filepath.Join(bin, "scribe-node"), "--version")
	if !strings.HasPrefix(got, "scribe-node "+published+" ") {
		t.Errorf("scribe-node --version: %q", got)
	}
	info := regexp.MustCompile(`(?m)^scribe_build_info\{.*,version="` + published + `"\} 1$`)
	if !info.Match(s.get("/metrics/prometheus").want(200).body) {
		t.Errorf("the metrics have no scribe_build_info of %s", published)
	}

	other := copyDir(t, "testdata/client")
	command(t, other, env, "go", "mod", "init", "example.com/other")
	command(t, other, env, "go", "get", modulePath+"/client@"+published)
	command(t, other, env, "go", "run", ".", s.url(""))
	s.get("/v1/kv/greeting").want(200).wantBody("hello from another module")
}

// publish makes a git repository out of this checkout as it stands, which may be shallow, detached or edited, and returns
// the environment in which the go command takes the module from there. All other modules come from what is on this machine,
// or else from where they always do.
func publish(t *testing.T) []string {
	t.Helper()
	dir := t.TempDir()
	repository := filepath.Join(dir, "module.git")
	checkout, err := filepath.Abs("../../..")
	if err != nil {
		t.Fatal(err)
	}
	git := append(os.Environ(), "GIT_DIR="+repository, "GIT_WORK_TREE="+checkout, "GIT_CONFIG_GLOBAL="+os.DevNull,
		"GIT_AUTHOR_NAME=e2e", "GIT_AUTHOR_EMAIL=e2e@localhost", "GIT_COMMITTER_NAME=e2e", "GIT_COMMITTER_EMAIL=e2e@localhost")
	command(t, checkout, git, "git", "init", "--quiet")
	command(t, checkout, git, "git", "add", "--all")
	command(t, checkout, git, "git", "commit", "--quiet", "--message", published)
	command(t, checkout, git, "git", "tag", published)

	cache := strings.TrimSpace(command(t, checkout, nil, "go", "env", "GOMODCACHE"))
	proxy := strings.TrimSpace(command(t, checkout, nil, "go", "env", "GOPROXY"))
	return append(os.Environ(),
		"GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=url.file://"+repository+".insteadOf", "GIT_CONFIG_VALUE_0=https://"+modulePath,
		"GIT_ALLOW_PROTOCOL=file", // nothing else is asked for this module
		"GOPRIVATE="+modulePath, "GOSUMDB=off", "GOPROXY=file://"+cache+"/cache/download,"+proxy,
		"GOMODCACHE="+filepath.Join(dir, "mod"), "GOWORK=off",
		"GOFLAGS="+os.Getenv("GOFLAGS")+" -trimpath -modcacherw") // the build cache knows a package by its module then, not by its folder
}

// command runs a command that must succeed, and returns its output.
func command(t *testing.T, dir string, env []string, name string, args ...string) string {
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
