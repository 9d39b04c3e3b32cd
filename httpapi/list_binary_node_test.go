package httpapi_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"reflect"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/server/listwire"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

type transportFunc func(*http.Request) (*http.Response, error)

func (f transportFunc) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// askForJSON makes the node respond with JSON instead of a binary list.
func (s *server) askForJSON(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Del("Accept")
	return s.http.Transport.RoundTrip(r)
}

// startVariedNode starts a protected node with an index and every kind of entry. It returns the
// administrator and the keys.
func startVariedNode(t *testing.T) (*caller, []string) {
	n, ctx := startNode(t).as("root", "admin", ""), t.Context()
	c := n.connect(client.Options{Key: n.secret}, nil)
	_, err := c.AddIndex(ctx, byCustomer())
	testkit.NoError(t, err)
	_, err = c.AwaitIndex(ctx, "i", nil)
	testkit.NoError(t, err)
	ops := []client.BatchOp{{Key: "t/1", Value: []byte(`{"customer":"a","n":1}`), ContentType: " application/json"},
		{Key: "t/2", Value: []byte(`{"customer":"b","n":2}`)}, {Key: "t/empty"}, {Key: "t/\xff", Value: []byte{0xff, 0}},
		{Key: "t/large", Value: bytes.Repeat([]byte("x"), 9<<20)}, {Key: "t/deleted"}, {Key: "t/ann", Value: []byte("a"), Subject: "ann"}}
	keys := []string{"t/erased", "t/missing", "t/absent"}
	for i := range ops {
		ops[i].Op, keys = client.OpPut, append(keys, ops[i].Key)
	}
	_, err = c.Batch(ctx, ops, "")
	testkit.NoError(t, err)
	n.want(200, "DELETE /v1/kv/t/deleted")
	n.put("t/erased", "e", "eve")
	missing := n.put("t/missing", "m", "max")
	n.admin(200, "erase", "eve")
	n.want(200, "POST /v1/admin/seal")
	n.loseKeyOf(missing)
	n.want(200, "POST /v1/admin/scrub")
	return n, keys
}

// pageAsJSON returns the JSON form of the fields of a binary page that the Go client does not report.
func pageAsJSON(t *testing.T, body string) map[string]any {
	end, err := listwire.DecodePage([]byte(body), func(*listwire.Entry) error { return nil })
	testkit.NoError(t, err)
	fields := map[string]any{}
	if end.Index != "" {
		fields["index"] = end.Index
	}
	if end.HasCoverage {
		fields["uncovered"], fields["uncovered_exact"] = float64(end.Uncovered), end.IsUncoveredExact
		fields["complete"] = end.IsUncoveredExact && end.Uncovered == 0
	}
	return fields
}

func TestBinaryListsEqualJSON(t *testing.T) {
	n, keys := startVariedNode(t)
	ctx, types := t.Context(), map[string]bool{}
	binary := n.connect(client.Options{Key: n.secret}, transportFunc(func(r *http.Request) (*http.Response, error) {
		resp, err := n.http.Transport.RoundTrip(r)
		if err != nil {
			return resp, err
		}
		types[r.Header.Get("Content-Type")+">"+resp.Header.Get("Content-Type")] = true
		return resp, nil
	}))
	inJSON := n.connect(client.Options{Key: n.secret}, transportFunc(n.askForJSON))
	newest, err := inJSON.GetMany(ctx, nil, client.GetOptions{})
	testkit.NoError(t, err)
	size := newest.AsOf // The node may append entries of its own.
	for _, keysOnly := range []bool{false, true} {
		read := func(c *client.Client) (out []any) {
			for _, list := range []func(func(*client.Entry, error) bool){
				c.Range(ctx, client.RangeOptions{Prefix: "t/", KeysOnly: keysOnly, PageSize: 4}),
				c.History(ctx, "t/deleted", client.HistoryOptions{Values: !keysOnly, PageSize: 1}),
				c.Entries(ctx, client.EntriesOptions{KeysOnly: keysOnly, Limit: size}),
				c.Entries(ctx, client.EntriesOptions{Prefix: "t/a", KeysOnly: keysOnly, Stored: true}),
				c.Query(ctx, "i", client.QueryOptions{KeysOnly: keysOnly, PageSize: 1, AllowIncomplete: true}),
			} {
				for e, err := range list {
					testkit.NoError(t, err)
					out = append(out, e)
				}
			}
			values, err := c.GetMany(ctx, keys, client.GetOptions{Version: client.AsOfSeq(size - 1)})
			testkit.NoError(t, err)
			return append(out, values)
		}
		got, want := read(binary), read(inJSON)
		for i := range max(len(got), len(want)) {
			if !reflect.DeepEqual(got[i], want[i]) {
				t.Fatalf("item %d: got %.600s, want %.600s", i, fmt.Sprint(got[i]), fmt.Sprint(want[i]))
			}
		}
	}
	const list = listwire.MediaType
	if want := map[string]bool{">" + list: true, list + ">" + list: true}; !reflect.DeepEqual(types, want) {
		t.Errorf("the requests and responses have the types %v", types)
	}
	for _, request := range []string{"GET /v1/index/i", "GET /v1/range?prefix=t/&where=customer:a"} {
		var want map[string]any
		testkit.NoError(t, json.Unmarshal([]byte(n.want(200, request).body), &want))
		delete(want, "entries")
		if got := pageAsJSON(t, n.want(200, request, "Accept: "+list).body); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %v, want %v", request, got, want)
		}
	}
}

