package model

import (
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/dishonest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

const dishonestSeeds, dishonestStepsPerSeed = 40, 50

// TestDishonestRelay searches for false verified results. One seed in four uses the gateway, and the
// others use the Go client and the reports.
func TestDishonestRelay(t *testing.T) {
	runSeeds(t, dishonestSeeds, dishonest.Required(), func(t *testing.T, seed uint64, reached map[string]int) {
		w := newEmptyWorld(t, seed, reached, func(w *world) { w.config.subjects = []string{"any"} })
		relay := dishonest.NewRelay()
		goClient := dishonest.GoClient{T: t, Relay: relay, Options: client.Options{SignedAnswers: seed%7 == 0, Hint: func(string) {}}}
		testkit.SetThresholds(&goClient.Options, w.thresholds)
		var c dishonest.Client = &goClient
		if seed%4 == 0 {
			c = &dishonest.Gateway{GoClient: goClient}
		}
		dishonest.Search(t, dishonest.Options{Environment: dishonest.Environment{Node: w, Restore: w.replaceServer},
			Seed: seed, Steps: dishonestStepsPerSeed, Relay: relay, Client: c, Reached: reached, IsVerbose: *onlySeed != 0})
	})
}

const failureSeeds, failureStepsPerSeed = 20, 20

// TestFailingRelay searches for writes that are applied twice, or are wrongly reported as not applied.
// One seed in four uses the gateway, and the others use the Go client.
func TestFailingRelay(t *testing.T) {
	runSeeds(t, failureSeeds, dishonest.RequiredFailures(), func(t *testing.T, seed uint64, reached map[string]int) {
		relay := dishonest.NewRelay()
		goClient := dishonest.GoClient{T: t, Relay: relay}
		if seed%3 == 0 {
			goClient.Scheme = "https" // The client then also asks whether a request was written.
		}
		var c dishonest.FallibleClient = &goClient
		if seed%4 == 0 {
			c = &dishonest.Gateway{GoClient: goClient}
		}
		dishonest.SearchFailures(t, dishonest.FailureOptions{Seed: seed, Steps: failureStepsPerSeed, Relay: relay, Client: c,
			Reached: reached, IsVerbose: *onlySeed != 0})
	})
}

func (w *world) replaceServer(backup objstore.Store, adminKey string) {
	w.server.stop()
	w.backup.store, w.adminKey = backup, adminKey
	w.server = w.startFromBackup()
}
