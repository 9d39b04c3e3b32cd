//go:build sdk

package sdk

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"regexp"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/release"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// sdkConventions checks what users expect of any HTTP client library.
func sdkConventions(t *testing.T) {
	node, group := e2e.Start(t, e2e.Options{}), newDriverGroup(t)
	ledger, verify := newLedgerReader(t, client.Options{}, node.URL("")), sdkRequest{"verify": []string{node.VerifierKey()}}
	group.run("proxy-and-user-agent", func(t *testing.T, d *driver) {
		s, g := newSession(t, d, node, ledger), startGateway(t, node)
		agent := regexp.MustCompile(`^scribe-ledger-` + strings.TrimSuffix(d.name, "-async") + `/` + regexp.QuoteMeta(release.Number))
		g.use(&e2e.Meddler{Answer: func(r *http.Request) *http.Response {
			if !agent.MatchString(r.UserAgent()) {
				t.Errorf("%s has the User-Agent %q", r.URL.Path, r.UserAgent())
			}
			return nil
		}})
		s.open(verify.with("proxy", startForwardProxy(t, g)), "http://"+e2e.FreePorts(t, 1)[0])
		s.write(s.put("a", "1"))
		s.write(s.list("bulk").with("count", 1))
		s.check(s.on("get", "a"), s.list("watch").with("count", 2))
	})
	group.run("json", func(t *testing.T, d *driver) {
		s := newSession(t, d, node, ledger)
		s.open(verify, node.URL(""))
		const number = "-170141183460469231731687303715884105727"
		const value = `{"n":` + number + `}`
		var texts struct{ Receipt, Entry string }
		var receipt, entry struct {
			Seq        json.Number
			Key, Value string
		}
		s.decode(s.put("a", value).with("op", "json"), &texts)
		seq := json.Number(fmt.Sprint(s.wantWrites("a=" + value)[0]))
		if json.Unmarshal([]byte(texts.Receipt), &receipt) != nil || json.Unmarshal([]byte(texts.Entry), &entry) != nil ||
			receipt.Seq != seq || entry.Seq != seq || entry.Key != s.prefix+"a" || entry.Value != value {
			t.Errorf("entry %s is serialized as %+v", seq, texts)
		}
		var got string
		if s.decode(s.on("get_integer", "a").with("field", "n"), &got); got != number {
			t.Errorf("%s is read as %s", number, got)
		}
	})
}

// startForwardProxy returns the URL of an HTTP proxy that leads to g, whatever host is requested.
func startForwardProxy(t *testing.T, g *gateway) string {
	addr := strings.TrimPrefix(g.url, "http://")
	relay := &httputil.ReverseProxy{Transport: testkit.ProxyTransport{}, Rewrite: func(r *httputil.ProxyRequest) {
		r.Out.URL.Scheme, r.Out.URL.Host = "http", addr
	}}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodConnect {
			relay.ServeHTTP(w, r)
			return
		}
		far, err := net.Dial("tcp", addr)
		if err != nil {
			panic(err)
		}
		defer far.Close()
		near, buffered, err := http.NewResponseController(w).Hijack()
		if err != nil {
			panic(err)
		}
		defer near.Close()
		fmt.Fprint(near, "HTTP/1.1 200 OK\r\n\r\n")
		go io.Copy(far, buffered)
		io.Copy(near, far) // until the gateway closes
	}))
	t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
	})
	return server.URL
}
