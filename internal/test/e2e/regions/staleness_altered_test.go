package regions

import (
	"bytes"
	"encoding/base64"
	"errors"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// An alteration maps path prefixes to functions that tamper with a replica's responses.
type alteration map[string]func(*e2e.Response)

// alteredReplica proxies s and applies the current alteration to its responses. It makes the
// client fetch unsealed entries and values in separate requests.
func alteredReplica(t *testing.T, s *e2e.Process, now *atomic.Pointer[alteration]) string {
	direct, withoutExtras := e2e.PlainClient(), strings.NewReplacer("&tail=1", "", "&value=1", "")
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		a, err := s.Try(direct, r.Method, withoutExtras.Replace(r.RequestURI), nil)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
			return
		}
		for prefix, alter := range *now.Load() {
			if strings.HasPrefix(r.URL.Path, prefix) {
				alter(a)
			}
		}
		maps.Copy(w.Header(), a.Header)
		w.Header().Del("Content-Length")
		w.Header().Del("Repr-Digest")
		w.WriteHeader(a.Status)
		_, _ = w.Write(a.Body)
	}))
	t.Cleanup(proxy.Close)
	t.Cleanup(direct.CloseIdleConnections)
	return proxy.URL
}

func TestAlteredReplicaIsDetected(t *testing.T) {
	t.Parallel()
	w := e2e.FormMultiRegion(t, nil, e2e.Site{Name: "eu", Nodes: 1}, e2e.Site{Name: "us", Nodes: 1})
	eu, us := w.Nodes[0], w.Nodes[1]
	key := eu.VerifierKey()
	replay := func(target string) func(*e2e.Response) {
		kept := us.Get(target)
		return func(a *e2e.Response) { a.Status, a.Header, a.Body = kept.Status, kept.Header.Clone(), kept.Body }
	}
	missing := replay("/v1/kv/a/1")
	eu.Put("a/1", "oldest")
	eu.Seal()
	us.AwaitSignedTime(key)
	oldValue, oldProof, oldLatest := replay("/v1/kv/a/1"), replay("/verify/a/1"), replay("/v1/proof/latest/a/1")
	oldCheckpoint := replay("/checkpoint" + withinAnHour)
	frozenAt := time.Now()
	eu.WriteAccounts()
	us.AwaitSignedTime(key)

	const header = "X-Scribe-Signed-Time"
	frozen := func(shownTime func(old, newest string) string) alteration {
		return alteration{"/v1/kv/": oldValue, "/verify/": oldProof, "/v1/proof/latest/": oldLatest, "/checkpoint": func(a *e2e.Response) {
			newest := a.Header.Get(header)
			oldCheckpoint(a)
			a.Header.Del("X-Scribe-Staleness")
			a.Header.Set(header, shownTime(a.Header.Get(header), newest))
		}}
	}
	redated := func(old, _ string) string {
		note, _ := base64.StdEncoding.DecodeString(old)
		return base64.StdEncoding.EncodeToString(bytes.Replace(note, []byte("\ntime "), []byte("\ntime 1"), 1))
	}
	timeless := frozen(func(_, _ string) string { return "" })
	hideKey := func(a *e2e.Response) { a.Body = bytes.ReplaceAll(a.Body, []byte("a/1"), []byte("b/1")) }

	var now atomic.Pointer[alteration]
	url := alteredReplica(t, us.Process, &now)
	// By this clock, the frozen state has just become too old but the current state has not.
	o := client.Options{RequireSignedTime: true, Now: func() time.Time { return frozenAt.Add(time.Hour) }}
	for name, lie := range map[string]struct {
		alteration
		why string
	}{
		"old version with its proofs": {alteration{"/v1/kv/": oldValue, "/verify/": oldProof, "/v1/proof/latest/": oldLatest}, "the proven version is"},
		"new version hidden":          {alteration{"/tile/entries/": hideKey}, "invalid proof: ledger"},
		"frozen, time replayed":       {frozen(func(old, _ string) string { return old }), "may be older than"},
		"frozen, newest time":         {frozen(func(_, newest string) string { return newest }), "signed time covers"},
		"frozen, time changed":        {frozen(redated), "the time is not signed by a trusted key"},
		"frozen, time left out":       {timeless, "returned no signed time"},
		"wrong value":                 {alteration{"/v1/kv/": func(a *e2e.Response) { a.Body = []byte("wen") }}, "does not match the record's hash"},
		"missing key":                 {alteration{"/v1/kv/": missing, "/verify/": missing}, "proven to be a put"},
		"range without its first key": {alteration{"/v1/range": replay("/v1/range?start=a/2")}, "does not match the record"},
		"range without its last key":  {alteration{"/v1/range": replay("/v1/range?end=a/3")}, "list omits key"},
	} {
		now.Store(&lie.alteration)
		var err error
		if c := e2e.VerifyingClient(t, url, key, o); strings.HasPrefix(name, "range") {
			_, err = listAccounts(t, c)
		} else {
			_, err = c.Get(t.Context(), "a/1", client.GetOptions{Consistency: anHourOld})
		}
		isInconclusive := name == "frozen, time replayed" || name == "frozen, time left out"
		if client.Refused(err) == isInconclusive || err == nil || !strings.Contains(err.Error(), lie.why) {
			t.Errorf("%s: %v", name, err)
		}
	}

	o.RequireSignedTime = false
	c := e2e.VerifyingClient(t, url, key, o)
	now.Store(&alteration{})
	checkProvenAccounts(t, c)
	now.Store(&timeless)
	if _, err := c.Get(t.Context(), "a/1", client.GetOptions{Consistency: anHourOld}); !errors.Is(err, client.ErrInconclusive) {
		t.Errorf("a client that has seen a signed time accepted a response without one: %v", err)
	}
}
