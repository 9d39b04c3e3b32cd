//go:build years

// Package years tests what happens to a ledger as it ages, at a scale that takes minutes.
// `make years` runs it.
//
// A test combines three parts. A cluster runs the production configuration on small disks. A shop
// is a tenant that writes payments and files, counts every failed attempt, and can check a ledger
// against its writes. A monitor samples the members' gauges. Tests assert counts and bytes, and only
// log durations, because a small fixture says little about the latency of a large ledger.
package years

import (
	"cmp"
	"flag"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

const mib = 1 << 20

// patience covers a lease and the longest pause between two attempts of the tier daemon.
const patience = 3 * time.Minute

var programsFlag = flag.String("programs", "", "absolute path of a directory with the binaries to test; empty for the current ones")

// programs returns the directory of the binaries under test.
func programs() string { return cmp.Or(*programsFlag, e2e.BinDir()) }

func TestMain(m *testing.M) { e2e.Main(m) }
