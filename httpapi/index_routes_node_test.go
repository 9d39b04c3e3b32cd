package httpapi_test

import (
	"encoding/base64"
	"fmt"
	"iter"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/percent"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestIndexRoutes(t *testing.T) {
	c := startIndexNode(t)
	c.want(200, "GET /v1/index", `{"indexes":[]}`)
	c.want(201, `PUT /v1/kv/t/1 {"city":"New York","at":"2026-03-01T10:00:00+02:00"}`)
	c.want(201, `PUT /v1/kv/t/2 {"city":"a+b","at":"2026-04-01"}`)
	c.want(201, `PUT /v1/kv/t/3 plain`)
	c.addIndex("i", "t/", "city", "at:TIME")
	c.want(200, "GET /v1/index", `{"name":"i","id":1,"prefix":"t/","fields":[{"path":"city","type":"text"},{"path":"at","type":"time"}],`+
		`"state":"ready","progress":1,"supplement":"ready","documents":2,"rows":2,"skipped":{"not_json":1,"missing_field":0,"wrong_type":0,"too_long":0}}`)
	for body, problem := range map[string]string{
		`{"name":"j"}`:                                      "1 to 8 fields",
		`{"name":"a b","fields":[{"path":"a"}]}`:            "invalid index name",
		`{"name":"j","prefx":"t/"}`:                         "prefx",
		`{"name":"j","fields":[{"path":"a","typ":"time"}]}`: "typ",
		`{"name":"j","fields":[{"path":"a","type":"x"}]}`:   "use text, number or time",
		`{"name":"j","fields":[{"path":"a..b"}]}`:           "separated by dots",
		`{"name":"j","prefix":"a","prefix_b64":"YQ=="}`:     "mutually exclusive",
	} {
		c.want(400, "POST /v1/admin/indexes "+body, problem)
	}
	c.want(201, `POST /v1/admin/indexes {"name":"binary","prefix_b64":"/w==","fields":[{"path":"a"}]}`, `"prefix_b64":"/w=="`)
	c.want(409, `POST /v1/admin/indexes {"name":"i","fields":[{"path":"a"}]}`, "index_conflict")

	c.wantKeys("/v1/index/i?eq=New%20York&from=2026-03-01T10:00:00+02:00", "t/1")
	c.wantKeys("/v1/index/i?eq=New%20York&to=2026-03-01T08:00:00Z", "")
	c.wantKeys("/v1/index/i?eq=a+b", "t/2")
	c.wantKeys("/v1/index/i?as_of_time=2000-01-01T00:00:00Z", "")
	c.wantKeys("/v1/index/i?limit=1&prefix=t/2", "t/2")
	c.want(400, "GET /v1/index/i?eq=New+York", "eq=New%20York")
	c.wantKeys("/v1/index/i?where=at:>2026-03-15", "")
	c.want(400, "GET /v1/index/i?eq=a&eq=b", "needs a time")
	c.want(400, "GET /v1/index/i?eq=a&eq=2026-01-01&from=1", "city:text, at:time")
	c.want(400, "GET /v1/index/i?start=a", "does not support")

	cursor := c.pages("/v1/index/i?limit=1")[0].Next
	c.want(201, `PUT /v1/kv/t/2 {}`)
	c.want(200, "GET /v1/index/i?cursor="+cursor, `"key":"t/2"`)
	for _, other := range []string{"index/i?history=1", "index/i?reverse=1", "index/i?eq=a", "range?"} {
		c.want(400, "GET /v1/"+other+"&cursor="+cursor, "different query")
	}
	c.want(200, "DELETE /v1/admin/indexes/i")
	c.want(404, "DELETE /v1/admin/indexes/i", "index_not_found")
	c.want(404, "GET /v1/index/i", "index_not_found")
	c.addIndex("i", "t/", "city", "at:time")
	c.want(400, "GET /v1/index/i?cursor="+cursor, "different query")
}

var escapedRoot = percent.Encode(system.Root)

func TestRootIsOrdinaryUntilClaimed(t *testing.T) {
	c := startIndexNode(t)
	c.want(201, "PUT /v1/kv/"+escapedRoot+"x mine")
	c.want(200, "GET /v1/kv/"+escapedRoot+"x", "mine")
	c.wantKeys("/v1/range?start=g", system.Root+"x")
	c.want(409, `POST /v1/admin/indexes {"name":"i","fields":[{"path":"a"}]}`, "index_conflict")
}

