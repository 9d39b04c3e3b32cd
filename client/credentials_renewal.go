package client

import (
	"context"
	"crypto/tls"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// A rotation without overlap invalidates the previous secret just before the new one reaches its
// file. If an access key that used to work is rejected, the client therefore polls for a new one
// for up to a second.
const (
	newKeyPolls    = 10
	newKeyInterval = 100 * time.Millisecond
)

// A renewal applies Options.Credentials to a client's requests.
type renewal struct {
	key       func(rejected bool) string // nil if the access key is fixed
	transport *renewingTransport         // nil if the TLS settings are fixed

	mu       sync.Mutex
	accepted string // the access key of the last successful request, until it is given up; guarded by mu
	rejected string // the access key of the last 401 response; guarded by mu
}

// startRenewal sets opts.Key and opts.TLS to the current credentials, so that they are validated
// like fixed ones.
func startRenewal(opts *Options) *renewal {
	r, source := &renewal{}, opts.Credentials
	if source.Key != nil {
		if key := source.Key(false); key != "" {
			opts.Key, r.key = key, source.Key
		}
	}
	if source.TLS != nil {
		if config := source.TLS(false); config != nil {
			opts.TLS, r.transport = config, &renewingTransport{source: source.TLS}
			r.transport.current.Store(newDefaultTransport(config))
		}
	}
	return r
}

// currentKey returns the source's access key, or "" if it has no valid one.
func (r *renewal) currentKey(rejected bool) string {
	if r.key != nil {
		if key, ok := cleanKey(r.key(rejected)); ok {
			return key
		}
	}
	return ""
}

// recordStatus records the HTTP status of a request that carried key.
func (r *renewal) recordStatus(key string, status int) {
	if r.key == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if status == http.StatusUnauthorized {
		r.rejected = key
	} else if status < http.StatusBadRequest {
		r.accepted = key
	}
}

// awaitNewKey handles a 401 error. It reports whether the source has an access key other than the
// one that was last rejected. It waits for a new key only if the rejected key has worked before,
// and only once for that key.
func (r *renewal) awaitNewKey(ctx context.Context, sleep func(context.Context, time.Duration) error) bool {
	if r.key == nil {
		return false
	}
	r.mu.Lock()
	rejected, hasWorked := r.rejected, r.rejected == r.accepted
	r.mu.Unlock()
	for polls := 0; ; polls++ {
		if key := r.currentKey(true); key != "" && key != rejected {
			return true
		}
		if !hasWorked || polls == newKeyPolls || sleep(ctx, newKeyInterval) != nil {
			break
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.accepted == rejected {
		r.accepted = ""
	}
	return false
}

// installedTLS returns the transport with the current TLS settings, or nil if those are fixed.
func (r *renewal) installedTLS() *defaultTransport {
	if r.transport == nil {
		return nil
	}
	return r.transport.current.Load()
}

// renewTLS handles a failed handshake, and reports whether the TLS settings have changed since the attempt
// began with used. Another request may have installed the new ones meanwhile.
func (r *renewal) renewTLS(used *defaultTransport) bool {
	return r.transport != nil && r.transport.currentTransport(true) != used
}

// A renewingTransport replaces its connection pool when the TLS settings change. Requests in flight
// finish on their connections.
type renewingTransport struct {
	source  func(rejected bool) *tls.Config
	current atomic.Pointer[defaultTransport]
}

func (t *renewingTransport) currentTransport(rejected bool) *defaultTransport {
	old := t.current.Load()
	config := t.source(rejected)
	if config == nil || config == old.config {
		return old
	}
	if t.current.CompareAndSwap(old, newDefaultTransport(config)) {
		old.CloseIdleConnections()
	}
	return t.current.Load()
}

func (t *renewingTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	return t.currentTransport(false).RoundTrip(req)
}

// CloseIdleConnections is called by http.Client.
func (t *renewingTransport) CloseIdleConnections() { t.current.Load().CloseIdleConnections() }
