//go:build sdk

package sdk

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

const (
	eventCount  = 40 // each has its own subject, and every other one expires
	eventPrefix = "shop/events/"
	lastEvent   = "shop/last" // has a version for each event
)

func eventKey(n int) string { return fmt.Sprintf("%s%02d", eventPrefix, n) }

// eventReads returns the reads whose requests sdkExpiry counts.
func eventReads(dir string) map[string]sdkRequest {
	var keys [][]byte
	for n := range eventCount {
		keys = append(keys, []byte(eventKey(n)))
	}
	query := sdkRequest{"op": "query", "index": "actions", "eq": []string{"paid"}}
	return map[string]sdkRequest{
		"get_many":      {"op": "get_many", "keys": keys},
		"range":         prefixRequest("range", eventPrefix),
		"reverse range": prefixRequest("range", eventPrefix).with("reverse", true),
		"paged range":   prefixRequest("range", eventPrefix).with("page_size", 15),
		"history":       keyRequest("history", lastEvent),
		"entries":       prefixRequest("entries", eventPrefix),
		"query":         query,
		"paged query":   query.with("page_size", 15),
		"watch":         prefixRequest("watch", eventPrefix).with("count", eventCount),
		"evidence":      prefixRequest("evidence", eventPrefix).with("path", filepath.Join(dir, "evidence.html")),
	}
}

// A requestLog collects the targets of requests. It is safe for concurrent use.
type requestLog struct {
	mu      sync.Mutex
	targets []string
}

func (l *requestLog) add(r *http.Request) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.targets = append(l.targets, r.URL.RequestURI())
}

// take returns the targets since the previous call.
func (l *requestLog) take() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	targets := l.targets
	l.targets = nil
	return targets
}

// sdkExpiry checks that no read takes more than twice its requests once half of its values have expired.
func sdkExpiry(t *testing.T) {
	node := e2e.Start(t, e2e.Options{Env: []string{e2e.NewMasterKeyFile(t).Env()}})
	verify := []string{node.VerifierKey()}
	adminKey := newLedgerReader(t, client.Options{}, node.URL("")).addKey(t, client.AccessKey{Name: "admin", Role: "admin"})
	admin := newLedgerReader(t, client.Options{Key: adminKey}, node.URL(""))
	tenantKey := admin.addKey(t, client.AccessKey{Name: "shop", Tenant: "shop"})
	writeEvents(t, admin)
	proxy := testkit.NewProxy(&url.URL{Scheme: "http", Host: node.Addr})
	var counted requestLog
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// Whether a read needs tiles depends on the entries that earlier reads have appended.
		if !strings.HasPrefix(r.URL.Path, "/tile/") {
			counted.add(r)
		}
		proxy.ServeHTTP(w, r)
	}))
	defer server.Close()

	before := make(map[string][]string) // requests, by language, access key and read
	measure := func(t *testing.T, d *driver, wantValues int) {
		// The first read after the expiries also pays for a checkpoint that covers them, so it is not counted.
		d.open(sdkRequest{"verify": verify, "access_key": tenantKey}, server.URL)
		d.wantEvents(prefixRequest("range", eventPrefix), wantValues)
		for keyName, secret := range map[string]string{"tenant": tenantKey, "unlimited": adminKey} {
			for readName, read := range eventReads(t.TempDir()) {
				// A new client remembers no erasure.
				d.open(sdkRequest{"verify": verify, "access_key": secret}, server.URL)
				counted.take()
				d.wantEvents(read, wantValues)
				requests := counted.take()
				name := strings.Join([]string{d.name, keyName, readName}, ", ")
				if wantValues == eventCount {
					before[name] = requests
				} else if len(requests) > 2*len(before[name]) {
					t.Errorf("%s: the requests were %q before the expiry, and %q after it", name, before[name], requests)
				}
			}
		}
	}
	runStage := func(stage string, wantValues int) {
		for _, l := range languages {
			t.Run(l.name+"/"+stage, func(t *testing.T) { measure(t, l.newDriver(t), wantValues) })
		}
	}
	runStage("before", eventCount)
	expireEveryOtherEvent(t, admin)
	runStage("after", eventCount/2)
}

func writeEvents(t *testing.T, admin *ledgerReader) {
	_, err := admin.AddIndex(t.Context(), client.IndexDefinition{Name: "actions", Prefix: eventPrefix,
		Fields: []client.IndexField{{Path: "action"}}, Clear: []string{"action"}})
	testkit.NoError(t, err)
	_, err = admin.AwaitIndex(t.Context(), "actions", nil)
	testkit.NoError(t, err)
	for n := range eventCount {
		for _, key := range []string{eventKey(n), lastEvent} {
			_, err := admin.Put(t.Context(), key, []byte(`{"action":"paid"}`), client.PutOptions{Subject: fmt.Sprint("user-", n)})
			testkit.NoError(t, err)
		}
	}
}

// expireEveryOtherEvent replays expiries, which needs no calendar.
func expireEveryOtherEvent(t *testing.T, admin *ledgerReader) {
	for n := 0; n < eventCount; n += 2 {
		v, err := admin.Get(t.Context(), eventKey(n), client.GetOptions{})
		testkit.NoError(t, err)
		expired := client.SubjectStatus{ID: v.SubjectID, ErasedThrough: erasure.Status{}.ExpiredThrough(0).Erased}
		_, err = admin.ReplaySubject(t.Context(), expired)
		testkit.NoError(t, err)
	}
}

// wantEvents checks that a read returns all events, and the given number of values.
func (d *driver) wantEvents(read sdkRequest, wantValues int) {
	d.t.Helper()
	var events []sdkEntry
	d.decode(read, &events)
	count := len(events)
	readable := slices.DeleteFunc(events, func(e sdkEntry) bool { return len(e.Value) == 0 })
	if count != eventCount || len(readable) != wantValues {
		d.t.Errorf("%v: got %d events with %d values, want %d with %d", read, count, len(readable), eventCount, wantValues)
	}
}
