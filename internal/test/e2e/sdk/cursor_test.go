//go:build sdk

package sdk

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// sdkResumedQuery continues a query from a cursor, which takes its coverage from the first page. A proxy passes
// that page, but asks for the later ones without the index's supplement. The result must not be called complete.
func sdkResumedQuery(t *testing.T) {
	node := e2e.Start(t, e2e.Options{Env: []string{e2e.NewMasterKeyFile(t).Env()}})
	verify := []string{node.VerifierKey()}
	ledger := newLedgerReader(t, client.Options{}, node.URL(""))
	node.CLI(0, "index", "add", "owners", "--prefix", "d/", "--field", "owner", "--clear", "owner")
	for i, subject := range []string{"", "", "", "ann", ""} {
		_, err := ledger.Put(t.Context(), fmt.Sprint("d/", i), []byte(`{"owner":"a"}`), client.PutOptions{Subject: subject})
		testkit.NoError(t, err)
	}
	var cursor string
	verifying := newLedgerReader(t, client.Options{Verifiers: verify}, node.URL(""))
	firstThree := client.QueryOptions{Eq: []string{"a"}, Limit: 3, PageSize: 1, Paging: client.Paging{Cursor: &cursor}}
	for _, err := range verifying.Query(t.Context(), "owners", firstThree) {
		testkit.NoError(t, err)
	}

	forEachLanguage(t, func(t *testing.T, d *driver) {
		g := startGateway(t, node)
		g.jsonOnly = true
		d.open(sdkRequest{"verify": verify}, g.url)
		rest := sdkRequest{"op": "query", "index": "owners", "eq": []string{"a"}, "after": cursor}
		if got, a := d.read(rest); len(got) != 2 {
			t.Fatalf("the honest server gives %q, %v; want two documents", got, a)
		}
		g.use(roundTripFunc(func(r *http.Request) (*http.Response, error) {
			if query := r.URL.Query(); query.Get("start") != "" {
				query.Del("supplement")
				r.URL.RawQuery = query.Encode()
			}
			return http.DefaultTransport.RoundTrip(r)
		}))
		if got, a := d.read(rest); !strings.Contains(a.String(), "rebuilt during the query") {
			t.Errorf("without the supplement, the query gives %q, %v; want an error", got, a)
		}
	})
}
