package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/bench/internal/measure"
	"github.com/scribe-ledger/scribe/client"
)

const (
	writesPerSecond = 5000
	writesPerBatch  = 25
	sealBytes       = 64 << 20 // the default of storage.seal_bytes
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

// A prover reads and writes a ledger through a verifying client.
type prover struct {
	*ledger
	client *client.Client
}

func (p *prover) readIncluded(ctx context.Context, key string) error {
	_, err := p.client.Get(ctx, key, client.GetOptions{InclusionOnly: true})
	return err
}

func (p *prover) readNewest(ctx context.Context, key string) error {
	return getCurrent(ctx, p.client, key)
}

// newEntry returns an entry that is not in the filled ledger.
func newEntry(int) (key, value []byte) { return entryOf(rand.Uint64() | 1<<63) }

// putThenRead writes a new key, reads it, and returns the total time.
func (p *prover) putThenRead(ctx context.Context, read reader) (time.Duration, error) {
	began := time.Now()
	key, value := newEntry(0)
	_, err := p.client.Put(ctx, string(key), value, client.PutOptions{})
	if err != nil {
		return time.Since(began), err
	}
	err = read(ctx, string(key))
	return time.Since(began), err
}

// startWrites writes new keys at writesPerSecond, and counts them in n, until stop is called.
func (p *prover) startWrites(n *int) (stop func() error) {
	return measure.Background(writesPerBatch*time.Second/writesPerSecond, func() error {
		*n += writesPerBatch
		return p.PutBatch(0, writesPerBatch, newEntry)
	})
}

// compareReads measures reads that are proven newest against reads that are only proven included.
func compareReads(ctx context.Context, l *lab, g *ledger) error {
	transport := &countingTransport{Transport: http.Transport{MaxIdleConnsPerHost: *readers}}
	p := &prover{g, g.connect(client.Options{Verifiers: g.verifiers, UnprovenWrites: true, HTTPClient: &http.Client{Transport: transport}})}
	table := measure.NewTable(os.Stdout, "measurement", "inclusion", "newest", "ratio", "requests per newest read")
	compareRates := func(name string) error {
		var reads atomic.Int64 // of the last window
		rates, err := measure.Rounds(l.rounds, []reader{p.readIncluded, p.readNewest}, func(read reader) (float64, error) {
			reads.Store(0)
			transport.requests.Store(0)
			return measure.Rate(*readers, l.window, func(int) error {
				reads.Add(1)
				return read(ctx, keyOf(rand.Uint64N(*entries)))
			})
		})
		if err == nil {
			included, newest := measure.Median(rates[0]), measure.Median(rates[1])
			table.Row(name, included, newest, measure.Ratio(newest, included), measure.Ratio(transport.requests.Load(), reads.Load()))
		}
		return err
	}
	if err := compareRates("reads/s, idle"); err != nil {
		return err
	}
	stop := p.startWrites(new(int))
	if err := errors.Join(compareRates(fmt.Sprintf("reads/s beside %d writes/s", writesPerSecond)), stop()); err != nil {
		return err
	}
	var requests int64
	readCounted := func(ctx context.Context, key string) error {
		transport.requests.Store(0)
		defer func() { requests += transport.requests.Load() }()
		return p.readNewest(ctx, key)
	}
	times, err := measure.Rounds(*samples, []reader{p.readIncluded, readCounted, checkLatest("", 0, g.verifiers).newReader(g)},
		func(read reader) (time.Duration, error) { return p.putThenRead(ctx, read) })
	if err == nil {
		included, newest, plain := measure.Percentile(times[0], 50), measure.Percentile(times[1], 50), measure.Percentile(times[2], 50)
		table.Row("put, then Get", included, newest, measure.Ratio(newest, included), measure.Ratio(requests, int64(*samples)))
		table.Row("put, then the plain route", included, plain, measure.Ratio(plain, included), 1)
	}
	return err
}

func (p *prover) readMetrics() (map[string]float64, error) {
	text, err := p.Get("/metrics/prometheus")
	return measure.ParseFields(string(text)), err
}

// countSegments proves recent writes for a time, beside a steady stream of other writes. It prints
// how many segments were flushed, and how many of them the size of the memtable does not explain.
func countSegments(ctx context.Context, p *prover) error {
	const calibration = 1000 // writes that show how much of the memtable one write takes
	if err := cmp.Or(p.Seal(), p.PutBatch(0, calibration, newEntry)); err != nil {
		return err
	}
	before, err := p.readMetrics()
	if err != nil {
		return err
	}
	var writes int
	stop := p.startWrites(&writes)
	var times []time.Duration
	reads := []reader{p.readNewest, checkLatest("", 0, p.verifiers).newReader(p.ledger), checkComplete(10, p.verifiers).newReader(p.ledger)}
	for end := time.Now().Add(*soak); err == nil && time.Now().Before(end); {
		var took time.Duration
		took, err = p.putThenRead(ctx, reads[len(times)%len(reads)])
		times = append(times, took)
	}
	stopErr := stop()
	after, readErr := p.readMetrics()
	if err := errors.Join(err, stopErr, readErr); err != nil {
		return err
	}
	added := func(name string) int { return int(after[name] - before[name]) }
	flushed := added("scribe_ledger_flush_seconds_count")
	full := (calibration + added("scribe_ledger_entries")) * int(before["scribe_ledger_memtable_bytes"]) / calibration / sealBytes
	fmt.Printf("\n%v: %.0f writes/s and %d proofs of recent writes (put and proof: median %.2f ms, p99 %.2f ms)\n", *soak,
		float64(writes)/soak.Seconds(), len(times), measure.Percentile(times, 50).Seconds()*1e3, measure.Percentile(times, 99).Seconds()*1e3)
	fmt.Printf("%d trees recorded, %d segments flushed, %d full memtables: %d segment files caused by proofs\n",
		added("scribe_ledger_trees_total"), flushed, full, max(0, flushed-full))
	return nil
}
