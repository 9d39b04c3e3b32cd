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
)

// waitTimeout is how long a test waits for something that should happen immediately. An idle
// machine needs a hundredth of it.
var waitTimeout = func() time.Duration {
	if raceEnabled { // a flush or a snapshot is more than ten times slower
		return 2 * time.Minute
	}
	return 30 * time.Second
}()

// A process is a running binary under test, usually scribe-node.
type process struct {
	t    testing.TB
	dir  string // data directory
	addr string // of the HTTP API, once it is ready
	cmd  *exec.Cmd
	log  *output
	done chan struct{} // closed when the process has ended

	member bool // whether it is a cluster member; see do

	key atomic.Pointer[string] // access key for requests; nil for none
}

// options configure a node under test.
type options struct {
	dir  string   // data directory; empty for a new one
	args []string // additional flags, which override the defaults
	env  []string // SCRIBE_ variables, as NAME=value
	wrap []string // command prefix that runs the node
	cwd  string   // working directory; empty for the current one

	binDir string // directory of scribe-node; empty for the one that TestMain built

	quiet bool // do not log the node's output on failure
}

// smallFiles returns settings that make little data produce many log files and segments.
func smallFiles() []string {
	return []string{"SCRIBE_STORAGE_SEAL_BYTES=256KiB", "SCRIBE_STORAGE_WAL_FILE_BYTES=1MiB"}
}

// noCompaction is like smallFiles but also disables compaction, for tests that name or count
// segments.
func noCompaction() []string {
	return append(smallFiles(), "SCRIBE_STORAGE_COMPACT_FAN_IN=0")
}

// start launches a node and waits until it is ready.
func start(t testing.TB, o options) *process {
	t.Helper()
	s := launch(t, o)
	s.awaitReady()
	return s
}

// launch starts a node without waiting. The node is killed when the test ends.
func launch(t testing.TB, o options) *process {
	t.Helper()
	if o.dir == "" {
		o.dir = filepath.Join(t.TempDir(), "data")
	}
	if o.binDir == "" {
		o.binDir = binDir()
		// saves a second on each of hundreds of stops
		o.env = append([]string{"SCRIBE_HTTP_DRAIN_TIME=0"}, o.env...)
	}
	args := append(append([]string{}, o.wrap...), filepath.Join(o.binDir, "scribe-node"),
		"--data-dir", o.dir, "--listen", "127.0.0.1:0", "--raft-listen", "127.0.0.1:0")
	args = append(args, o.args...)
	s := &process{t: t, dir: o.dir, log: &output{}, done: make(chan struct{})}
	s.cmd = exec.Command(args[0], args[1:]...)
	s.cmd.Env, s.cmd.Dir = append(cleanEnv(), o.env...), o.cwd
	s.cmd.Stdout, s.cmd.Stderr = s.log, s.log
	if err := s.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		_ = s.cmd.Wait() // the result is in ProcessState
		close(s.done)
	}()
	t.Cleanup(func() {
		s.kill()
		for _, bad := range []string{"DATA RACE", "panic: ", "fatal error: "} {
			if line, grown := s.log.find(bad); grown == nil {
				t.Errorf("the node in %s wrote: %s", s.dir, line)
			}
		}
		if t.Failed() && !o.quiet {
			t.Logf("the node in %s wrote:\n%s", s.dir, s.log.tail(8<<10))
		}
	})
	return s
}

// cleanEnv returns the environment without SCRIBE_ variables.
func cleanEnv() []string {
	var out []string
	for _, v := range os.Environ() {
		if !strings.HasPrefix(v, "SCRIBE_") {
			out = append(out, v)
		}
	}
	return out
}

func (s *process) url(path string) string { return "http://" + s.addr + path }

func (s *process) pid() int { return s.cmd.Process.Pid }

// awaitReady waits for the banner that a node prints when it is ready, and reads the address from
// it.
func (s *process) awaitReady() {
	s.t.Helper()
	banner := s.awaitLine("  API      http://")
	s.addr = strings.TrimSuffix(strings.TrimPrefix(banner, "  API      http://"), "/")
}

