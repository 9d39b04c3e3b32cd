package ledger

import (
	"math"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/vfs"
)

// claimedBytes returns the memory that l's open tables ask of its budget.
func claimedBytes(l *Ledger) uint64 {
	stats := l.segments.budget.Stats()
	return stats.Bytes + stats.OverflowBytes
}

func TestSegmentsShareResidentBudget(t *testing.T) {
	for limit, overflows := range map[int64]bool{1 << 20: false, 1000: true} {
		store := newMemStore()
		c, leader, follower := newPair(t, 6, 2, func(o *Options) { o.Cold, o.TotalResidentBytes = store, limit })
		written := content(t, leader.l)
		// A restarted ledger has only the claims of its current segments, so a difference is a leak.
		check := func(after string, r *replica) {
			t.Helper()
			restarted := r.reopen(t, vfs.CrashOptions{}).l
			defer restarted.Close()
			got, want := r.l.segments.budget.Stats(), restarted.segments.budget.Stats()
			if got != want || claimedBytes(r.l) == 0 || got.Bytes > uint64(limit) || overflows != (got.OverflowBytes > 0) {
				t.Errorf("limit %d, after %s: got %+v, and %+v after a restart", limit, after, got, want)
			}
			c.feed(restarted)
			for _, l := range []*Ledger{r.l, restarted} {
				entries := content(t, l) // a compaction adds its record
				for name, entry := range written {
					if entries[name] != entry {
						t.Errorf("limit %d, after %s: entry %s has changed", limit, after, name)
					}
				}
			}
		}
		check("flushes", leader)

		staging := stage(t, leader.l, follower.l, StageOptions{})
		copyAll(t, leader.l, staging)
		testkit.NoError(t, follower.l.Install(staging))
		c.feed(follower.l)
		check("a snapshot", follower)

		c.tier(store, leader)
		evictAll(t, leader.l)
		check("evictions", leader)

		for _, id := range ids(leader.l) {
			testkit.NoError(t, leader.l.Fetch(t.Context(), id))
		}
		check("fetches", leader)

		c.compactFully(leader.l)
		check("a compaction", leader)

		for _, l := range []*Ledger{leader.l, follower.l} {
			testkit.NoError(t, l.Close())
			if n := claimedBytes(l); n != 0 {
				t.Errorf("limit %d: a closed ledger claims %d bytes", limit, n)
			}
		}
	}
}

func TestArchiveReadersShareResidentBudget(t *testing.T) {
	_, store, r := newTiered(t, 4)
	evictAll(t, r.l)
	openReader := func(earlier *Ledger) *Ledger {
		opts := testOptions(r.mem.CrashClone(vfs.CrashOptions{}))
		opts.Cold, opts.RemoteMeta, opts.Earlier, opts.TotalResidentBytes = store, true, earlier, 1000
		l, err := Open(opts)
		testkit.NoError(t, err)
		return l
	}
	first := openReader(nil)
	want := first.segments.budget.Stats()
	if want.Bytes == 0 || want.OverflowBytes == 0 {
		t.Fatalf("got %+v, want some segments resident", want)
	}
	second := openReader(first)
	testkit.NoError(t, first.Close())
	if got := second.segments.budget.Stats(); got != want {
		t.Errorf("after the earlier reader has closed: got %+v, want %+v", got, want)
	}
	if len(content(t, second)) == 0 {
		t.Error("the reader finds no keys")
	}
	testkit.NoError(t, second.Close())
	if n := claimedBytes(second); n != 0 {
		t.Errorf("closed readers claim %d bytes", n)
	}
}

func TestDefaultResidentBudget(t *testing.T) {
	for perSegment, want := range map[int64]uint64{0: 256 << 20, 1 << 30: math.MaxInt64} {
		if got := budgetFor(Options{ResidentBytes: perSegment}).Stats().MaxBytes; got != want {
			t.Errorf("with ResidentBytes %d, the budget is %d, want %d", perSegment, got, want)
		}
	}
}
