package admission

import (
	"os"
	"runtime"
)

// An idleWaiter detects that a processor has run out of work. The scheduler polls the network only
// when that happens, so a goroutine that waits for a pipe to become readable resumes at that
// moment. runtime.Gosched cannot do this: it leaves the goroutine runnable, which prevents the
// poll.
//
// The pipe is opened on first use and closed by close or by the garbage collector.
type idleWaiter struct {
	r, w *os.File
	buf  [1]byte
}

// wait returns after a poll of the network, once the goroutines that the poll woke have had a
// chance to run. If the pipe cannot be opened or polled, it only yields the processor.
func (i *idleWaiter) wait() {
	defer runtime.Gosched()
	if i.r == nil {
		var err error
		if i.r, i.w, err = os.Pipe(); err != nil {
			return
		}
	}
	raw, err := i.r.SyscallConn()
	if err != nil {
		return
	}
	// A plain Read would find the byte without waiting for the poller.
	written := false
	_ = raw.Read(func(uintptr) (done bool) {
		if written {
			return true
		}
		_, err := i.w.Write(i.buf[:])
		written = err == nil
		return !written
	})
	if written {
		_, _ = i.r.Read(i.buf[:]) // cannot fail while both ends are open
	}
}

// close closes the pipe, which the next wait opens again.
func (i *idleWaiter) close() {
	if i.r != nil {
		_, _ = i.r.Close(), i.w.Close() // the pipe holds no data
		i.r, i.w = nil, nil
	}
}
