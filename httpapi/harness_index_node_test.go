package httpapi_test

import (
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// An indexCaller is a client of a real node that has neither a key store nor a cold tier. It can also
// send requests as text.
type indexCaller struct {
	*client.Client
	t      *testing.T
	server *nodetest.Server
	http   *http.Client
	secret string
}

func startIndexNode(t *testing.T) *indexCaller {
	t.Parallel()
	server := nodetest.Start(t, nodetest.ServerOptions{EditOptions: func(o *node.Options, _ *httpapi.Options) {
		o.Signing.Unpaced = true
	}})
	anonymous := (&indexCaller{t: t, server: server, http: &http.Client{Transport: server.Transport}}).with(client.Options{})
	_, err := anonymous.Put(t.Context(), "first", nil, client.PutOptions{})
	testkit.NoError(t, err)
	return anonymous
}

// with returns another caller of the same node.
func (c *indexCaller) with(o client.Options) *indexCaller {
	o.HTTPClient = c.http
	return &indexCaller{c.server.Connect(o), c.t, c.server, c.http, o.Key}
}

// as creates an access key and returns its caller.
func (c *indexCaller) as(name, role string, prefixes ...string) *indexCaller {
	key, err := c.AddKey(c.t.Context(), client.NewAccessKey{AccessKey: client.AccessKey{Name: name, Role: role, Prefixes: prefixes}})
	testkit.NoError(c.t, err)
	return c.with(client.Options{Key: key.GeneratedSecret})
}

// send sends "METHOD target [body]", and returns the status and the body of the response.
func (c *indexCaller) send(request string) (int, string) {
	c.t.Helper()
	r := nodetest.NewServerRequest(c.t, c.server.URL, c.secret, request, "Content-Type: application/json")
	response, err := c.http.Do(r)
	testkit.NoError(c.t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	testkit.NoError(c.t, err)
	return response.StatusCode, string(body)
}

// want is like send, but checks the status, and that the body has the given parts.
func (c *indexCaller) want(status int, request string, parts ...string) string {
	c.t.Helper()
	got, body := c.send(request)
	for _, part := range append(parts, "") {
		if got != status || !strings.Contains(body, part) {
			c.t.Fatalf("%s: got %d %.600s, want %d with %q", request, got, body, status, part)
		}
	}
	return body
}

type listPage struct {
	Entries     []*client.Entry
	Next, Index string
}

// pages returns all pages of a list.
func (c *indexCaller) pages(target string) (pages []listPage) {
	c.t.Helper()
	for next := target; ; {
		var p listPage
		testkit.NoError(c.t, json.Unmarshal([]byte(c.want(200, "GET "+next)), &p))
		if pages, next = append(pages, p), target+"&cursor="+p.Next; p.Next == "" {
			return pages
		}
	}
}

func (c *indexCaller) list(target string) (entries []*client.Entry) {
	c.t.Helper()
	for _, p := range c.pages(target) {
		entries = append(entries, p.Entries...)
	}
	return entries
}

// wantKeys checks the keys of a list, which are separated by spaces.
func (c *indexCaller) wantKeys(target, want string) {
	c.t.Helper()
	var keys []string
	for _, e := range c.list(target) {
		keys = append(keys, e.Key)
	}
	if got := strings.Join(keys, " "); got != want {
		c.t.Fatalf("%s: got keys %q, want %q", target, got, want)
	}
}

// addIndex adds an index with fields such as "a" and "b:number", and waits until it is ready.
func (c *indexCaller) addIndex(name, prefix string, fields ...string) {
	d := client.IndexDefinition{Name: name, Prefix: prefix}
	for _, f := range fields {
		path, kind, _ := strings.Cut(f, ":")
		d.Fields = append(d.Fields, client.IndexField{Path: path, Type: kind})
	}
	_, err := c.AddIndex(c.t.Context(), d)
	testkit.NoError(c.t, err)
	_, err = c.AwaitIndex(c.t.Context(), name, nil)
	testkit.NoError(c.t, err)
}

// putMany writes n documents in batches.
func (c *indexCaller) putMany(n int, document func(i int) (key, value string)) {
	var ops []client.BatchOp
	for i := range n {
		key, value := document(i)
		if ops = append(ops, client.BatchOp{Op: client.OpPut, Key: key, Value: []byte(value)}); len(ops) == 2000 || i == n-1 {
			_, err := c.Batch(c.t.Context(), ops, "")
			testkit.NoError(c.t, err)
			ops = nil
		}
	}
}
