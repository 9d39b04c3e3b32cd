package e2e

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// WaitTimeout is how long a test waits for something that should happen immediately. An idle
// machine needs a hundredth of it.
var WaitTimeout = func() time.Duration {
	if RaceEnabled { // a flush or a snapshot is more than ten times slower
		return 2 * time.Minute
	}
	return 30 * time.Second
}()

// A Process is a running binary under test, usually scribe-node.
type Process struct {
	T    testing.TB
	Dir  string // data directory
	Addr string // of the HTTP API, once it is ready
	Cmd  *exec.Cmd
	Log  *Output
	Done chan struct{} // closed when the process has ended

	Member bool // whether it is a cluster member; see do

	Key atomic.Pointer[string] // access key for requests; nil for none
}

// Options configure a node under test.
type Options struct {
	Dir  string   // data directory; empty for a new one
	Args []string // additional flags, which override the defaults
	Env  []string // SCRIBE_ variables, as NAME=value
	Wrap []string // command prefix that runs the node
	Cwd  string   // working directory; empty for the current one

	BinDir string // directory of scribe-node; empty for the one that TestMain built

	Quiet bool // do not log the node's output on failure
}

// SmallFiles returns settings that make little data produce many log files and segments.
func SmallFiles() []string {
	return []string{"SCRIBE_STORAGE_SEAL_BYTES=256KiB", "SCRIBE_STORAGE_WAL_FILE_BYTES=1MiB"}
}

// NoCompaction is like SmallFiles but also disables compaction, for tests that name or count
// segments.
func NoCompaction() []string {
	return append(SmallFiles(), "SCRIBE_STORAGE_COMPACT_FAN_IN=0")
}

// Start launches a node and waits until it is ready.
func Start(t testing.TB, o Options) *Process {
	t.Helper()
	s := Launch(t, o)
	s.AwaitReady()
	return s
}

// Launch starts a node without waiting. The node is killed when the test ends.
func Launch(t testing.TB, o Options) *Process {
	t.Helper()
	if o.Dir == "" {
		o.Dir = filepath.Join(t.TempDir(), "data")
	}
	if o.BinDir == "" {
		o.BinDir = BinDir()
		// saves a second on each of hundreds of stops
		o.Env = append([]string{"SCRIBE_HTTP_DRAIN_TIME=0"}, o.Env...)
	}
	args := append(append([]string{}, o.Wrap...), filepath.Join(o.BinDir, "scribe-node"),
		"--data-dir", o.Dir, "--listen", "127.0.0.1:0", "--raft-listen", "127.0.0.1:0")
	args = append(args, o.Args...)
	s := &Process{T: t, Dir: o.Dir, Log: &Output{}, Done: make(chan struct{})}
	s.Cmd = exec.Command(args[0], args[1:]...)
	s.Cmd.Env, s.Cmd.Dir = append(CleanEnv(), o.Env...), o.Cwd
	s.Cmd.Stdout, s.Cmd.Stderr = s.Log, s.Log
	if err := s.Cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		_ = s.Cmd.Wait() // the result is in ProcessState
		close(s.Done)
	}()
	t.Cleanup(func() {
		s.Kill()
		for _, bad := range []string{"DATA RACE", "panic: ", "fatal error: "} {
			if line, grown := s.Log.Find(bad); grown == nil {
				t.Errorf("the node in %s wrote: %s", s.Dir, line)
			}
		}
		if t.Failed() && !o.Quiet {
			t.Logf("the node in %s wrote:\n%s", s.Dir, s.Log.Tail(8<<10))
		}
	})
	return s
}

// CleanEnv returns the environment without SCRIBE_ and OTEL_ variables.
func CleanEnv() []string {
	var out []string
	for _, v := range os.Environ() {
		if !strings.HasPrefix(v, "SCRIBE_") && !strings.HasPrefix(v, "OTEL_") {
			out = append(out, v)
		}
	}
	return out
}

func (s *Process) URL(path string) string { return "http://" + s.Addr + path }

func (s *Process) Pid() int { return s.Cmd.Process.Pid }

