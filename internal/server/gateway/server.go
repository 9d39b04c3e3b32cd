package gateway

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"strconv"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/server/httpserver"
)

// Options configures Serve.
type Options struct {
	// AccessKey returns the access key that callers must present. With reread, it bypasses any cache. If it
	// is nil, callers need no access key.
	AccessKey   func(reread bool) string
	MaxCalls    int           // in progress at a time; the default is DefaultMaxCalls
	CallTimeout time.Duration // the default is DefaultCallTimeout
	Logger      *slog.Logger  // gets a line for each call; the default is slog.Default()

	// The remaining fields only feed metrics, and are optional.
	DroppedLogLines func() uint64 // counts the lines that Logger has lost
	AnswerLogBytes  func() int64  // measures the client's answer log
}

const (
	routePrefix = "/verified/"
	// writeTimeout is how long a caller may take to read a response.
	writeTimeout = 4 * time.Second
	// spareConns is the number of connections beyond Options.MaxCalls, for idle callers and probes.
	spareConns = 768
)

// A route performs one kind of call, and returns the body of its response.
type route func(context.Context, *call) (any, error)

type server struct {
	opts    Options
	client  *client.Client
	routes  map[string]route
	hosts   *httpapi.HostPolicy
	origins http.CrossOriginProtection
	metrics *metrics

	calls, turns chan struct{} // semaphores
	probes       singleflight.Group
}

func newServer(c *client.Client, opts Options) *server {
	opts.MaxCalls = cmp.Or(opts.MaxCalls, DefaultMaxCalls)
	opts.CallTimeout = cmp.Or(opts.CallTimeout, DefaultCallTimeout)
	opts.Logger = cmp.Or(opts.Logger, slog.Default())
	s := &server{
		opts:   opts,
		client: c,
		hosts:  httpapi.NewHostPolicy(nil, nil),
		calls:  make(chan struct{}, opts.MaxCalls),
		turns:  make(chan struct{}, largeTurns),
	}
	s.metrics = newMetrics(opts, s.calls, s.turns)
	s.routes = map[string]route{
		routePrefix + "transfer": s.submitTransfers,
		routePrefix + "reserve":  s.reserveHold,
		routePrefix + "capture":  s.captureHold,
		routePrefix + "void":     s.voidHold,
		routePrefix + "limit":    s.limitAccount,
		routePrefix + "freeze":   s.setState((*client.Client).FreezeAccount),
		routePrefix + "unfreeze": s.setState((*client.Client).UnfreezeAccount),
		routePrefix + "close":    s.setState((*client.Client).CloseAccount),
		routePrefix + "reopen":   s.setState((*client.Client).ReopenAccount),
		routePrefix + "batch":    s.writeBatch,
		routePrefix + "get":      s.readKeys,
		routePrefix + "range":    s.readRange,
		routePrefix + "history":  s.readHistory,
		routePrefix + "query":    s.readQuery,
		routePrefix + "entries":  s.readEntries,

		routePrefix + "posted_statement": s.readPostedStatement,
		routePrefix + "open_holds":       s.readOpenHolds,
		routePrefix + "unit":             s.readUnit,
	}
	return s
}

// Serve serves the calls of c on listener until ctx is done, and then finishes the calls in progress.
// c must have verifier keys. Serve pins the name of c's access key; see [client.Client.PinKeyName].
func Serve(ctx context.Context, listener net.Listener, c *client.Client, opts Options) error {
	if len(c.Verifiers()) == 0 {
		return errors.New("the gateway requires a verifier key")
	}
	s := newServer(c, opts)
	stopLearning := s.pinKeyName(ctx)
	defer stopLearning()
	longestCall := s.opts.CallTimeout + writeTimeout
	port := httpserver.New(
		&http.Server{Handler: s, ReadTimeout: longestCall, IdleTimeout: 30 * time.Minute, MaxHeaderBytes: 16 << 10},
		httpserver.Options{
			MaxConns: s.opts.MaxCalls + spareConns,
			Common:   func(path string) bool { return s.routes[path] != nil },
			Full: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				sendProblem(w, overloaded("the gateway has too many connections"))
			}),
		})
	defer port.Close()
	failed := make(chan error, 1)
	go func() { failed <- port.Serve(listener) }()
	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
	}
	port.Drain()
	s.opts.Logger.Info("draining", "calls", len(s.calls))
	draining, cancel := context.WithTimeout(context.Background(), longestCall)
	defer cancel()
	if err := port.Shutdown(draining); err != nil {
		s.opts.Logger.Warn("closing the connections of stalled callers", "error", err)
	}
	return nil
}

func (s *server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if perform := s.routes[r.URL.Path]; perform != nil {
		s.serveCall(w, r, perform)
		return
	}
	s.serveStatus(w, r)
}

func (s *server) serveCall(w http.ResponseWriter, r *http.Request, perform route) {
	c := &call{request: r, began: time.Now(), turn: turn{taken: s.turns}}
	if rejection := s.admit(r); rejection != nil {
		httpserver.MarkEvictable(w, r)
		s.respond(w, c, nil, rejection)
		return
	}
	defer func() { <-s.calls }()
	defer c.turn.release()
	ctx, cancel := context.WithTimeout(r.Context(), s.opts.CallTimeout)
	defer cancel()
	result, err := perform(ctx, c)
	s.respond(w, c, result, err)
}

// respond records a call, and then sends its result or its error.
func (s *server) respond(w http.ResponseWriter, c *call, result any, err error) {
	if err != nil {
		p := classify(err)
		c.seqs = nil
		c.noteProblem(p)
		s.record(c, p.Status)
		sendProblem(w, p)
		return
	}
	s.record(c, http.StatusOK)
	sendJSON(w, http.StatusOK, result)
}

func sendJSON(w http.ResponseWriter, status int, body any) {
	encoder := json.NewEncoder(responseBody{w, status})
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(body) // It fails only if the caller has gone.
}

// A responseBody sends a whole response in one Write, which spares a copy of the encoder's buffer.
type responseBody struct {
	w      http.ResponseWriter
	status int
}

func (b responseBody) Write(text []byte) (int, error) {
	_ = http.NewResponseController(b.w).SetWriteDeadline(time.Now().Add(writeTimeout)) // Both HTTP paths support it.
	b.w.Header().Set("Content-Type", "application/json")
	b.w.Header().Set("Content-Length", strconv.Itoa(len(text)))
	b.w.WriteHeader(b.status)
	return b.w.Write(text)
}
