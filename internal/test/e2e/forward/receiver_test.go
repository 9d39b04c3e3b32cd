package forward

import (
	"bytes"
	"encoding/pem"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/tidwall/gjson"

	"github.com/scribe-ledger/scribe/internal/base/release"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

func TestUnacceptedBatchIsRepeated(t *testing.T) {
	t.Parallel()
	l := startLedger(t)
	keys := numberedKeys("acme/", 1200)
	l.put(1, keys...)

	const (
		isUnavailable = `scribe_forward_failures_total{cause="receiver"}`
		isRejected    = `scribe_forward_failures_total{cause="rejected"}`
	)
	hangUp := func(http.ResponseWriter, *http.Request, []byte) bool { panic(http.ErrAbortHandler) }
	redirect := func(w http.ResponseWriter, r *http.Request, _ []byte) bool {
		if r.URL.Path != "/login" {
			http.Redirect(w, r, "/login", http.StatusFound)
		}
		return true
	}

	for name, c := range map[string]struct {
		respond       responder
		level, metric string
		status        int64
		blamesLine    bool
	}{
		"no response": {hangUp, "WARN", isUnavailable, 0, false},
		"503":         {respondWith(503), "WARN", isUnavailable, 503, false},
		"429":         {respondWith(429), "WARN", isUnavailable, 429, false},
		"400":         {respondWith(400), "ERROR", isRejected, 400, true},
		"403":         {respondWith(403), "ERROR", isRejected, 403, false},
		"always 413":  {respondWith(413), "ERROR", isRejected, 413, true},
		"redirect":    {redirect, "ERROR", isRejected, 302, false},
	} {
		t.Run(name, func(t *testing.T) {
			r, position := startReceiver(t), filepath.Join(t.TempDir(), "position")
			r.setResponder(c.respond)
			forwarder := l.startForwarder(r, "--position", position, "--to", r.URL+"/in?token=hunter2")

			report := gjson.Parse(forwarder.AwaitLine("first_id"))
			if report.Get("level").String() != c.level || report.Get("status").Int() != c.status {
				t.Errorf("got the report %s, want %s with status %d", report.Raw, c.level, c.status)
			}
			if report.Get("rejected_id").Exists() != c.blamesLine || strings.Contains(report.Raw, "--skip") != c.blamesLine {
				t.Errorf("got the report %s, want one that blames a line: %v", report.Raw, c.blamesLine)
			}
			awaitMetric(t, forwarder, c.metric, isPositive)
			awaitMetric(t, forwarder, "scribe_forward_delay_seconds", isPositive)
			if _, err := os.Stat(position); err == nil {
				t.Error("a position was saved, although nothing was accepted")
			}

			r.setResponder(nil)
			r.wantKeys(keys...)
			awaitMetric(t, forwarder, "scribe_forward_delay_seconds", isZero)
			awaitMetric(t, forwarder, "scribe_forward_lines_total", func(n float64) bool { return int(n) == len(keys) })

			forwarder.Stop()
			if strings.Contains(forwarder.Log.String(), "hunter2") {
				t.Errorf("the log has the token of the URL:\n%s", forwarder.Log)
			}
		})
	}
}

func TestRetryAfterIsHonored(t *testing.T) {
	t.Parallel()
	l, r := startLedger(t), startReceiver(t)
	l.put(1, "acme/1")

	var rejected atomic.Pointer[time.Time]
	r.setResponder(func(w http.ResponseWriter, _ *http.Request, _ []byte) bool {
		if rejected.CompareAndSwap(nil, new(time.Now())) {
			w.Header().Set("Retry-After", "1")
			w.WriteHeader(http.StatusTooManyRequests)
			return true
		}
		if waited := time.Since(*rejected.Load()); waited < time.Second {
			t.Errorf("the batch was repeated after %v", waited)
		}
		return false
	})

	l.startForwarder(r)
	r.wantKeys("acme/1")
}

func TestRequestsCarryTheVersion(t *testing.T) {
	t.Parallel()
	l, r := startLedger(t), startReceiver(t)
	l.put(1, "acme/1")

	r.setResponder(func(_ http.ResponseWriter, request *http.Request, _ []byte) bool {
		if !strings.HasPrefix(request.UserAgent(), "scribe/"+release.Number) {
			t.Errorf("got the User-Agent %q", request.UserAgent())
		}
		return false
	})

	l.startForwarder(r)
	r.wantKeys("acme/1")
}

func TestRequestsFitTheLimits(t *testing.T) {
	t.Parallel()
	l := startLedger(t)
	small, medium := numberedKeys("acme/s", 1100), numberedKeys("acme/m", 30)
	l.put(1, small...)
	l.put(100<<10, medium...)
	l.put(5<<20, "acme/larger-than-the-queue")
	l.put(1, "acme/last")
	keys := slices.Concat(small, medium, []string{"acme/larger-than-the-queue", "acme/last"})

	// The second receiver has a limit of its own, for all but a single line.
	for _, limit := range []int{1 << 20, 4 << 10} {
		r := startReceiver(t)
		r.setResponder(func(w http.ResponseWriter, _ *http.Request, body []byte) bool {
			lines := bytes.Count(body, []byte("\n"))
			if lines > 500 || (lines > 1 && len(body) > 1<<20) {
				t.Errorf("a request has %d lines and %d bytes", lines, len(body))
			}

			isTooLarge := lines > 1 && len(body) > limit
			if isTooLarge {
				w.WriteHeader(http.StatusRequestEntityTooLarge)
			}
			return isTooLarge
		})

		forwarder := l.startForwarder(r, "--position", filepath.Join(t.TempDir(), "position"))
		r.wantKeys(keys...)
		forwarder.Stop()
		if strings.Contains(forwarder.Log.String(), "ERROR") {
			t.Errorf("a limit of %d bytes was reported as a rejection:\n%s", limit, forwarder.Log)
		}
	}
}

func TestReceiverGetsOnlyItsOwnCredentials(t *testing.T) {
	t.Parallel()
	l, r := startLedger(t), newReceiver(t)
	r.StartTLS()
	l.put(1, "acme/1")

	var token atomic.Value
	token.Store("Splunk first")
	r.setResponder(func(w http.ResponseWriter, request *http.Request, _ []byte) bool {
		var headers bytes.Buffer
		_ = request.Header.Write(&headers) // A buffer cannot fail.
		if strings.Contains(headers.String(), l.Secrets[1]) {
			t.Error("the receiver has got the access key")
		}

		isWrong := !slices.Equal(request.Header.Values("Authorization"), []string{token.Load().(string)})
		if isWrong {
			w.WriteHeader(http.StatusUnauthorized)
		}
		return isWrong
	})

	untrusting := l.startForwarder(r)
	untrusting.AwaitLine("certificate signed by unknown authority")
	untrusting.Stop()

	ca, headers := filepath.Join(l.Dir, "receiver.pem"), filepath.Join(l.Dir, "headers")
	writeFile(t, ca, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: r.Certificate().Raw})))
	writeFile(t, headers, "\ufeff# saved on Windows\r\nauthorization: Splunk first\r\n")
	forwarder := l.startForwarder(r, "--to-ca-file", ca, "--header-file", headers)
	r.wantKeys("acme/1")

	// The token is rotated, and its file is invalid for a while.
	token.Store("Splunk second")
	writeFile(t, headers, "second")
	l.put(1, "acme/2")
	forwarder.AwaitLine("keeping the current headers")
	writeFile(t, headers, "Authorization: Splunk second\n")
	r.wantKeys("acme/1", "acme/2")

	if log := forwarder.Log.String(); strings.Contains(log, "second") {
		t.Errorf("the log has a token:\n%s", log)
	}
}

