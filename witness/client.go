package witness

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/dial"
	"github.com/scribe-ledger/scribe/merkle"
)

const (
	connectTimeout = 5 * time.Second
	maxHeaderBytes = 64 << 10

	timedOut = "the request timed out"
)

// newTransport returns an http.Transport that keeps one or two connections per witness. Compression
// is disabled, because responses are small and a compressed one could expand without bound.
func newTransport() *http.Transport {
	dialer := dial.Dialer{Timeout: connectTimeout, KeepAlive: 15 * time.Second}
	return &http.Transport{
		Proxy:                  http.ProxyFromEnvironment,
		DialContext:            dialer.DialContext,
		TLSHandshakeTimeout:    connectTimeout,
		MaxResponseHeaderBytes: maxHeaderBytes,
		MaxIdleConnsPerHost:    2,
		MaxConnsPerHost:        4,
		IdleConnTimeout:        90 * time.Second,
		DisableCompression:     true,
	}
}

// noRedirects disables redirects, so that requests go only to the URLs in the policy.
func noRedirects(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }

// sendRequest sends a request to the witness at a URL. Failures are reported in the response.
func sendRequest(ctx context.Context, client *http.Client, endpoint string, a *request, proof []merkle.Hash) *response {
	endpoint = strings.TrimSuffix(endpoint, "/") + "/" + addPath
	httpReq, err := http.NewRequestWithContext(ctx, http.MethodPost, endpoint, strings.NewReader(a.encodeBody(proof)))
	if err != nil {
		return &response{problem: "invalid witness URL"}
	}
	httpReq.Header.Set("Content-Type", "text/plain; charset=utf-8")
	httpReq.Header.Set("User-Agent", "scribe-node")
	httpResp, err := client.Do(httpReq)
	if err != nil {
		return &response{problem: describeError(err)}
	}
	defer httpResp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(httpResp.Body, maxResponseBytes+1))
	if err != nil {
		return &response{problem: describeError(err)}
	}
	if len(body) > maxResponseBytes {
		body = nil
	}
	kind, _, _ := strings.Cut(httpResp.Header.Get("Content-Type"), ";")
	seconds, _ := strconv.ParseUint(httpResp.Header.Get("Retry-After"), 10, 16)
	return &response{status: httpResp.StatusCode, kind: strings.TrimSpace(kind), body: string(body), retryAfter: time.Duration(seconds) * time.Second}
}

// describeError describes a failed request, without the method and URL that net/http prepends.
func describeError(err error) string {
	if urlErr, ok := errors.AsType[*url.Error](err); ok {
		err = urlErr.Err
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return timedOut
	}
	return "the witness is unreachable: " + err.Error()
}
