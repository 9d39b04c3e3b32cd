package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/bench/internal/measure"
)

// A server is a process under load.
type server struct {
	addr    string
	cmd     *exec.Cmd
	exited  chan struct{}
	fail    func(error)  // ends the run
	liveMiB atomic.Int64 // live heap after the last garbage collection
	callers [callers]*caller
}

// start runs a program on a free loopback port and waits until it responds at the path ready. If it
// exits, fail is called.
func start(ctx context.Context, fail func(error), program, ready string, args ...string) (*server, error) {
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	l.Close()
	s := &server{addr: l.Addr().String(), exited: make(chan struct{}), fail: fail}
	s.cmd = exec.Command(program, append(args, "--listen", s.addr)...)
	s.cmd.Env = append(os.Environ(), "GODEBUG=gctrace=1")
	stderr, err := s.cmd.StderrPipe()
	if err != nil {
		return nil, err
	}
	if err := s.cmd.Start(); err != nil {
		return nil, err
	}
	go func() {
		defer close(s.exited)
		s.readLog(stderr)
		s.cmd.Wait()
		fail(fmt.Errorf("%s has ended: %v", program, s.cmd.ProcessState))
	}()
	if _, err := s.fetch(ctx, ready); err != nil {
		s.stop()
		return nil, err
	}
	return s, nil
}

// readLog extracts the live heap from the GC trace and forwards all other lines.
func (s *server) readLog(r io.Reader) {
	trace := regexp.MustCompile(`\d+->\d+->(\d+) MB`)
	for lines := bufio.NewScanner(r); lines.Scan(); {
		if m := trace.FindStringSubmatch(lines.Text()); m != nil {
			live, _ := strconv.ParseInt(m[1], 10, 64)
			s.liveMiB.Store(live)
		} else {
			fmt.Fprintln(os.Stderr, lines.Text())
		}
	}
}

// stop kills the process. Its data is no longer needed.
func (s *server) stop() {
	s.cmd.Process.Kill()
	<-s.exited
}

// runCallers runs all callers concurrently. The first error ends the run.
func (s *server) runCallers(do func(*caller) error) error {
	return measure.Together(callers, callers, func(i int) error {
		err := do(s.callers[i])
		if err != nil {
			s.fail(err)
		}
		return err
	})
}

func (s *server) fetch(ctx context.Context, path string) ([]byte, error) {
	c := conn{addr: s.addr}
	defer c.close()
	return c.do(ctx, request{method: "GET", target: path, status: http.StatusOK})
}

// readGauges reads the metrics that must not grow.
func (s *server) readGauges(ctx context.Context, f *figures) error {
	metrics, err := s.fetch(ctx, "/metrics/prometheus")
	if err != nil {
		return err
	}
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", s.cmd.Process.Pid))
	if err != nil {
		return err
	}
	text := string(metrics) + string(status)
	for column, name := range map[int]string{goroutines: "go_goroutines ", files: "process_open_fds ", anonymous: "RssAnon:"} {
		_, rest, _ := strings.Cut(text, "\n"+name)
		if _, err := fmt.Sscan(rest, &f[column]); err != nil {
			return fmt.Errorf("read %q of the node: %w", name, err)
		}
	}
	f[anonymous] /= 1024
	f[heap] = float64(s.liveMiB.Load())
	return nil
}
