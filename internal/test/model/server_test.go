package model

import (
	"fmt"
	"net/http"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

const serverURL = "http://localhost" // never dialed

// A server is a real node whose disk, stores and connections are in memory.
type server struct {
	http.RoundTripper
	disk              *vfs.Mem
	name              string
	archive, keyStore objstore.Store
	log               testkit.Output
	node              *node.Node
	stop              func() // can be called repeatedly
}

// A namedStore has a name of its own, by which a backup tells stores apart.
type namedStore struct {
	*objstore.Mem
	name string
}

func (s namedStore) Name() string { return s.name }

func newStore(name string) objstore.Store {
	return namedStore{objstore.NewMem(objstore.MemOptions{Now: time.Now}), name}
}

func (w *world) newServer() *server {
	name := fmt.Sprintf("%08x", w.rand.Uint32())
	return &server{name: name, disk: vfs.NewMem(), archive: newStore("archive-" + name), keyStore: newStore("keys-" + name), stop: func() {}}
}

// start returns once s has signed all its entries.
func (w *world) start(s *server) {
	o := nodetest.ServerOptions{FS: s.disk, Archive: s.archive, Log: &s.log, UsesPipes: true}
	if len(w.config.subjects) > 0 {
		o.KeyStore = s.keyStore
	}
	var clusterName string
	o.EditConfig = func(c *config.Config) {
		c.Storage.Compression, c.Storage.BlockBytes = w.config.compression, w.config.blockBytes
		c.Node.Region = w.config.region
		clusterName = c.Cluster.Name
	}
	o.EditOptions = func(opts *node.Options, api *httpapi.Options) {
		opts.Seed, opts.BackfillEntries = w.rand.Uint64(), w.config.backfillEntries
		opts.Location.Host = s.name
		if !w.isLikeEmbedded {
			opts.Location.ClusterName = clusterName
		}
		opts.Wall = func() time.Time { return time.Now().Add(time.Duration(w.wallOffset.Load())) }
		w.lowerNodeThresholds(opts, api)
	}
	running := nodetest.Start(w.t, o)
	s.RoundTripper, s.node, s.stop = running.Transport, running.Node, running.Stop
	if running.Node.WithholdsValues() {
		// The checks for leaks would find nothing while a restored ledger withholds its values.
		w.must(running.Node.MarkChecklist(w.ctx, "erasures"))
	}
	if steps := running.Node.Status().Checklist; steps != nil {
		// The model goes back together with the ledger, so it has no decision to repeat.
		w.must(running.Node.MarkChecklist(w.ctx, "access"))
		w.must(running.Node.MarkChecklist(w.ctx, "holds"))
	}
	testkit.AwaitSuccess(w.t, func() error {
		_, err := w.connect(s).Document(w.ctx, "/checkpoint?current=1")
		return err
	})
}

// RoundTrip sends r to the current server.
func (w *world) RoundTrip(r *http.Request) (*http.Response, error) { return w.server.RoundTrip(r) }

// connect returns a client, which verifies its reads if it has verifiers.
func (w *world) connect(to http.RoundTripper, verifiers ...string) *client.Client {
	return w.connectAs(w.adminKey, to, verifiers...)
}
