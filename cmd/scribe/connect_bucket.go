package main

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/server/httpserver"
	"github.com/scribe-ledger/scribe/internal/server/wiring"
	"github.com/scribe-ledger/scribe/internal/storage/readonly"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

const bucketHelp = "read from the archive at `URL` instead of a server: s3://bucket/prefix, dir:/path or a directory"

// withArchive opens an archive and calls do with a client for it. The client uses HTTP over an
// in-memory pipe, so the responses and the client's checks are the same as with a server.
func (env *environment) withArchive(ctx context.Context, store objstore.Store, keys *wiring.KeyStore,
	do func(*client.Client) error) error {
	defer keys.Close()
	live := archive.NewLiveStore(store)
	a, err := readonly.Open(ctx, live, readonly.Options{Interval: -1, Open: true, KeyStore: keys.Options()})
	if err != nil {
		return err
	}
	defer a.Close()
	api := httpapi.New(httpapi.Options{Backend: httpapi.Always(httpapi.ArchiveBackend(a))})
	server := httpserver.ServePipes(api.Server())
	defer server.Stop(0)
	c, err := client.New([]string{"http://archive"}, client.Options{Name: store.Name(), Rounds: 1, Archive: true,
		HTTPClient: &http.Client{Transport: server}, Hint: env.newHintPrinter()})
	if err != nil {
		return err
	}
	err = do(c)
	if errors.Is(err, io.ErrUnexpectedEOF) {
		// A response that has begun can only break off, without its cause.
		err = cmp.Or(live.LastSwept(), err)
	}
	err = archive.ExplainReplaced(ctx, store, a.Published().Pointer(), err)
	if err != nil && keys != nil {
		// The response names no cause, and there is no node whose health would.
		return errors.Join(err, keys.Source.Problem())
	}
	return err
}
