package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/client"
)

const (
	writesPerSecond = 5000
	writesPerBatch  = 25
	sealBytes       = 64 << 20 // the default of storage.seal_bytes
)

// writeBatch writes n new keys.
func writeBatch(n int) error {
	var body []byte
	for range n {
		body = appendPut(body, newKeyNumber())
	}
	_, err := node.Fetch(http.MethodPost, "/v1/batch", body)
	return err
}

// startWrites writes new keys at writesPerSecond until stop is called, which returns their number.
func startWrites() (stop func() (int, error)) {
	stopping, done := make(chan struct{}), make(chan error)
	n, began := 0, time.Now()
	go func() {
		for ; ; n += writesPerBatch {
			select {
			case <-stopping:
				done <- nil
				return
			case <-time.After(time.Until(began.Add(time.Duration(n) * time.Second / writesPerSecond))):
			}
			if err := writeBatch(writesPerBatch); err != nil {
				done <- err
				return
			}
		}
	}()
	return func() (int, error) {
		close(stopping)
		err := <-done
		return n, err
	}
}

// readMetrics returns the node's metrics by name.
func readMetrics() (map[string]float64, error) {
	text, err := node.Fetch(http.MethodGet, "/metrics/prometheus", nil)
	metrics := make(map[string]float64)
	for line := range strings.Lines(string(text)) {
		if f := strings.Fields(line); len(f) == 2 {
			metrics[f[0]], _ = strconv.ParseFloat(f[1], 64) // the node prints valid numbers
		}
	}
	return metrics, err
}

// countSegments proves recent writes for a time, beside a steady stream of other writes. It prints
// how many segments were flushed, and how many of them the size of the memtable does not explain.
func countSegments(ctx context.Context, verifiers []string, d time.Duration) error {
	c, err := client.New([]string{node.URL()}, client.Options{Verifiers: verifiers})
	if err != nil {
		return err
	}
	m := &comparison{client: c, verifiers: verifiers}
	const calibration = 1000 // writes that show how much of the memtable one write takes
	if _, err = node.Fetch(http.MethodPost, "/v1/admin/seal", nil); err == nil {
		err = writeBatch(calibration)
	}
	if err != nil {
		return err
	}
	before, err := readMetrics()
	if err != nil {
		return err
	}
	stop := startWrites()
	var times []time.Duration
	reads := []reader{m.readNewest, m.readPlainProof, m.readRangeProof}
	for end := time.Now().Add(d); err == nil && time.Now().Before(end); {
		var took time.Duration
		took, err = m.putThenRead(ctx, reads[len(times)%len(reads)])
		times = append(times, took)
	}
	writes, stopErr := stop()
	after, readErr := readMetrics()
	if err := errors.Join(err, stopErr, readErr); err != nil {
		return err
	}
	added := func(name string) int { return int(after[name] - before[name]) }
	flushed := added("scribe_ledger_flush_seconds_count")
	full := (calibration + added("scribe_ledger_entries")) * int(before["scribe_ledger_memtable_bytes"]) / calibration / sealBytes
	fmt.Printf("\n%v: %.0f writes/s and %d proofs of recent writes (put and proof: median %.2f ms, p99 %.2f ms)\n", d,
		float64(writes)/d.Seconds(), len(times), percentile(times, 50).Seconds()*1e3, percentile(times, 99).Seconds()*1e3)
	fmt.Printf("%d trees recorded, %d segments flushed, %d full memtables: %d segment files caused by proofs\n",
		added("scribe_ledger_trees_total"), flushed, full, max(0, flushed-full))
	return nil
}

// readRangeProof verifies the range proof that starts at key.
func (m *comparison) readRangeProof(_ context.Context, key string) error {
	answer, err := node.Fetch(http.MethodGet, "/v1/proof/range?limit=10&start="+escapeKey(key), nil)
	if err == nil {
		_, err = client.CheckComplete(answer, client.CompleteClaim{Start: key, Verifiers: m.verifiers})
	}
	return err
}
