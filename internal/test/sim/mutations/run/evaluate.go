package main

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/sim/mutations"
)

// A verdict is the result of testing a mutant.
type verdict struct {
	mutation *mutations.Mutation
	seeds    int      // number of seeds run
	seed     int      // first seed that killed it; 0 for none
	message  string   // failure message of that seed
	tests    []string // failed tests
	err      error    // set if the mutant could not be evaluated
}

func (v *verdict) survived() bool { return v.err == nil && v.seed == 0 && len(v.tests) == 0 }

func (v *verdict) String() string {
	name := v.mutation.Name
	switch {
	case v.err != nil:
		return fmt.Sprintf("%s cannot be evaluated: %v", name, v.err)
	case v.survived():
		return fmt.Sprintf("%s SURVIVES %d seeds and the tests of %s", name, v.seeds, strings.Join(v.mutation.Tests, ", "))
	case v.seed == 0:
		return fmt.Sprintf("%s: %d seeds passed; failed tests: %s", name, v.seeds, strings.Join(v.tests, ", "))
	}
	return fmt.Sprintf("%s: seed %d: %s; failed tests: %s", name, v.seed, v.message, strings.Join(v.tests, ", "))
}

// errTimeout indicates that a seed or a test run did not finish in time.
var errTimeout = errors.New("timed out")

// evaluateMutant injects a mutation and runs the tests and the simulator on it.
func (r *runner) evaluateMutant(m *mutations.Mutation) verdict {
	v := verdict{mutation: m}
	overlay, err := r.writeOverlay(m)
	for _, pkg := range m.Tests {
		if err == nil && r.tests && !(r.first && len(v.tests) > 0) {
			err = r.runTests(&v, pkg, overlay)
		}
	}
	if err == nil && m.SkipSim == "" && r.seeds > 0 && !(r.first && len(v.tests) > 0) {
		err = r.simulate(&v, overlay)
	}
	v.err = err
	return v
}

// writeOverlay writes the mutated files and an overlay that substitutes them for the originals.
func (r *runner) writeOverlay(m *mutations.Mutation) (overlay string, err error) {
	files, err := m.Files(func(file string) (string, error) {
		b, err := os.ReadFile(r.path(file))
		return string(b), err
	})
	if err != nil {
		return "", err
	}
	dir := filepath.Join(r.dir, m.Name)
	if err := os.Mkdir(dir, 0o700); err != nil {
		return "", err
	}
	replace := make(map[string]string)
	for file, source := range files {
		copied := filepath.Join(dir, strconv.Itoa(len(replace))+"-"+filepath.Base(file))
		if err := os.WriteFile(copied, []byte(source), 0o600); err != nil {
			return "", err
		}
		replace[r.path(file)] = copied
	}
	b, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return "", err
	}
	overlay = filepath.Join(dir, "overlay.json")
	return overlay, os.WriteFile(overlay, b, 0o600)
}

// simulate runs the simulator on seeds from 1 up, each in its own process, until one kills the
// mutant.
func (r *runner) simulate(v *verdict, overlay string) error {
	binary := filepath.Join(filepath.Dir(overlay), "sim")
	if out, err := r.command(context.Background(), "go", "build", "-overlay", overlay, "-ldflags=-w", "-o", binary, "./internal/test/sim/run").
		CombinedOutput(); err != nil {
		return fmt.Errorf("build failed: %w\n%s", err, out)
	}
	defer os.Remove(binary)
	for seed := 1; seed <= r.seeds; seed++ {
		v.seeds = seed
		says, err := r.runSeed(binary, seed)
		if errors.Is(err, errTimeout) && v.mutation.Hangs {
			v.seed, v.message = seed, errTimeout.Error()
			return nil
		}
		if err != nil {
			return fmt.Errorf("seed %d: %w", seed, err)
		}
		if says != "" {
			v.seed, v.message = seed, says
			return nil
		}
	}
	return nil
}

