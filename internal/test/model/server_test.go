package model

import (
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/server/httpserver"
	"github.com/scribe-ledger/scribe/internal/server/wiring"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

const (
	dataDir      = "data"
	serverURL    = "http://localhost" // never dialed
	walFileBytes = 128 << 10          // in memory, the cost of a sync grows with the file
)

// A server is a real node whose disk, stores and connections are in memory.
type server struct {
	*httpserver.PipeServer
	disk              *vfs.Mem
	name              string
	archive, keyStore objstore.Store
	log               testkit.Output
	hasOlderMember    atomic.Bool
	stop              func() // can be called repeatedly
}

// A backend can pretend that its cluster is being upgraded.
type backend struct {
	wiring.Backend
	server *server
}

func (b backend) FeatureLevel() uint16 {
	if b.server.hasOlderMember.Load() {
		return access.LevelTenants - 1
	}
	return b.Backend.FeatureLevel()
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
	s := &server{name: name, disk: vfs.NewMem(), archive: newStore("archive-" + name), keyStore: newStore("keys-" + name), stop: func() {}}
	w.t.Cleanup(func() { s.stop() })
	return s
}

// start returns once s has signed all its entries.
func (w *world) start(s *server) {
	c, err := config.Load(nil, nil, os.ReadFile)
	w.must(err)
	c.Node.DataDir, c.Storage.WALFileBytes = dataDir, walFileBytes
	c.Storage.Compression, c.Storage.BlockBytes = w.config.compression, w.config.blockBytes
	c.Node.Region = w.config.region
	logger := slog.New(slog.NewTextHandler(&s.log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	opts, api := wiring.NodeOptions(s.disk, c), wiring.APIOptions(c)
	opts.NodeID, opts.RaftAddr, opts.HTTPAddr, opts.Logger = 1, "", "", logger
	opts.Seed, opts.BackfillEntries = w.rand.Uint64(), w.config.backfillEntries
	opts.Location.Host = s.name
	if !w.isLikeEmbedded {
		opts.Location.ClusterName = c.Cluster.Name
	}
	opts.Wall = func() time.Time { return time.Now().Add(time.Duration(w.wallOffset.Load())) }
	opts.Signing, err = wiring.PrepareSigning(s.disk, c, nil, logger)
	w.must(err)
	if len(w.config.subjects) > 0 {
		master, err := subject.ParseMasterKeys([]byte(strings.Repeat("A", 43)))
		w.must(err)
		opts.KeyStore = &subject.Store{Objects: s.keyStore, Master: func() *subject.MasterKeys { return master }}
	}
	ranges := objstore.NewRanges(s.archive, objstore.RangesOptions{})
	opts.Tier = wiring.TierOptions(c, s.archive, ranges)
	w.lowerNodeThresholds(&opts, &api)
	n, err := node.Open(opts)
	w.must(err)
	api.Backend, api.Logger = httpapi.Always(backend{wiring.NewBackend(n), s}), logger
	s.PipeServer = httpserver.ServePipes(httpapi.New(api).Server())
	s.stop = func() {
		s.stop = func() {}
		s.Stop(time.Second)
		w.must(n.Close())
		w.must(ranges.Close())
		s.Wait()
	}
	<-n.Ready()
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
