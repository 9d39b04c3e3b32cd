package lake_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/storage/ownership"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// A caller sends requests to a real node with one access key, or with none.
type caller struct {
	t      *testing.T
	server *nodetest.Server
	store  objstore.Store // the key store
	secret string
}

// startNode starts a node with a key store, and returns its anonymous caller.
func startNode(t *testing.T) *caller {
	t.Parallel()
	c := &caller{t: t, store: objstore.NewMem(objstore.MemOptions{})}
	c.server = nodetest.Start(t, nodetest.ServerOptions{KeyStore: c.store, EditOptions: func(o *node.Options, _ *httpapi.Options) {
		o.Signing.Unpaced = true
	}})
	c.want(201, "PUT /v1/kv/first")
	c.server.Node.DescribeStores(t.Context()) // writes the owner record
	return c
}

// want sends "METHOD target [body]", checks the status, and returns the headers and the body.
func (c *caller) want(status int, request string, headers ...string) (http.Header, []byte) {
	c.t.Helper()
	response, err := c.server.Transport.RoundTrip(nodetest.NewServerRequest(c.t, c.server.URL, c.secret, request, headers...))
	testkit.NoError(c.t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	testkit.NoError(c.t, err)
	if response.StatusCode != status {
		c.t.Fatalf("%s: got %d %s, want %d", request, response.StatusCode, body, status)
	}
	return response.Header, body
}

// as creates an access key and returns its caller. rest has further fields of the access key.
func (c *caller) as(name, role, rest string) *caller {
	_, body := c.want(201, `POST /v1/admin/keys {"name":"`+name+`","role":"`+role+`"`+rest+`}`)
	var created struct{ Key string }
	testkit.NoError(c.t, json.Unmarshal(body, &created))
	return &caller{c.t, c.server, c.store, created.Key}
}

// connect returns a client, which verifies its reads if it has verifiers.
func (c *caller) connect(verifiers []string) *client.Client {
	return c.server.Connect(client.Options{Key: c.secret, Verifiers: verifiers, Rounds: 1})
}

// verifiers returns the ledger's verifier keys.
func (c *caller) verifiers() []string {
	keys, err := c.server.Client.FetchVerifiers(c.t.Context())
	testkit.NoError(c.t, err)
	return keys
}

// put writes a value for a subject, and returns the subject's id.
func (c *caller) put(key, value, name string) string {
	c.t.Helper()
	c.want(201, "PUT /v1/erasable/"+key+" "+value, "X-Scribe-Subject: "+name)
	header, _ := c.want(200, "HEAD /v1/kv/"+key)
	return header.Get("X-Scribe-Subject-Id")
}

// admin calls a route under /v1/admin/subjects/ for a named subject.
func (c *caller) admin(status int, action, name string) {
	c.t.Helper()
	c.want(status, "POST /v1/admin/subjects/"+action+` {"subject":"`+name+`"}`)
}

// replayStatus adds the erasures and the hold of s to the status of an id.
func (c *caller) replayStatus(id string, s erasure.Status) {
	c.t.Helper()
	c.want(200, fmt.Sprintf(`POST /v1/admin/subjects/replay {"subject_id":%q,"erased_through":%d,"hold":%t}`, id, s.Erased, s.Hold))
}

// setTakeover makes the key store's owner record state a takeover at the given time, or none.
func (c *caller) setTakeover(since time.Time) {
	for ctx := c.t.Context(); ; {
		was, err := ownership.Read(ctx, c.store)
		testkit.NoError(c.t, err)
		next := was
		next.KeepsFormer, next.Since = !since.IsZero(), since
		if _, err = ownership.Write(ctx, c.store, was, next); !errors.Is(err, objstore.ErrChanged) {
			testkit.NoError(c.t, err)
			return
		}
	}
}
