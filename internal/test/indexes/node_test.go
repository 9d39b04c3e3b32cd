package indexes

import (
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/server/httpserver"
	"github.com/scribe-ledger/scribe/internal/server/wiring"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/vfs"
)

// A caller sends requests to a real node in this process.
type caller struct {
	*client.Client
	t      *testing.T
	http   *http.Client
	secret string
}

func startNode(t *testing.T) *caller {
	t.Parallel()
	c, err := config.Load(nil, nil, os.ReadFile)
	testkit.NoError(t, err)
	c.Node.DataDir, c.Storage.WALFileBytes = "data", 128<<10
	fsys, logger := vfs.NewMem(), slog.New(slog.DiscardHandler)
	opts := wiring.NodeOptions(fsys, c)
	opts.NodeID, opts.RaftAddr, opts.HTTPAddr, opts.Logger = 1, "", "", logger
	opts.Signing, err = wiring.PrepareSigning(fsys, c, nil, logger)
	testkit.NoError(t, err)
	opts.Signing.Unpaced = true
	n, err := node.Open(opts)
	testkit.NoError(t, err)
	api := wiring.APIOptions(c)
	api.Backend, api.Logger = httpapi.Always(wiring.NewBackend(n)), logger
	server := httpserver.ServePipes(httpapi.New(api).Server())
	t.Cleanup(func() {
		server.Stop(0)
		testkit.NoError(t, n.Close())
		server.Wait()
	})
	anonymous := (&caller{t: t, http: &http.Client{Transport: server}}).with(client.Options{})
	_, err = anonymous.Put(t.Context(), "first", nil, client.PutOptions{}) // waits for the election
	testkit.NoError(t, err)
	return anonymous
}

// with returns another caller of the same node.
func (c *caller) with(o client.Options) *caller {
	o.HTTPClient = c.http
	connected, err := client.New([]string{"http://localhost"}, o)
	testkit.NoError(c.t, err)
	return &caller{connected, c.t, c.http, o.Key}
}

// as creates an access key and returns its caller.
func (c *caller) as(name, role string, prefixes ...string) *caller {
	key, err := c.AddKey(c.t.Context(), client.NewAccessKey{AccessKey: client.AccessKey{Name: name, Role: role, Prefixes: prefixes}})
	testkit.NoError(c.t, err)
	return c.with(client.Options{Key: key.GeneratedSecret})
}

// send sends "METHOD target [body]", and returns the status and the body of the response.
func (c *caller) send(request string) (int, string) {
	c.t.Helper()
	words := append(strings.SplitN(request, " ", 3), "")
	r, err := http.NewRequestWithContext(c.t.Context(), words[0], "http://localhost"+words[1], strings.NewReader(words[2]))
	testkit.NoError(c.t, err)
	if r.Header.Set("Content-Type", "application/json"); c.secret != "" {
		r.Header.Set("Authorization", "Bearer "+c.secret)
	}
	response, err := c.http.Do(r)
	testkit.NoError(c.t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	testkit.NoError(c.t, err)
	return response.StatusCode, string(body)
}

// want is like send, but checks the status, and that the body has the given parts.
func (c *caller) want(status int, request string, parts ...string) string {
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
func (c *caller) pages(target string) (pages []listPage) {
	c.t.Helper()
	for next := target; ; {
		var p listPage
		testkit.NoError(c.t, json.Unmarshal([]byte(c.want(200, "GET "+next)), &p))
		if pages, next = append(pages, p), target+"&cursor="+p.Next; p.Next == "" {
			return pages
		}
	}
}

func (c *caller) list(target string) (entries []*client.Entry) {
	c.t.Helper()
	for _, p := range c.pages(target) {
		entries = append(entries, p.Entries...)
	}
	return entries
}

// wantKeys checks the keys of a list, which are separated by spaces.
func (c *caller) wantKeys(target, want string) {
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
func (c *caller) addIndex(name, prefix string, fields ...string) {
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
func (c *caller) putMany(n int, document func(i int) (key, value string)) {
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
