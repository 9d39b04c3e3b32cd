package main

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/schollz/progressbar/v3"
	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/server/config"
)

// Limits for a benchmark. They bound its memory, because it keeps every latency, the keys that it
// reads, and one value per client.
const (
	maxBenchRequests = 10_000_000
	maxBenchClients  = 256 // the number of connections that a client keeps open
	maxBenchKeys     = 10_000
	maxBenchBytes    = 1 << 30
)

type benchFlags struct {
	requests, clients int
	size, prefix      string
	yes               bool
}

// A benchRequest sends request number n and returns its latency.
type benchRequest func(ctx context.Context, n int) (time.Duration, error)

// benchCmd implements scribe bench.
type benchCmd struct {
	prompt *prompter
	out    *printer

	flags benchFlags
}

func newBenchCommand(run *runner, prompt *prompter, out *printer) *cobra.Command {
	bc := &benchCmd{prompt: prompt, out: out}
	cmd := &cobra.Command{
		Use:   "bench [put | get]",
		Short: "Measure write or read throughput and latency",
		Long: `Bench prints the request rate and a latency histogram. Each client sends its
next request when it receives the previous response. An interrupt or a failed
request ends the run, and the results so far are printed.

put, the default, appends random values under new keys with the prefix. These
entries are permanent, so the command asks for confirmation; use a disposable
ledger. get writes nothing, and reads at random from the first 10,000 keys with
the prefix.`,
		Example: `  scribe bench --requests 200 --yes
  scribe bench put --requests 100000 --clients 64 --size 1KiB
  scribe bench get --prefix orders/ --json`,
		ValidArgs: []string{"put", "get"},
		Args:      cobra.MatchAll(cobra.MaximumNArgs(1), cobra.OnlyValidArgs),
	}
	cmd.Flags().IntVarP(&bc.flags.requests, "requests", "n", 10_000, "total number of requests")
	cmd.Flags().IntVarP(&bc.flags.clients, "clients", "c", 16, "number of concurrent clients")
	cmd.Flags().StringVar(&bc.flags.size, "size", "256", "size of each value written, in `BYTES`")
	cmd.Flags().StringVar(&bc.flags.prefix, "prefix", "bench/", "prefix of the keys to write or read")
	cmd.Flags().BoolVarP(&bc.flags.yes, "yes", "y", false, "write without asking for confirmation")
	return run.withClient(cmd, bc.run)
}

func (bc *benchCmd) run(ctx context.Context, c *client.Client, args []string) error {
	if bc.flags.requests < 1 || bc.flags.requests > maxBenchRequests || bc.flags.clients < 1 || bc.flags.clients > maxBenchClients {
		return &usageError{fmt.Sprintf("--requests must be from 1 to %d, and --clients from 1 to %d",
			maxBenchRequests, maxBenchClients)}
	}
	bc.flags.clients = min(bc.flags.clients, bc.flags.requests)
	op, prepare := "put", bc.preparePuts
	if len(args) > 0 && args[0] == "get" {
		op, prepare = "get", prepareGets
	}
	request, err := prepare(ctx, c, bc.flags)
	if err != nil {
		return err
	}
	move, end := bc.out.startProgressWith(op, progressbar.OptionShowCount(), progressbar.OptionShowIts())
	began := time.Now()
	latencies, err := bc.flags.runClients(ctx, request, move)
	took := time.Since(began)
	end()
	if err != nil {
		err = fmt.Errorf("stopped after %d of %d requests: %w", len(latencies), bc.flags.requests, withoutRetryKey(err))
	}
	if len(latencies) == 0 {
		return err
	}
	report := newBenchReport(op, bc.flags.clients, took, latencies)
	return cmp.Or(err, bc.out.printResult(report, "%s", report))
}

func (bc *benchCmd) preparePuts(_ context.Context, c *client.Client, f benchFlags) (benchRequest, error) {
	size, err := config.ParseSize(f.size)
	if err != nil || size > maxValueBytes || size*int64(f.clients) > maxBenchBytes {
		return nil, &usageError{"--size must be a size such as 256 or 4KiB, up to 64MiB, and up to 1GiB for all clients together"}
	}
	// random, so that no existing key gets a new version
	prefix := fmt.Sprintf("%s%012x/", f.prefix, rand.Uint64()>>16)
	err = bc.prompt.confirmChange(f.yes, fmt.Sprintf("appends %s with %s of values under %s, which can never be removed",
		humanize.Count(f.requests, "entry", "entries"), humanize.Size(uint64(size)*uint64(f.requests)), humanize.Key(f.prefix)))
	return func(ctx context.Context, n int) (time.Duration, error) {
		value := make([]byte, 0, size+8)
		for int64(len(value)) < size {
			value = binary.LittleEndian.AppendUint64(value, rand.Uint64())
		}
		began := time.Now()
		_, err := c.Put(ctx, fmt.Sprintf("%s%07d", prefix, n), value[:size], client.PutOptions{})
		return time.Since(began), err
	}, err
}

