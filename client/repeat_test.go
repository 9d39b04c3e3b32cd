package client

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptrace"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/backoff"
)

// A stubTransport returns the status and body of each response.
type stubTransport func(*http.Request) (int, string, error)

func (f stubTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	status, body, err := f(r)
	if err != nil {
		return nil, err
	}
	header := http.Header{"Content-Type": {"application/problem+json"}}
	return &http.Response{StatusCode: status, Header: header, Body: io.NopCloser(strings.NewReader(body))}, nil
}

func (f stubTransport) client(t *testing.T, endpoints ...string) *Client {
	return newTestClient(t, endpoints, Options{HTTPClient: &http.Client{Transport: f}, MinBackoff: time.Millisecond})
}

func TestAbandonedEndpointIsRetriedAsLastResort(t *testing.T) {
	for pause, served := range map[time.Duration]bool{2500 * time.Millisecond: true, time.Hour: false} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			c := stubTransport(func(r *http.Request) (int, string, error) {
				switch {
				case r.URL.Host == "paused":
					return 201, receiptJSON, backoff.Sleep(r.Context(), pause-time.Since(began))
				case r.URL.Path == "/livez":
					return 200, "", nil
				}
				return 503, `{"status":503,"code":"not_ready"}`, nil
			}).client(t, "http://paused", "http://unready")
			_, err := c.Put(t.Context(), "a", nil, PutOptions{})
			open := errors.As(err, new(*OutcomeUnknownError)) && IsCode(err, CodeNotReady)
			if served && err != nil || !served && !open || time.Since(began) > 4*time.Second {
				t.Errorf("a pause of %v: %v after %v", pause, err, time.Since(began))
			}
		})
	}
}

func TestStreamThatIsCutMayBeApplied(t *testing.T) {
	c := stubTransport(func(r *http.Request) (int, string, error) {
		if trace := httptrace.ContextClientTrace(r.Context()); trace != nil {
			trace.WroteHeaders()
			trace.WroteRequest(httptrace.WroteRequestInfo{Err: io.ErrClosedPipe})
		}
		return 0, "", io.ErrClosedPipe
	}).client(t, "https://node")
	w, op := c.NewWriter(nil), BatchOp{Op: OpPut, Key: "a"}
	if err := errors.Join(w.Write(t.Context(), op), w.Flush(t.Context())); !errors.As(err, new(*OutcomeUnknownError)) {
		t.Errorf("a stream: %v", err)
	}
	if _, err := c.Batch(t.Context(), []BatchOp{op}, ""); err == nil || errors.As(err, new(*OutcomeUnknownError)) {
		t.Errorf("a batch: %v", err)
	}
}

func TestBatchOfAnOlderClientCanBeRepeated(t *testing.T) {
	first := `{"ops":[{"op":"put","key":"a","value":"` + strings.Repeat(`\u003cb\u003e`, 20) + `"}]}`
	c := stubTransport(func(r *http.Request) (int, string, error) {
		body, err := io.ReadAll(r.Body)
		switch {
		case string(body) == first:
			return 201, `{"first_seq":7,"count":1,"time":"2026-11-22T10:00:00.000001Z"}`, err
		case len(body) > 1000:
			return 413, `{"status":413,"code":"batch_too_large"}`, err
		}
		return 422, `{"status":422,"code":"idempotency_mismatch"}`, err
	}).client(t, "http://node")
	for tags, same := range map[int]bool{20: true, 1: false, 21: false, 100: false} {
		r, err := c.Batch(t.Context(), []BatchOp{{Op: OpPut, Key: "a", Value: []byte(strings.Repeat("<b>", tags))}}, "key")
		if same && r.FirstSeq != 7 || !same && !IsCode(err, CodeIdempotencyMismatch) {
			t.Errorf("%d tags: %+v, %v", tags, r, err)
		}
	}
}
