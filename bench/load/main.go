package main

import (
	_ "embed"
	"flag"
	"fmt"
	"log"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

//go:embed kv.lua
var script string

// A result is wrk's report of one run.
type result struct {
	rate          float64 // requests per second
	requests      int
	errors        int
	p50, p99, max time.Duration
	cpu           float64 // server CPU time per request, in µs
}

var (
	nodeBin  = flag.String("node", ".bin/scribe-node", "the scribe-node `program`")
	bareBin  = flag.String("bare", "", "the bare `program` (default: built from ./bench/bare)")
	seconds  = flag.Int("seconds", 10, "of each run")
	conns    = flag.Int("connections", 256, "open connections")
	threads  = flag.Int("threads", 1, "threads of wrk")
	keys     = flag.Int("keys", 100_000, "different keys")
	rounds   = flag.Int("rounds", 3, "rounds; the medians are compared")
	dataRoot = flag.String("data", "", "`directory` for the node's data (default a temporary one)")
	verify   = flag.Bool("verify", false, "measure GET /verify, from the memtable and from segments")
	against  = flag.String("against", "", "compare PUTs, or -verify, with those of another scribe-node `program`")
	follow   = flag.Bool("follow", true, "with -against: a reader follows the checkpoints, tiles and entry bundles of -node during PUTs")
)

func main() {
	flag.Parse()
	log.SetFlags(0)
	if err := run(); err != nil {
		log.Fatal("load: ", err)
	}
}

func run() error {
	if _, err := exec.LookPath("wrk"); err != nil {
		return fmt.Errorf("wrk is missing: install the Debian package wrk")
	}
	dir, err := os.MkdirTemp(*dataRoot, "scribe-load-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	lua := filepath.Join(dir, "kv.lua")
	if err := os.WriteFile(lua, []byte(script), 0o600); err != nil {
		return err
	}
	fmt.Printf("%d connections, %d wrk thread(s), %d s a run, %d rounds, 16-byte keys of %d, 256-byte values\n",
		*conns, *threads, *seconds, *rounds, *keys)
	m := measurement{lua: lua, results: make(map[string][]result)}
	if *verify || *against != "" {
		return m.runAlone(dir)
	}
	reference, node, stop, err := barePair(dir)
	if err != nil {
		return err
	}
	defer stop()
	// Write every key before it is read.
	if err := node.fill(); err != nil {
		return err
	}
	m.reference, m.node = reference, node
	// First read keys that were written once. Then write random keys, and read among the resulting
	// versions.
	if err := m.run(phase{"GET", "GET", false}); err != nil {
		return err
	}
	if err := m.run(phase{"PUT", "PUT", false}, phase{"GET after PUTs", "GET", false},
		phase{"GET, all in segments", "GET", true}); err != nil {
		return err
	}
	m.print()
	return nil
}

// A measurement holds the results by phase and server.
type measurement struct {
	lua             string
	reference, node *server
	names           []string
	results         map[string][]result
}

// run runs the phases on both servers for all rounds.
func (m *measurement) run(phases ...phase) error {
	for _, p := range phases {
		m.names = append(m.names, p.name)
	}
	for range *rounds {
		for _, p := range phases {
			for _, at := range []*server{m.reference, m.node} {
				if err := m.runOnce(p, at); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// runOnce runs one phase on one server.
func (m *measurement) runOnce(p phase, at *server) error {
	if p.sealed && at.ledger {
		if err := at.post("/v1/admin/seal", "", nil, http.StatusOK); err != nil {
			return err
		}
	}
	before := at.cpuTime()
	r, err := runWrk(m.lua, at, p.method)
	if err != nil {
		return err
	}
	r.cpu = float64((at.cpuTime() - before).Microseconds()) / float64(r.requests)
	fmt.Printf("%-20s %-7s %8.0f/s  p50 %8v  p99 %8v  max %8v  errors %d  CPU %.1f µs\n", p.name, at.name, r.rate, r.p50, r.p99,
		r.max, r.errors, r.cpu)
	m.results[p.name+at.name] = append(m.results[p.name+at.name], r)
	return nil
}

func (m *measurement) print() {
	for _, name := range m.names {
		rate, cpu := medians(m.results[name+m.node.name])
		if m.reference == nil {
			fmt.Printf("%s: %.0f/s, server CPU %.1f µs a request (medians)\n", name, rate, cpu)
			continue
		}
		otherRate, otherCPU := medians(m.results[name+m.reference.name])
		fmt.Printf("%s: %s %.0f/s, %s %.0f/s, ratio %.2f (medians); server CPU %.1f and %.1f µs a request\n", name, m.node.name, rate,
			m.reference.name, otherRate, rate/otherRate, cpu, otherCPU)
	}
}

// A phase is one kind of load.
type phase struct {
	name, method string
	sealed       bool // seal first, so that reads use segments and no flush runs concurrently
}

func runWrk(lua string, at *server, method string) (result, error) {
	args := []string{"-t", strconv.Itoa(*threads), "-c", strconv.Itoa(*conns), "-d", strconv.Itoa(*seconds) + "s", "-s", lua,
		at.url, "--", method, strconv.Itoa(*keys)}
	out, err := exec.Command("wrk", args...).CombinedOutput()
	if err != nil {
		return result{}, fmt.Errorf("wrk: %v: %s", err, out)
	}
	_, line, found := strings.Cut(string(out), "RESULT ")
	var r result
	var p50, p99, most float64
	if n, err := fmt.Sscanf(line, "%f %d %d %f %f %f", &r.rate, &r.requests, &r.errors, &p50, &p99, &most); !found || n != 6 {
		return result{}, fmt.Errorf("wrk said: %s (%v)", out, err)
	}
	r.p50, r.p99, r.max = parseMicros(p50), parseMicros(p99), parseMicros(most)
	return r, nil
}

func parseMicros(v float64) time.Duration { return time.Duration(v) * time.Microsecond }

func medians(rs []result) (rate, cpu float64) {
	var rates, cpus []float64
	for _, r := range rs {
		rates, cpus = append(rates, r.rate), append(cpus, r.cpu)
	}
	slices.Sort(rates)
	slices.Sort(cpus)
	return rates[len(rs)/2], cpus[len(rs)/2]
}
