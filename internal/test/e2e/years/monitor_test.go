//go:build years

package years

import (
	"time"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

const (
	diskFull             = "scribe_node_disk_full"
	rejectedWrites       = "scribe_node_disk_refused_writes_total"
	segmentCount         = "scribe_ledger_segments"
	evictions            = "scribe_ledger_evictions_total"
	compactions          = "scribe_ledger_compactions_total"
	pendingCompactions   = "scribe_ledger_compactions_pending"
	stuckCompactions     = "scribe_ledger_compactions_stuck"
	abandonedCompactions = "scribe_ledger_compactions_abandoned_total"
)

// A monitor records the highest values that any member has had. Only the test's goroutine uses it.
type monitor struct {
	c          *cluster
	peaks      map[string]float64 // by series
	peakMemory int64
}

func newMonitor(c *cluster) *monitor { return &monitor{c: c, peaks: map[string]float64{}} }

// sampleUntil samples the members until isDone returns true. It stops a test that has failed.
func (w *monitor) sampleUntil(isDone func() bool) {
	for tick := time.Tick(500 * time.Millisecond); !isDone(); <-tick {
		for _, m := range w.c.members {
			w.sample(m)
		}
	}
	if w.c.t.Failed() {
		w.logMembers()
		w.c.t.FailNow()
	}
}

func (w *monitor) sample(m *member) {
	all, err := w.c.scrape(m)
	testkit.NoError(w.c.t, err)
	for series, value := range all {
		w.peaks[series] = max(w.peaks[series], value)
	}
	// Mapped files do not count, because the kernel reclaims their pages on a real disk.
	w.peakMemory = max(w.peakMemory, m.RSS("RssAnon"))
}

// wantAlwaysZero checks that a series was 0 in every sample.
func (w *monitor) wantAlwaysZero(series string) {
	w.c.t.Helper()
	peak, exists := w.peaks[series]
	if !exists {
		w.c.t.Errorf("no member has the metric %s", series)
	}
	if peak != 0 {
		w.c.t.Errorf("%s has reached %v, want 0", series, peak)
	}
}

func (w *monitor) wantMemoryWithinLimit() {
	w.c.t.Helper()
	w.c.t.Logf("a member has used at most %d MiB of memory", w.peakMemory/mib)
	if w.peakMemory > memoryLimit {
		w.c.t.Errorf("a member has exceeded its memory limit of %d MiB", memoryLimit/mib)
	}
}

// logMembers logs the current state of each member's storage.
func (w *monitor) logMembers() {
	for _, m := range w.c.members {
		all, err := w.c.scrape(m)
		testkit.NoError(w.c.t, err)
		w.c.t.Logf("node %d: %v segments, %v evictions, %v compactions and %v pending, %v rejected writes, %.0f MiB free",
			m.id, all[segmentCount], all[evictions], all[compactions], all[pendingCompactions], all[rejectedWrites],
			all["scribe_node_disk_free_bytes"]/mib)
	}
}
