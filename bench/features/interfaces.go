package main

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/bench/internal/measure"
)

var (
	interfaceFlags  = flag.NewFlagSet("interfaces", flag.ExitOnError)
	interfaceSizes  = interfaceFlags.String("keys", "100000,1000000", "the `sizes` of the ledgers")
	interfaceRows   = interfaceFlags.String("calls", "", "measure only the calls that match this `regexp`")
	interfaceNames  = interfaceFlags.String("interfaces", "", "measure only the interfaces that match this `regexp`")
	interfaceBefore = interfaceFlags.String("before", "", "also measure the clients of this built `checkout`, and print the ratios")
	interfacePython = interfaceFlags.String("python", "sdk/python/.venv/bin/python", "a `python` that has the SDK's dependencies")
	isGoDriver      = interfaceFlags.Bool("drive", false, "act as the Go driver; the command sets this itself")
)

const (
	largeValueBytes = 256 << 10
	pageKeys        = 100
)

// A job is the calls of one window. A driver receives it as a line of JSON.
type job struct {
	Call string `json:"call"` // get, put, transfer, hold, range, query or statement
	// Keys has one element per call: a key, the start of a range, a customer, an account, or
	// the key or the prefix of some records.
	Keys []string `json:"keys"`
	Size int      `json:"size"` // the bytes of a put, the transfers of a call, or the results of a list
}

// A workload is a row of the table.
type workload struct {
	name     string
	call     string
	size     int
	count    int // calls per window
	newKey   func(keys int) string
	hasState bool // the client keeps a state file
	isStart  bool // each call has a process of its own
}

func anyDocument(keys int) string { return documentKey(rand.IntN(keys - pageKeys)) }
func anyCustomer(keys int) string { return strconv.Itoa(rand.IntN(keys / pageKeys)) }
func anyLargeKey(int) string      { return largeKey(rand.IntN(largeKeys)) }
func newShopKey(int) string       { return fmt.Sprintf("%snew/%016x", shopPrefix, rand.Uint64()) }
func newRecordKey(int) string     { return fmt.Sprintf("%s%016x", shopRecords, rand.Uint64()) }
func anyWallet(int) string        { return walletKey(rand.IntN(wallets)) }

// The reads come first, so that they meet an idle ledger.
var workloads = []workload{
	{name: "Start and first get", call: "get", count: 3, newKey: anyDocument, isStart: true},
	{name: "Get", call: "get", count: 300, newKey: anyDocument},
	{name: "Get of 256 KiB", call: "get", count: 30, newKey: anyLargeKey},
	{name: "Range of 100", call: "range", size: pageKeys, count: 50, newKey: anyDocument},
	{name: "Query of 100", call: "query", size: pageKeys, count: 30, newKey: anyCustomer},
	{name: "Posted statement of 100", call: "statement", size: pageKeys, count: 20, newKey: anyWallet},
	{name: "Put", call: "put", size: valueBytes, count: 200, newKey: newShopKey},
	{name: "Put with a state file", call: "put", size: valueBytes, count: 200, newKey: newShopKey, hasState: true},
	{name: "Transfer", call: "transfer", size: 1, count: 200, newKey: newRecordKey},
	{name: "16 transfers", call: "transfer", size: transfersPerCall, count: 40, newKey: newRecordKey},
	{name: "Hold and capture", call: "hold", count: 100, newKey: newRecordKey},
	{name: "Put of 256 KiB", call: "put", size: largeValueBytes, count: 20, newKey: newShopKey},
}

// A caller makes verified calls through one interface.
type caller interface {
	// run makes the calls one after another, and returns the CPU time that the interface has used.
	run(context.Context, job) (time.Duration, error)
	close() error
}

// A cost is the average of one call in a window.
type cost struct {
	client, node time.Duration
	requests     float64
}

func runInterfaces(ctx context.Context, l *lab) error {
	if *isGoDriver {
		return driveGo(ctx)
	}

	rows, err := regexp.Compile(*interfaceRows)
	if err != nil {
		return err
	}
	ways, err := selectInterfaces()
	if err != nil {
		return err
	}

	for size := range strings.SplitSeq(*interfaceSizes, ",") {
		keys, err := strconv.Atoi(size)
		if err != nil || keys < 2*pageKeys {
			return fmt.Errorf("-keys must list numbers of at least %d, got %q", 2*pageKeys, size)
		}
		if err := compareInterfaces(ctx, l, keys, rows, ways); err != nil {
			return err
		}
		if err := l.removeLedgers(); err != nil {
			return err
		}
	}
	return nil
}

