package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/dataset"
)

// A reader reads the value of a key and verifies it.
type reader func(ctx context.Context, key string) error

// countingTransport counts requests.
type countingTransport struct {
	http.Transport
	requests atomic.Int64
}

func (t *countingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	t.requests.Add(1)
	return t.Transport.RoundTrip(r)
}

// A comparison measures reads that are proven newest against reads that are only proven included.
type comparison struct {
	client    *client.Client
	transport *countingTransport
	verifiers []string
}

// compareReads prints the cost of reads that are proven newest.
func compareReads(ctx context.Context, verifiers []string) (err error) {
	m := &comparison{transport: &countingTransport{}, verifiers: verifiers}
	m.transport.MaxIdleConnsPerHost = *readers
	m.client, err = client.New([]string{node.URL()},
		client.Options{Verifiers: verifiers, HTTPClient: &http.Client{Transport: m.transport}})
	if err != nil {
		return err
	}
	fmt.Println("\n| measurement | inclusion | newest | ratio | requests per newest read |\n|---|---|---|---|---|")
	if err := m.compareRates(ctx, "reads/s, idle"); err != nil {
		return err
	}
	stop := startWrites()
	err = m.compareRates(ctx, fmt.Sprintf("reads/s beside %d writes/s", writesPerSecond))
	if _, stopErr := stop(); err != nil || stopErr != nil {
		return errors.Join(err, stopErr)
	}
	return m.compareLatencies(ctx)
}

func (m *comparison) readIncluded(ctx context.Context, key string) error {
	_, err := m.client.Get(ctx, key, client.GetOptions{InclusionOnly: true})
	return err
}

func (m *comparison) readNewest(ctx context.Context, key string) error {
	v, err := m.client.Get(ctx, key, client.GetOptions{})
	if err == nil && v.Proven.Guarantee != client.Current {
		err = fmt.Errorf("the read is not proven current: its guarantee is %q", v.Proven.Guarantee)
	}
	return err
}

// readPlainProof verifies the newest-version proof that a request without parameters returns.
func (m *comparison) readPlainProof(_ context.Context, key string) error {
	answer, err := node.Fetch(http.MethodGet, "/v1/proof/latest/"+escapeKey(key), nil)
	if err == nil {
		_, err = client.CheckLatest(answer, client.LatestClaim{Key: key, Verifiers: m.verifiers})
	}
	return err
}

// compareRates reads random keys of the filled ledger. It alternates between the two kinds of read,
// and prints the median of each.
func (m *comparison) compareRates(ctx context.Context, name string) error {
	var rates [2][]float64
	var reads, requests int64 // of the last round
	for range *rounds {
		for i, read := range []reader{m.readIncluded, m.readNewest} {
			before := m.transport.requests.Load()
			n, err := readConcurrently(ctx, *round, read)
			if err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
			rates[i] = append(rates[i], float64(n)/round.Seconds())
			reads, requests = n, m.transport.requests.Load()-before
		}
	}
	included, newest := percentile(rates[0], 50), percentile(rates[1], 50)
	fmt.Printf("| %s | %.0f | %.0f | %.2f | %.2f |\n", name, included, newest, newest/included, float64(requests)/float64(reads))
	return nil
}

// readConcurrently reads random keys of the filled ledger for a time, and returns how many.
func readConcurrently(ctx context.Context, d time.Duration, read reader) (int64, error) {
	var n atomic.Int64
	var wg sync.WaitGroup
	errs, end := make([]error, *readers), time.Now().Add(d)
	for i := range errs {
		wg.Go(func() {
			for ; errs[i] == nil && time.Now().Before(end); n.Add(1) {
				errs[i] = read(ctx, keyOf(rand.Uint64N(*entries)))
			}
		})
	}
	wg.Wait()
	return n.Load(), errors.Join(errs...)
}

// compareLatencies prints the median time of a put followed by a read of the same key.
func (m *comparison) compareLatencies(ctx context.Context) error {
	var times [3][]time.Duration
	var requests [3]int64
	for range *samples {
		for i, read := range []reader{m.readIncluded, m.readNewest, m.readPlainProof} {
			before := m.transport.requests.Load()
			took, err := m.putThenRead(ctx, read)
			if err != nil {
				return err
			}
			times[i] = append(times[i], took)
			requests[i] += m.transport.requests.Load() - before - 1
		}
	}
	ms := func(i int) float64 { return percentile(times[i], 50).Seconds() * 1e3 }
	fmt.Printf("| put, then Get | %.2f ms | %.2f ms | %.2f | %.2f |\n", ms(0), ms(1), ms(1)/ms(0), float64(requests[1])/float64(*samples))
	fmt.Printf("| put, then the plain route | %.2f ms | %.2f ms | %.2f | 1 |\n", ms(0), ms(2), ms(2)/ms(0))
	return nil
}

// putThenRead writes a new key, reads it, and returns the total time.
func (m *comparison) putThenRead(ctx context.Context, read reader) (time.Duration, error) {
	i := newKeyNumber()
	began := time.Now()
	_, err := m.client.Put(ctx, keyOf(i), dataset.AppendValue(nil, i), client.PutOptions{})
	if err == nil {
		err = read(ctx, keyOf(i))
	}
	return time.Since(began), err
}

// newKeyNumber returns the number of a key that is not in the filled ledger.
func newKeyNumber() uint64 { return rand.Uint64() | 1<<63 }
