package client

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// FetchBundle accepts only a complete bundle with the requested number of records.
func TestFetchBundle(t *testing.T) {
	record, err := tlog.AppendRecord(nil, &tlog.Record{Op: tlog.OpPut, Key: []byte("k"), ValueHash: sha256.Sum256(nil)})
	if err != nil {
		t.Fatal(err)
	}
	three := bytes.Repeat(append([]byte{0, byte(len(record))}, record...), 3)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if tile, err := merkle.ParseTilePath(r.URL.Path[1:]); err == nil {
			w.Write(three[:tile.Index]) // The index is the length of the response.
		}
	}))
	defer server.Close()
	c, err := New([]string{server.URL}, Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer c.CloseIdleConnections()
	for n := range len(three) + 1 {
		records, err := c.FetchBundle(t.Context(), uint64(n), 2)
		if whole := n == len(three)/3*2; whole != (len(records) == 2) || whole == errors.As(err, new(*ProtocolError)) {
			t.Errorf("%d bytes: %d records, %v", n, len(records), err)
		}
	}
}
