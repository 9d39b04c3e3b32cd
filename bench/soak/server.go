package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/bench/internal/localnode"
	"github.com/scribe-ledger/scribe/bench/internal/measure"
)

// A server is a process under load.
type server struct {
	localnode.Process
	fail    func(error)  // ends the run
	liveMiB atomic.Int64 // live heap after the last garbage collection
	callers [callers]*caller
}

// newServer returns a server that will trace its garbage collections.
func newServer(fail func(error)) *server {
	r, w := io.Pipe()
	s := &server{Process: localnode.Process{Env: []string{"GODEBUG=gctrace=1"}, Output: w}, fail: fail}
	go s.readLog(r)
	return s
}

// start runs the node and the bare handler. The run fails if either exits.
func (s *soak) start(ctx context.Context, g *localnode.Group, dir string) error {
	s.node.Dir = dir
	if err := g.StartNodes(ctx, s.options.node, &s.node.Process); err != nil {
		return err
	}
	addrs, err := localnode.FreeAddresses(1)
	if err != nil {
		return err
	}
	s.bare.Address = addrs[0]
	if err := g.Start(ctx, &s.bare.Process, s.options.bare, "-listen", s.bare.Address); err != nil {
		return err
	}
	for _, at := range []*server{s.node, s.bare} {
		go func() { at.fail(at.Wait()) }()
	}
	return s.bare.AwaitReady("")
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

func (s *server) readMetrics(ctx context.Context) (map[string]float64, error) {
	c := conn{addr: s.Address}
	defer c.close()
	text, err := c.do(ctx, request{method: "GET", target: "/metrics/prometheus", status: http.StatusOK})
	return measure.ParseFields(string(text)), err
}

// readGauges reads the metrics that must not grow.
func (s *server) readGauges(ctx context.Context, f *figures) error {
	metrics, err := s.readMetrics(ctx)
	f[goroutines], f[files], f[heap] = metrics["go_goroutines"], metrics["process_open_fds"], float64(s.liveMiB.Load())
	if err != nil || f[goroutines] == 0 || f[files] == 0 {
		return cmp.Or(err, errors.New("the node does not report go_goroutines and process_open_fds"))
	}
	f[anonymous], err = measure.MemoryMiB(s.Pid, measure.Anonymous)
	return err
}
