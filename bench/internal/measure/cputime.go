package measure

import (
	"fmt"
	"time"

	"golang.org/x/sys/unix"
)

// CPUTime returns the CPU time used by all threads of a process. It requires Linux.
func CPUTime(pid int) (time.Duration, error) {
	var t unix.Timespec
	// the clock that clock_getcpuclockid(3) returns
	if err := unix.ClockGettime(int32(^pid<<3|2), &t); err != nil {
		return 0, fmt.Errorf("CPU time of process %d: %w", pid, err)
	}
	return time.Duration(t.Nano()), nil
}
