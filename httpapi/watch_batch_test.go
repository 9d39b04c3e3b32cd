package httpapi

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
)

// brokenWriter aborts a response after a number of bytes.
type brokenWriter struct {
	http.ResponseWriter
	left int
}

func (w *brokenWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w *brokenWriter) Write(b []byte) (int, error) {
	if w.left -= len(b); w.left >= 0 {
		return w.ResponseWriter.Write(b)
	}
	w.ResponseWriter.Write(b[:max(0, len(b)+w.left)])
	http.NewResponseController(w.ResponseWriter).Flush()
	return 0, io.ErrClosedPipe
}

// takeBatches returns the seqs of the first n batches of a watch.
func takeBatches(t *testing.T, c *client.Client, o client.WatchOptions, n int) (string, error) {
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	var all [][]uint64
	for entries, err := range c.WatchBatches(ctx, o) {
		if err != nil {
			return fmt.Sprint(all), err
		}
		var seqs []uint64
		for _, e := range entries {
			seqs = append(seqs, e.Seq)
		}
		if all = append(all, seqs); len(all) == n {
			break
		}
	}
	return fmt.Sprint(all), nil
}

// newBatchedFixture returns a ledger whose batches are the entries 1 to 4 and 6 to 7.
func newBatchedFixture(t *testing.T) *writableFixture {
	x := newWritableFixture(t)
	x.postBatch(puts("b/1", "a/2", "a/3", "b/4")).wantStatus(t, 201)
	doRequest(x.api, "PUT /v1/kv/a/5", "v").wantStatus(t, 201)
	x.postBatch(puts("a/6")+`,{"op":"delete","key":"a/2"}`).wantStatus(t, 201)
	return x
}

func TestEntriesNameTheirBatch(t *testing.T) {
	x := newBatchedFixture(t)
	for _, change := range []func(){func() {}, x.restart, func() { x.seal(); x.runMaintenance(100); x.restart() }} {
		change()
		for target, want := range map[string]string{
			"/v1/entries?limit=8": "[{0 0} {1 4} {1 4} {1 4} {1 4} {0 0} {6 2} {6 2}]",
			"/v1/history/a/2":     "[{6 2} {1 4}]",
			"/v1/range?prefix=a/": "[{1 4} {0 0} {6 2}]",
		} {
			var got []any
			for _, e := range doRequest(x.api, "GET "+target, "").decodeList(t).Entries {
				got = append(got, e.Batch)
			}
			if fmt.Sprint(got) != want {
				t.Errorf("%s: %v, want %s", target, got, want)
			}
		}
	}
}

func TestWatchWholeBatches(t *testing.T) {
	x := newBatchedFixture(t)
	position := func(seq uint64) string {
		return fmt.Sprintf("%d-%.16s", seq, doRequest(x.api, "GET /v1/entries", "").decodeList(t).Entries[seq].LeafHash)
	}
	for _, verifies := range []bool{false, true} {
		c := x.connect(t, x.api, verifies)
		for _, tc := range []struct {
			o    client.WatchOptions
			want string
		}{
			{client.WatchOptions{From: new(uint64(0))}, "[[0] [1 2 3 4] [5] [6 7]]"},
			{client.WatchOptions{From: new(uint64(3))}, "[[1 2 3 4] [5] [6 7]]"},
			{client.WatchOptions{From: new(uint64(4)), Prefix: "a/"}, "[[2 3] [5] [6 7]]"},
			{client.WatchOptions{From: new(uint64(0)), Prefix: "b/"}, "[[1 4]]"},
			{client.WatchOptions{From: new(uint64(5)), Filter: &client.Filter{Op: client.OpPut}}, "[[5] [6]]"},
			{client.WatchOptions{After: position(2)}, "[[3 4] [5] [6 7]]"},
			{client.WatchOptions{After: position(3), Prefix: "a/"}, "[[5] [6 7]]"},
		} {
			if got, err := takeBatches(t, c, tc.o, strings.Count(tc.want, "[")-1); got != tc.want || err != nil {
				t.Errorf("%+v, verifying %v: %s, want %s: %v", tc.o, verifies, got, tc.want, err)
			}
		}
	}
	doRequest(x.api, "GET /v1/watch?whole_batches=1&from=9", "").wantProblem(t, 400, codeBadRequest)
}

// TestLiveWholeBatches follows batches whose selected entries are in separate spans and chunks.
func TestLiveWholeBatches(t *testing.T) {
	x := newWritableFixture(t)
	r := newTestServer(t, func(o *Options) { o.Backend = serving(x) })
	events := r.open("GET /v1/watch?whole_batches=1&prefix=a/")
	lines := r.open("GET /v1/watch?whole_batches=1&prefix=a/&keys_only=1", asLines)
	keys := slices.Concat([]string{"a/1"}, slices.Repeat([]string{"b"}, 2*watchScanLimit), []string{"a/2", "b"})
	x.postBatch(puts(keys...)).wantStatus(t, 201)
	const first = `{"entries":\[{"seq":1,.*},{"seq":2050,.*}\],"position":"2050-[0-9a-f]{16}"}$`
	events.expectLines(`^id:0-`, `^event: batch$`, `^data: `+first, `^id:2050-`, `^$`)
	lines.expectLines("^" + first)
	x.postBatch(puts("b", "a/3")).wantStatus(t, 201)
	lines.expectLines(`^{"entries":\[{"seq":2053,.*"batch":{"first_seq":2052,"count":2}`)
	r.api.cancelClosing()
	lines.expectLines(`"resume":2054}$`).expectEnd()
}

// TestWholeBatchesSurviveDisconnects cuts the first connection after various numbers of bytes.
func TestWholeBatchesSurviveDisconnects(t *testing.T) {
	x := newBatchedFixture(t)
	var cut atomic.Int64
	breaking := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/watch" && cut.Load() > 0 {
			w = &brokenWriter{w, int(cut.Swap(0))}
		}
		x.api.ServeHTTP(w, r)
	})
	for _, verifies := range []bool{false, true} {
		c := x.connect(t, breaking, verifies)
		for at := int64(1); at < 1100; at += 61 {
			cut.Store(at)
			if got, err := takeBatches(t, c, client.WatchOptions{From: new(uint64(3)), Prefix: "a/"}, 3); got != "[[2 3] [5] [6 7]]" || err != nil {
				t.Fatalf("cut after %d bytes, verifying %v: %s, %v", at, verifies, got, err)
			}
		}
	}
}

// TestShortenedBatchIsDetected checks that a verifying client notices an event without the last
// entries of its batch.
func TestShortenedBatchIsDetected(t *testing.T) {
	x := newBatchedFixture(t)
	hiding := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/watch" {
			r.URL.RawQuery += "&op=put"
			r.RequestURI = r.URL.RequestURI()
		}
		x.api.ServeHTTP(w, r)
	})
	if got, err := takeBatches(t, x.connect(t, hiding, true), client.WatchOptions{From: new(uint64(6))}, 1); !client.Refused(err) {
		t.Errorf("%s, %v", got, err)
	}
}