// awaitLine waits until the process prints a line that contains text, and returns the line.
func (s *process) awaitLine(text string) string {
	s.t.Helper()
	deadline := time.After(waitTimeout)
	for {
		line, grown := s.log.find(text)
		if grown == nil {
			return line
		}
		select {
		case <-grown:
		case <-s.done:
			if line, grown := s.log.find(text); grown == nil {
				return line
			}
			s.t.Fatalf("the process exited (%v) without writing %q:\n%s", s.cmd.ProcessState, text, s.log.tail(8<<10))
		case <-deadline:
			s.t.Fatalf("the process did not write %q:\n%s", text, s.log.tail(8<<10))
		}
	}
}

// kill sends SIGKILL and waits for the process to exit.
func (s *process) kill() {
	_ = s.cmd.Process.Kill()
	<-s.done
}

func (s *process) signal(sig syscall.Signal) {
	s.t.Helper()
	if err := s.cmd.Process.Signal(sig); err != nil {
		s.t.Fatal(err)
	}
}

// stop sends SIGTERM and expects exit status 0.
func (s *process) stop() {
	s.t.Helper()
	s.signal(syscall.SIGTERM)
	if code := s.wait(); code != 0 {
		s.t.Fatalf("exit status %d after SIGTERM:\n%s", code, s.log.tail(8<<10))
	}
}

// wait waits for the process to exit and returns its exit status, or -1 if a signal killed it.
func (s *process) wait() int {
	s.t.Helper()
	select {
	case <-s.done:
		return s.cmd.ProcessState.ExitCode()
	case <-time.After(waitTimeout):
		s.t.Fatalf("the process did not exit:\n%s", s.log.tail(8<<10))
		return -1
	}
}

// rss returns a memory field of /proc/PID/status in bytes, such as VmRSS (current) or VmHWM (peak).
func (s *process) rss(field string) int64 {
	s.t.Helper()
	b, err := os.ReadFile("/proc/" + strconv.Itoa(s.pid()) + "/status")
	if err != nil {
		s.t.Fatal(err)
	}
	for line := range strings.Lines(string(b)) {
		rest, ok := strings.CutPrefix(line, field+":")
		if !ok {
			continue
		}
		kib, err := strconv.ParseInt(strings.TrimSuffix(strings.TrimSpace(rest), " kB"), 10, 64)
		if err != nil {
			s.t.Fatal(err)
		}
		return kib << 10
	}
	s.t.Fatalf("/proc/%d/status has no %s", s.pid(), field)
	return 0
}

// eventually waits until check returns "".
func eventually(t testing.TB, check func() (missing string)) {
	t.Helper()
	eventuallyIn(t, waitTimeout, check)
}

// eventuallyIn is like eventually with a custom timeout.
func eventuallyIn(t testing.TB, timeout time.Duration, check func() (missing string)) {
	t.Helper()
	ticker := time.NewTicker(5 * time.Millisecond)
	defer ticker.Stop()
	deadline := time.After(timeout)
	for {
		missing := check()
		if missing == "" {
			return
		}
		select {
		case <-ticker.C:
		case <-deadline:
			t.Fatalf("timed out after %v: %s", timeout, missing)
		}
	}
}

// output collects the output of a process.
type output struct {
	mu    sync.Mutex
	text  bytes.Buffer
	grown chan struct{} // closed on the next write; nil if there is no waiter
}

func (o *output) Write(b []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.text.Write(b)
	if o.grown != nil {
		close(o.grown)
		o.grown = nil
	}
	return len(b), nil
}

// find returns the first complete line that contains text. If there is none, it returns a channel
// that is closed when more output arrives.
func (o *output) find(text string) (line string, grown <-chan struct{}) {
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

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.String()
}

// tail returns at most the last most bytes of the output.
func (o *output) tail(most int) string {
	all := o.String()
	return all[max(0, len(all)-most):]
}