func prepareGets(ctx context.Context, c *client.Client, f benchFlags) (benchRequest, error) {
	var keys []string
	for e, err := range c.Range(ctx, client.RangeOptions{Prefix: f.prefix, KeysOnly: true, Limit: maxBenchKeys}) {
		if err != nil {
			return nil, err
		}
		keys = append(keys, e.Key)
	}
	if len(keys) == 0 {
		return nil, fmt.Errorf("%s: %w; select the keys to read with --prefix", humanize.Key(f.prefix), errNoKeys)
	}
	return func(ctx context.Context, _ int) (time.Duration, error) {
		began := time.Now()
		_, err := c.Get(ctx, keys[rand.IntN(len(keys))], client.GetOptions{})
		return time.Since(began), err
	}, nil
}

// runClients returns the latencies of the successful requests. No request starts after the first
// failure.
func (f benchFlags) runClients(ctx context.Context, request benchRequest,
	move func(done, total int64)) (latencies []time.Duration, failed error) {
	latencies = make([]time.Duration, 0, f.requests)
	var mu sync.Mutex // guards the results, next and move; released during a request
	var clients sync.WaitGroup
	next := 0
	for range f.clients {
		clients.Go(func() {
			mu.Lock()
			defer mu.Unlock()
			for next < f.requests && failed == nil {
				n := next
				next++
				mu.Unlock()
				took, err := request(ctx, n)
				mu.Lock()
				if err != nil {
					failed = cmp.Or(failed, err)
				} else {
					latencies = append(latencies, took)
					if move != nil {
						move(int64(len(latencies)), int64(f.requests))
					}
				}
			}
		})
	}
	clients.Wait()
	return latencies, failed
}

// benchReport holds the results of a benchmark. Latencies are in milliseconds.
type benchReport struct {
	Op        string        `json:"op"`
	Requests  int           `json:"requests"`
	Clients   int           `json:"clients"`
	Seconds   float64       `json:"seconds"`
	PerSecond float64       `json:"per_second"`
	P50       float64       `json:"p50_ms"`
	P95       float64       `json:"p95_ms"`
	P99       float64       `json:"p99_ms"`
	Max       float64       `json:"max_ms"`
	Histogram []benchBucket `json:"histogram"`
}

// benchBucket counts the latencies above the previous bucket's bound, up to and including its own.
type benchBucket struct {
	UpTo  float64 `json:"up_to_ms"`
	Count int     `json:"count"`
}

// newBenchReport sorts and summarizes latencies, which must not be empty. Percentiles use the
// nearest-rank method.
func newBenchReport(op string, clients int, elapsed time.Duration, latencies []time.Duration) benchReport {
	slices.Sort(latencies)
	n := len(latencies)
	ms := func(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }
	percentile := func(p int) float64 { return ms(latencies[(n*p+99)/100-1]) }
	r := benchReport{Op: op, Requests: n, Clients: clients, Seconds: elapsed.Seconds(),
		PerSecond: float64(n) / max(elapsed, 1).Seconds(),
		P50:       percentile(50), P95: percentile(95), P99: percentile(99), Max: percentile(100)}
	for bound, counted := 125*time.Microsecond, 0; counted < n; bound *= 2 {
		within, _ := slices.BinarySearch(latencies, bound+1)
		if within > 0 {
			r.Histogram = append(r.Histogram, benchBucket{ms(bound), within - counted})
		}
		counted = within
	}
	return r
}

func (r benchReport) String() string {
	const width = 50 // width of a bar that represents all requests
	var b strings.Builder
	fmt.Fprintf(&b, "%s by %s in %.2f s: %.0f a second\n", humanize.Count(r.Requests, r.Op, r.Op+"s"),
		humanize.Count(r.Clients, "client", "clients"),
		r.Seconds, r.PerSecond)
	fmt.Fprintf(&b, "p50 %.2f ms, p95 %.2f ms, p99 %.2f ms, max %.2f ms\n", r.P50, r.P95, r.P99, r.Max)
	for _, bucket := range r.Histogram {
		fmt.Fprintf(&b, "\nup to %6g ms  %8d  %s", bucket.UpTo, bucket.Count,
			strings.Repeat("#", (bucket.Count*width+r.Requests-1)/r.Requests))
	}
	return b.String()
}
