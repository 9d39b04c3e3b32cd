//go:build upgrade

// Package routine takes a cluster in the production configuration through the events that must need no
// operator. `make routine` runs it.
package routine

import (
	"flag"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

var (
	outage = flag.Duration("outage", 5*time.Minute, "how long S3 is unreachable")
	idle   = flag.Duration("idle", 0, "how long to count the S3 requests of the idle cluster at the end")
)

func TestMain(m *testing.M) { e2e.Main(m) }
