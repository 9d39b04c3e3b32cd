package tracing

import (
	"crypto/tls"
	"errors"
	"math"
	"net/http"
	"net/url"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/scribe-ledger/scribe/internal/security/certs"
	"github.com/scribe-ledger/scribe/internal/server/tracing/collectortest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestHeadersAndCompression(t *testing.T) {
	collector := collectortest.Start(t, nil)
	startExporter(t, collector.URL+"/otlp", "EXPORTER_OTLP_HEADERS=authorization=Basic%20a+b==, x-team = pay,",
		"EXPORTER_OTLP_COMPRESSION=gzip").recordRequest()
	collector.AwaitRequest(traceID)

	post := collector.Posts()[0]
	h := post.Header
	if post.Target != "/otlp/v1/traces" || h.Get("Authorization") != "Basic a+b==" || h.Get("X-Team") != "pay" ||
		h.Get("Content-Encoding") != "gzip" {
		t.Errorf("got %s with %v", post.Target, h)
	}
}

func TestDefaultCollectorUsesPlainHTTP(t *testing.T) {
	f := startExporter(t, "")
	targets := make(chan string, 1)
	f.client.transport.Proxy = func(r *http.Request) (*url.URL, error) {
		targets <- r.URL.String()
		return nil, errors.New("the test sends nothing")
	}
	f.recordRequest()
	if target := <-targets; target != "http://localhost:4318/v1/traces" {
		t.Errorf("got %s", target)
	}
}

func respondWith(status int) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Location", "/elsewhere")
		http.Error(w, "echo: "+r.Header.Get("X-Token"), status)
	}
}

func respondWithGarbage(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	_, _ = w.Write([]byte("hunter2"))
}

// rejectSpans responds with a partial success.
func rejectSpans(n uint64) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/x-protobuf")
		partial := protowire.AppendString([]byte{0x12}, "hunter2") // error_message
		partial = protowire.AppendVarint(append(partial, 0x08), n) // rejected_spans
		_, _ = w.Write(protowire.AppendBytes([]byte{0x0a}, partial))
	}
}

func TestOnlyTemporaryFailuresAreRetried(t *testing.T) {
	for name, c := range map[string]struct {
		first  http.HandlerFunc
		posts  int
		failed float64
	}{
		"lost connection": {func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }, 2, 0},

		"429": {respondWith(429), 2, 0},
		"502": {respondWith(502), 2, 0},
		"503": {respondWith(503), 2, 0},
		"504": {respondWith(504), 2, 0},
		"307": {respondWith(307), 1, 2},
		"401": {respondWith(401), 1, 2},
		"500": {respondWith(500), 1, 2},

		"success with text":   {respondWith(200), 1, 0},
		"malformed response":  {respondWithGarbage, 1, 2},
		"only a warning":      {rejectSpans(0), 1, 0},
		"partial success":     {rejectSpans(1), 1, 1},
		"impossible rejected": {rejectSpans(math.MaxInt64), 1, 2},
	} {
		t.Run(name, func(t *testing.T) {
			collector := collectortest.Start(t, func(n int, w http.ResponseWriter, r *http.Request) {
				if n == 1 {
					c.first(w, r)
				}
			})
			f := startExporter(t, collector.URL, "EXPORTER_OTLP_HEADERS=x-token=hunter2")
			f.recordRequest()
			f.awaitOutcomes(2-c.failed, c.failed, 0)

			log := f.log.String()
			hasWarned := strings.Contains(log, "cannot export spans")
			if posts := len(collector.Posts()); posts != c.posts || hasWarned != (c.failed > 0) || strings.Contains(log, "hunter2") {
				t.Errorf("%d requests, and the log %s", posts, log)
			}
		})
	}
}

func TestRetryAfterIsHonored(t *testing.T) {
	collector := collectortest.Start(t, func(n int, w http.ResponseWriter, _ *http.Request) {
		if n == 1 {
			w.Header().Set("Retry-After", "1")
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	f := startExporter(t, collector.URL)
	began := time.Now()
	f.recordRequest()
	f.awaitOutcomes(2, 0, 0)
	if waited := time.Since(began); waited < time.Second {
		t.Errorf("the batch was repeated within %v", waited)
	}
}

func TestCloseEndsTheWaitForRetryAfter(t *testing.T) {
	collector := collectortest.Start(t, func(_ int, w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Retry-After", "3000")
		w.WriteHeader(http.StatusTooManyRequests)
	})
	f := startExporter(t, collector.URL, "EXPORTER_OTLP_TIMEOUT=3600000|BSP_EXPORT_TIMEOUT=3600000")
	f.recordRequest()
	collector.AwaitRequest(traceID)
	f.Close()
	f.awaitOutcomes(0, 2, 0)
}

func TestFailuresAreLoggedOnceWithoutTheURL(t *testing.T) {
	collector := collectortest.Start(t, collectortest.Stall)
	f := startExporter(t, collector.URL+"/hunter2", "EXPORTER_OTLP_TIMEOUT=20")
	f.recordRequest()
	f.recordRequest()
	f.awaitOutcomes(0, 4, 0)

	if log := f.log.String(); strings.Count(log, "cannot export spans") != 1 || strings.Contains(log, "hunter2") {
		t.Errorf("the log is %s", log)
	}
}

func TestMutualTLS(t *testing.T) {
	dir, now := t.TempDir(), time.Now()
	_, err := certs.NewAuthority(dir, "test", 24*time.Hour, now, false)
	testkit.NoError(t, err)
	authority, err := certs.OpenAuthority(dir, now)
	testkit.NoError(t, err)
	_, err = authority.Issue(certs.Node, "peer", []string{"127.0.0.1"}, time.Hour, now, false)
	testkit.NoError(t, err)
	files := certs.Files{CA: filepath.Join(dir, "ca.pem"), Cert: filepath.Join(dir, "peer.pem"), Key: filepath.Join(dir, "peer-key.pem")}
	peer, err := certs.ClientConfig(files)
	testkit.NoError(t, err)

	var handshakes atomic.Int64
	collector := collectortest.New(t, nil)
	collector.TLS = &tls.Config{Certificates: peer.Certificates, ClientCAs: peer.RootCAs, ClientAuth: tls.RequireAndVerifyClientCert,
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
			handshakes.Add(1)
			return nil, nil
		}}
	collector.StartTLS()

	untrusting := startExporter(t, collector.URL)
	untrusting.recordRequest()
	untrusting.awaitOutcomes(0, 2, 0)
	if n := handshakes.Load(); n != 1 {
		t.Errorf("%d attempts with an untrusted collector", n)
	}

	f := startExporter(t, collector.URL, "EXPORTER_OTLP_CERTIFICATE="+files.CA,
		"EXPORTER_OTLP_CLIENT_CERTIFICATE="+files.Cert, "EXPORTER_OTLP_TRACES_CLIENT_KEY="+files.Key)
	f.recordRequest()
	f.awaitOutcomes(2, 0, 0)
}
