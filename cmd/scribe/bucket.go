package main

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"sync"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/storage/readonly"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

const bucketHelp = "read from the archive at `URL` instead of a server: s3://bucket/prefix, dir:/path or a directory"

// bucketNote is appended to the help of commands that can read from an archive.
const bucketNote = `

With --bucket URL, the command reads the latest publication in the ledger's
archive, checked against its checkpoint, and needs no server. The endpoint and
credentials of the object store are configured as for a node: by
SCRIBE_TIER_S3_ENDPOINT, SCRIBE_TIER_S3_PATH_STYLE and related variables, by the
file named in SCRIBE_CONFIG, or by the AWS SDK's default chain.`

// withArchive opens an archive and calls do with a client for it. The client uses HTTP over an
// in-memory pipe, so the responses and the client's checks are the same as with a server.
func withArchive(ctx context.Context, store objstore.Store, do func(*client.Client) error) error {
	a, err := readonly.Open(ctx, store, readonly.Options{Interval: -1, Open: true})
	if err != nil {
		return err
	}
	defer a.Close()
	pipe := newPipeListener()
	server := httpapi.New(httpapi.Options{Backend: httpapi.Always(a)}).Server()
	served := make(chan error, 1)
	go func() { served <- server.Serve(pipe) }()
	c, err := client.New([]string{"http://archive"}, client.Options{Name: store.Name(), Rounds: 1, HTTPClient: pipe.httpClient()})
	if err != nil {
		return err
	}
	err = do(c)
	c.CloseIdleConnections()
	server.Close()
	<-served
	return err
}

// pipeListener is a net.Listener with in-memory connections.
type pipeListener struct {
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func newPipeListener() *pipeListener {
	return &pipeListener{conns: make(chan net.Conn), closed: make(chan struct{})}
}

// Accept implements net.Listener.
func (l *pipeListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (l *pipeListener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

// Addr implements net.Listener.
func (l *pipeListener) Addr() net.Addr { return pipeAddr{} }

type pipeAddr struct{}

func (pipeAddr) Network() string { return "pipe" }
func (pipeAddr) String() string  { return "pipe" }

func (l *pipeListener) dial(ctx context.Context, _, _ string) (net.Conn, error) {
	ours, theirs := net.Pipe()
	select {
	case l.conns <- theirs:
		return ours, nil
	case <-l.closed:
		return nil, net.ErrClosed
	case <-ctx.Done():
		return nil, fmt.Errorf("connect to the archive: %w", ctx.Err())
	}
}

// httpClient returns an HTTP client that connects to the listener.
func (l *pipeListener) httpClient() *http.Client {
	return &http.Client{Transport: &http.Transport{DialContext: l.dial, DisableCompression: true},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
}
