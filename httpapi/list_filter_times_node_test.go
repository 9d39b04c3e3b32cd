package httpapi_test

import (
	"bufio"
	"fmt"
	"io"
	"iter"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/percent"
	"github.com/scribe-ledger/scribe/internal/storage/jsonfilter"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

const april = `at >= date("2026-04-01") and at < date("2026-05-01")`

// paymentTimes has four times in April, and three unreadable ones.
var paymentTimes = []string{`"2026-04-13T10:00:07Z"`, `"2026-04-13T10:00:07"`, `"2026-04-14T12:00:07+0200"`, `1776074407`, `null`,
	`"2026-04-16 10:00:07+00"`, `"2026-05-01T10:00Z"`, `"2026-04-17T10:00Z"`, `"soon"`}

func (c *indexCaller) putPayments(key func(i int) string) {
	c.putMany(len(paymentTimes), func(i int) (string, string) {
		return key(i), fmt.Sprintf(`{"kind":"payment","at":%s}`, paymentTimes[i])
	})
}

// count returns the length of a list, or limit if the list has that many items.
func count[T any](t *testing.T, list iter.Seq2[T, error], limit int) (n int) {
	for _, err := range list {
		testkit.NoError(t, err)
		n++
		if n == limit {
			break
		}
	}
	return n
}

func TestUnreadableTimesAreCountedOnce(t *testing.T) {
	c := startIndexNode(t)
	c.addIndex("kinds", "d/", "kind")
	c.addIndex("times", "indexed/", "at:time")
	c.putPayments(func(i int) string { return fmt.Sprint("d/", i) })
	c.putPayments(func(i int) string { return fmt.Sprint("indexed/", i) })
	c.putPayments(func(int) string { return "versions" })
	c.want(201, `PUT /v1/kv/d/last {"kind":"payment","at":"20260430T2359Z"}`)
	c.want(200, "GET /v1/range?prefix=indexed/&filter="+percent.Encode(april), `"index":"times"`)
	verifier := strings.TrimSpace(c.want(200, "GET /checkpoint/key"))

	ctx, filter := t.Context(), &client.Filter{Expr: april}
	for _, verifiers := range [][]string{nil, {verifier}} {
		var hints []string
		reader := c.with(client.Options{Verifiers: verifiers, Hint: func(text string) { hints = append(hints, text) }})
		for _, size := range []uint64{1, 2, 100} {
			for name, list := range map[string]struct {
				entries iter.Seq2[*client.Entry, error]
				want    int
			}{
				"range":         {reader.Range(ctx, client.RangeOptions{Prefix: "d/", Filter: filter, PageSize: size, AllowIncomplete: true}), 5},
				"indexed range": {reader.Range(ctx, client.RangeOptions{Prefix: "indexed/", Filter: filter, PageSize: size, Reverse: true, AllowIncomplete: true}), 4},
				"entries":       {reader.Entries(ctx, client.EntriesOptions{Prefix: "d/", Filter: filter, PageSize: size, AllowIncomplete: true}), 5},
				"history":       {reader.History(ctx, "versions", client.HistoryOptions{Filter: filter, PageSize: size, AllowIncomplete: true}), 4},
				"query":         {reader.Query(ctx, "kinds", client.QueryOptions{Eq: []string{"payment"}, Filter: filter, PageSize: size, AllowIncomplete: true}), 5},
				"negated query": {reader.Query(ctx, "kinds", client.QueryOptions{Filter: &client.Filter{Expr: "not (" + april + ")"}, PageSize: size, AllowIncomplete: true}), 5},
			} {
				hints = nil
				got := count(t, list.entries, 0)
				if got != list.want || !slices.Equal(hints, []string{jsonfilter.UnreadableTime.Describe(3)}) {
					t.Errorf("%s in pages of %d, verifiers %v: got %d entries and %q", name, size, verifiers, got, hints)
				}
			}
		}
		o := client.WatchOptions{From: new(uint64(0)), Prefix: "d/", Filter: filter}
		for name, watch := range map[string]func(){
			"entries": func() { count(t, reader.Watch(ctx, o), 5) },
			"batches": func() { count(t, reader.WatchBatches(ctx, o), 2) },
		} {
			hints = nil
			watch()
			if len(hints) == 0 || hints[len(hints)-1] != jsonfilter.UnreadableTime.Describe(3) {
				t.Errorf("watch of %s, verifiers %v: got %q", name, verifiers, hints)
			}
		}
	}
}

func TestUnreadableTimesAfterAStreamedValue(t *testing.T) {
	c := startIndexNode(t)
	large := fmt.Sprintf(`{"at":"2026-04-02","padding":"%s"}`, strings.Repeat("x", 9<<20))
	c.want(201, "PUT /v1/kv/d/a "+large)
	c.want(201, `PUT /v1/kv/d/b {"at":"soon"}`)
	var hints []string
	reader := c.with(client.Options{Hint: func(text string) { hints = append(hints, text) }})
	got := count(t, reader.Range(t.Context(), client.RangeOptions{Prefix: "d/", Filter: &client.Filter{Expr: april}, AllowIncomplete: true}), 0)
	if got != 1 || !slices.Equal(hints, []string{jsonfilter.UnreadableTime.Describe(1)}) {
		t.Errorf("got %d entries and %q", got, hints)
	}
}

// cutOnce is a transport that ends the first response after its first line.
type cutOnce struct {
	next  http.RoundTripper
	isCut bool
}

func (c *cutOnce) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := c.next.RoundTrip(r)
	if err != nil || c.isCut {
		return response, err
	}
	c.isCut = true
	whole := response.Body
	defer whole.Close()
	line, err := bufio.NewReader(whole).ReadString('\n')
	response.Body = io.NopCloser(strings.NewReader(line))
	return response, err
}