// runSeed returns the simulator's failure message for a seed, or "" if the seed passed.
func (r *runner) runSeed(binary string, seed int) (message string, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), r.seedTimeout)
	defer cancel()
	out, err := r.command(ctx, binary, "-seed", strconv.Itoa(seed)).CombinedOutput()
	var failed *exec.ExitError
	switch {
	case err == nil:
		return "", nil
	case ctx.Err() != nil:
		return "", errTimeout
	case !errors.As(err, &failed):
		return "", err
	}
	lines := bufio.NewScanner(bytes.NewReader(out))
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		line := lines.Text()
		if _, violation, ok := strings.Cut(line, ": violation: "); ok {
			return violation, nil
		}
		if strings.HasPrefix(line, "panic: ") {
			return line, nil
		}
	}
	return "", fmt.Errorf("the simulator failed without reporting a violation:\n%s", out)
}

// Only the single-node storage tests of package sim run as tests. Its cluster simulations run by
// seed.
const (
	storageTests   = "./internal/test/sim"
	storagePattern = "^Test(CrashPoints|Faults|FullDisk|FlippedBits|TornTail|Metamorphic)$"
)

// steppedPackages run without -short, which would skip all of their tests that step a cluster.
var steppedPackages = []string{"./internal/cluster/node", "./tier"}

// maxReport limits the output reported for a run that cannot be evaluated.
const maxReport = 4 << 10

// usesRapid reports whether the tests of a package accept rapid's flags.
func (r *runner) usesRapid(ctx context.Context, pkg string) (bool, error) {
	out, err := r.command(ctx, "go", "list", "-f", "{{.TestImports}}{{.XTestImports}}", pkg).Output()
	return bytes.Contains(out, []byte("pgregory.net/rapid")), err
}

// runTests runs the tests of a package and records those that fail.
func (r *runner) runTests(v *verdict, pkg, overlay string) error {
	ctx, cancel := context.WithTimeout(context.Background(), r.testTimeout+time.Minute)
	defer cancel()
	args := []string{"test", "-overlay", overlay, "-ldflags=-w", "-json", "-vet=off", "-count=1", "-timeout",
		r.testTimeout.String()}
	if !slices.Contains(steppedPackages, pkg) {
		args = append(args, "-short")
	}
	if r.first {
		args = append(args, "-failfast")
	}
	if pkg == storageTests {
		args = append(args, "-run", storagePattern)
	}
	args = append(args, pkg)
	if uses, err := r.usesRapid(ctx, pkg); err != nil {
		return err
	} else if uses { // use fixed cases, and write no failure files into the tree
		args = append(args, "-rapid.seed=1", "-rapid.nofailfile")
	}
	out, err := r.command(ctx, "go", args...).CombinedOutput()
	var failed *exec.ExitError
	if err == nil {
		return nil
	}
	if !errors.As(err, &failed) {
		return err
	}
	before := len(v.tests)
	lines := bufio.NewScanner(bytes.NewReader(out))
	lines.Buffer(nil, 16<<20)
	panicked := ""
	for lines.Scan() {
		var e struct{ Action, Test, Output string }
		if json.Unmarshal(lines.Bytes(), &e) != nil {
			continue // compiler output
		}
		test, _, sub := strings.Cut(e.Test, "/")
		switch {
		case e.Action == "build-fail":
			return fmt.Errorf("%s does not build:\n%s", pkg, out)
		case strings.HasPrefix(e.Output, "panic: test timed out") && !v.mutation.Hangs:
			return fmt.Errorf("%s: %w", pkg, errTimeout)
		case strings.HasPrefix(e.Output, "panic: "):
			// A panic outside a test's own goroutine, or in a synctest bubble, marks no test as failed.
			panicked = cmp.Or(test, pkg) + " panics"
		case strings.HasPrefix(e.Output, "fatal error: ") || strings.HasPrefix(e.Output, "unexpected fault address"):
			panicked = cmp.Or(test, pkg) + " (the process exits)"
		case e.Action == "fail" && test != "" && !sub && !slices.Contains(v.tests, test):
			v.tests = append(v.tests, test)
		}
	}
	if len(v.tests) == before && panicked != "" {
		v.tests = append(v.tests, panicked)
	}
	if len(v.tests) == before {
		return fmt.Errorf("%s failed without a failing test:\n%s", pkg, out[max(0, len(out)-maxReport):])
	}
	return nil
}

// command returns a command that runs in the module root and is killed when ctx ends.
func (r *runner) command(ctx context.Context, name string, args ...string) *exec.Cmd {
	c := exec.CommandContext(ctx, name, args...)
	c.Dir = r.root
	c.WaitDelay = time.Second
	return c
}