// countIndexEntries counts the index entries of a list, up to the entry with the key "last".
func countIndexEntries(t *testing.T, list iter.Seq2[*client.Entry, error]) (n int) {
	for e, err := range list {
		if testkit.NoError(t, err); e.Key == "last" && e.Size > 0 {
			break
		}
		if e.Principal == system.IndexPrincipal {
			n++
		}
	}
	return n
}

func TestIndexEntriesAreHidden(t *testing.T) {
	c, ctx := startIndexNode(t), t.Context()
	c.addIndex("i", "", "a")
	c.want(201, `PUT /v1/kv/k {"a":1}`)
	c.want(201, `PUT /v1/kv/last x`)
	c.wantKeys("/v1/range?limit=1", "first k last")
	c.wantKeys("/v1/range?limit=1&reverse=1", "last k first")
	c.wantKeys("/v1/range?prefix=%FF", "")
	c.wantKeys("/v1/range?start="+escapedRoot+"%01&end="+escapedRoot+"%03", "")
	c.wantKeys("/v1/entries?op=put&limit=1", "first k last")
	c.wantKeys("/v1/entries?where=name:i", "")
	hidden := c.list("/v1/range?index_rows=1&prefix=%FF")
	if len(hidden) != 6 {
		t.Fatalf("got %d index keys, want a definition, a fence, a declaration, two markers and a row", len(hidden))
	}
	for _, e := range hidden {
		c.want(404, "GET /v1/kv/"+percent.Encode(e.Key), "reserved for indexes")
		c.want(404, "GET /v1/history/"+percent.Encode(e.Key))
		c.want(200, `POST /v1/get {"keys_b64":["`+base64.StdEncoding.EncodeToString([]byte(e.Key))+`"]}`, `"entries":[null]`)
		c.want(403, "PUT /v1/kv/"+percent.Encode(e.Key)+" x", "reserved for indexes")
		c.want(403, "DELETE /v1/kv/"+percent.Encode(e.Key))
		c.want(200, "GET /verify/"+percent.Encode(e.Key))
	}
	verifying := c.with(client.Options{Verifiers: strings.Fields(c.want(200, "GET /checkpoint/key"))})
	for _, c := range []*indexCaller{c, verifying} {
		puts := &client.Filter{Op: client.OpPut}
		got := []int{
			countIndexEntries(t, c.Watch(ctx, client.WatchOptions{From: new(uint64)})),
			countIndexEntries(t, c.Watch(ctx, client.WatchOptions{From: new(uint64), IndexRows: true})),
			countIndexEntries(t, c.Entries(ctx, client.EntriesOptions{})),
			countIndexEntries(t, c.Entries(ctx, client.EntriesOptions{Filter: puts})),
			countIndexEntries(t, c.Entries(ctx, client.EntriesOptions{Filter: puts, IndexRows: true})),
			countIndexEntries(t, c.Entries(ctx, client.EntriesOptions{Prefix: "\xff"})),
		}
		if want := []int{0, 7, 7, 0, 7, 0}; !slices.Equal(got, want) {
			t.Errorf("verifying=%t: got %v index entries, want %v", c == verifying, got, want)
		}
	}
}

func TestRowsCauseNoConflict(t *testing.T) {
	c := startIndexNode(t)
	c.addIndex("i", "", "a")
	size := uint64(len(c.list("/v1/entries?")))
	c.want(201, `PUT /v1/kv/a {"a":1}`)
	ops := []client.BatchOp{client.CheckRange("m", "", size), {Op: client.OpPut, Key: "b", Value: []byte(`{"a":2}`)}}
	for range 2 {
		_, err := c.Batch(t.Context(), ops, "")
		testkit.NoError(t, err)
		c.want(200, "POST /v1/admin/seal")
	}
	c.want(201, `PUT /v1/kv/z {}`)
	if _, err := c.Batch(t.Context(), ops, ""); !client.IsCode(err, client.CodePreconditionFailed) {
		t.Fatalf("got %v after a write to the range, want a failed check", err)
	}
}

