package httpapi_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// A server is a real node in this process, with a key store and a cold tier in memory.
type server struct {
	running *nodetest.Server
	node    *node.Node
	url     string
	http    *http.Client
	store   *objstore.Mem // the key store
	log     testkit.Output

	master                     atomic.Pointer[subject.MasterKeys]
	isStoreDown, isArchiveDown atomic.Bool
}

// startNode starts a node and returns its anonymous caller. Each of changes can edit its options.
func startNode(t *testing.T, changes ...func(*node.Options, *httpapi.Options)) *caller {
	t.Parallel()
	s := new(server)
	s.store = newFailingStore(&s.isStoreDown)
	s.loadMasterKeys(t, "A")
	s.running = nodetest.Start(t, nodetest.ServerOptions{
		Archive:  newFailingStore(&s.isArchiveDown),
		KeyStore: s.store,
		Log:      &s.log,
		EditOptions: func(opts *node.Options, api *httpapi.Options) {
			opts.Signing.Unpaced, opts.KeyStore.Master = true, s.master.Load
			api.Audit = func(e httpapi.AuditEvent) { fmt.Fprintf(&s.log, "audit %+v\n", e) }
			for _, change := range changes {
				change(opts, api)
			}
		},
	})
	s.node, s.url, s.http = s.running.Node, s.running.URL, &http.Client{Transport: s.running.Transport}
	anonymous := &caller{server: s, t: t}
	anonymous.want(201, "PUT /v1/kv/first")
	// This writes the owner records. An attempt that failed in a test's outage would outlast it.
	s.node.DescribeStores(t.Context())
	return anonymous
}

func newFailingStore(isDown *atomic.Bool) *objstore.Mem {
	return objstore.NewMem(objstore.MemOptions{Faults: func(r objstore.Request) (f objstore.Fault) {
		// A renewal of the owner record that failed by chance would outlast the outage.
		if isDown.Load() && r.Key != objstore.OwnerName {
			f.Kind = objstore.Refused
		}
		return f
	}})
}

// loadMasterKeys gives the node one master key for each letter.
func (s *server) loadMasterKeys(t *testing.T, letters ...string) {
	var file string
	for _, letter := range letters {
		file += strings.Repeat(letter, 43) + "\n"
	}
	master, err := subject.ParseMasterKeys([]byte(file))
	testkit.NoError(t, err)
	s.master.Store(master)
}

// serve directs all further requests to api.
func (s *server) serve(api *httpapi.API) { s.url = s.running.Serve(api) }

func withoutKeyStore(o *node.Options, _ *httpapi.Options) { o.KeyStore = nil }

// objects returns the names of the key store's objects with a prefix.
func (c *caller) objects(prefix string) (names []string) {
	page, err := c.store.List(c.t.Context(), prefix, "", 0)
	testkit.NoError(c.t, err)
	for _, o := range page.Objects {
		names = append(names, o.Key)
	}
	return names
}

// loseObjects deletes the key store's objects with a prefix, and empties the node's cache.
func (c *caller) loseObjects(prefix string) {
	for _, name := range c.objects(prefix) {
		testkit.NoError(c.t, c.store.Delete(c.t.Context(), name))
	}
	c.node.Subjects().ForgetAll()
}
