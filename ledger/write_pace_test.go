package ledger

import (
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/ledger/manifest"
)

// TestMergesDeferredUnderLoad checks that only wide merges are proposed under heavy write load, and
// that smaller ones wait until the load drops.
func TestMergesDeferredUnderLoad(t *testing.T) {
	now := time.UnixMicro(0)
	r := newReplica(t, func(o *Options) {
		o.CompactFanIn, o.SealBytes = 3, 300
		o.Now = func() time.Time { // every timed operation takes 200 ms
			now = now.Add(200 * time.Millisecond)
			return now
		}
	})
	c := &replicaPair{t: t, leader: r, follower: newReplica(t, nil)}
	wants := func() (n []int) {
		for _, w := range r.l.DueMerges() {
			from, to, _ := r.l.partition.Load().findRange(manifest.Range{FirstSeq: w.Key.First, LastSeq: w.Key.Last})
			n = append(n, to-from+1)
		}
		return n
	}
	expect := func(when string, want int) {
		t.Helper()
		if got := wants(); want == 0 && len(got) > 0 || want > 0 && (len(got) != 1 || got[0] != want) {
			t.Fatalf("%s merges of %v segments are wanted, not of %d", when, got, want)
		}
	}
	for i := range busyFanIn*3 - 1 {
		now = now.Add(200 * time.Millisecond)
		c.segment(i, true)
		if i > 0 {
			expect("under load", 0)
		}
	}
	before := now
	now = now.Add(10 * time.Second)
	expect("when idle", busyFanIn*3-1)
	now = before
	c.segment(busyFanIn*3, true)
	expect("under load", busyFanIn*3)
	if left := r.l.MergesLeft(false); len(left) != 1 {
		t.Errorf("%d merges are due by themselves", len(left))
	}
}
