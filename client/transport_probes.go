package client

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/dial"
	"github.com/scribe-ledger/scribe/internal/cluster/route"
)

const (
	// probeTimeout limits a probe's request, which its callers wait for only briefly.
	probeTimeout = 5 * time.Second
	// maxRunningProbes limits the probes of one URL. Another probe ends the oldest.
	maxRunningProbes = 8
)

// A probeSet runs the requests that check on endpoints. Cancelling a request closes its connection, so a
// probe that ended with its call would make each slow response cost a handshake. A probe therefore
// continues when its callers stop waiting.
type probeSet struct {
	mu      sync.Mutex
	running map[string][]*probeRun // by URL or another name, oldest first
}

type probeRun struct {
	began  time.Time
	cancel context.CancelFunc
	done   chan struct{}
	vitals route.Vitals // valid once done is closed, as is err
	err    error
}

// A probeFunc sends the request of a probe. Only a probe of /health returns vitals.
type probeFunc func(context.Context) (route.Vitals, error)

// await returns the result of a probe of url. It shares a probe that has started within maxAge, and
// otherwise starts one with send. An older probe may have been lost in an outage that is over. await
// waits until ctx ends, and starts again if the probe is stopped or times out before that.
func (s *probeSet) await(ctx context.Context, url string, maxAge time.Duration, send probeFunc) (route.Vitals, error) {
	earliest := time.Now().Add(-maxAge)
	for ctx.Err() == nil {
		run := s.joinOrStart(ctx, url, earliest, send)
		select {
		case <-ctx.Done():
		case <-run.done:
			if run.err != errProbeEnded {
				return run.vitals, run.err
			}
		}
	}
	return route.Vitals{}, ctx.Err()
}

// errProbeEnded is the result of a probe that was stopped or timed out.
var errProbeEnded = errors.New("the probe was ended")

// joinOrStart returns the newest probe of url, or a new one if that began before earliest.
func (s *probeSet) joinOrStart(ctx context.Context, url string, earliest time.Time, send probeFunc) *probeRun {
	s.mu.Lock()
	defer s.mu.Unlock()
	runs := s.running[url]
	if len(runs) > 0 && !runs[len(runs)-1].began.Before(earliest) {
		return runs[len(runs)-1]
	}
	if len(runs) >= maxRunningProbes {
		runs[len(runs)-maxRunningProbes].cancel() // Any older ones have been cancelled, and are about to end.
	}
	// Options.HTTPClient may depend on the context's values.
	ctx, cancel := dial.WithTimeout(context.WithoutCancel(ctx), probeTimeout)
	run := &probeRun{began: time.Now(), cancel: cancel, done: make(chan struct{})}
	if s.running == nil {
		s.running = make(map[string][]*probeRun)
	}
	s.running[url] = append(s.running[url], run)
	go func() {
		defer close(run.done)
		defer cancel()
		run.vitals, run.err = send(ctx)
		if run.err != nil && ctx.Err() != nil {
			run.err = errProbeEnded
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		s.running[url] = slices.DeleteFunc(s.running[url], func(other *probeRun) bool { return other == run })
	}()
	return run
}

// stopAll ends the running probes, and waits for them. A call that still needs one starts it again.
func (s *probeSet) stopAll() {
	s.mu.Lock()
	runs := slices.Concat(slices.Collect(maps.Values(s.running))...)
	s.mu.Unlock()
	for _, run := range runs {
		run.cancel()
	}
	for _, run := range runs {
		<-run.done
	}
}
