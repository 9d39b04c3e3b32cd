//go:build linux

package repo

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// sampleMakefile stands for hours of checks. A target notes that it ran, and then runs the shell
// commands in .bin/TARGET, if a test has written any.
const sampleMakefile = `Makefile: ;
%:
	@echo $@ >>.bin/ran
	@if [ -e .bin/$@ ]; then . .bin/$@; fi
`

// A sampleCheckout is a git repository with the real scripts of .ci around sampleMakefile.
type sampleCheckout struct {
	t   *testing.T
	dir string
}

func newSampleCheckout(t *testing.T) sampleCheckout {
	c := sampleCheckout{t: t, dir: t.TempDir()}
	testkit.NoError(t, os.CopyFS(filepath.Join(c.dir, ".ci"), os.DirFS(filepath.Join(root, ".ci"))))
	testkit.NoError(t, os.Mkdir(filepath.Join(c.dir, ".bin"), 0o700))
	c.write("Makefile", sampleMakefile)
	c.write(".gitignore", "/.bin/\n")
	c.want(0, "git init -q && git add . && git commit -qm first")
	return c
}

func (c sampleCheckout) write(name, text string) {
	testkit.NoError(c.t, os.WriteFile(filepath.Join(c.dir, name), []byte(text), 0o600))
}

// want runs a shell command that must exit with status, and print each of the phrases. It returns
// the output and the targets that the command made.
func (c sampleCheckout) want(status int, command string, phrases ...string) (output string, made []string) {
	c.t.Helper()
	c.write(".bin/ran", "")
	cmd := exec.Command("bash", "-c", command)
	cmd.Dir = c.dir
	cmd.Env = append(os.Environ(), "MAKEFLAGS=", "GIT_CONFIG_GLOBAL=/dev/null", "GIT_AUTHOR_NAME=test",
		"GIT_COMMITTER_NAME=test", "EMAIL=test@example.com")
	out, err := cmd.CombinedOutput()
	var exit *exec.ExitError
	if !errors.As(err, &exit) {
		testkit.NoError(c.t, err)
	}
	if got := cmd.ProcessState.ExitCode(); got != status {
		c.t.Fatalf("%s exited with %d, want %d:\n%s", command, got, status, out)
	}
	for _, phrase := range phrases {
		if !strings.Contains(string(out), phrase) {
			c.t.Fatalf("%s did not print %q:\n%s", command, phrase, out)
		}
	}
	ran, err := os.ReadFile(filepath.Join(c.dir, ".bin/ran"))
	testkit.NoError(c.t, err)
	return string(out), strings.Fields(string(ran))
}

func TestReleaseCheckContinuesOnTheSameCommit(t *testing.T) {
	c := newSampleCheckout(t)
	c.write(".bin/test-chart", "a-missing-tool")
	_, all := c.want(1, ".ci/release-check", "FAILED  Helm chart", "cannot be released")
	for _, target := range []string{"lint", "upgrade", "alerts", "years"} {
		if !slices.Contains(all, target) {
			t.Errorf("the release check has not made %s", target)
		}
	}

	c.want(1, ".ci/release-check --continue", "FAILED  Helm chart")
	c.write(".bin/test-chart", "")
	_, made := c.want(0, ".ci/release-check --continue", "ok      Helm chart (has failed before", "has passed every stage")
	if want := []string{"release-tools", "test-chart"}; !slices.Equal(made, want) {
		t.Errorf("the continued check made %v, want %v", made, want)
	}

	for _, command := range []string{".ci/release-check", "git commit -q --allow-empty -m second && .ci/release-check --continue"} {
		if _, made := c.want(0, command); len(made) != len(all) {
			t.Errorf("%s made %v, want all of %v", command, made, all)
		}
	}
}

func TestReleaseCheckJudgesOnlyACommit(t *testing.T) {
	c := newSampleCheckout(t)
	c.want(2, "touch new.go && .ci/release-check", "differs from its commit")

	c.write(".bin/upgrade", "echo >>.gitignore")
	c.want(2, "rm new.go && .ci/release-check", `has changed during the stage "upgrade"`)

	c.write(".bin/upgrade", "")
	_, made := c.want(0, "git checkout -q . && .ci/release-check --continue")
	if made[1] != "upgrade" {
		t.Errorf("the check continued with %v, want upgrade first", made[1:])
	}
}

func TestMissingToolIsAnError(t *testing.T) {
	c := newSampleCheckout(t)
	c.want(1, `PATH=/nowhere "$BASH" .ci/install-tool helm .bin`, "helm is missing")

	c.write(".bin/release-tools", "false")
	if _, made := c.want(2, ".ci/release-check", "FAILED  tools"); len(made) != 1 {
		t.Errorf("the release check made %v without its tools", made)
	}
}

// newNightlyCheckout has twenty fuzz targets and twenty mutations.
func newNightlyCheckout(t *testing.T) sampleCheckout {
	c := newSampleCheckout(t)
	c.write(".bin/list-fuzz-targets", "seq -f wal:Fuzz%g 20")
	c.write(".bin/mutants", `if [ "$MUTANTS" = -names ]; then seq -f mutation-%g 20; fi`)
	return c
}

// runNightly runs the search for an hour on a clock that only the jobs advance: a simulation by five
// minutes, and any other job by four. It returns the commands of the jobs.
func (c sampleCheckout) runNightly(status, night int) (jobs []string) {
	c.t.Helper()
	// Once it has been unset, SECONDS is an ordinary variable. The script runs each job with bash -c.
	const clock = `unset SECONDS; SECONDS=0
		bash() { case $2 in *FROM=*) SECONDS=$((SECONDS + 300)) ;; *) SECONDS=$((SECONDS + 240)) ;; esac; command bash "$@"; }`
	c.write(".bin/clock", clock)
	out, _ := c.want(status, fmt.Sprintf("bash -c '. .bin/clock; . $0' .ci/nightly 60 %d", night))
	for _, started := range regexp.MustCompile(`(?m)^=== (make .*): bash -c`).FindAllStringSubmatch(out, -1) {
		jobs = append(jobs, started[1])
	}
	return jobs
}

func TestNightlySharesItsTimeDespiteFailures(t *testing.T) {
	c := newNightlyCheckout(t)
	c.write(".bin/fuzz", "false")
	jobs := strings.Join(c.runNightly(1, 20_000), "\n")
	for search, want := range map[string]int{"FROM=": 4, "make fuzz": 5, "make mutants": 5} {
		if got := strings.Count(jobs, search); got != want {
			t.Errorf("%d jobs with %q, want %d, which take 20 minutes:\n%s", got, search, want, jobs)
		}
	}
}

func TestNightlyRotates(t *testing.T) {
	c := newNightlyCheckout(t)
	// A night has time for a quarter of each list, so twice four nights must cover them.
	var jobs []string
	for night := range 8 {
		jobs = append(jobs, c.runNightly(0, 20_000+night)...)
	}
	all := strings.Join(jobs, "\n")
	distinct := func(pattern string) int {
		matches := regexp.MustCompile(pattern).FindAllString(all, -1)
		slices.Sort(matches)
		return len(slices.Compact(matches))
	}
	for pattern, want := range map[string]int{`Fuzz\d+`: 20, `mutation-\d+`: 20, `make (sim-\w+|metamorphic)`: 8, `FROM=\d+`: 8 * 4} {
		if got := distinct(pattern); got != want {
			t.Errorf("the nights had %d different matches of %s, want %d", got, pattern, want)
		}
	}
}
