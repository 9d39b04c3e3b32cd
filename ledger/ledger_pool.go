package ledger

import (
	"runtime"
	"sync"
	"sync/atomic"
)

const (
	// MaxOverlap limits the concurrent reads of one call. A page of 100 entries, with the few
	// that it looks ahead, takes two round trips.
	MaxOverlap = 52
	// maxColdWorkers limits the goroutines that all calls together add for reads from the object
	// store. It is below the store's own limit on requests, which leaves capacity for single reads.
	maxColdWorkers = 56
	// maxNarrowTasks is the most tasks of a call that takes any free workers, and has no share. Nested
	// calls are mostly that narrow, and would otherwise shrink the share of the call that they serve.
	maxNarrowTasks = 16
	// MinShare is the least number of local reads that is worth a goroutine.
	MinShare = 8
	// maxShares limits the goroutines among which one call divides local reads.
	maxShares = 8
)

// A workerPool limits the goroutines that concurrent calls add, and divides them equally among the
// calls that have joined. A nil pool has no limit.
type workerPool struct {
	size           int64
	workers, calls atomic.Int64
}

// join counts a call until it calls leave.
func (p *workerPool) join() (leave func()) {
	if p == nil {
		return func() {}
	}
	p.calls.Add(1)
	return func() { p.calls.Add(-1) }
}

// isWithinShare reports whether a call may have this many workers.
func (p *workerPool) isWithinShare(workers int64) bool {
	return p == nil || (workers-1)*p.calls.Load() < p.size
}

func (p *workerPool) tryAcquire() bool {
	if p == nil || p.workers.Add(1) <= p.size {
		return true
	}
	p.release()
	return false
}

func (p *workerPool) release() {
	if p != nil {
		p.workers.Add(-1)
	}
}

// forEach calls do for 0 through n-1 and stops at the first error. The calls are concurrent if
// concurrent is set and Options.Manual is not.
func (s *segments) forEach(n int, concurrent bool, do func(i int) error) error {
	if !concurrent {
		return s.runTasks(n, 1, nil, do)
	}
	return s.runTasks(n, MaxOverlap, s.workers, do)
}

// NextSearchWidth returns the number of segments to search together for the wanted versions of a key,
// after a search of width segments has found some. The width at least doubles.
func NextSearchWidth(width int, found, wanted uint64) int {
	if found == 0 {
		return max(1, 2*width)
	}
	expected := min(wanted/found, MaxOverlap) * uint64(width)
	return max(1, 2*width, int(min(expected, MaxOverlap)))
}

// forShares divides n random reads into shares, and calls do for each concurrently. Local reads get
// two shares per processor, since some wait for the disk. Each cold read gets its own share.
func (s *segments) forShares(n int, isCold bool, do func(from, to int) error) error {
	if isCold {
		return s.forEach(n, n > 1, func(i int) error { return do(i, i+1) })
	}
	shares := max(1, min(n/MinShare, 2*runtime.GOMAXPROCS(0), maxShares))
	return s.runTasks(shares, shares, nil, func(i int) error { return do(i*n/shares, (i+1)*n/shares) })
}

// runTasks calls do for 0 through n-1, starting the calls in that order and running up to width of
// them concurrently. It returns the first error once all started calls have ended. Concurrent calls
// also stop when the ledger closes.
//
// The caller runs tasks itself and never waits for the pool. Calls may therefore nest, and they
// make progress while the pool is exhausted. Workers beyond the call's share of the pool end after their task.
func (s *segments) runTasks(n, width int, pool *workerPool, do func(i int) error) error {
	// With Options.Manual the ledger runs no background goroutines, so the tasks run one by one.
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
	// runNext claims and runs one task, and reports whether its caller should continue.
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

	// Wide calls divide the pool among themselves, so that none keeps all workers from the others.
	// See maxNarrowTasks for why narrow calls are exempt.
	var sharing *workerPool // nil for a narrow call
	if n > maxNarrowTasks {
		sharing = pool
	}
	leave := sharing.join()
	defer leave()

	var running atomic.Int64 // the workers of this call
	work := func() {
		defer pool.release()
		defer running.Add(-1)
		for runNext() && sharing.isWithinShare(running.Load()) {
		}
	}
	canAddWorker := func() bool {
		wanted := running.Load() + 1
		return wanted < int64(width) && sharing.isWithinShare(wanted)
	}

	// Before each of its own tasks, the caller adds the workers that the pool can spare by then. It
	// leaves one task for itself, and counts as one of width.
	for more := true; more; more = runNext() {
		for left := n - int(started.Load()); left > 1 && canAddWorker() && pool.tryAcquire(); left-- {
			running.Add(1)
			workers.Go(work)
		}
	}

	workers.Wait()
	if err := failure.Load(); err != nil {
		return *err
	}
	return nil
}
