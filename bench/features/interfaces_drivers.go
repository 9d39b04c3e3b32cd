package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"time"
)

// A clientInterface is a column of the table.
type clientInterface struct {
	name     string
	builds   []string // the checkouts to measure; this one comes first
	maxCalls int      // per window
	offers   func(workload) bool
	open     func(ctx context.Context, checkout string, n session) (caller, error)
}

func selectInterfaces() ([]clientInterface, error) {
	names, err := regexp.Compile(*interfaceNames)
	if err != nil {
		return nil, err
	}
	builds := []string{"."}
	if *interfaceBefore != "" {
		builds = append(builds, *interfaceBefore)
	}

	all := func(workload) bool { return true }
	ofGateway := func(w workload) bool { return !w.isStart && !w.hasState }
	ways := []clientInterface{
		{"Go", builds[:1], math.MaxInt, all, withDriver(goDriver)}, // The driver is this program.
		{"Python", builds, math.MaxInt, all, withDriver(pythonDriver("blocking"))},
		{"asyncio", builds, math.MaxInt, all, withDriver(pythonDriver("asyncio"))},
		{"TypeScript", builds, math.MaxInt, all, withDriver(nodeDriver)},
		{"Gateway", builds, math.MaxInt, ofGateway, openGateway},
		{"scribe", builds, 5, all, openCommandLine},
	}
	return slices.DeleteFunc(ways, func(way clientInterface) bool { return !names.MatchString(way.name) }), nil
}

// A driverCommand returns the command of a driver, which reads one job per line. It prints a line when it
// has checked the results of a job, and exits after any failure.
type driverCommand func(ctx context.Context, checkout string, n session) (*exec.Cmd, error)

func goDriver(ctx context.Context, _ string, _ session) (*exec.Cmd, error) {
	self, err := os.Executable()
	return exec.CommandContext(ctx, self, interfaceFlags.Name(), "-drive"), err
}

func pythonDriver(mode string) driverCommand {
	return func(ctx context.Context, checkout string, _ session) (*exec.Cmd, error) {
		cmd := exec.CommandContext(ctx, *interfacePython, "bench/features/interfaces.py", mode)
		cmd.Env = append(os.Environ(), "PYTHONPATH="+filepath.Join(checkout, "sdk/python/src"),
			"PYTHONDONTWRITEBYTECODE=") // An application does not compile its libraries at each start.
		return cmd, nil
	}
}

// nodeDriver installs the script and the checkout's package in a folder, as an application has them.
func nodeDriver(ctx context.Context, checkout string, n session) (*exec.Cmd, error) {
	script, modules := filepath.Join(n.dir, "interfaces.mjs"), filepath.Join(n.dir, "node_modules")
	cmd := exec.CommandContext(ctx, "node", script)
	if _, err := os.Stat(script); err == nil {
		return cmd, nil
	}

	text, err := os.ReadFile("sdk/typescript/bench/interfaces.mjs")
	if err != nil {
		return nil, err
	}
	sdk, err := filepath.Abs(filepath.Join(checkout, "sdk/typescript"))
	if err != nil {
		return nil, err
	}
	if err := os.MkdirAll(modules, 0o700); err != nil {
		return nil, err
	}
	return cmd, errors.Join(os.Symlink(sdk, filepath.Join(modules, "scribe-ledger")), os.WriteFile(script, text, 0o600))
}

func withDriver(command driverCommand) func(context.Context, string, session) (caller, error) {
	return func(ctx context.Context, checkout string, n session) (caller, error) {
		start := func() (*driver, error) {
			cmd, err := command(ctx, checkout, n)
			if err != nil {
				return nil, err
			}
			return startDriver(cmd, n)
		}
		if n.isStart {
			return restartedDriver(start), nil
		}
		return start()
	}
}

// A driver is a running driver.
type driver struct {
	cmd     *exec.Cmd
	jobs    io.WriteCloser
	results *bufio.Reader
}

func startDriver(cmd *exec.Cmd, n session) (*driver, error) {
	cmd.Env = append(cmd.Environ(), "BENCH_URL="+n.url, "BENCH_VERIFIERS="+n.verifier,
		"BENCH_ACCESS_KEY="+n.account.secret, "BENCH_STATE_FILE="+n.stateFile)
	cmd.Stderr = os.Stderr

	jobs, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	results, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	return &driver{cmd, jobs, bufio.NewReader(results)}, cmd.Start()
}

func (d *driver) run(_ context.Context, j job) (time.Duration, error) {
	return cpuTimeOf(d.cmd.Process.Pid, func() error {
		if err := json.NewEncoder(d.jobs).Encode(j); err != nil {
			return err
		}
		if _, err := d.results.ReadString('\n'); err != nil {
			return fmt.Errorf("%s has failed: %w", d.cmd, err)
		}
		return nil
	})
}

func (d *driver) close() error {
	_ = d.jobs.Close() // Wait reports a driver that has failed.
	return d.cmd.Wait()
}

// A restartedDriver starts a driver for each call, and counts the time of the whole process.
type restartedDriver func() (*driver, error)

func (start restartedDriver) run(ctx context.Context, j job) (total time.Duration, _ error) {
	for _, key := range j.Keys {
		d, err := start()
		if err != nil {
			return 0, err
		}

		_, err = d.run(ctx, job{Call: j.Call, Keys: []string{key}, Size: j.Size})
		if err := errors.Join(err, d.close()); err != nil {
			return 0, err
		}
		total += processTime(d.cmd)
	}
	return total, nil
}

func (restartedDriver) close() error { return nil }

// processTime returns the CPU time of a command that has exited.
func processTime(cmd *exec.Cmd) time.Duration {
	return cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
}
