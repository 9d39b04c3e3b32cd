package main

import (
	"log/slog"
	"sync"
	"time"
)

// refusalInterval is the least time between two lines about connections that were refused: anyone can cause them.
const refusalInterval = 5 * time.Second

// refusedLog takes what the HTTP server says of connections on which no request came about, such as those of clients that do not
// trust its certificate. The first one in an interval is logged, with how many there were since the one before.
type refusedLog struct {
	logger *slog.Logger
	now    func() time.Time
	// certificate is what the node shows: a client that does not like it seldom says why. nil for none.
	certificate func() string

	mu   sync.Mutex
	last time.Time // of the last line; guarded by mu
	more int       // that were not logged since; guarded by mu
}

func refusals(logger *slog.Logger, certificate func() string) *refusedLog {
	return &refusedLog{logger: logger, now: time.Now, certificate: certificate}
}

func (r *refusedLog) note(reason string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := r.now()
	if !r.last.IsZero() && now.Sub(r.last) < refusalInterval {
		r.more++
		return
	}
	log := r.logger
	if r.certificate != nil {
		log = log.With("our_certificate", r.certificate())
	}
	log.Warn("a connection failed", "reason", reason, "more_before", r.more)
	r.last, r.more = now, 0
}
