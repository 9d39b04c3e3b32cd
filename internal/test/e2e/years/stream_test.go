//go:build years

package years

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
)

// timeoutCodes are always tolerated, because a busy machine can cause an election, or delay a
// commit or its signature, at any time.
var timeoutCodes = []client.Code{client.CodeNoLeader, client.CodeOutcomeUnknown, client.CodeNoSigner}

// A stream makes numbered writes at a steady rate, and repeats each until it is acknowledged. A slow
// machine lowers the rate, but not the number of writes.
type stream struct {
	t        *testing.T
	name     string
	write    func(ctx context.Context, n, attempt int) error
	writers  int // limits the writes in flight
	interval time.Duration

	count     int // of the writes that the test has started
	isRunning atomic.Bool

	mu        sync.Mutex
	tolerated []client.Code
	failures  map[client.Code]int
	elapsed   time.Duration
}

// start makes further writes in the background. The stream must be idle. It ends early if the test
// fails.
func (s *stream) start(writes int) {
	first := s.count
	s.count += writes
	s.isRunning.Store(true)
	var running sync.WaitGroup
	running.Go(func() {
		defer s.isRunning.Store(false)
		s.run(first, first+writes)
	})
	s.t.Cleanup(running.Wait)
}

// writeNext makes one further write, and waits for it. It stops a test that has failed.
func (s *stream) writeNext() {
	s.writeUntilAcknowledged(s.count)
	s.count++
	if s.t.Failed() {
		s.t.FailNow()
	}
}

func (s *stream) isIdle() bool { return !s.isRunning.Load() }

func (s *stream) run(first, end int) {
	began := time.Now()
	numbers := make(chan int)
	var writers sync.WaitGroup
	for range s.writers {
		writers.Go(func() {
			for n := range numbers {
				s.writeUntilAcknowledged(n)
			}
		})
	}
	tick := time.Tick(s.interval)
	for n := first; n < end && !s.t.Failed(); n++ {
		numbers <- n
		<-tick
	}
	close(numbers)
	writers.Wait()

	s.mu.Lock()
	defer s.mu.Unlock()
	s.elapsed += time.Since(began)
}

func (s *stream) writeUntilAcknowledged(n int) {
	deadline := time.Now().Add(2 * patience) // an outage, and the recovery from it
	for attempt := 0; ; attempt++ {
		err := s.write(s.t.Context(), n, attempt)
		if err == nil || s.t.Failed() {
			return
		}
		isTolerated := s.recordFailure(err)
		if !isTolerated || time.Now().After(deadline) {
			s.t.Errorf("%s: attempt %d of write %d has failed: %v", s.name, attempt+1, n, err)
			return
		}
		time.Sleep(500 * time.Millisecond)
	}
}

// recordFailure counts a failed attempt, and logs the first error with each code.
func (s *stream) recordFailure(err error) (isTolerated bool) {
	response, isResponse := errors.AsType[*client.Error](err)
	if !isResponse || client.Refused(err) {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.failures == nil {
		s.failures = map[client.Code]int{}
	}
	s.failures[response.Code]++
	if s.failures[response.Code] == 1 {
		s.t.Logf("%s: %v", s.name, err)
	}
	return slices.Contains(timeoutCodes, response.Code) || slices.Contains(s.tolerated, response.Code)
}

func (s *stream) tolerate(codes []client.Code) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.tolerated = codes
}

func (s *stream) countFailures(code client.Code) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.failures[code]
}

func (s *stream) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return fmt.Sprintf("%d %s in %v; failed attempts: %v", s.count, s.name, s.elapsed.Round(time.Second), s.failures)
}
