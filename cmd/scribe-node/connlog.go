package main

import (
	"log/slog"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/logflow"
)

// connFailureInterval is the minimum time between log lines about failed connections, which anyone
// can cause.
const connFailureInterval = 5 * time.Second

// maxConnFailureBytes limits the reason, which can quote the client's TLS handshake.
const maxConnFailureBytes = 2 << 10

// connFailureLog logs connections that failed before their first request, for example because the
// client does not trust the certificate. It logs the first failure in each interval, with the
// number suppressed since the previous line.
type connFailureLog struct {
	logger *slog.Logger
	now    func() time.Time
	// certificate describes the node's certificate, because a client that rejects it rarely gives a
	// reason. It may be nil.
	certificate func() string

	mu         sync.Mutex
	last       time.Time // time of the last line; guarded by mu
	suppressed int       // failures not logged since then; guarded by mu
}

func newConnFailureLog(logger *slog.Logger, certificate func() string) *connFailureLog {
	return &connFailureLog{logger: logger, now: time.Now, certificate: certificate}
}

func (r *connFailureLog) logFailure(reason string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := r.now()
	if !r.last.IsZero() && now.Sub(r.last) < connFailureInterval {
		r.suppressed++
		return
	}
	log := r.logger
	if r.certificate != nil {
		log = log.With("our_certificate", r.certificate())
	}
	log.Warn("a connection failed", "reason", logflow.Truncate(reason, maxConnFailureBytes), "more_before", r.suppressed)
	r.last, r.suppressed = now, 0
}