func TestResumedWatchCountsUnreadableTimesOnce(t *testing.T) {
	c := startIndexNode(t)
	c.want(201, `PUT /v1/kv/d/a {"at":"soon"}`)
	c.want(201, `PUT /v1/kv/d/b {"at":"2026-04-02"}`)
	c.http = &http.Client{Transport: &cutOnce{next: c.http.Transport}}
	var hints []string
	reader := c.with(client.Options{Hint: func(text string) { hints = append(hints, text) }})
	interruptions := 0
	o := client.WatchOptions{From: new(uint64(0)), Filter: &client.Filter{Expr: april}, Interrupted: func(error) { interruptions++ }}
	count(t, reader.Watch(t.Context(), o), 1)
	if interruptions != 1 || !slices.Equal(hints, []string{jsonfilter.UnreadableTime.Describe(1)}) {
		t.Errorf("got %q after %d interruptions", hints, interruptions)
	}
}

// get returns the headers and the body of a response in the given media type.
func (c *indexCaller) get(target, media string) (http.Header, string) {
	r, err := http.NewRequestWithContext(c.t.Context(), http.MethodGet, c.server.URL+target, nil)
	testkit.NoError(c.t, err)
	r.Header.Set("Accept", media)
	r.Header.Set("Authorization", "Bearer "+c.secret)
	response, err := c.http.Do(r)
	testkit.NoError(c.t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	testkit.NoError(c.t, err)
	return response.Header, string(body)
}

func TestUnreadableTimesOverHTTP(t *testing.T) {
	c := startIndexNode(t)
	c.addIndex("kinds", "", "kind")
	c.putPayments(func(i int) string { return fmt.Sprint("other/", i) })
	c.want(201, `PUT /v1/kv/own/1 {"kind":"payment","at":"soon"}`)
	seq := c.list("/v1/range?prefix=own/")[0].Seq
	tenant := c.as("admin", "admin").as("tenant", "reader", "own/")
	const ndjson = "application/x-ndjson"
	filter := "filter=" + percent.Encode(april)

	// The values of other prefixes are never counted.
	for _, list := range []string{"/v1/range?", "/v1/entries?", "/v1/index/kinds?eq=payment&"} {
		h, body := tenant.get(list+filter, ndjson)
		if h.Get("X-Scribe-Unreadable-Times") != "1" || h.Get("X-Scribe-Hint") != "on this page, "+jsonfilter.UnreadableTime.Describe(1) || body != "" {
			t.Errorf("%s: got %v and %q", list, h, body)
		}
		h, body = tenant.get(list+filter+"&unreadable_times=1", ndjson)
		if h.Get("X-Scribe-Hint") != "" || body != `{"unreadable_times":1}`+"\n" {
			t.Errorf("%s with unreadable_times: got %v and %q", list, h, body)
		}
	}

	watch := fmt.Sprintf("/v1/watch?from=0&until=%d&%s", seq+1, filter)
	event := fmt.Sprintf(`{"unreadable_times":1,"seqs":[%d]}`+"\n", seq)
	if _, body := tenant.get(watch, ndjson); strings.Contains(body, "unreadable") {
		t.Errorf("a client that knows no such line got %q", body)
	}
	if _, body := tenant.get(watch+"&unreadable_times=1", ndjson); !strings.HasPrefix(body, event) {
		t.Errorf("got %q, want %q", body, event)
	}
	if _, body := tenant.get(watch, "text/event-stream"); !strings.Contains(body, "event: unreadable_times\ndata: "+event+"\n") {
		t.Errorf("got %q, want the event %q", body, event)
	}
}
