package nodetest

import (
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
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

// The location and the size of a Server's files, for a test that reads or restores them.
const (
	ServerDataDir      = "data"
	ServerWALFileBytes = 128 << 10 // in memory, the cost of a sync grows with the file
)

// ServerOptions configures a Server. The zero value selects a new ledger in memory with the default
// configuration, and with neither a cold tier nor a key store.
type ServerOptions struct {
	FS       vfs.FS         // holds ServerDataDir; to restart a node, pass its FS again
	Archive  objstore.Store // the cold tier
	KeyStore objstore.Store // holds the keys of subjects, under a fixed master key
	Log      io.Writer      // receives the log at all levels

	// UsesPipes serves the API over connections in memory, as a testing/synctest bubble requires.
	UsesPipes bool

	// EditConfig changes the configuration before the options are derived from it.
	EditConfig func(*config.Config)
	// EditOptions changes the derived options, for what an operator cannot configure.
	EditOptions func(*node.Options, *httpapi.Options)
}

// A Server is a running node, the only member of its cluster, with its HTTP API.
type Server struct {
	Node      *node.Node
	URL       string
	Transport http.RoundTripper // sends requests to URL
	Client    *client.Client    // has no access key, and verifies nothing

	t        testing.TB
	stopOnce sync.Once
	ranges   *objstore.Ranges       // nil without a cold tier
	pipes    *httpserver.PipeServer // nil without UsesPipes
	ports    []func()               // each function closes a port
}

// Start opens a node as scribe-node does, and returns once the node is ready for requests. The
// server stops when the test ends.
func Start(t testing.TB, o ServerOptions) *Server {
	t.Helper()
	s := &Server{t: t}
	t.Cleanup(s.Stop)
	opts, api := s.deriveOptions(o)
	if o.EditOptions != nil {
		o.EditOptions(&opts, &api)
	}
	var err error
	s.Node, err = node.Open(opts)
	testkit.NoError(t, err)

	api.Backend = httpapi.Always(wiring.NewBackend(s.Node))
	if o.UsesPipes {
		s.pipes = httpserver.ServePipes(httpapi.New(api).Server())
		s.URL, s.Transport = "http://localhost", s.pipes // The address is never dialed.
	} else {
		// Each request gets its own connection, so that it starts on the port's fast path.
		s.URL, s.Transport = s.Serve(httpapi.New(api)), &http.Transport{DisableKeepAlives: true}
	}
	s.Client = s.Connect(client.Options{})

	select {
	case <-s.Node.Ready():
	case <-s.Node.Failed():
		t.Fatalf("the node failed to start: %v", s.Node.Err())
	}
	return s
}

// deriveOptions converts the configuration to the options of the node and the API, and opens the
// reader of the cold tier.
func (s *Server) deriveOptions(o ServerOptions) (node.Options, httpapi.Options) {
	s.t.Helper()
	c, err := config.Load(nil, nil, os.ReadFile)
	testkit.NoError(s.t, err)
	c.Node.DataDir, c.Storage.WALFileBytes = ServerDataDir, ServerWALFileBytes
	if o.EditConfig != nil {
		o.EditConfig(&c)
	}
	if o.FS == nil {
		o.FS = vfs.NewMem()
	}
	logger := slog.New(slog.DiscardHandler)
	if o.Log != nil {
		logger = slog.New(slog.NewTextHandler(o.Log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	}

	opts, api := wiring.NodeOptions(o.FS, c), wiring.APIOptions(c)
	opts.NodeID, opts.Logger, api.Logger = 1, logger, logger
	opts.Signing, err = wiring.PrepareSigning(o.FS, c, nil, logger)
	testkit.NoError(s.t, err)
	if o.Archive != nil {
		s.ranges = wiring.NewRanges(c, o.Archive, nil, nil)
		opts.Tier = wiring.TierOptions(c, o.Archive, s.ranges)
	}
	if o.KeyStore != nil {
		master, err := subject.ParseMasterKeys([]byte(strings.Repeat("A", 43)))
		testkit.NoError(s.t, err)
		opts.KeyStore = &subject.Store{Objects: o.KeyStore, Master: func() *subject.MasterKeys { return master }}
	}
	return opts, api
}

// Serve serves api on a new loopback port until the server stops, and returns the port's URL. It is
// not safe for concurrent use.
func (s *Server) Serve(api *httpapi.API) (url string) {
	s.t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	testkit.NoError(s.t, err)
	port, stopped := api.Port(httpserver.Options{}), make(chan error)
	go func() { stopped <- port.Serve(listener) }()
	s.ports = append(s.ports, func() {
		_ = port.Close() // The test is over, so an error of a connection has no meaning.
		<-stopped
	})
	return "http://" + listener.Addr().String()
}

// Connect returns another client of the server, which is closed when the test ends.
func (s *Server) Connect(o client.Options) *client.Client {
	s.t.Helper()
	if o.HTTPClient == nil && s.pipes != nil {
		o.HTTPClient = &http.Client{Transport: s.pipes}
	}
	c, err := client.New([]string{s.URL}, o)
	testkit.NoError(s.t, err)
	s.t.Cleanup(func() { testkit.NoError(s.t, c.Close()) })
	return c
}

// Stop stops the API and closes the node. Further calls have no effect.
func (s *Server) Stop() {
	s.stopOnce.Do(func() {
		for _, closePort := range s.ports {
			closePort()
		}
		if s.pipes != nil {
			s.pipes.Stop(time.Second)
			defer s.pipes.Wait() // A handler may be blocked until the node closes.
		}
		if s.Node != nil {
			testkit.NoError(s.t, s.Node.Close())
		}
		if s.ranges != nil {
			testkit.NoError(s.t, s.ranges.Close())
		}
	})
}

// NewServerRequest converts "METHOD target [body]" to a request for the server at url. Each header
// has the form "Name: value". secret is an access key, or empty for an anonymous request.
func NewServerRequest(t testing.TB, url, secret, request string, headers ...string) *http.Request {
	t.Helper()
	words := append(strings.SplitN(request, " ", 3), "")
	r, err := http.NewRequestWithContext(t.Context(), words[0], url+words[1], strings.NewReader(words[2]))
	testkit.NoError(t, err)
	for _, line := range headers {
		name, value, _ := strings.Cut(line, ": ")
		r.Header.Add(name, value)
	}
	if r.Method == http.MethodPost && r.Header["Content-Type"] == nil {
		r.Header.Set("Content-Type", "application/json")
	}
	if secret != "" {
		r.Header.Set("Authorization", "Bearer "+secret)
	}
	return r
}