// AwaitReady waits for the banner that a node prints when it is ready, and reads the address from
// it.
func (s *Process) AwaitReady() {
	s.T.Helper()
	banner := s.AwaitLine("  API      http://")
	s.Addr = strings.TrimSuffix(strings.TrimPrefix(banner, "  API      http://"), "/")
}

// AwaitLine waits until the process prints a line that contains text, and returns the line.
func (s *Process) AwaitLine(text string) string {
	s.T.Helper()
	deadline := time.After(WaitTimeout)
	for {
		line, grown := s.Log.Find(text)
		if grown == nil {
			return line
		}
		select {
		case <-grown:
		case <-s.Done:
			if line, grown := s.Log.Find(text); grown == nil {
				return line
			}
			s.T.Fatalf("the process exited (%v) without writing %q:\n%s", s.Cmd.ProcessState, text, s.Log.Tail(8<<10))
		case <-deadline:
			s.T.Fatalf("the process did not write %q:\n%s", text, s.Log.Tail(8<<10))
		}
	}
}

// Kill sends SIGKILL and waits for the process to exit.
func (s *Process) Kill() {
	_ = s.Cmd.Process.Kill()
	<-s.Done
}

func (s *Process) Signal(sig syscall.Signal) {
	s.T.Helper()
	if err := s.Cmd.Process.Signal(sig); err != nil {
		s.T.Fatal(err)
	}
}

// Stop sends SIGTERM and expects exit status 0.
func (s *Process) Stop() {
	s.T.Helper()
	s.Signal(syscall.SIGTERM)
	if code := s.Wait(); code != 0 {
		s.T.Fatalf("exit status %d after SIGTERM:\n%s", code, s.Log.Tail(8<<10))
	}
}

// Wait waits for the process to exit and returns its exit status, or -1 if a signal killed it.
func (s *Process) Wait() int {
	s.T.Helper()
	select {
	case <-s.Done:
		return s.Cmd.ProcessState.ExitCode()
	case <-time.After(WaitTimeout):
		s.T.Fatalf("the process did not exit:\n%s", s.Log.Tail(8<<10))
		return -1
	}
}

// RSS returns a memory field of /proc/PID/status in bytes, such as VmRSS (current) or VmHWM (peak).
func (s *Process) RSS(field string) int64 {
	s.T.Helper()
	b, err := os.ReadFile("/proc/" + strconv.Itoa(s.Pid()) + "/status")
	if err != nil {
		s.T.Fatal(err)
	}
	for line := range strings.Lines(string(b)) {
		rest, ok := strings.CutPrefix(line, field+":")
		if !ok {
			continue
		}
		kib, err := strconv.ParseInt(strings.TrimSuffix(strings.TrimSpace(rest), " kB"), 10, 64)
		if err != nil {
			s.T.Fatal(err)
		}
		return kib << 10
	}
	s.T.Fatalf("/proc/%d/status has no %s", s.Pid(), field)
	return 0
}

// Eventually waits until check returns "".
func Eventually(t testing.TB, check func() (missing string)) {
	t.Helper()
	testkit.Eventually(t, WaitTimeout, check)
}

// Output collects the output of a process.
type Output struct {
	mu    sync.Mutex
	text  bytes.Buffer
	grown chan struct{} // closed on the next write; nil if there is no waiter
}

func (o *Output) Write(b []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.text.Write(b)
	if o.grown != nil {
		close(o.grown)
		o.grown = nil
	}
	return len(b), nil
}

// Find returns the first complete line that contains text. If there is none, it returns a channel
// that is closed when more output arrives.
func (o *Output) Find(text string) (line string, grown <-chan struct{}) {
	o.mu.Lock()
	defer o.mu.Unlock()
	all := o.text.String()
	if at := strings.Index(all, text); at >= 0 {
		from := strings.LastIndexByte(all[:at], '\n') + 1
		if end := strings.IndexByte(all[at:], '\n'); end >= 0 {
			return all[from : at+end], nil
		}
	}
	if o.grown == nil {
		o.grown = make(chan struct{})
	}
	return "", o.grown
}

func (o *Output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.String()
}

// Tail returns at most the last most bytes of the output.
func (o *Output) Tail(most int) string {
	all := o.String()
	return all[max(0, len(all)-most):]
}
