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

const bucketHelp = "read the ledger's archive at this `URL`, with no server: s3://bucket/prefix, dir:/path or a folder"

// bucketNote is what the help of commands says that can read an archive.
const bucketNote = `

With --bucket URL it is read from the ledger's archive in an object store, with no server: what was published last, held
against its checkpoint. Endpoint and credentials of the store are as for a node: SCRIBE_TIER_S3_ENDPOINT,
SCRIBE_TIER_S3_PATH_STYLE and so on, or the file that SCRIBE_CONFIG names; else the AWS SDK's usual chain.`

// withArchive opens an archive for a client. They speak HTTP, as a client and a node do, through a pipe: so what an
// archive answers, and what a client checks of it, is what it is with a server.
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
	c, err := client.New([]string{"http://archive"}, client.Options{Name: store.Name(), Rounds: 1, HTTPClient: pipe.client()})
	if err != nil {
		return err
	}
	err = do(c)
	c.CloseIdleConnections()
	server.Close()
	<-served
	return err
}

// pipeListener is a net.Listener whose connections are in memory.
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

// client is what an HTTP client of the listener sends requests with.
func (l *pipeListener) client() *http.Client {
	return &http.Client{Transport: &http.Transport{DialContext: l.dial, DisableCompression: true},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
}
