//go:build !linux

package client

import "time"

// readUptime returns 0, because only Linux is asked for a clock that includes suspensions.
func readUptime() time.Duration { return 0 }
