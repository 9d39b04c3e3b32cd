package masterkey

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/subject"
)

// A node needs the key service only when it starts, so expired credentials would go unnoticed until
// a rolling restart has dropped the keys from every member. A probe gets the keys as a start would,
// compares them with those in use, and discards them.

const (
	// defaultKMSInterval is the default of Options.ProbeInterval for a file.
	defaultKMSInterval = time.Minute
	// probeRetryInterval is the longest time for which a failed probe is not repeated.
	probeRetryInterval = 30 * time.Second
	// probeReuseTime is how long the result of a probe serves further requests.
	probeReuseTime = 10 * time.Second
)

var errOtherKeys = errors.New("it no longer returns a master key that this node has loaded; " +
	"restore that key, or send SIGHUP if a completed rotation has retired it")

// CanProbe reports whether the keys come from a key service that may be probed.
func (s *Source) CanProbe() bool { return s.opts.MayProbe && s.pending.Load() != nil }

// Probe calls the key service, unless a call is in flight or has just ended, and reports whether
// Problem has the result. If ctx ends first, the call continues in the background.
func (s *Source) Probe(ctx context.Context) (isFinished bool) {
	l := s.pending.Load()
	if l == nil || !s.opts.MayProbe {
		return true
	}
	if !l.isComplete.Load() {
		// The load keeps calling the service, and reports its own failures.
		return l.await(ctx, l.settled)
	}
	finished := make(chan struct{})
	select {
	case l.probeRequests <- finished:
		return l.await(ctx, finished)
	case <-l.ended:
		return false
	case <-ctx.Done():
		return false
	}
}

// await reports whether event is closed before ctx or the load ends.
func (l *load) await(ctx context.Context, event <-chan struct{}) bool {
	select {
	case <-event:
		return true
	case <-l.ended:
		return false
	case <-ctx.Done():
		return false
	}
}

// serveProbes runs the periodic and the requested probes, one at a time, until ctx ends.
func (s *Source) serveProbes(ctx context.Context, l *load, text string) {
	var reuseUntil time.Time
	due := s.scheduleProbe(false)
	for {
		var request chan struct{}
		select {
		case <-due:
		case request = <-l.probeRequests:
			if time.Now().Before(reuseUntil) {
				close(request)
				continue
			}
		case <-ctx.Done():
			return
		}
		d := s.fetch(ctx, text)
		if ctx.Err() != nil {
			return
		}
		result := evaluateProbe(d, s.Keys())
		s.recordProbe(l, result)
		reuseUntil = time.Now().Add(probeReuseTime)
		due = s.scheduleProbe(result != nil)
		if request != nil {
			close(request)
		}
	}
}

// scheduleProbe returns a channel that fires when the next probe is due, or nil if none will be.
func (s *Source) scheduleProbe(hasFailed bool) <-chan time.Time {
	interval := s.opts.ProbeInterval
	if interval == 0 && s.opts.File != "" {
		interval = defaultKMSInterval
	}
	isRare := interval == 0 || interval > probeRetryInterval
	if hasFailed && isRare {
		// Otherwise the alert would outlast the outage.
		interval = probeRetryInterval
	}
	if interval == 0 {
		return nil
	}
	return time.After(interval)
}

// evaluateProbe returns nil if d has all of the loaded keys. An additional key is no failure,
// because every rotation begins with one.
func evaluateProbe(d delivery, loaded *subject.MasterKeys) *failure {
	cause := d.err
	if cause == nil && !d.keys.HasAll(loaded) {
		cause = errOtherKeys
	}
	if cause == nil {
		return nil
	}
	return &failure{
		err:      fmt.Errorf("this node still has its master keys, but a restart may lose them, because the key service has failed a probe: %w", cause),
		hasFirst: d.hasFirst && d.keys.HasFirstOf(loaded),
	}
}

func (s *Source) recordProbe(l *load, result *failure) {
	previous := l.failure.Swap(result)
	switch {
	case result != nil && previous == nil:
		s.opts.Logger.Warn("the key service has failed a probe; do not restart this node", "error", errors.Unwrap(result.err))
	case result == nil && previous != nil:
		s.opts.Logger.Info("the key service delivers the master keys again")
	}
}
