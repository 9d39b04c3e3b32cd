package sim

import (
	"flag"
	"fmt"
	"runtime"
	"runtime/debug"
	"sync"
	"testing"
	"time"
)

var (
	oneSeed  = flag.Uint64("seed", 0, "the only seed of TestCluster to run")
	simulate = flag.Duration("simulate", 100*time.Second, "simulated time of each seed of TestCluster")
)

// fixedSeeds is the number of seeds in every test run. Most regressions fail at least one of them.
const fixedSeeds = FullSuiteSeeds

// TestCluster runs whole clusters under faults. `go run ./internal/test/sim/run` runs more of them.
func TestCluster(t *testing.T) {
	seeds, duration := fixedSeeds, *simulate
	if testing.Short() || raceDetector {
		seeds = fixedSeeds / 20
	}
	// A run allocates heavily but retains little.
	defer debug.SetGCPercent(debug.SetGCPercent(800))
	t.Run("seed", func(t *testing.T) {
		if *oneSeed != 0 {
			runSeed(t, *oneSeed, duration)
			return
		}
		var mu sync.Mutex
		var total Stats
		unmerged := 0 // seeds without a compaction
		next := make(chan uint64)
		var workers sync.WaitGroup
		for range runtime.GOMAXPROCS(0) {
			workers.Go(func() {
				for seed := range next {
					stats := runSeed(t, seed, duration)
					mu.Lock()
					total.Add(stats)
					if stats.Compactions == 0 {
						unmerged++
					}
					mu.Unlock()
				}
			})
		}
		for seed := range uint64(seeds) {
			next <- seed + 1
		}
		close(next)
		workers.Wait()
		if testing.Verbose() {
			t.Logf("%s; %d seeds without a compaction", total.String(), unmerged)
		}
		if duration >= 100*time.Second && 10*unmerged > seeds {
			t.Errorf("too many seeds without a compaction: %d of %d", unmerged, seeds)
		}
		if seeds == fixedSeeds && duration >= 100*time.Second && total.KeyChanges == 0 {
			t.Error("no cluster was protected")
		}
		if unreached := total.Unreached(seeds); duration >= 100*time.Second && len(unreached) > 0 {
			t.Errorf("no seed has reached these: %v", unreached)
		}
		if total.Signed == 0 {
			t.Error("nothing was signed")
		}
	})
}

func runSeed(t *testing.T, seed uint64, duration time.Duration) Stats {
	result, err := Run(Config{Seed: seed, Duration: duration})
	if err != nil {
		t.Errorf("%v\nrepeat with: go test ./internal/test/sim -run TestCluster/seed -seed=%d, or with every event: "+
			"go run ./internal/test/sim/run -seed %[2]d -v", err, seed)
	}
	return result.Stats
}

// TestSameSeedSameRun checks that the seed alone determines a run.
func TestSameSeedSameRun(t *testing.T) {
	// This run reads enough evicted segments for the state of the caches to matter.
	configs := []Config{{Seed: 183, Duration: time.Minute}}
	for seed := range uint64(8) {
		configs = append(configs, Config{Seed: seed + 1000, Duration: 10 * time.Second})
	}
	for _, cfg := range configs {
		var runs [2]string
		for i := range runs {
			result, err := Run(cfg)
			runs[i] = fmt.Sprintf("%016x %+v %v", result.Hash, result.Stats, err)
		}
		if runs[0] != runs[1] {
			t.Errorf("seed %d:\n%s\n%s", cfg.Seed, runs[0], runs[1])
		}
	}
}