func TestStopFinishesTheRequest(t *testing.T) {
	t.Parallel()
	for signal, want := range map[syscall.Signal][]string{
		syscall.SIGTERM: {"acme/1", "acme/2"},
		syscall.SIGKILL: {"acme/1", "acme/1", "acme/2"},
	} {
		t.Run(signal.String(), func(t *testing.T) {
			t.Parallel()
			l, r := startLedger(t), startReceiver(t)
			l.put(1, "acme/1")

			held := make(chan struct{})
			release := sync.OnceFunc(func() { close(held) })
			defer release()
			r.setResponder(func(http.ResponseWriter, *http.Request, []byte) bool {
				<-held
				return false
			})

			forwarder := l.startForwarder(r)
			testkit.Await(t, "a request", func() bool { return r.countRequests() == 1 })
			forwarder.Signal(signal)
			if signal == syscall.SIGTERM {
				forwarder.AwaitLine("draining")
				release()
				wantExit(t, forwarder, 0)
			} else {
				forwarder.Wait()
				release()
			}
			r.wantKeys("acme/1")

			l.put(1, "acme/2")
			l.startForwarder(r)
			r.wantKeys(want...)
		})
	}
}

func TestStopDoesNotWaitForReceiver(t *testing.T) {
	t.Parallel()
	l, r := startLedger(t), startReceiver(t)
	l.put(1, numberedKeys("acme/", 5000)...)
	r.setResponder(func(w http.ResponseWriter, _ *http.Request, _ []byte) bool {
		w.Header().Set("Retry-After", "300")
		w.WriteHeader(http.StatusServiceUnavailable)
		return true
	})

	forwarder := l.startForwarder(r)
	forwarder.AwaitLine("the receiver is unavailable")
	forwarder.Stop()
}
