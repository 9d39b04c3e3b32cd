package tracing

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"regexp"
	"strconv"
	"time"

	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"golang.org/x/time/rate"

	"github.com/scribe-ledger/scribe/internal/base/dial"
)

// maxResponseBytes limits how much of a collector's response is read.
const maxResponseBytes = 64 << 10

// A client wraps the SDK's exporter. It counts the outcome of each span, and logs failures in its own
// words, because the SDK's errors contain the URL and the response, which can echo a header.
//
// The SDK exports one batch at a time, so only abort is called concurrently.
type client struct {
	sdktrace.SpanExporter
	settings  *Settings
	transport dial.ProxyNamer
	backlog   *backlog
	logger    *slog.Logger
	warnings  rate.Sometimes

	attemptErr error // of the latest request; safe to log

	running context.Context // done once no request may continue
	cancel  context.CancelFunc
}

func newClient(s *Settings, backlog *backlog, logger *slog.Logger) *client {
	c := &client{settings: s, backlog: backlog, logger: logger, warnings: rate.Sometimes{Interval: time.Minute}}
	c.running, c.cancel = context.WithCancel(context.Background())
	c.transport.Transport = &http.Transport{Proxy: http.ProxyFromEnvironment, DialContext: dial.Dialer{Timeout: s.timeout}.DialContext,
		TLSClientConfig: s.tls, TLSHandshakeTimeout: s.timeout, IdleConnTimeout: time.Minute, MaxResponseHeaderBytes: maxResponseBytes}

	// The SDK's own HTTP client follows a redirect, and so sends the headers' credentials to another host.
	keepRedirect := func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	options := []otlptracehttp.Option{
		otlptracehttp.WithHTTPClient(&http.Client{Transport: c, CheckRedirect: keepRedirect}),
		otlptracehttp.WithMaxResponseSize(maxResponseBytes),
		// By default, the first pause would take half of a batch's timeout.
		otlptracehttp.WithRetry(otlptracehttp.RetryConfig{Enabled: true, InitialInterval: 200 * time.Millisecond, MaxInterval: 5 * time.Second}),
	}
	if s.collector == defaultCollector {
		options = append(options, otlptracehttp.WithInsecure()) // Unlike the specification, the SDK defaults to HTTPS.
	}
	c.SpanExporter = otlptracehttp.NewUnstarted(options...)
	return c
}

// abort ends the export in progress, and makes later ones fail immediately.
func (c *client) abort() {
	c.cancel()
	c.transport.CloseIdleConnections()
}

// RoundTrip implements http.RoundTripper, and sets c.attemptErr.
func (c *client) RoundTrip(req *http.Request) (*http.Response, error) {
	resp, err := c.transport.RoundTrip(req)
	c.attemptErr = err
	if err == nil && resp.StatusCode/100 != 2 {
		c.attemptErr = fmt.Errorf("the collector responded with %d %s", resp.StatusCode, http.StatusText(resp.StatusCode))
	}
	return resp, err
}

// ExportSpans implements sdktrace.SpanExporter. It logs a failure instead of returning it.
func (c *client) ExportSpans(ctx context.Context, spans []sdktrace.ReadOnlySpan) error {
	ctx, cancel := context.WithTimeout(ctx, c.settings.timeout)
	defer cancel()
	stop := context.AfterFunc(c.running, cancel)
	defer stop()

	failed, err := c.export(ctx, spans)
	wasAborted := c.running.Err() != nil // Exporter.flush has reported that
	if failed > 0 && !wasAborted {
		c.warnings.Do(func() {
			c.logger.Warn("cannot export spans", "collector", c.settings.collector, "spans", failed, "error", err)
		})
	}
	c.backlog.release(len(spans), failed)
	return nil
}

// partialSuccess matches the SDK's error for a partly rejected batch, whose type is not exported.
var partialSuccess = regexp.MustCompile(`(?s)OTLP partial success: .*\((\d+) spans rejected\)$`)

// export returns the number of spans that the collector has not accepted, and a reason that is safe to log.
func (c *client) export(ctx context.Context, spans []sdktrace.ReadOnlySpan) (failed int, reason error) {
	c.attemptErr = nil
	err := c.SpanExporter.ExportSpans(ctx, spans)
	if err == nil {
		return 0, nil
	}
	match := partialSuccess.FindStringSubmatch(err.Error())
	if c.attemptErr != nil || match == nil {
		return len(spans), cmp.Or(c.attemptErr, ctx.Err(), errors.New("the batch or the collector's response is malformed"))
	}
	rejected, _ := strconv.Atoi(match[1]) // it has only digits
	return min(rejected, len(spans)), errors.New("the collector rejected some spans; see its log")
}
