package transport

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"math/big"
	"net"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/raft"
)

// authority is a test CA.
type authority struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
	pool *x509.CertPool
}

func issue(t *testing.T, tmpl, parent *x509.Certificate, key *ecdsa.PrivateKey) (*x509.Certificate, *ecdsa.PrivateKey) {
	t.Helper()
	own, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	if parent == nil {
		parent, key = tmpl, own
	}
	tmpl.SerialNumber = big.NewInt(1)
	tmpl.NotBefore, tmpl.NotAfter = time.Now().Add(-time.Hour), time.Now().Add(time.Hour)
	der, err := x509.CreateCertificate(rand.Reader, tmpl, parent, &own.PublicKey, key)
	if err != nil {
		t.Fatal(err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	return cert, own
}

func newAuthority(t *testing.T) authority {
	cert, key := issue(t, &x509.Certificate{
		Subject: pkix.Name{CommonName: "test CA"}, IsCA: true, BasicConstraintsValid: true,
		KeyUsage: x509.KeyUsageCertSign,
	}, nil, nil)
	pool := x509.NewCertPool()
	pool.AddCert(cert)
	return authority{cert, key, pool}
}

// config returns a mutual TLS configuration with a certificate for the given node.
func (a authority) config(t *testing.T, id uint64) *tls.Config {
	cert, key := issue(t, &x509.Certificate{
		Subject:     pkix.Name{CommonName: fmt.Sprintf("node-%d", id)},
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}, a.cert, a.key)
	return &tls.Config{
		Certificates: []tls.Certificate{{Certificate: [][]byte{cert.Raw}, PrivateKey: key}},
		RootCAs:      a.pool, ClientCAs: a.pool, ClientAuth: tls.RequireAndVerifyClientCert,
	}
}

func verifyName(id uint64, state tls.ConnectionState) error {
	if got := state.PeerCertificates[0].Subject.CommonName; got != fmt.Sprintf("node-%d", id) {
		return errors.New("it is for " + got)
	}
	return nil
}

func TestTLS(t *testing.T) {
	ca := newAuthority(t)
	secure := func(id uint64) func(*Options) {
		return func(o *Options) { o.TLS, o.VerifyPeer = ca.config(t, id), verifyName }
	}
	a, b := start(t, 1, secure(1)), start(t, 2, secure(2))
	introduce(a, b)
	data := make([]byte, 3<<20)
	data[len(data)-1] = 7
	for range 2 {
		if !a.SendRequest(2, data) || !a.SendBulk(2, data[:MaxBulkBytes]) {
			t.Fatal("cannot send")
		}
		if x, y := b.inbox.next(t), b.inbox.next(t); len(x.payload)+len(y.payload) != len(data)+MaxBulkBytes {
			t.Fatalf("%d and %d bytes", len(x.payload), len(y.payload))
		}
		b.Send(heartbeat(2, 1, 4))
		if g := a.inbox.next(t); g.message.Context != 4 {
			t.Fatalf("got %+v", g)
		}
	}
}

// TestTLSRejects checks that a node is rejected if it has no certificate, one from another CA or
// for another node, or no TLS, and that neither side falls back.
func TestTLSRejects(t *testing.T) {
	ca, foreign := newAuthority(t), newAuthority(t)
	for _, tc := range []struct {
		name string
		peer func(*Options) // how node 1 differs
		want verdictCode    // on node 2, which has TLS
	}{
		{"plain", func(*Options) {}, rejectedTLS},
		{"no certificate", func(o *Options) { o.TLS = &tls.Config{RootCAs: ca.pool} }, rejectedTLS},
		{"another authority", func(o *Options) {
			o.TLS = foreign.config(t, 1)
			o.TLS.RootCAs = ca.pool
		}, rejectedTLS},
		{"another node's certificate", func(o *Options) { o.TLS = ca.config(t, 3) }, rejectedCert},
		{"TLS 1.2", func(o *Options) {
			o.TLS = ca.config(t, 1)
			o.TLS.MinVersion, o.TLS.MaxVersion = tls.VersionTLS12, tls.VersionTLS12
		}, rejectedTLS},
	} {
		t.Run(tc.name, func(t *testing.T) {
			reg := prometheus.NewRegistry()
			b := start(t, 2, func(o *Options) { o.TLS, o.VerifyPeer, o.Registerer = ca.config(t, 2), verifyName, reg })
			a := start(t, 1, func(o *Options) {
				o.Handler = nil // so that it is only ever the dialer
				tc.peer(o)
			})
			a.SetPeers([]raft.Member{{ID: 2, RaftAddr: b.Addr().String()}})
			a.Send(heartbeat(1, 2, 1))
			testkit.Await(t, "the connection is rejected", func() bool {
				return metric(t, reg, "refused_total", "reason="+tc.want.String()) > 0
			})
			if st := a.Peers()[0]; st.Connected || len(b.inbox) > 0 {
				t.Errorf("status %+v, %d delivered", st, len(b.inbox))
			}
		})
	}
	t.Run("TLS to a plain node", func(t *testing.T) {
		reg := prometheus.NewRegistry()
		b := start(t, 2, func(o *Options) { o.Registerer = reg })
		a := start(t, 1, func(o *Options) { o.TLS = ca.config(t, 1) })
		a.SetPeers([]raft.Member{{ID: 2, RaftAddr: b.Addr().String()}})
		testkit.Await(t, "the connection is rejected", func() bool {
			return metric(t, reg, "refused_total", "reason=tls") > 0 && a.Peers()[0].LastError != ""
		})
	})
	t.Run("the wrong node at an address", func(t *testing.T) {
		reg := prometheus.NewRegistry()
		b := start(t, 2, func(o *Options) { o.TLS = ca.config(t, 3) })
		a := start(t, 1, func(o *Options) {
			o.TLS, o.VerifyPeer, o.Registerer = ca.config(t, 1), verifyName, reg
			o.Handler = nil // so that it is only ever the dialer
		})
		a.SetPeers([]raft.Member{{ID: 2, RaftAddr: b.Addr().String()}})
		testkit.Await(t, "it is left", func() bool {
			return metric(t, reg, "refused_total", "reason=certificate") > 0
		})
	})
}

// TestResetsAreOneLine checks that handshake resets, as from port scans, are logged once.
func TestResetsAreOneLine(t *testing.T) {
	var log logRecorder
	reg := prometheus.NewRegistry()
	n := start(t, 1, func(o *Options) { o.TLS, o.Logger, o.Registerer = newAuthority(t).config(t, 1), log.logger(), reg })
	const resets = 5
	for range resets {
		conn, err := net.Dial("tcp", n.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		if _, err := conn.Write([]byte{tlsHandshake, 3, 1}); err != nil {
			t.Fatal(err)
		}
		if err := conn.(*net.TCPConn).SetLinger(0); err != nil {
			t.Fatal(err)
		}
		_ = conn.Close()
	}
	testkit.Await(t, "all are counted", func() bool { return metric(t, reg, "refused_total", "reason=tls") == resets })
	if got := log.count("connection reset by peer"); got != 1 {
		t.Errorf("%d lines", got)
	}
}
