package e2e

import (
	"flag"
	"testing"
	"time"
)

// The defaults are small enough for every `go test` run. `make e2e` uses the full sizes.
var (
	Kills      = flag.Int("kills", 6, "leaders that TestFailover kills")
	Operations = flag.Int("operations", 15_000, "client operations of TestLinearizable, at least; TestBank injects one fault per 5,000")
	FaultSeed  = flag.Uint64("fault-seed", 1, "seed of the operations and faults of TestLinearizable and TestBank")
	Foundings  = flag.Int("foundings", 3, "clusters that TestWipedMembersDoNotBootstrap tests")
	Older      = flag.String("older", "", "directory with the binaries to upgrade from, or that TestLargeLedger tests; empty for the current ones")
	CatchUp    = flag.Int("catchup", 64, "MiB written in TestCatchUp while a node is down")
	BadPieces  = flag.Duration("badpieces", 8*time.Second, "duration of the faults in TestPartialCorruption")
	BadObjects = flag.Int("badobjects", 8, "one in this many objects is bad in TestPartialCorruption")
	Backups    = flag.Int("backups", 3, "backups that TestBackupUnderLoad takes")
	Prism      = flag.String("prism", "", "path of the Prism binary, through which TestContract then sends its JSON requests")
	Quiet      = flag.Bool("quiet", false, "the machine is otherwise idle: enforce latency limits too")
)

// WantWithin checks a measured duration against its limit, except under the race detector.
func WantWithin(t testing.TB, what string, got, limit time.Duration) {
	t.Helper()
	if got > limit && !RaceEnabled {
		t.Errorf("%s: %v, want at most %v", what, got.Round(time.Millisecond), limit)
	}
}