func TestInvalidBinaryRequests(t *testing.T) {
	n := startNode(t)
	keys, writes := "Content-Type: "+listwire.MediaType, "Content-Type: "+listwire.WritesMediaType
	put := string(listwire.AppendWrite(nil, &listwire.Write{Key: []byte("k")}))
	n.want(400, "POST /v1/get \x02k", keys).has("malformed")
	n.want(400, "POST /v1/get \x01k\x00", keys).has("key_empty", `"op_index":1`)
	n.want(413, "POST /v1/get "+strings.Repeat("\x01k", 1001), keys)
	n.want(400, "POST /v1/stream "+put+"\x00", writes).has("malformed")
	n.want(413, "POST /v1/stream "+strings.Repeat(put, listwire.MaxWrites+1), writes)
	n.want(400, "POST /v1/stream?stop_on_error=1 "+put, writes)
	n.want(400, "POST /v1/stream "+put, writes, of("ann"))
	n.want(400, "POST /v1/stream "+put, writes, `If-Match: "1"`)
	n.want(404, "GET /v1/kv/k")
}

// TestAlteredBinaryLists changes the first entry of each binary page that a verifying client reads.
func TestAlteredBinaryLists(t *testing.T) {
	n, ctx := startNode(t), t.Context()
	n.want(201, "PUT /v1/kv/a/1 one")
	n.put("b/1", "two", "ann")
	for name, alter := range map[string]func(*listwire.Entry){
		"":             func(*listwire.Entry) {},
		"value":        func(e *listwire.Entry) { e.Value[0]++ },
		"time":         func(e *listwire.Entry) { e.Time++ },
		"principal":    func(e *listwire.Entry) { e.Principal = []byte("mallory") },
		"content type": func(e *listwire.Entry) { e.ContentType = []byte("text/html") },
		"leaf hash":    func(e *listwire.Entry) { e.Leaf[0]++ },
		"erasure":      func(e *listwire.Entry) { e.Flags, e.Value, e.Subject, e.Salt = listwire.Erased, nil, nil, nil },
		"subject":      func(e *listwire.Entry) { e.Subject = []byte("ben") },
	} {
		var altered bool
		c := n.connect(client.Options{Verifiers: n.verifiers()}, transportFunc(func(r *http.Request) (*http.Response, error) {
			resp, err := n.http.Transport.RoundTrip(r)
			if err != nil {
				return resp, err
			}
			if resp.Header.Get("Content-Type") == listwire.MediaType {
				altered, err = true, alterPage(resp, alter)
			}
			return resp, err
		}))
		for _, key := range []string{"a/1", "b/1"} {
			for i, list := range []func(func(*client.Entry, error) bool){c.Range(ctx, client.RangeOptions{Prefix: key}),
				c.History(ctx, key, client.HistoryOptions{Values: true}), c.Entries(ctx, client.EntriesOptions{Prefix: key})} {
				altered = false
				if _, err := describeList(list, 1); client.Refused(err) != (altered && name != "") || !client.Refused(err) && err != nil {
					t.Errorf("list %d of %s with another %s: %v", i, key, name, err)
				}
			}
		}
		if !altered {
			t.Errorf("%s: the client read no binary page of entries", name)
		}
	}
}

func alterPage(resp *http.Response, alter func(*listwire.Entry)) error {
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return err
	}
	var page []byte
	end, err := listwire.DecodePage(body, func(e *listwire.Entry) error {
		if page == nil {
			alter(e)
		}
		page = append(listwire.AppendEntry(page, e), e.Value...)
		return nil
	})
	page = listwire.AppendTrailer(page, &end)
	resp.Body, resp.ContentLength = io.NopCloser(bytes.NewReader(page)), int64(len(page))
	return err
}
