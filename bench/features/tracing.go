package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/bench/internal/measure"
	"github.com/scribe-ledger/scribe/client"
)

var (
	tracingFlags   = flag.NewFlagSet("tracing", flag.ExitOnError)
	tracingCallers = tracingFlags.Int("callers", 64, "concurrent callers")
	tracingRatio   = tracingFlags.Float64("ratio", 0.01, "the share of requests that is sampled")
)

// runTracing compares a node that samples requests with two that have tracing off. The ratio of those
// two shows the noise.
func runTracing(ctx context.Context, l *lab) error {
	var exportedBytes atomic.Int64
	collector := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		n, _ := io.Copy(io.Discard, r.Body) // fails only when the node is stopped
		exportedBytes.Add(n)
	}))
	defer collector.Close()
	defer l.nodes.Stop() // first, or the node warns of its lost collector

	sampling := []string{"SCRIBE_TRACING_ENABLED=true", "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT=" + collector.URL,
		"OTEL_TRACES_SAMPLER=parentbased_traceidratio", fmt.Sprint("OTEL_TRACES_SAMPLER_ARG=", *tracingRatio),
		"OTEL_BSP_SCHEDULE_DELAY=200"} // so that the node exports during its own windows
	var clients []*client.Client
	for _, env := range [][]string{nil, nil, sampling} {
		g, err := startFilledLedger(ctx, l, env)
		if err != nil {
			return err
		}
		// A shared request would hide the cost of all but one of its calls.
		clients = append(clients, g.connect(client.Options{NoSharing: true}))
	}

	table := measure.NewTable(os.Stdout, "requests per second", "off", "off, second node", "ratio", "sampled", "ratio")
	for _, row := range []struct {
		name string
		call func(c *client.Client, i uint64) error
	}{
		{"Get", func(c *client.Client, i uint64) error {
			_, err := c.Get(ctx, keyOf(i), client.GetOptions{})
			return err
		}},
		{"Put", func(c *client.Client, i uint64) error {
			key, value := entryOf(i)
			_, err := c.Put(ctx, string(key), value, client.PutOptions{})
			return err
		}},
	} {
		rates, err := measure.Rounds(l.rounds, clients, func(c *client.Client) (float64, error) {
			return measure.Rate(*tracingCallers, l.window, func(int) error { return row.call(c, rand.Uint64N(filledKeys)) })
		})
		if err != nil {
			return err
		}
		off, second, sampled := measure.Median(rates[0]), measure.Median(rates[1]), measure.Median(rates[2])
		table.Row(row.name, off, second, measure.Ratio(second, off), sampled, measure.Ratio(sampled, off))
	}

	if exportedBytes.Load() == 0 {
		return errors.New("the node exported no span; raise -ratio or -window, and unset any OTEL_ variables")
	}
	return nil
}
