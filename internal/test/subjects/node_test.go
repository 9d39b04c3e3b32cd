package subjects

import (
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/server/httpserver"
	"github.com/scribe-ledger/scribe/internal/server/wiring"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// A server is a real node in this process, with a key store and a cold tier in memory.
type server struct {
	node  *node.Node
	url   string
	http  *http.Client
	store *objstore.Mem // the key store
	log   testkit.Output

	master                     atomic.Pointer[subject.MasterKeys]
	isStoreDown, isArchiveDown atomic.Bool
}

// startNode starts a node and returns its anonymous caller. Each of changes can edit its options.
func startNode(t *testing.T, changes ...func(*node.Options, *httpapi.Options)) *caller {
	t.Parallel()
	c, err := config.Load(nil, nil, os.ReadFile)
	testkit.NoError(t, err)
	c.Node.DataDir, c.Storage.WALFileBytes = "data", 128<<10
	s, fsys := new(server), vfs.NewMem()
	logger := slog.New(slog.NewTextHandler(&s.log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	opts, api := wiring.NodeOptions(fsys, c), wiring.APIOptions(c)
	opts.NodeID, opts.RaftAddr, opts.HTTPAddr, opts.Logger = 1, "", "", logger
	opts.Signing, err = wiring.PrepareSigning(fsys, c, nil, logger)
	testkit.NoError(t, err)
	opts.Signing.Unpaced, opts.KeyStore = true, s.newKeyStore(t)
	cold := newFailingStore(&s.isArchiveDown)
	opts.Tier = wiring.TierOptions(c, cold, objstore.NewRanges(cold, objstore.RangesOptions{}))
	api.Logger, api.Audit = logger, func(e httpapi.AuditEvent) { fmt.Fprintf(&s.log, "audit %+v\n", e) }
	for _, change := range changes {
		change(&opts, &api)
	}
	s.node, err = node.Open(opts)
	testkit.NoError(t, err)
	t.Cleanup(func() { testkit.NoError(t, s.node.Close()) })
	api.Backend = httpapi.Always(wiring.NewBackend(s.node))
	s.serve(t, httpapi.New(api))
	anonymous := &caller{server: s, t: t}
	anonymous.want(201, "PUT /v1/kv/first") // waits for the election
	// This writes the owner records. An attempt that failed in a test's outage would outlast it.
	s.node.DescribeStores(t.Context())
	return anonymous
}

func (s *server) newKeyStore(t *testing.T) *subject.Store {
	s.loadMasterKeys(t, "A")
	s.store = newFailingStore(&s.isStoreDown)
	return &subject.Store{Objects: s.store, Master: s.master.Load}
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

// serve serves api as a node does, so that a connection starts on the fast path.
func (s *server) serve(t *testing.T, api *httpapi.API) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.NoError(t, err)
	port, stopped := api.Port(httpserver.Options{}), make(chan error)
	go func() { stopped <- port.Serve(l) }()
	s.url, s.http = "http://"+l.Addr().String(), &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	t.Cleanup(func() {
		_ = port.Close()
		<-stopped
	})
}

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
