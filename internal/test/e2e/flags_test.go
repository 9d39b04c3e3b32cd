package e2e

import (
	"flag"
	"testing"
	"time"
)

// The defaults are small enough for every `go test` run. `make e2e` uses the full sizes.
var (
	kills      = flag.Int("kills", 6, "leaders that TestFailover kills")
	operations = flag.Int("operations", 15_000, "client operations of TestLinearizable, at least; TestBank injects one fault per 5,000")
	faultSeed  = flag.Uint64("fault-seed", 1, "seed of the operations and faults of TestLinearizable and TestBank")
	foundings  = flag.Int("foundings", 3, "clusters that TestWipedMembersDoNotBootstrap tests")
	older      = flag.String("older", "", "directory with the binaries to upgrade from; empty for the current ones")
	catchUp    = flag.Int("catchup", 64, "MiB written in TestCatchUp while a node is down")
	badPieces  = flag.Duration("badpieces", 8*time.Second, "duration of the faults in TestPartialCorruption")
	badObjects = flag.Int("badobjects", 8, "one in this many objects is bad in TestPartialCorruption")
	backups    = flag.Int("backups", 3, "backups that TestBackupUnderLoad takes")
	prism      = flag.String("prism", "", "path of the Prism binary, through which TestContract then sends its JSON requests")
	quiet      = flag.Bool("quiet", false, "the machine is otherwise idle: enforce latency limits too")
)

// wantWithin checks a measured duration against its limit, except under the race detector.
func wantWithin(t testing.TB, what string, got, limit time.Duration) {
	t.Helper()
	if got > limit && !raceEnabled {
		t.Errorf("%s: %v, want at most %v", what, got.Round(time.Millisecond), limit)
	}
}
