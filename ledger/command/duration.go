package command

import "time"

// Duration is the package's only use of package time. No other file imports it, so none can read
// the clock.
type Duration = time.Duration
