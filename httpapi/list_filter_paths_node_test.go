package httpapi_test

import (
	"fmt"
	"iter"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/storage/jsonfilter"
)

func TestUnreadablePathsAreCountedOnce(t *testing.T) {
	c := startIndexNode(t)
	c.addIndex("paths", "indexed/", "a.b")
	values := []string{`{"a":[{"b":"y"},{"b":"x"}]}`, `{"a":{"b":"x"}}`, `{"a.b":"x"}`, `{}`, `{"a":{"b":"x"}}`}
	for _, prefix := range []string{"d/", "indexed/"} {
		c.putMany(len(values), func(i int) (string, string) { return fmt.Sprint(prefix, i), values[i] })
	}
	c.putMany(len(values), func(i int) (string, string) { return "versions", values[i] })
	verifier := strings.TrimSpace(c.want(200, "GET /checkpoint/key"))

	ctx, want := t.Context(), jsonfilter.UnreadablePath.Describe(2)
	for _, verifiers := range [][]string{nil, {verifier}} {
		var hints []string
		reader := c.with(client.Options{Verifiers: verifiers, Hint: func(text string) { hints = append(hints, text) }})
		for _, filter := range []*client.Filter{{Expr: `a.b == "x"`}, {Where: []string{"a.b:x"}}} {
			for name, list := range map[string]iter.Seq2[*client.Entry, error]{
				"range":         reader.Range(ctx, client.RangeOptions{Prefix: "d/", Filter: filter, PageSize: 1, AllowIncomplete: true}),
				"indexed range": reader.Range(ctx, client.RangeOptions{Prefix: "indexed/", Filter: filter, PageSize: 1, AllowIncomplete: true}),
				"entries":       reader.Entries(ctx, client.EntriesOptions{Prefix: "d/", Filter: filter, AllowIncomplete: true}),
				"history":       reader.History(ctx, "versions", client.HistoryOptions{Filter: filter, PageSize: 1, AllowIncomplete: true}),
			} {
				hints = nil
				if got := count(t, list, 0); got != 2 || !slices.Equal(hints, []string{want}) {
					t.Errorf("%s with %v, verifiers %v: got %d entries and %q", name, filter, verifiers, got, hints)
				}
			}
			hints = nil
			count(t, reader.Watch(ctx, client.WatchOptions{From: new(uint64(0)), Prefix: "d/", Filter: filter}), 2)
			if len(hints) == 0 || hints[len(hints)-1] != want {
				t.Errorf("watch with %v, verifiers %v: got %q", filter, verifiers, hints)
			}
		}
	}
	// The warning recommends this query. The vectors in paths.json check its other spellings.
	c.want(200, "GET /v1/index/paths?eq=x", `"indexed/0"`)
}

func TestUnreadablePathsAreCountedOnRequest(t *testing.T) {
	c := startIndexNode(t)
	c.want(201, `PUT /v1/kv/other/1 {"a.b":1}`)
	c.want(201, `PUT /v1/kv/own/1 {"a.b":1}`)
	seq := c.list("/v1/range?prefix=own/")[0].Seq
	tenant := c.as("admin", "admin").as("tenant", "reader", "own/")
	const ndjson, unasked, asked = "application/x-ndjson", "where=a.b:1&unreadable_times=1", "where=a.b:1&unreadable_paths=1"

	h, body := tenant.get("/v1/range?"+unasked, ndjson)
	if h.Get("X-Scribe-Unreadable-Paths") != "" || !strings.HasSuffix(h.Get("X-Scribe-Hint"), jsonfilter.PathAdvice) || body != "" {
		t.Errorf("without a request: got %v and %q", h, body)
	}
	h, body = tenant.get("/v1/range?"+asked, ndjson)
	if h.Get("X-Scribe-Unreadable-Paths") != "1" || h.Get("X-Scribe-Hint") != "" || body != `{"unreadable_paths":1}`+"\n" {
		t.Errorf("on request: got %v and %q", h, body)
	}
	watch := fmt.Sprintf("/v1/watch?from=0&until=%d&", seq+1)
	event := fmt.Sprintf(`{"unreadable_paths":1,"seqs":[%d]}`, seq)
	for _, media := range []string{ndjson, "text/event-stream"} {
		if _, body := tenant.get(watch+unasked, media); strings.Contains(body, "unreadable") {
			t.Errorf("%s without a request: got %q", media, body)
		}
		if _, body := tenant.get(watch+asked, media); !strings.Contains(body, event) {
			t.Errorf("%s on request: got %q", media, body)
		}
	}
}
