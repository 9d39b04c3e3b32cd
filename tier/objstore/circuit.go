package objstore

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"
)

// circuit is a circuit breaker that fails reads immediately while they are expected to fail, so
// that they do not queue up. Repeated failures of one object say nothing about the others, so each
// failing object has its own breaker. The store-wide breaker counts only failures that could be
// caused by the store, at most one per object, and resets when any object is read. It is safe for
// concurrent use.
type circuit struct {
	random func() float64 // returns a value in [0, 1)

	mu      sync.Mutex
	store   breaker             // mu guards this and the fields below
	counted []string            // objects counted by store since the last success; fixed once it opens
	objects map[string]*breaker // objects whose last read failed
}

// A Breaker is a circuit breaker for a store whose objects do not fail individually. It is safe for
// concurrent use.
type Breaker struct{ circuit circuit }

// NewBreaker returns a closed Breaker.
func NewBreaker() *Breaker {
	return &Breaker{circuit{random: rand.Float64, objects: make(map[string]*breaker)}}
}

// Allow returns an error unless a request may proceed. It reports whether the request is a probe of
// a store that is failing.
func (b *Breaker) Allow(now time.Time) (isProbe bool, err error) {
	_, err = b.circuit.allowRequest("", now)
	return b.circuit.isOpen(""), err
}

// RecordSuccess closes the breaker.
func (b *Breaker) RecordSuccess() { b.circuit.recordSuccess("") }

// RecordFailure counts a failure. The breaker opens after StoreFails consecutive ones.
func (b *Breaker) RecordFailure(now time.Time, err error) { b.circuit.recordFailure("", now, err) }

// Failing returns the last failure, if the breaker is open and that failure is recent.
func (b *Breaker) Failing(now time.Time) error { return b.circuit.openCause(now) }

// breaker opens after failuresToOpen consecutive failures. While it is open, reads fail except for
// one probe after each pause. Each failed probe lengthens the pause, up to maxPause, and any
// success closes the breaker. Reads therefore resume within maxPause of recovery.
type breaker struct {
	failures int           // consecutive failures
	pause    time.Duration // time between probes; 0 while closed
	probeAt  time.Time     // when the next probe is allowed
	last     error         // most recent failure
	lastAt   time.Time     // time of the most recent failure
}

const (
	failuresToOpen = StoreFails
	minPause       = 250 * time.Millisecond
	maxPause       = 4 * time.Second
	// failureTTL is how long a failure is considered current. Without it an idle node would never
	// report that the store has recovered.
	failureTTL = time.Minute
	// maxFailingObjects limits the number of per-object breakers.
	maxFailingObjects = 1024
)

// allowRequest returns nil if a request for object may proceed. Otherwise it returns the time until
// the next probe and the reason.
func (c *circuit) allowRequest(object string, now time.Time) (time.Duration, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	b := c.objects[object]
	if b == nil || b.pause == 0 {
		b = &c.store
	}
	if b.pause == 0 {
		return 0, nil
	}
	if wait := b.probeAt.Sub(now); wait > 0 {
		return wait, fmt.Errorf("requests suspended for %v after %d consecutive failures; last error: %w",
			wait.Round(time.Millisecond), b.failures, b.last)
	}
	// This request is the probe. Schedule the next one now in case this one never returns.
	b.pause = min(2*b.pause, maxPause)
	b.scheduleProbe(now, c.random())
	return 0, nil
}

// isOpen reports whether requests for object fail immediately. It does not admit a probe.
func (c *circuit) isOpen(object string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	b := c.objects[object]
	return c.store.pause > 0 || (b != nil && b.pause > 0)
}

// openCause returns the error that opened a breaker. It checks the store's breaker first, and then
// the breaker of the most recently failed object. It returns nil if no breaker is open or the
// failures are older than failureTTL.
func (c *circuit) openCause(now time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.store.isFailing(now) {
		return c.store.last
	}
	var last *breaker
	for _, name := range slices.Sorted(maps.Keys(c.objects)) {
		if b := c.objects[name]; b.isFailing(now) && (last == nil || b.lastAt.After(last.lastAt)) {
			last = b
		}
	}
	if last == nil {
		return nil
	}
	return last.last
}

// recordSuccess records that the store responded to a request for object.
func (c *circuit) recordSuccess(object string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.store, c.counted = breaker{}, nil
	delete(c.objects, object)
}

func (c *circuit) recordFailure(object string, now time.Time, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	b := c.objects[object]
	if b == nil {
		b = &breaker{}
		c.addBreaker(object, b, now)
	}
	b.recordFailure(now, err, c.random)
	switch {
	case !isStoreWide(err):
	case c.store.pause > 0:
		c.store.last, c.store.lastAt = err, now
	case !slices.Contains(c.counted, object):
		c.counted = append(c.counted, object)
		c.store.recordFailure(now, err, c.random)
	}
}

// isStoreWide reports whether err could affect the whole store and not only the requested object.
func isStoreWide(err error) bool {
	_, temporary := Temporary(err)
	return temporary || errors.Is(err, ErrNoBucket) || errors.Is(err, ErrRegion) || errors.Is(err, ErrNoStore)
}

// addBreaker stores an object's breaker. It does nothing if the map is full and all of its breakers
// have recent failures. The caller must hold mu.
func (c *circuit) addBreaker(object string, b *breaker, now time.Time) {
	if len(c.objects) >= maxFailingObjects {
		maps.DeleteFunc(c.objects, func(_ string, b *breaker) bool { return now.Sub(b.lastAt) > failureTTL })
	}
	if len(c.objects) < maxFailingObjects {
		c.objects[object] = b
	}
}

func (b *breaker) isFailing(now time.Time) bool {
	return b.pause > 0 && now.Sub(b.lastAt) <= failureTTL
}

func (b *breaker) recordFailure(now time.Time, err error, random func() float64) {
	b.failures++
	b.last, b.lastAt = err, now
	if b.pause == 0 && b.failures >= failuresToOpen {
		b.pause = minPause
		b.scheduleProbe(now, random())
	}
}

// scheduleProbe sets the time of the next probe, with jitter so that nodes do not probe in step.
func (b *breaker) scheduleProbe(now time.Time, random float64) {
	b.probeAt = now.Add(time.Duration(float64(b.pause) * (0.75 + 0.25*random)))
}
