package main

import (
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/cluster/transport"
	"github.com/scribe-ledger/scribe/internal/security/certs"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/raft"
)

// logBuffer is a log that can be read while it is being written.
type logBuffer struct{ testkit.Output }

func (b *logBuffer) logger() *slog.Logger { return slog.New(slog.NewTextHandler(b, nil)) }

// testCA issues certificates in its own directory.
type testCA struct {
	t   *testing.T
	dir string
	ca  *certs.Authority
}

func newTestCA(t *testing.T) *testCA {
	t.Helper()
	o := &testCA{t: t, dir: t.TempDir()}
	_, err := certs.NewAuthority(o.dir, "test", 1000*time.Hour, time.Now().Add(-100*time.Hour), false)
	if err != nil {
		t.Fatal(err)
	}
	o.ca, err = certs.OpenAuthority(o.dir, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	return o
}

func (o *testCA) file(name string) string { return filepath.Join(o.dir, name) }

// issue creates a certificate that is valid for an hour, starting at now plus from.
func (o *testCA) issue(role certs.Role, name string, from time.Duration, hosts ...string) certs.Files {
	o.t.Helper()
	if _, err := o.ca.Issue(role, name, hosts, time.Hour, time.Now().Add(from), true); err != nil {
		o.t.Fatal(err)
	}
	return certs.Files{Cert: o.file(name + ".pem"), Key: o.file(name + "-key.pem"), CA: o.file("ca.pem")}
}

func (o *testCA) secret(name, text string) string {
	o.t.Helper()
	if err := os.WriteFile(o.file(name), []byte(strings.Repeat(text, 16)), 0o600); err != nil {
		o.t.Fatal(err)
	}
	return o.file(name)
}

// Both members log the reason for a failed TLS handshake.
func TestRejectedMemberConnections(t *testing.T) {
	here, other := newTestCA(t), newTestCA(t)
	one := here.issue(certs.Node, "one", 0, "127.0.0.1", "scribe://test/node/1")
	with := func(f certs.Files, secret string) certs.Files { f.Secret = secret; return f }
	foreign := other.issue(certs.Node, "two", 0, "127.0.0.1", "scribe://test/node/2")
	foreign.CA = one.CA
	good := here.issue(certs.Node, "two", 0, "127.0.0.1", "scribe://test/node/2")
	common := here.issue(certs.Node, "common", 0, "ledger.test")
	first, second := here.secret("first", "0a"), here.secret("second", "0b")
	for name, tc := range map[string]struct {
		accepts, dials               *certs.Files  // nil for no TLS
		clock                        time.Duration // clock offset of the dialing node while it loads its files
		is                           uint64        // node ID in the certificate, if not 2
		common                       bool
		wantOutput, wantDialerOutput string // wantDialerOutput defaults to wantOutput
	}{
		"another CA":         {accepts: &one, dials: &foreign, wantOutput: "certificate of the node that dials: x509: certificate signed by unknown authority"},
		"another name":       {accepts: ptr(here.issue(certs.Node, "else", 0, "10.0.0.1", "scribe://test/node/1")), dials: &good, wantOutput: "certificate of the node that was dialled: x509: certificate is valid for 10.0.0.1, not 127.0.0.1"},
		"expired":            {accepts: &one, dials: ptr(here.issue(certs.Node, "late", -2*time.Hour, "127.0.0.1", "scribe://test/node/2")), clock: -2 * time.Hour, wantOutput: "certificate of the node that dials: it expired on"},
		"not yet valid":      {accepts: &one, dials: ptr(here.issue(certs.Node, "early", 3*time.Hour, "127.0.0.1", "scribe://test/node/2")), clock: 3 * time.Hour, wantOutput: "certificate of the node that dials: it is not valid before"},
		"another ledger":     {accepts: &one, dials: ptr(here.issue(certs.Node, "orders", 0, "127.0.0.1", "scribe://orders/node/2")), wantOutput: "it names node 2 of ledger orders, but the other node belongs to ledger test"},
		"another node":       {accepts: &one, dials: ptr(here.issue(certs.Node, "three", 0, "127.0.0.1", "scribe://test/node/3")), is: 3, wantOutput: "it names node 3 of ledger test, not node 2"},
		"another secret":     {accepts: ptr(with(common, first)), dials: ptr(with(common, second)), common: true, wantOutput: "no secret in common"},
		"no secret":          {accepts: ptr(with(common, first)), dials: &good, common: true, wantOutput: "the node that dials proves no secret"},
		"no TLS":             {accepts: &one, dials: nil, wantOutput: "it does not use TLS, which this node requires", wantDialerOutput: "the peer uses TLS, but this node does not"},
		"TLS to one without": {accepts: nil, dials: &good, wantOutput: "the peer uses TLS, but this node does not", wantDialerOutput: "the peer closes TLS connections, but this node requires TLS"},
	} {
		t.Run(name, func(t *testing.T) {
			open := func(id uint64, files *certs.Files, clock time.Duration, log *logBuffer) *transport.Transport {
				l, err := net.Listen("tcp", "127.0.0.1:0")
				if err != nil {
					t.Fatal(err)
				}
				o := transport.Options{ID: id, Cluster: raft.ClusterID{1}, Instance: id, Listener: l, Logger: log.logger(), Handler: nopHandler{}}
				if files != nil {
					var started atomic.Bool
					opt := certs.MembersOptions{ID: id, ServerOptions: certs.ServerOptions{Files: *files, Now: func() time.Time {
						if started.Load() {
							return time.Now()
						}
						return time.Now().Add(clock)
					}}}
					if id == 2 && tc.is != 0 {
						opt.ID = tc.is
					}
					if tc.common {
						opt.Name = "ledger.test"
					}
					m, err := certs.NewMembers(opt)
					if err != nil {
						t.Fatal(err)
					}
					started.Store(true)
					o.Dial, o.Secure, o.VerifyPeer, o.DialTimeout = m.Dial, m.Secure, m.Verify, 3*time.Second
				}
				tr, err := transport.New(o)
				if err != nil {
					t.Fatal(err)
				}
				t.Cleanup(func() { tr.Close() })
				return tr
			}
			var logs [2]logBuffer
			a := open(1, tc.accepts, 0, &logs[0])
			b := open(2, tc.dials, tc.clock, &logs[1])
			b.SetPeers([]raft.Member{{ID: 1, RaftAddr: a.Addr().String()}})
			logs[0].Await(t, tc.wantOutput)
			if tc.wantDialerOutput != "" {
				tc.wantOutput = tc.wantDialerOutput
			}
			logs[1].Await(t, tc.wantOutput)
		})
	}
}

// A TLS 1.2 client on the raft port is rejected, and the reason is logged.
func TestOldTLSBetweenMembers(t *testing.T) {
	here := newTestCA(t)
	m, err := certs.NewMembers(certs.MembersOptions{ID: 1, ServerOptions: certs.ServerOptions{
		Files: here.issue(certs.Node, "one", 0, "127.0.0.1", "scribe://test/node/1")}})
	if err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var log logBuffer
	tr, err := transport.New(transport.Options{ID: 1, Cluster: raft.ClusterID{1}, Listener: l, Logger: log.logger(), Handler: nopHandler{},
		Dial: m.Dial, Secure: m.Secure, VerifyPeer: m.Verify})
	if err != nil {
		t.Fatal(err)
	}
	defer tr.Close()
	config := secureClient(t, certs.Files{CA: here.file("ca.pem")})
	config.MaxVersion = tls.VersionTLS12
	if _, err := tls.Dial("tcp", l.Addr().String(), config); err == nil || !strings.Contains(err.Error(), "protocol version not supported") {
		t.Errorf("client error = %v", err)
	}
	log.Await(t, "client offered only unsupported versions")
}

func ptr(f certs.Files) *certs.Files { return &f }

// nopHandler discards all messages.
type nopHandler struct{}

func (nopHandler) Receive(raft.Message)          {}
func (nopHandler) ReceiveRequest(uint64, []byte) {}
func (nopHandler) ReceiveBulk(uint64, []byte)    {}

// Both the client and the node's log report why a connection to the HTTP port failed.
func TestRejectedClientConnections(t *testing.T) {
	here, other := newTestCA(t), newTestCA(t)
	node := here.issue(certs.Node, "node", 0, "127.0.0.1")
	elsewhere := here.issue(certs.Node, "elsewhere", 0, "10.0.0.1")
	expired := here.issue(certs.Node, "late", -2*time.Hour, "127.0.0.1")
	early := here.issue(certs.Node, "early", 3*time.Hour, "127.0.0.1")
	known := here.issue(certs.Client, "known", 0)
	foreign := other.issue(certs.Client, "known", 0)
	lapsed := here.issue(certs.Client, "lapsed", -2*time.Hour)
	for name, tc := range map[string]struct {
		node                       *certs.Files  // nil for no TLS
		clock                      time.Duration // the node's clock offset while it loads its files
		client                     certs.Files
		plain, old                 bool // the client uses no TLS, or TLS 1.2
		wantOutput, wantNodeOutput string
	}{
		"another CA":            {node: &node, client: foreign, wantOutput: "certificate signed by unknown authority", wantNodeOutput: "from CN=test"},
		"another name":          {node: &elsewhere, client: known, wantOutput: "certificate is valid for 10.0.0.1, not 127.0.0.1", wantNodeOutput: "for 10.0.0.1, from"},
		"expired":               {node: &expired, clock: -2 * time.Hour, client: known, wantOutput: "certificate has expired", wantNodeOutput: "valid from"},
		"not yet valid":         {node: &early, clock: 3 * time.Hour, client: known, wantOutput: "is before", wantNodeOutput: "valid from"},
		"no certificate":        {node: &node, client: certs.Files{CA: node.CA}, wantOutput: "certificate required", wantNodeOutput: "client didn't provide a certificate"},
		"one of another CA":     {node: &node, client: certs.Files{CA: node.CA, Cert: foreign.Cert, Key: foreign.Key}, wantOutput: "unknown certificate authority", wantNodeOutput: "signed by unknown authority"},
		"one that has expired":  {node: &node, client: lapsed, wantOutput: "expired certificate", wantNodeOutput: "certificate has expired"},
		"no TLS":                {node: &node, plain: true, wantOutput: "use https://", wantNodeOutput: "the client speaks plain HTTP, but this port requires TLS"},
		"TLS on a port without": {client: known, wantOutput: "server gave HTTP response to HTTPS client", wantNodeOutput: "speaks TLS, but this port does not"},
		"an old protocol":       {node: &node, client: known, old: true, wantOutput: "protocol version not supported", wantNodeOutput: "client offered only unsupported versions"},
	} {
		t.Run(name, func(t *testing.T) {
			var log logBuffer
			l, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			p := &process{logs: &logging{Logger: log.logger()}, served: make(chan error, 1), slot: newSlot(1), registry: prometheus.NewRegistry()}
			if tc.node != nil {
				p.access.server, err = certs.NewServer(certs.ServerOptions{Files: *tc.node, Now: func() time.Time { return time.Now().Add(tc.clock) }})
				if err != nil {
					t.Fatal(err)
				}
			}
			p.serveHTTP(l)
			defer func() { p.server.Close(); <-p.served }()
			scheme, opt := "http://", client.Options{Rounds: 1}
			if !tc.plain {
				scheme = "https://"
				opt.TLS = secureClient(t, tc.client)
				if tc.old {
					opt.TLS.MaxVersion = tls.VersionTLS12
				}
			}
			c, err := client.New([]string{scheme + l.Addr().String()}, opt)
			if err != nil {
				t.Fatal(err)
			}
			defer c.CloseIdleConnections()
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
			defer cancel()
			if _, err = c.Put(ctx, "a", []byte("b"), client.PutOptions{}); err == nil || !strings.Contains(err.Error(), tc.wantOutput) || strings.Contains(err.Error(), "\n") {
				t.Errorf("client error = %v, want %q", err, tc.wantOutput)
			}
			log.Await(t, tc.wantNodeOutput)
		})
	}
}

// secureClient returns a client configuration that presents the certificate even if it has expired.
func secureClient(t *testing.T, f certs.Files) *tls.Config {
	t.Helper()
	c, err := certs.ClientConfig(certs.Files{CA: f.CA})
	if err != nil {
		t.Fatal(err)
	}
	if f.Cert != "" {
		pair, err := tls.LoadX509KeyPair(f.Cert, f.Key)
		if err != nil {
			t.Fatal(err)
		}
		c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil }
	}
	return c
}

