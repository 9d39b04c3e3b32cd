package objstore

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"
)

// circuit lets reads fail at once while it is known that they would fail, so that they do not pile up waiting. What
// fails is an object or the store: an object that cannot be read, however often somebody asks for it, says nothing of the
// others. So every object that fails has a breaker of its own, and that of the store counts, of the failures that can be
// the store's, one an object, and begins again when any object is read. It is safe for concurrent use.
type circuit struct {
	random func() float64 // from [0, 1)

	mu      sync.Mutex
	store   breaker             // guarded by mu, as is all below
	counted []string            // objects that store has counted since any was read; none more once it is open
	objects map[string]*breaker // of the objects that failed when they were read last
}

// breaker is open after failuresToOpen failures in a row: reads fail, but for one that is let through after a pause, to
// see. Each such probe that fails makes the pause longer, up to maxPause; any success ends it. So reads go on at most
// maxPause after what failed is well again.
type breaker struct {
	inARow  int           // failures
	pause   time.Duration // between probes; 0 while it is closed
	probeAt time.Time     // the next probe is let through
	last    error         // the last failure
	lastAt  time.Time     // when that was
}

const (
	failuresToOpen = StoreFails
	minPause       = 250 * time.Millisecond
	maxPause       = 4 * time.Second
	// freshFailure is how long a failure says something of the present: without reads nothing shows that the store is back.
	freshFailure = time.Minute
	// maxFailingObjects bounds the objects that have a breaker.
	maxFailingObjects = 1024
)

// allow says whether a request for an object may be made; else how long until one may, and why not.
func (c *circuit) allow(object string, now time.Time) (time.Duration, error) {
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
		return wait, fmt.Errorf("not asked for %v, %d requests in a row have failed, the last one with: %w",
			wait.Round(time.Millisecond), b.inARow, b.last)
	}
	// This one is the probe. One that does not come back does not keep the next one waiting.
	b.pause = min(2*b.pause, maxPause)
	b.wait(now, c.random())
	return 0, nil
}

// isOpen says whether requests for an object fail at once. It lets no probe through.
func (c *circuit) isOpen(object string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	b := c.objects[object]
	return c.store.pause > 0 || b != nil && b.pause > 0
}

// why is why reads fail at once: all of them, or those of the object that failed last. It is nil when none do, or no
// request has failed for long.
func (c *circuit) why(now time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.store.fails(now) {
		return c.store.last
	}
	var last *breaker
	for _, name := range slices.Sorted(maps.Keys(c.objects)) {
		if b := c.objects[name]; b.fails(now) && (last == nil || b.lastAt.After(last.lastAt)) {
			last = b
		}
	}
	if last == nil {
		return nil
	}
	return last.last
}

// worked takes note that the store has answered for an object.
func (c *circuit) worked(object string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.store, c.counted = breaker{}, nil
	delete(c.objects, object)
}

func (c *circuit) failed(object string, now time.Time, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	b := c.objects[object]
	if b == nil {
		b = &breaker{}
		c.remember(object, b, now)
	}
	b.failed(now, err, c.random)
	switch {
	case !ofStore(err):
	case c.store.pause > 0:
		c.store.last, c.store.lastAt = err, now
	case !slices.Contains(c.counted, object):
		c.counted = append(c.counted, object)
		c.store.failed(now, err, c.random)
	}
}

// ofStore says whether an error can be one of the store, and not only of the object that was asked for.
func ofStore(err error) bool {
	_, temporary := Temporary(err)
	return temporary || errors.Is(err, ErrNoBucket) || errors.Is(err, ErrRegion) || errors.Is(err, ErrNoStore)
}

// remember keeps the breaker of an object, if there is room beside those that say something of the present. The caller
// holds mu.
func (c *circuit) remember(object string, b *breaker, now time.Time) {
	if len(c.objects) >= maxFailingObjects {
		maps.DeleteFunc(c.objects, func(_ string, b *breaker) bool { return now.Sub(b.lastAt) > freshFailure })
	}
	if len(c.objects) < maxFailingObjects {
		c.objects[object] = b
	}
}

func (b *breaker) fails(now time.Time) bool { return b.pause > 0 && now.Sub(b.lastAt) <= freshFailure }

func (b *breaker) failed(now time.Time, err error, random func() float64) {
	b.inARow++
	b.last, b.lastAt = err, now
	if b.pause == 0 && b.inARow >= failuresToOpen {
		b.pause = minPause
		b.wait(now, random())
	}
}

// wait sets when the next probe goes, at random so that nodes do not probe together.
func (b *breaker) wait(now time.Time, random float64) {
	b.probeAt = now.Add(time.Duration(float64(b.pause) * (0.75 + 0.25*random)))
}
