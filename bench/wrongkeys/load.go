package main

import (
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	workers   = 64 // valid clients, and as many for the flood
	valueSize = 256
)

// A load holds the state of both kinds of client.
type load struct {
	url, key string
	client   *http.Client // for valid clients
}

// figures holds the results of the valid requests in one period.
type figures struct {
	p50, p99 time.Duration
	failed   int
}

func newLoad(url, key string) *load {
	return &load{url: url, key: key, client: &http.Client{Timeout: 30 * time.Second, Transport: &http.Transport{MaxIdleConnsPerHost: workers}}}
}

// runPeriod sends requests with the valid access key for -seconds seconds, and returns their
// latency and failure count. If flooded is set, it concurrently sends requests with wrong keys.
func (l *load) runPeriod(flooded bool, t *tally) figures {
	var group sync.WaitGroup
	if flooded {
		group.Go(func() { l.flood(t) })
	}
	took := make([]time.Duration, *honest**seconds)
	var failed atomic.Int64
	sendPaced(*honest, func(i int, due time.Time) {
		method := "GET"
		if i%2 == 0 {
			method = "PUT"
		}
		if got := statusOf(l.client, method, l.url+"/v1/kv/key-"+strconv.Itoa(i/2), l.key); got/100 != 2 && got != http.StatusNotFound {
			failed.Add(1)
		}
		took[i] = time.Since(due)
	})
	group.Wait()
	slices.Sort(took)
	return figures{p50: took[len(took)/2], p99: took[len(took)*99/100], failed: int(failed.Load())}
}

// sendPaced calls send for each request of a period at its scheduled time, or as soon as a worker
// is free.
func sendPaced(perSecond int, send func(i int, due time.Time)) {
	begin, next := time.Now(), atomic.Int64{}
	var group sync.WaitGroup
	for range workers {
		group.Go(func() {
			for i := int(next.Add(1) - 1); i < perSecond**seconds; i = int(next.Add(1) - 1) {
				due := begin.Add(time.Duration(i) * time.Second / time.Duration(perSecond))
				time.Sleep(time.Until(due))
				send(i, due)
			}
		})
	}
	group.Wait()
}

// statusOf sends a request and returns its status, or 0 if there was no response.
func statusOf(client *http.Client, method, url, key string) int {
	var body io.Reader
	if method == "PUT" {
		body = strings.NewReader(strings.Repeat("v", valueSize))
	}
	r, err := http.NewRequest(method, url, body)
	if err != nil {
		return 0
	}
	if key != "" {
		r.Header.Set("Authorization", "Bearer "+key)
	}
	resp, err := client.Do(r)
	if err != nil {
		return 0
	}
	defer resp.Body.Close()
	_, _ = io.Copy(io.Discard, resp.Body)
	return resp.StatusCode
}
