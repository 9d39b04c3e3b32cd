package tracing

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/url"
	"time"

	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"golang.org/x/time/rate"

	"github.com/scribe-ledger/scribe/internal/base/backoff"
	"github.com/scribe-ledger/scribe/internal/base/dial"
)

const (
	// The pause between the attempts for a batch grows within these bounds.
	minPause, maxPause = 200 * time.Millisecond, 5 * time.Second
	// maxResponseBytes limits how much of a collector's response is read.
	maxResponseBytes = 64 << 10
)

// A client posts batches of spans to the collector. It implements otlptrace.Client.
type client struct {
	settings  *Settings
	collector string // the part of the endpoint that can be logged
	userAgent string
	http      *http.Client
	backlog   *backlog
	logger    *slog.Logger
	warnings  rate.Sometimes

	retrying    context.Context // done once a batch gets only one attempt
	stopRetries context.CancelFunc
	running     context.Context // done once no request may continue
	cancel      context.CancelFunc
}

func newClient(s *Settings, backlog *backlog, o Options) *client {
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, DialContext: dial.Dialer{Timeout: s.timeout}.DialContext,
		TLSClientConfig: s.tls, TLSHandshakeTimeout: s.timeout, IdleConnTimeout: time.Minute, MaxResponseHeaderBytes: maxResponseBytes}
	c := &client{settings: s, collector: s.endpoint.Scheme + "://" + s.endpoint.Host, userAgent: "scribe-node/" + o.Version,
		backlog: backlog, logger: o.Logger, warnings: rate.Sometimes{Interval: time.Minute}}
	c.http = &http.Client{
		Transport: dial.ProxyNamer{Transport: transport},
		// A redirect would send the headers, which hold credentials, to another host.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	c.retrying, c.stopRetries = context.WithCancel(context.Background())
	c.running, c.cancel = context.WithCancel(context.Background())
	return c
}

// Start implements otlptrace.Client.
func (*client) Start(context.Context) error { return nil }

// Stop implements otlptrace.Client. The SDK calls it only after the last upload, which is too late for abort.
func (*client) Stop(context.Context) error { return nil }

// abort ends the upload in progress, and makes later ones fail immediately.
func (c *client) abort() {
	c.cancel()
	c.http.CloseIdleConnections()
}

// UploadTraces implements otlptrace.Client. It logs a failure instead of returning it, because the SDK
// would print every error past the node's logger.
func (c *client) UploadTraces(ctx context.Context, batch []*tracepb.ResourceSpans) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stop := context.AfterFunc(c.running, cancel)
	defer stop()

	n := countSpans(batch)
	rejected, err := c.upload(ctx, batch)
	failed := n
	if err == nil {
		failed = int(min(rejected, uint64(n)))
	}
	if rejected > 0 {
		err = errors.New("the collector rejected some spans; see its log")
	}

	wasAborted := c.running.Err() != nil // Exporter.flush has reported that
	if err != nil && !wasAborted {
		c.warnings.Do(func() { c.logger.Warn("cannot export spans", "collector", c.collector, "spans", failed, "error", err) })
	}
	c.backlog.release(n, failed)
	return nil
}

// upload sends a batch, and repeats it after a temporary failure until ctx is done. It returns the number
// of spans that the collector rejected from an accepted batch, which OTLP forbids sending again.
func (c *client) upload(ctx context.Context, batch []*tracepb.ResourceSpans) (rejected uint64, _ error) {
	body, err := encodeRequest(batch, c.settings.isCompressed)
	if err != nil {
		return 0, err
	}

	for failures := 1; ; failures++ {
		result := c.post(ctx, body)
		if !result.isTemporary {
			return result.rejected, result.err
		}

		pause := max(result.retryAfter, backoff.Delay(minPause, maxPause, failures, rand.Float64()))
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return 0, result.err
		case <-c.retrying.Done():
			return 0, result.err
		}
	}
}

// A postResult is the outcome of one attempt.
type postResult struct {
	err         error
	isTemporary bool
	retryAfter  time.Duration
	rejected    uint64
}

func (c *client) post(ctx context.Context, body []byte) postResult {
	resp, err := c.send(ctx, body)
	if withURL, ok := errors.AsType[*url.Error](err); ok {
		err = withURL.Err // The URL can contain a token.
	}
	if err != nil {
		isUntrusted := errors.As(err, new(*tls.CertificateVerificationError))
		return postResult{err: err, isTemporary: !isUntrusted}
	}
	defer resp.Body.Close()

	// The status decides, even if the body is cut off. The body is never logged, because it can echo a header.
	response, _ := io.ReadAll(io.LimitReader(resp.Body, maxResponseBytes))
	if resp.StatusCode/100 == 2 {
		return postResult{rejected: parseRejectedSpans(response)}
	}

	result := postResult{err: fmt.Errorf("the collector responded with %d %s", resp.StatusCode, http.StatusText(resp.StatusCode))}
	switch resp.StatusCode {
	case http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		result.isTemporary = true
		result.retryAfter = backoff.RetryAfter(resp.Header, time.Now())
	}
	return result
}

func (c *client) send(ctx context.Context, body []byte) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, c.settings.endpoint.String(), bytes.NewReader(body))
	if err != nil {
		return nil, err
	}

	req.Header = c.settings.header.Clone()
	req.Header.Set("Content-Type", "application/x-protobuf")
	req.Header.Set("User-Agent", c.userAgent)
	if c.settings.isCompressed {
		req.Header.Set("Content-Encoding", "gzip")
	}
	return c.http.Do(req)
}
