package main

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"sync"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

var (
	campaignRuns = flag.Int("archive-runs", 1, "how often TestArchiveReadersBesideABusyLedger runs each command")
	campaignSeed = flag.Uint64("archive-seed", 1, "selects the reads that TestArchiveReadersBesideABusyLedger delays")
)

const campaignDeleteAfter = 20 * time.Millisecond

// awaitsRecord matches the errors for a publication that has a compaction's output, but not yet its
// record. Such an archive gives them with or without a sweep.
var awaitsRecord = regexp.MustCompile("not yet received the required segment records|the archive ends too early")

// TestArchiveReadersBesideABusyLedger runs each command beside a node that keeps sealing, compacting,
// publishing and sweeping. One read of each run waits for a whole cycle, as in a large archive.
func TestArchiveReadersBesideABusyLedger(t *testing.T) {
	const firstReads = 16 // of which one waits
	random := rand.New(rand.NewPCG(*campaignSeed, 0))
	outcomes := make(map[string]int)

	// Each round has its own ledger, so that the compactions stay small.
	for range *campaignRuns {
		t.Run("", func(t *testing.T) {
			l := startLiveLedger(t, campaignDeleteAfter)
			still := l.snapshot(t)
			awaitCycle := l.keepBusy(t)

			for _, r := range archiveReaders {
				var undisturbed verdict
				if r.isStable {
					undisturbed = r.run(t, l.key, func(string) objstore.Store { return still })
				}
				readsLeft := random.IntN(firstReads)
				v := r.run(t, l.key, func(string) objstore.Store {
					if readsLeft == 0 {
						awaitCycle()
					}
					readsLeft--
					return l.store
				})

				if v.status == exitFailure && awaitsRecord.MatchString(v.stderr) {
					outcomes["not provable yet"]++
					continue
				}
				r.checkIntact(t, r.line, v, undisturbed)
				outcomes[fmt.Sprint("exit ", v.status)]++
			}
		})
	}
	t.Log(outcomes)
}

// keepBusy advances the ledger until the test ends. awaitCycle starts the next cycle early, and returns
// once the node's sweep has deleted the manifest that was the newest before.
func (l *liveLedger) keepBusy(t *testing.T) (awaitCycle func()) {
	ctx := t.Context()
	hurry := make(chan struct{}, 1)
	var busy sync.WaitGroup
	t.Cleanup(busy.Wait)
	busy.Go(func() {
		for {
			select {
			case <-ctx.Done():
				return
			case <-hurry:
			case <-time.After(time.Second):
			}
			if err := l.advance(ctx); err != nil && ctx.Err() == nil {
				t.Error(err)
			}
		}
	})

	return func() {
		latest, err := archive.ReadLatest(ctx, l.store)
		select {
		case hurry <- struct{}{}:
		default: // A cycle is due already.
		}
		for err == nil && !t.Failed() {
			time.Sleep(campaignDeleteAfter / 4)
			_, err = l.store.Head(ctx, latest.Manifest)
		}
	}
}
