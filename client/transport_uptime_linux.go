package client

import (
	"time"

	"golang.org/x/sys/unix"
)

// readUptime returns the time since the boot, including suspensions, or 0 if it is not available.
func readUptime() time.Duration {
	var now unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &now); err != nil {
		return 0
	}
	return time.Duration(now.Nano())
}
