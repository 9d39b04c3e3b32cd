package httpserver

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"io"
	"net"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"github.com/scribe-ledger/scribe/internal/base/backoff"
	"github.com/scribe-ledger/scribe/internal/server/httpserver/servertest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

const year = 365 * 24 * time.Hour

// An expiryFixture is a server that verifies client certificates. Its handler sleeps for the
// duration in the query.
type expiryFixture struct {
	*testing.T
	*Server
	pipes          *servertest.Pipes
	protocol, path string

	key       ed25519.PrivateKey // of all certificates
	cas       *x509.CertPool
	ca        *x509.Certificate
	clockStep atomic.Int64 // how far the wall clock is ahead of the monotonic clock
	calls     atomic.Int32 // of the handler
}

// onAllProtocols runs test in a synctest bubble on the fast path, and on net/http with both versions
// of HTTP.
func onAllProtocols(t *testing.T, closesExpired bool, test func(f *expiryFixture)) {
	for _, way := range [][2]string{{"http/1.1", "/loop"}, {"http/1.1", "/general"}, {"h2", "/loop"}} {
		t.Run(way[0]+way[1], func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := &expiryFixture{T: t, protocol: way[0], path: way[1], cas: x509.NewCertPool(),
					key: ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))}
				f.serve(closesExpired)
				test(f)
			})
		})
	}
}

func (f *expiryFixture) serve(closesExpired bool) {
	f.ca = f.issueCA("root", year, nil)
	f.cas.AddCert(f.ca)
	config := &tls.Config{Certificates: f.withKey(f.issueLeaf(year, f.ca)), NextProtos: []string{f.protocol},
		ClientAuth: tls.VerifyClientCertIfGiven, ClientCAs: f.cas,
		Time: func() time.Time { return time.Now().Add(time.Duration(f.clockStep.Load())) }}

	f.Server = newServer(func(w http.ResponseWriter, r *http.Request) {
		f.calls.Add(1)
		takes, _ := time.ParseDuration(r.URL.RawQuery)
		_ = backoff.Sleep(r.Context(), takes)
		_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(time.Second))
	}, Options{TLS: config, CloseExpiredClients: closesExpired})
	f.pipes = servertest.Serve(f.T, f.Server)
}

// issue signs a certificate. Without an issuer, the certificate is self-signed.
func (f *expiryFixture) issue(template *x509.Certificate, lifetime time.Duration, issuer *x509.Certificate) *x509.Certificate {
	template.NotAfter = time.Now().Add(lifetime)
	if issuer == nil {
		issuer = template
	}
	der, err := x509.CreateCertificate(rand.Reader, template, issuer, f.key.Public(), f.key)
	testkit.NoError(f, err)
	cert, err := x509.ParseCertificate(der)
	testkit.NoError(f, err)
	return cert
}

func (f *expiryFixture) issueCA(name string, lifetime time.Duration, issuer *x509.Certificate) *x509.Certificate {
	return f.issue(&x509.Certificate{Subject: pkix.Name{CommonName: name}, IsCA: true, BasicConstraintsValid: true}, lifetime, issuer)
}

func (f *expiryFixture) issueLeaf(lifetime time.Duration, issuer *x509.Certificate) *x509.Certificate {
	return f.issue(&x509.Certificate{DNSNames: []string{"ledger"}}, lifetime, issuer)
}

func (f *expiryFixture) withKey(chain ...*x509.Certificate) []tls.Certificate {
	cert := tls.Certificate{PrivateKey: f.key}
	for _, x := range chain {
		cert.Certificate = append(cert.Certificate, x.Raw)
	}
	return []tls.Certificate{cert}
}

// dial returns a connection with a buffer. Without one, the server's session ticket and the client's
// HTTP/2 preface would block each other.
func (f *expiryFixture) dial(context.Context, string, string) (net.Conn, error) {
	server := f.pipes.Dial()
	client, relay := net.Pipe()
	for from, to := range map[net.Conn]net.Conn{server: relay, relay: server} {
		go func() {
			io.Copy(to, from)
			to.Close()
		}()
	}
	return client, nil
}

// newTransport returns a transport that presents chain, and can resume its sessions.
func (f *expiryFixture) newTransport(chain ...*x509.Certificate) *http.Transport {
	transport := &http.Transport{Protocols: new(http.Protocols), DialContext: f.dial,
		TLSClientConfig: &tls.Config{RootCAs: f.cas, Certificates: f.withKey(chain...), ClientSessionCache: tls.NewLRUClientSessionCache(1)}}
	transport.Protocols.SetHTTP1(f.protocol != "h2")
	transport.Protocols.SetHTTP2(f.protocol == "h2")
	return transport
}

// connect opens one connection, which is never replaced, and checks that it is served.
func (f *expiryFixture) connect(transport *http.Transport) *http.ClientConn {
	f.Helper()
	c, err := transport.NewClientConn(f.Context(), "https", "ledger:443")
	testkit.NoError(f, err)
	f.Cleanup(func() { c.Close() })
	f.wantServed(c)
	return c
}

// connectFor is like connect, with a new certificate.
func (f *expiryFixture) connectFor(lifetime time.Duration) *http.ClientConn {
	f.Helper()
	return f.connect(f.newTransport(f.issueLeaf(lifetime, f.ca)))
}

