package main

import (
	"bytes"
	"encoding/json"
	"log/slog"
	"net"
	"net/http/httptest"
	"net/netip"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/certs"
	"github.com/scribe-ledger/scribe/internal/server/config"
)

// someKeys returns a key table with one access key.
func someKeys() *access.Table {
	return (*access.Table)(nil).With(access.DefaultPrefix, 0, []byte(access.DefaultPrefix+"keys/a"), []byte("{}"))
}

// fakeListener only reports an address.
type fakeListener string

func (a fakeListener) Accept() (net.Conn, error) { return nil, net.ErrClosed }
func (a fakeListener) Close() error              { return nil }
func (a fakeListener) Addr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.MustParseAddrPort(string(a)))
}

// TestOpenPorts checks that the banner, log, /health and metrics report exactly the unprotected
// ports.
func TestOpenPorts(t *testing.T) {
	dir := t.TempDir()
	if _, err := certs.NewAuthority(dir, "test", time.Hour, time.Now(), false); err != nil {
		t.Fatal(err)
	}
	ca, err := certs.OpenAuthority(dir, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := ca.Issue(certs.Node, "node", []string{"10.0.0.1", "scribe://test/node/1"}, time.Hour, time.Now(), false); err != nil {
		t.Fatal(err)
	}
	in := func(name string) string { return filepath.Join(dir, name) }
	encrypted := config.TLS{CertFile: in("node.pem"), KeyFile: in("node-key.pem")}
	closed := encrypted
	closed.ClientCAFile = in("ca.pem")
	for name, tc := range map[string]struct {
		http, raft fakeListener
		tls        config.TLS
		between    string   // cluster.tls; empty for off
		wantOutput []string // nil if no port is open
		metrics    []string
		keys       *access.Table
	}{
		"loopback":           {"127.0.0.1:8001", "[::1]:9001", config.TLS{}, "", nil, []string{`{port="http"} 0`, `{port="raft"} 0`}, nil},
		"every interface":    {"[::]:8001", "127.0.0.1:9001", config.TLS{}, "", []string{"HTTP port [::]:8001 has no TLS", "anyone"}, []string{`{port="http"} 1`, `{port="raft"} 0`}, nil},
		"encrypted":          {"10.0.0.1:8001", "127.0.0.1:9001", encrypted, "", []string{"10.0.0.1:8001 is encrypted, but open to anyone"}, []string{`{port="http"} 1`, "scribe_tls_certificate_expires_timestamp_seconds "}, nil},
		"with certificates":  {"10.0.0.1:8001", "127.0.0.1:9001", closed, "", nil, []string{`{port="http"} 0`}, nil},
		"raft that accepts":  {"10.0.0.1:8001", "10.0.0.1:9001", closed, "accept", []string{"raft port 10.0.0.1:9001 also accepts connections without TLS"}, []string{`{port="raft"} 1`}, nil},
		"raft that requires": {"10.0.0.1:8001", "10.0.0.1:9001", closed, "require", nil, []string{`{port="raft"} 0`, "scribe_cluster_certificate_expires_timestamp_seconds "}, nil},
		"raft":               {"10.0.0.1:8001", "10.0.0.1:9001", closed, "", []string{"raft port 10.0.0.1:9001 has no TLS"}, []string{`{port="http"} 0`, `{port="raft"} 1`}, nil},
		"keys, and no TLS":   {"10.0.0.1:8001", "127.0.0.1:9001", config.TLS{}, "", []string{"10.0.0.1:8001 has no TLS, so access keys"}, []string{`{port="http"} 0`}, someKeys()},
		"keys":               {"10.0.0.1:8001", "127.0.0.1:9001", encrypted, "", nil, []string{`{port="http"} 0`}, someKeys()},
		"keys on loopback":   {"127.0.0.1:8001", "127.0.0.1:9001", config.TLS{}, "", nil, []string{`{port="http"} 0`}, someKeys()},
	} {
		var log, terminal bytes.Buffer
		c := config.Default()
		c.TLS = tc.tls
		if tc.between != "" {
			c.Cluster.TLS, c.Cluster.TLSCAFile, c.Cluster.TLSCertFile, c.Cluster.TLSKeyFile = tc.between, in("ca.pem"), in("node.pem"), in("node-key.pem")
		}
		p := &process{config: c, logs: &logging{Logger: slog.New(slog.NewTextHandler(&log, nil))}, stderr: &terminal,
			registry: prometheus.NewRegistry(), slot: newSlot(1), addrs: &addresses{http: tc.http, raft: tc.raft}}
		if tc.keys != nil {
			p.slot.setBackend(protectedBackend(tc.keys))
			p.slot.setPlaceholder(&placeholder{reason: "a test"})
		}
		if err := p.setUpProtection(tc.http, tc.raft); err != nil {
			t.Fatal(err)
		}
		p.logExposure()
		p.printBanner()
		p.access.stop()
		api := httpapi.New(p.apiOptions())
		ask := func(path string) string {
			w := httptest.NewRecorder()
			api.ServeHTTP(w, httptest.NewRequest("GET", path, nil))
			return w.Body.String()
		}
		health, metrics := ask("/health"), ask("/metrics/prometheus")
		if tc.keys != nil { // the details require an access key
			b, err := json.Marshal(p.access.healthReport())
			if err != nil || health != `{"status":"not_ready","node_id":1,"role":"none","leader":0}`+"\n" {
				t.Errorf("%s: unauthenticated /health = %s (%v)", name, health, err)
			}
			w := httptest.NewRecorder()
			promhttp.HandlerFor(p.registry, promhttp.HandlerOpts{}).ServeHTTP(w, httptest.NewRequest("GET", "/", nil))
			health, metrics = string(b), w.Body.String()
		}
		for where, text := range map[string]string{"log": log.String(), "banner": terminal.String(), "health": health} {
			if tc.wantOutput == nil && strings.Contains(text, "anyone") {
				t.Errorf("%s: the %s reports unprotected access: %s", name, where, text)
			}
			for _, wantOutput := range tc.wantOutput {
				if !strings.Contains(text, wantOutput) {
					t.Errorf("%s: the %s does not say %q: %s", name, where, wantOutput, text)
				}
			}
		}
		for _, metric := range tc.metrics {
			if !strings.Contains(metrics, metric) {
				t.Errorf("%s: the metrics have no %s", name, metric)
			}
		}
		if tc.keys != nil {
			continue
		}
		if has := strings.Contains(health, `"certificate":{"expires":"`); has != tc.tls.On() {
			t.Errorf("%s: /health has a certificate: %v", name, has)
		}
		if has := strings.Contains(health, `"cluster_certificate":{"expires":"`); has != (tc.between != "") {
			t.Errorf("%s: /health has a certificate for members: %v", name, has)
		}
	}
}

// Failed connections are logged at most once every five seconds, with a count.
func TestConnFailureLog(t *testing.T) {
	var log bytes.Buffer
	now := time.Unix(1000, 0)
	r := &connFailureLog{logger: slog.New(slog.NewTextHandler(&log, nil)), now: func() time.Time { return now }}
	for range 10 {
		r.logFailure("bad certificate")
	}
	if strings.Count(log.String(), "\n") != 1 {
		t.Errorf("ten concurrent requests: log = %s", log.String())
	}
	now = now.Add(connFailureInterval)
	r.logFailure("bad certificate")
	if strings.Count(log.String(), "\n") != 2 || !strings.Contains(log.String(), "more_before=9") {
		t.Errorf("later: %s", log.String())
	}
}