// compareInterfaces prints one table for each access key of a ledger with that many keys.
func compareInterfaces(ctx context.Context, l *lab, keys int, rows *regexp.Regexp, ways []clientInterface) error {
	s, err := openShop(ctx, l, keys)
	if err != nil {
		return err
	}

	for _, account := range s.accounts {
		columns := []string{fmt.Sprintf("ms of CPU (requests), %s, %s keys", account.name, measure.Number(float64(keys))), "Node"}
		for _, way := range ways {
			columns = append(columns, way.name)
		}
		table := measure.NewTable(os.Stdout, columns...)

		for _, w := range workloads {
			if !rows.MatchString(w.name) {
				continue
			}
			cells, err := s.measureRow(ctx, l, account, w, ways)
			if err != nil {
				return fmt.Errorf("%s: %w", w.name, err)
			}
			table.Row(cells...)
		}
	}
	return nil
}

// measureRow returns the cells of a workload. The node's time is that for the first interface.
func (s *shop) measureRow(ctx context.Context, l *lab, a shopAccount, w workload, ways []clientInterface) ([]any, error) {
	cells := []any{w.name, "–"}
	for _, way := range ways {
		if !way.offers(w) {
			cells = append(cells, "–")
			continue
		}

		costs, err := s.measureBuilds(ctx, l, a, w, way)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", way.name, err)
		}
		now := costs[0]
		if cells[1] == "–" {
			cells[1] = inMilliseconds(now.node)
		}

		cell := fmt.Sprintf("%s (%.2g)", inMilliseconds(now.client), now.requests)
		if len(costs) > 1 {
			cell += " ×" + measure.Ratio(now.client, costs[1].client)
		}
		cells = append(cells, cell)
	}
	return cells, nil
}

func inMilliseconds(d time.Duration) string { return measure.Number(1e3 * d.Seconds()) }

// measureBuilds returns the median cost for each of the interface's builds, which alternate.
func (s *shop) measureBuilds(ctx context.Context, l *lab, a shopAccount, w workload, way clientInterface) ([]cost, error) {
	var callers []caller
	for _, build := range way.builds {
		c, err := way.open(ctx, build, s.newSession(l, a, w))
		if err != nil {
			return nil, err
		}
		defer c.close()
		callers = append(callers, c)
	}

	// The first round opens the connection, fills the caches and warms up a just-in-time compiler.
	rounds, err := measure.Rounds(1+l.rounds, callers, func(c caller) (cost, error) {
		return s.measureWindow(ctx, c, w, min(w.count, way.maxCalls))
	})

	var medians []cost
	for _, all := range rounds {
		medians = append(medians, cost{
			client:   measure.MedianOf(all[1:], func(c cost) time.Duration { return c.client }),
			node:     measure.MedianOf(all[1:], func(c cost) time.Duration { return c.node }),
			requests: measure.MedianOf(all[1:], func(c cost) float64 { return c.requests }),
		})
	}
	return medians, err
}

func (s *shop) measureWindow(ctx context.Context, c caller, w workload, calls int) (cost, error) {
	j := job{Call: w.call, Size: w.size}
	for range calls {
		j.Keys = append(j.Keys, w.newKey(s.keys))
	}

	requestsBefore, err := s.countRequests(ctx)
	if err != nil {
		return cost{}, err
	}
	var client time.Duration
	node, err := cpuTimeOf(s.Pid, func() (err error) {
		client, err = c.run(ctx, j)
		return err
	})
	if err != nil {
		return cost{}, err
	}
	requestsAfter, err := s.countRequests(ctx)

	n := time.Duration(calls)
	return cost{client: client / n, node: node / n, requests: (requestsAfter - requestsBefore) / float64(calls)}, err
}

// cpuTimeOf returns the CPU time that a process uses during do.
func cpuTimeOf(pid int, do func() error) (time.Duration, error) {
	before, err := measure.CPUTime(pid)
	if err != nil {
		return 0, err
	}
	if err := do(); err != nil {
		return 0, err
	}
	after, err := measure.CPUTime(pid)
	return after - before, err
}