// An unusable file prevents startup and is reported on one line, with its setting.
func TestUnusableTLSFiles(t *testing.T) {
	here := newTestCA(t)
	good := here.issue(certs.Node, "good", 0, "127.0.0.1", "scribe://test/node/1")
	another := here.issue(certs.Node, "another", 0, "127.0.0.1")
	readable := here.file("readable")
	if err := os.WriteFile(readable, []byte(strings.Repeat("0a", 32)), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(readable, 0o644); err != nil {
		t.Fatal(err)
	}
	for name, tc := range map[string]struct {
		change     func(*config.Config)
		wantOutput []string
	}{
		"a key that others read":    {func(c *config.Config) { c.Cluster.TLSKeyFile = readable }, []string{"cluster.tls_key_file", "others can read"}},
		"a secret that others read": {func(c *config.Config) { c.Cluster.SecretFile = readable }, []string{"cluster.secret_file", "others can read"}},
		"no key":                    {func(c *config.Config) { c.Cluster.TLSKeyFile = here.file("absent") }, []string{"cluster.tls_key_file", "does not exist"}},
		"another's key":             {func(c *config.Config) { c.Cluster.TLSKeyFile = another.Key }, []string{"cluster.tls_key_file", "is not the key of the certificate in"}},
		"a name and no secret":      {func(c *config.Config) { c.Cluster.TLSCertFile, c.Cluster.TLSKeyFile = another.Cert, another.Key }, []string{"cluster.tls_cert_file", "cluster.secret_file"}},
		"a client's key":            {func(c *config.Config) { c.TLS.CertFile, c.TLS.KeyFile = good.Cert, another.Key }, []string{"tls.key_file", "is not the key"}},
	} {
		c := config.Default()
		c.Cluster.TLS, c.Cluster.TLSCAFile, c.Cluster.TLSCertFile, c.Cluster.TLSKeyFile = "require", good.CA, good.Cert, good.Key
		if err := checkFiles(c); err != nil {
			t.Fatal(err)
		}
		tc.change(&c)
		err := checkFiles(c)
		for _, text := range tc.wantOutput {
			if err == nil || !strings.Contains(err.Error(), text) || strings.Contains(err.Error(), "\n") {
				t.Errorf("%s: %v, which does not say %q", name, err, text)
			}
		}
	}
}