// get sends a request whose handler takes the given time.
func (f *expiryFixture) get(c *http.ClientConn, takes time.Duration) (*tls.ConnectionState, error) {
	request, err := http.NewRequest("GET", "https://ledger"+f.path+"?"+takes.String(), nil)
	testkit.NoError(f, err)
	response, err := c.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	_, err = io.Copy(io.Discard, response.Body)
	return response.TLS, err
}

func (f *expiryFixture) wantServed(c *http.ClientConn) *tls.ConnectionState {
	f.Helper()
	state, err := f.get(c, 0)
	testkit.NoError(f, err)
	synctest.Wait()
	return state
}

// wantClosedAfter checks that an idle connection stays open for lifetime, give or take a second.
func (f *expiryFixture) wantClosedAfter(c *http.ClientConn, lifetime time.Duration) {
	f.Helper()
	time.Sleep(lifetime - time.Second)
	f.wantServed(c)

	time.Sleep(time.Second + expiryCheckInterval)
	synctest.Wait()
	if c.Err() == nil {
		f.Fatalf("the connection is still open after %v", lifetime)
	}
}

func TestConnectionOutlivesCertificateByDefault(t *testing.T) {
	onAllProtocols(t, false, func(f *expiryFixture) {
		c := f.connectFor(5 * time.Second)
		_, err := f.get(c, 8*time.Second)
		testkit.NoError(f, err)
		synctest.Wait()
		f.wantServed(c)
	})
}

func TestEachConnectionIsClosedAtItsExpiry(t *testing.T) {
	onAllProtocols(t, true, func(f *expiryFixture) {
		second := f.connectFor(20 * time.Second)
		first := f.connectFor(10 * time.Second)
		lasting := f.connectFor(year)
		anonymous := f.connect(f.newTransport())

		f.wantClosedAfter(first, 10*time.Second)
		f.wantClosedAfter(second, 9*time.Second)
		f.wantServed(lasting)
		f.wantServed(anonymous)
		if open := f.slots.countConns(&f.slots.silent, &f.slots.idle, &f.slots.busy); open != 2 {
			f.Errorf("%d connections hold a slot, want 2", open)
		}

		isOnFastPath := testutil.ToFloat64(f.handedOver) == 0
		if want := f.protocol != "h2" && f.path == "/loop"; isOnFastPath != want {
			f.Errorf("on the fast path: %v, want %v", isOnFastPath, want)
		}
	})
}

func TestRunningRequestEndsAtExpiry(t *testing.T) {
	onAllProtocols(t, true, func(f *expiryFixture) {
		c := f.connectFor(5 * time.Second)
		began := time.Now()
		// A shutdown waits for the request, and must not end the checks.
		time.AfterFunc(time.Second, func() { f.Shutdown(f.Context()) })

		_, err := f.get(c, time.Hour)
		if took := time.Since(began); err == nil || took < 4*time.Second || took > 5*time.Second+expiryCheckInterval {
			f.Errorf("the request ended after %v with the error %v", took, err)
		}
	})
}

func TestNoRequestStartsAfterExpiry(t *testing.T) {
	onAllProtocols(t, true, func(f *expiryFixture) {
		leaf := f.issueLeaf(5*time.Second, f.ca)
		c := f.connect(f.newTransport(leaf))
		time.Sleep(time.Until(leaf.NotAfter))
		f.wantServed(c)

		time.Sleep(time.Nanosecond)
		calls := f.calls.Load()
		if _, err := f.get(c, 0); err == nil || f.calls.Load() != calls {
			f.Errorf("the handler was called %d times, and the error is %v", f.calls.Load()-calls, err)
		}
	})
}

func TestExpiryFollowsWallClock(t *testing.T) {
	onAllProtocols(t, true, func(f *expiryFixture) {
		c := f.connectFor(5 * time.Second)
		f.clockStep.Store(int64(-10 * time.Second))
		f.wantClosedAfter(c, 15*time.Second)

		c = f.connectFor(time.Hour)
		f.clockStep.Store(int64(time.Hour - 5*time.Second)) // as after a suspension
		f.wantClosedAfter(c, 5*time.Second)
	})
}

func TestExpiryOfIssuerClosesConnection(t *testing.T) {
	onAllProtocols(t, true, func(f *expiryFixture) {
		intermediate := f.issueCA("intermediate", 5*time.Second, f.ca)
		c := f.connect(f.newTransport(f.issueLeaf(year, intermediate), intermediate))
		f.wantClosedAfter(c, 5*time.Second)
	})
}

func TestLongestChainDecidesExpiry(t *testing.T) {
	onAllProtocols(t, true, func(f *expiryFixture) {
		old := f.issueCA("renewed root", 5*time.Second, nil)
		f.cas.AddCert(old)
		f.cas.AddCert(f.issueCA("renewed root", 20*time.Second, nil))
		f.cas.AddCert(f.issueCA("renewed root", 10*time.Second, nil))
		f.wantClosedAfter(f.connect(f.newTransport(f.issueLeaf(year, old))), 20*time.Second)
	})
}

func TestResumedSessionKeepsItsExpiry(t *testing.T) {
	onAllProtocols(t, true, func(f *expiryFixture) {
		transport := f.newTransport(f.issueLeaf(10*time.Second, f.ca))
		f.connect(transport)
		time.Sleep(5 * time.Second)

		resumed := f.connect(transport)
		if !f.wantServed(resumed).DidResume {
			f.Fatal("the session was not resumed")
		}
		f.wantClosedAfter(resumed, 5*time.Second)
	})
}
