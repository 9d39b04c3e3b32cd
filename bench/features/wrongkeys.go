package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/bench/internal/measure"
	"github.com/scribe-ledger/scribe/client"
)

const floodWorkers = 64 // for the flood, and as many for the valid clients

var (
	floodFlags   = flag.NewFlagSet("wrongkeys", flag.ExitOnError)
	floodRate    = floodFlags.Int("wrong", 1000, "invalid access keys per second")
	validRate    = floodFlags.Int("honest", 500, "requests per second from valid clients, half of them writes")
	reconnect    = floodFlags.Bool("reconnect", false, "open a new connection for each invalid access key")
	floodIsValid = floodFlags.Bool("right", false, "use the valid access key in the flood, to measure the cost of the extra requests alone")
)

// A flood holds the state of the valid and the invalid clients.
type flood struct {
	*ledger
	key    string
	window time.Duration
	client *http.Client // of the valid clients

	failed                  atomic.Int64 // valid requests
	sent, rejected, limited atomic.Int64 // requests of the flood
}

func runFlood(ctx context.Context, l *lab) (err error) {
	if min(*floodRate, *validRate) < 1 {
		return errors.New("-wrong and -honest must be positive")
	}
	f := &flood{key: client.DrawSecret(), window: l.window,
		client: &http.Client{Timeout: 30 * time.Second, Transport: &http.Transport{MaxIdleConnsPerHost: floodWorkers}}}
	keyFile := filepath.Join(l.dir, "admin.key")
	if err := os.WriteFile(keyFile, []byte(f.key+"\n"), 0o600); err != nil {
		return err
	}
	f.ledger, err = l.startLedger(ctx, ledgerOptions{key: f.key, env: []string{"SCRIBE_ACCESS_ADMIN_KEY_FILE=" + keyFile, "SCRIBE_TIER_BACKEND=dir"}})
	if err != nil {
		return err
	}
	if err := f.Await(f.checkProtected); err != nil {
		return err
	}
	measure.Paced(floodWorkers, *validRate, f.window, f.sendValid) // Warm up.
	f.failed.Store(0)
	table := measure.NewTable(os.Stdout, "flood", "p50", "p99", "failed", "wrong keys", "401", "429")
	p99, cpu := map[bool][]time.Duration{}, map[bool]time.Duration{}
	for _, isFlooded := range measure.Alternate(l.rounds, false, true) {
		before, errBefore := measure.CPUTime(f.Pid)
		var flooding sync.WaitGroup
		if isFlooded {
			flooding.Go(f.sendFlood)
		}
		times, err := measure.Paced(floodWorkers, *validRate, f.window, f.sendValid)
		flooding.Wait()
		after, errAfter := measure.CPUTime(f.Pid)
		if err := cmp.Or(f.Err(), err, errBefore, errAfter); err != nil {
			return err
		}
		p99[isFlooded], cpu[isFlooded] = append(p99[isFlooded], measure.Percentile(times, 99)), cpu[isFlooded]+after-before
		table.Row(isFlooded, measure.Percentile(times, 50), measure.Percentile(times, 99), f.failed.Swap(0), f.sent.Swap(0), f.rejected.Swap(0), f.limited.Swap(0))
	}
	without, with := measure.Percentile(p99[false], 50), measure.Percentile(p99[true], 50)
	measure.NewTable(os.Stdout, "median p99 without the flood", "with the flood", "ratio", "node CPU per wrong key, µs").Row(without, with,
		measure.Ratio(with, without), 1e6*(cpu[true]-cpu[false]).Seconds()/f.window.Seconds()/float64(l.rounds**floodRate))
	return nil
}

func (f *flood) checkProtected() error {
	c := conn{address: f.Address}
	defer c.close()
	if status, err := c.roundTrip("GET /v1/range HTTP/1.1\r\nHost: localhost\r\n\r\n"); status != http.StatusUnauthorized {
		return cmp.Or(err, fmt.Errorf("a request without an access key has status %d", status))
	}
	return nil
}

// sendValid sends request i with the valid access key. It counts a failed request.
func (f *flood) sendValid(i int) error {
	method, body := http.MethodGet, ""
	if i%2 == 0 {
		method, body = http.MethodPut, strings.Repeat("v", valueBytes)
	}
	r, err := http.NewRequest(method, f.URL()+"/v1/kv/key-"+strconv.Itoa(i/2), strings.NewReader(body))
	if err != nil {
		return err
	}
	r.Header.Set("Authorization", "Bearer "+f.key)
	resp, err := f.client.Do(r)
	if err == nil {
		defer resp.Body.Close()
		_, err = io.Copy(io.Discard, resp.Body)
	}
	if err != nil || (resp.StatusCode/100 != 2 && resp.StatusCode != http.StatusNotFound) {
		f.failed.Add(1)
	}
	return nil
}

// sendFlood sends the invalid access keys of one window. It uses little CPU, because a real flood
// would not share the node's machine.
func (f *flood) sendFlood() {
	idle := make(chan conn, floodWorkers)
	measure.Paced(floodWorkers, *floodRate, f.window, func(int) error {
		c, key := conn{address: f.Address}, client.DrawSecret()
		select {
		case c = <-idle:
		default:
		}
		if *floodIsValid {
			key = f.key
		}
		f.sent.Add(1)
		status, err := c.roundTrip("GET /v1/kv/k HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer %s\r\n\r\n", key)
		switch status {
		case http.StatusUnauthorized:
			f.rejected.Add(1)
		case http.StatusTooManyRequests:
			f.limited.Add(1)
		}
		if err != nil || *reconnect {
			c.close()
		}
		idle <- c // has capacity for every worker
		return nil
	})
	close(idle)
	for c := range idle {
		c.close()
	}
}