func TestRowsLeakNothingToPrefixes(t *testing.T) {
	admin := startIndexNode(t).as("root", "admin")
	admin.addIndex("all", "", "v")
	admin.addIndex("theirs", "b/", "v")
	admin.addIndex("mine", "a/", "v")
	tenant, auditor := admin.as("tenant", "writer", "a/"), admin.as("auditor", "auditor")
	tenant.want(201, `PUT /v1/kv/a/1 {"v":"a"}`)
	tenant.want(201, `PUT /v1/kv/a/2 {"v":"z"}`)
	past := fmt.Sprint("&as_of_seq=", tenant.list("/v1/range?prefix=a/2")[0].Seq)
	answers := func() (bodies []string) {
		for _, target := range []string{"index/all?limit=1", "index/all?limit=1&reverse=1", "index/all?history=1", "index/all?eq=secret",
			"index/all?eq=secret+1", "range?where=v:secret", "range?prefix=%FF"} {
			bodies = append(bodies, fmt.Sprint(len(tenant.pages("/v1/"+target))), tenant.want(200, "GET /v1/"+target+past))
		}
		return append(bodies, tenant.want(200, "GET /v1/index"))
	}
	before := answers()
	// More rows than a page examines lie between those of the tenant.
	admin.putMany(17_000, func(i int) (string, string) {
		return fmt.Sprint("c/", i), []string{`{"v":"secret"}`, `{"v":"secret 1"}`}[min(i, 1)]
	})
	if after := answers(); !slices.Equal(before, after) {
		t.Errorf("hidden documents changed the answers from\n%s to\n%s", before, after)
	}
	if list := tenant.want(200, "GET /v1/index", `"all"`, `"mine"`); strings.Contains(list, "theirs") || strings.Contains(list, "rows") {
		t.Errorf("the list reveals too much: %s", list)
	}
	tenant.want(404, "GET /v1/index/theirs", "no index is named theirs")
	tenant.want(200, "GET /v1/range?prefix=a/&where=v:a", `"index":"mine"`)
	tenant.wantKeys("/v1/index/all?", "a/1 a/2")
	tenant.wantKeys("/v1/entries?", "a/1 a/2")
	tenant.wantKeys("/v1/range?reverse=1", "a/2 a/1")
	// A cursor of another caller grants nothing.
	cursor := admin.pages("/v1/index/all?limit=10000&keys_only=1")[0].Next
	if body := tenant.want(200, "GET /v1/index/all?cursor="+cursor, "a/2"); strings.Contains(body, "c/") {
		t.Errorf("another caller's cursor reveals %s", body)
	}
	row := percent.Encode(admin.list("/v1/range?index_rows=1&start=" + escapedRoot + "%02%00%00%00%03")[0].Key)
	for _, target := range []string{"/v1/range?index_rows=1", "/v1/entries?index_rows=1", "/v1/watch?index_rows=1", "/v1/kv/" + row,
		"/v1/history/" + row, "/verify/" + row, "/v1/proof/latest/" + row, "/v1/proof/range?prefix=%FF", "/tile/entries/000", "/v1/segments"} {
		tenant.want(403, "GET "+target)
	}
	tenant.want(403, `POST /v1/admin/indexes {"name":"x","prefix":"a/","fields":[{"path":"v"}]}`)
	tenant.want(403, "DELETE /v1/admin/indexes/mine")
	auditor.want(403, "GET /v1/index/all")
	auditor.want(200, "GET /v1/index", "theirs")
	tenant.want(201, `PUT /v1/kv/a/3 {"v":"b"}`)
	for e, err := range tenant.Watch(t.Context(), client.WatchOptions{From: new(uint64)}) {
		if testkit.NoError(t, err); !strings.HasPrefix(e.Key, "a/") {
			t.Fatalf("the watch shows %q", e.Key)
		} else if e.Key == "a/3" {
			break
		}
	}

	// The same rows end the pages of a caller that can see them, and make its filters scan.
	if pages := admin.pages("/v1/index/all?" + past); len(pages) != 2 || len(pages[0].Entries) != 1 || len(pages[1].Entries) != 1 {
		t.Errorf("got %d pages, want two with one entry each", len(pages))
	}
	if body := admin.want(200, "GET /v1/range?where=v:secret%201&limit=1", "c/1"); strings.Contains(body, `"index"`) {
		t.Errorf("a filter with too many candidates used an index: %s", body)
	}
}
