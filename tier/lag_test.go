package tier_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

// TestArchiveLagsAtMostMinAge writes steadily, so that compactions keep making old segments young.
func TestArchiveLagsAtMostMinAge(t *testing.T) {
	const minAge = 20 * time.Second
	c := nodetest.NewTierCluster(t, 1, func(o *tier.Options) { o.MinAge, o.Interval = minAge, 10*time.Second }, func(o *node.Options) {
		o.Ledger.SealAge, o.Ledger.CompactFanIn = 2*time.Second, 4
	})
	n := c.Leader()
	type write struct {
		size uint64
		at   time.Time
	}
	var unpublished []write
	var worst time.Duration
	for range 90 {
		c.WriteSome(1)
		unpublished = append(unpublished, write{n.Ledger().NextSeq(), c.Now})
		c.Tick(10)
		st := n.TierStatus()
		unpublished = slices.DeleteFunc(unpublished, func(w write) bool { return w.size <= st.Published })
		var lag time.Duration
		if len(unpublished) > 0 {
			lag = c.Now.Sub(unpublished[0].at)
		}
		if worst = max(worst, lag); (st.Lag-lag).Abs() > time.Second || st.Problem != "" {
			t.Fatalf("the archive lags by %v, and the status is %+v", lag, st)
		}
	}
	if worst > minAge || worst < minAge/2 {
		t.Errorf("the archive lagged by up to %v", worst)
	}

	c.Tick(400) // the records of the last segments are no writes
	size := n.Ledger().NextSeq()
	if c.Tick(400); n.TierStatus().Lag != 0 || n.Ledger().NextSeq() != size {
		t.Errorf("an idle ledger grew from %d to %d entries: %+v", size, n.Ledger().NextSeq(), n.TierStatus())
	}
}

func TestOverdueArchiveIsReportedBesideItsCause(t *testing.T) {
	c := nodetest.NewTierCluster(t, 1, func(o *tier.Options) { o.MinAge = 10 * time.Second }, nil)
	n := c.Leader()
	has := func(code condition.Code) bool {
		return slices.ContainsFunc(n.Status().Problems, func(p condition.Report) bool { return p.Code == code })
	}
	c.Tick(20)
	c.Faults = func(r objstore.Request) (f objstore.Fault) {
		if r.Op != objstore.OpGet && r.Op != objstore.OpHead && r.Op != objstore.OpList && strings.HasPrefix(r.Key, "segments/") {
			f.Kind = objstore.Refused
		}
		return f
	}
	c.Fill(1)
	if c.Tick(120); !has(condition.StoreUnavailable) || has(condition.ArchiveOverdue) {
		t.Fatalf("after the first failed upload: %+v", n.Status().Problems)
	}
	if c.Tick(650); !has(condition.StoreUnavailable) || !has(condition.ArchiveOverdue) || n.TierStatus().Lag < time.Minute {
		t.Fatalf("after a minute: %+v, %+v", n.Status().Problems, n.TierStatus())
	}
	c.Faults = nil
	if c.Tick(900); len(n.Status().Problems) > 0 {
		t.Errorf("after the outage: %+v", n.Status().Problems)
	}
}

// TestArchiveAdvancesWithoutMinAge compacts the segments of each round before the next round.
func TestArchiveAdvancesWithoutMinAge(t *testing.T) {
	c := nodetest.NewTierCluster(t, 1, func(o *tier.Options) { o.MinAge, o.Interval = 0, 16*time.Second }, func(o *node.Options) {
		o.Ledger.SealAge, o.Ledger.CompactFanIn = time.Second, 4
	})
	for range 200 {
		c.WriteSome(1)
		c.Tick(10)
		if status := c.Leader().TierStatus(); status.Lag > 70*time.Second || status.Problem != "" {
			t.Fatalf("the archive lags by %v: %s", status.Lag, status.Problem)
		}
	}
}
