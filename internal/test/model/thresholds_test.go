package model

import (
	"maps"

	"github.com/scribe-ledger/scribe/httpapi"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// Some seeds lower the thresholds of docs/internals/thresholds.md so far that the model's small
// ledgers take the paths of large ones. No answer may change.

// hasLowThresholds selects one seed in five. Every other one of them has a tenant.
func hasLowThresholds(seed uint64) bool { return seed%5 == 3 }

// crossedThresholds are lowered, and the default seeds must cross each of them.
var crossedThresholds = map[string]int{
	"sstable.MaxEntriesInMemory": 8,
	"ledger.minFilterEntries":    8,
	"ledger.minIndexedSegments":  1,
	"prove.maxProofValueBytes":   500,
	"prove.maxPrefetch":          2,
	"prove.maxRecentStatements":  2,
	"httpapi.maxCandidateRows":   3,
	"httpapi.maxCandidateBytes":  10,
	"httpapi.watchWalkSeqs":      16,
	"httpapi.maxWatchedStatuses": 1,
	"client.maxProvenErasures":   1,
}

// otherThresholds are lowered too. Few seeds cross them, or threshold.Set cannot record a crossing,
// so each has a test of its own.
var otherThresholds = map[string]int{
	"ledger.backfillRows":         3,
	"ledger.backfillRowBytes":     60,
	"ledger.backfillReadBytes":    1 << 10,
	"prove.maxExaminedChanges":    1,
	"ledger.maxIndexBatch":        1,
	"ledger.maxProofBlockBytes":   1 << 10,
	"prove.maxTailBytes":          2000,
	"ledger.maxWholeSegmentBytes": 300,
	"httpapi.maxQueryWork":        8,
	"httpapi.maxScanned":          2,
	"privacy.maxVisitedEntries":   2,
	"privacy.maxStepSeqs":         16,
	"httpapi.watchScanLimit":      2,
	"client.maxGetKeys":           3,
	"client.maxGetKeyBytes":       10,
	"client.maxIncludedBytes":     100,
}

func lowThresholds() map[string]int {
	values := maps.Clone(crossedThresholds)
	maps.Copy(values, otherThresholds)
	return values
}

// lowerNodeThresholds applies world.thresholds to a node. If the seed has low thresholds, it also
// lowers those that are options.
func (w *world) lowerNodeThresholds(opts *node.Options, api *httpapi.Options) {
	testkit.SetThresholds(&opts.Ledger, w.thresholds)
	testkit.SetThresholds(api, w.thresholds)
	if !w.config.hasLowThresholds {
		return
	}
	opts.Ledger.SealBytes = 16 << 10
	opts.Ledger.CompactFanIn = 2
	opts.Ledger.CheckEvery = 16
	opts.Ledger.BlockCacheBytes = 64 << 10 // too small for a scan of most segments
	opts.Ledger.ResidentBytes = 1          // indexes and filters are read through that cache
	api.MaxPageBytes = 1 << 10
}

// countCrossedThresholds adds the thresholds that this seed has crossed to world.reached.
func (w *world) countCrossedThresholds() {
	for name := range crossedThresholds {
		if w.thresholds.WasCrossed(name) {
			w.reached[name]++
		}
	}
}
