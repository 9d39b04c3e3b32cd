package ledger

import (
	"runtime"
	"sync"
	"sync/atomic"
)

const (
	// maxOverlap limits the concurrent reads of one call. A page of 100 entries, with the few
	// that it looks ahead, takes two round trips.
	maxOverlap = 52
	// maxColdWorkers limits the goroutines that all calls together add for reads from the object
	// store. It is below the store's own limit on requests, which leaves capacity for single reads.
	maxColdWorkers = 56
	// minShare is the least number of local reads that is worth a goroutine.
	minShare = 8
	// maxShares limits the goroutines among which one call divides local reads.
	maxShares = 8
)

// A workerPool holds one token per running worker. A nil pool has no limit.
type workerPool chan struct{}

func (p workerPool) tryAcquire() bool {
	select {
	case p <- struct{}{}:
		return true
	default:
		return p == nil
	}
}

func (p workerPool) release() {
	if p != nil {
		<-p
	}
}

// forEach calls do for 0 through n-1 and stops at the first error. The calls are concurrent if
// concurrent is set and Options.Manual is not.
func (s *segments) forEach(n int, concurrent bool, do func(i int) error) error {
	if !concurrent {
		return s.runTasks(n, 1, nil, do)
	}
	return s.runTasks(n, maxOverlap, s.workers, do)
}

// nextSearchWidth returns the number of segments to search together for the wanted versions of a key,
// after a search of width segments has found some. The width at least doubles.
func nextSearchWidth(width int, found, wanted uint64) int {
	if found == 0 {
		return max(1, 2*width)
	}
	expected := min(wanted/found, maxOverlap) * uint64(width)
	return max(1, 2*width, int(min(expected, maxOverlap)))
}

// forShares divides n random reads into shares, and calls do for each concurrently. Local reads get
// two shares per processor, since some wait for the disk. Each cold read gets its own share.
func (s *segments) forShares(n int, isCold bool, do func(from, to int) error) error {
	if isCold {
		return s.forEach(n, n > 1, func(i int) error { return do(i, i+1) })
	}
	shares := max(1, min(n/minShare, 2*runtime.GOMAXPROCS(0), maxShares))
	return s.runTasks(shares, shares, nil, func(i int) error { return do(i*n/shares, (i+1)*n/shares) })
}

// runTasks calls do for 0 through n-1, starting the calls in that order and running up to width of
// them concurrently. It returns the first error once all started calls have ended. Concurrent calls
// also stop when the ledger closes.
//
// The caller runs tasks itself and never waits for the pool. Calls may therefore nest, and they
// make progress while the pool is exhausted.
func (s *segments) runTasks(n, width int, pool workerPool, do func(i int) error) error {
	if width == 1 || s.opts.Manual {
		for i := range n {
			if err := do(i); err != nil {
				return err
			}
		}
		return nil
	}
	var (
		started atomic.Int64
		failure atomic.Pointer[error]
		workers sync.WaitGroup
	)
	runNext := func() bool {
		i := int(started.Add(1)) - 1
		if i >= n || failure.Load() != nil {
			return false
		}
		err := s.closing.Err()
		if err == nil {
			err = do(i)
		}
		if err != nil {
			failure.CompareAndSwap(nil, new(err))
		}
		return err == nil
	}
	for running, more := 1, true; more; more = runNext() {
		for left := n - int(started.Load()); left > 1 && running < width && pool.tryAcquire(); left-- {
			running++
			workers.Go(func() {
				defer pool.release()
				for runNext() {
				}
			})
		}
	}
	workers.Wait()
	if err := failure.Load(); err != nil {
		return *err
	}
	return nil
}
