package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/bench/internal/measure"
)

// Every kind of request detects a server that always returns one wrong entry.
func TestWrongResponsesFail(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == "PUT" {
			w.WriteHeader(http.StatusCreated)
		}
		io.WriteString(w, `{"seq":9,"key":"other","entries":[]}`)
	}))
	defer server.Close()
	c := newCaller(0, 2, server.Listener.Addr().String())
	defer c.close()
	c.versions[0] = version{seq: 1, seed: 1}
	ctx := t.Context()
	for want, err := range map[string]error{"wrong receipt": c.put(ctx, 0), "not the value": c.get(ctx, 0), "want 404": c.get(ctx, 1),
		"live versions": c.scan(ctx, 0), "/verify/": c.prove(ctx, 0)} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want an error with %q", err, want)
		}
	}
}

func TestOverloadIsRepeated(t *testing.T) {
	var rejected sync.Once
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		rejected.Do(func() { w.WriteHeader(http.StatusServiceUnavailable) })
	}))
	defer server.Close()
	c := conn{addr: server.Listener.Addr().String()}
	defer c.close()
	if _, err := c.do(t.Context(), request{method: "GET", target: "/", status: http.StatusOK}); err != nil || c.retries != 1 {
		t.Fatalf("%d retries, %v", c.retries, err)
	}
}

func TestLastTenAgainstFirstTen(t *testing.T) {
	periods := make([]figures, 60)
	for i := range periods {
		periods[i][rate] = float64(i + 1)
	}
	var out strings.Builder
	printComparison(&out, periods, time.Minute)
	if !regexp.MustCompile(`first +5\.5 .*\nlast +55\.5 .*\nlast/first +10\.1 +–`).MatchString(out.String()) {
		t.Fatal(out.String())
	}
}

func TestOutliersAreExplained(t *testing.T) {
	read := func(text string, seconds int64) activity {
		return activity{at: time.Unix(seconds, 0), metrics: measure.ParseFields(strings.ReplaceAll(text, "SYNC", "scribe_wal_sync_seconds"))}
	}
	periods := []figures{{p99: 2}, {p99: 20}, {p99: 4}}
	read(`# HELP SYNC Time of a sync.
SYNC_bucket{le="0.01"} 8
SYNC_bucket{le="0.1"} 9
SYNC_bucket{le="1"} 10
SYNC_bucket{le="+Inf"} 11
SYNC_sum 2.3
SYNC_count 11
scribe_ledger_flush_seconds_count 1
`, 60).recordSince(read("SYNC_bucket{le=\"+Inf\"} 1\nSYNC_sum 2\nSYNC_count 1\n", 0), &periods[1])
	var out strings.Builder
	printOutliers(&out, periods)
	if !regexp.MustCompile(`(?s)1-3 +0\.5 +5\.0 +1\.0\nworst: 5\.0 .* 1 of 3 .*\nperiod 2 .* 1 +0 +30 +100 +0\n$`).MatchString(out.String()) {
		t.Fatal(out.String())
	}
}
