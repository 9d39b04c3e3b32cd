package node_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/condition"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

func problemCodes(n *node.Node) (codes []condition.Code) {
	for _, p := range n.Status().Problems {
		codes = append(codes, p.Code)
	}
	return codes
}

// TestUnreadableObjectIsReportedAndKept fails the reads of one object, while the others are readable.
func TestUnreadableObjectIsReportedAndKept(t *testing.T) {
	for fault, want := range map[objstore.FaultKind]condition.Code{
		objstore.Refused: condition.ArchiveUnreadable,
		objstore.Stalled: condition.JobFailing,
	} {
		t.Run(string(want), func(t *testing.T) {
			c := nodetest.NewScrubCluster(t, 1, 3, nil, nil)
			n := c.Node(1)
			name := n.Ledger().Objects()[1].Object.Name
			c.Faults = func(r objstore.Request) objstore.Fault {
				switch {
				case r.Key == name && r.Op == objstore.OpGet:
					return objstore.Fault{Kind: fault}
				case r.Key == name && (r.Op == objstore.OpDelete || r.Op == objstore.OpPut):
					t.Errorf("the unreadable object got a %v request", r.Op)
				}
				return objstore.Fault{}
			}
			scrubFor := func(d time.Duration) {
				for end := c.Now.Add(d); c.Now.Before(end); c.Now = c.Now.Add(10 * time.Second) {
					_, err := n.Driver().ScrubStep()
					testkit.NoError(t, err)
				}
			}
			c.ScrubOneFinding(n)
			if slices.Contains(problemCodes(n), want) {
				t.Error("a single failure is reported")
			}
			scrubFor(3 * time.Minute)
			if s := n.Status(); !slices.Contains(problemCodes(n), want) || len(s.Damaged) > 0 || !s.Ready {
				t.Errorf("problems %v, corrupt copies %v, ready %t", s.Problems, s.Damaged, s.Ready)
			}
			c.Faults = nil
			scrubFor(10 * time.Minute)
			if slices.Contains(problemCodes(n), want) {
				t.Error("the report remains although the object is readable")
			}
		})
	}
}

func TestUnreadablePublishedStateIsReported(t *testing.T) {
	for _, folder := range []string{"manifests/", "checkpoints/", "tiles/"} {
		c := nodetest.NewScrubCluster(t, 1, 2, nil, nil)
		n := c.Node(1)
		isReportedAfterRetry := func() bool {
			c.Now = c.Now.Add(2 * time.Minute)
			for range 10 {
				_, err := n.Driver().ScrubStep()
				testkit.NoError(t, err)
			}
			return slices.Contains(problemCodes(n), condition.ArchiveUnreadable)
		}
		c.Faults = func(r objstore.Request) objstore.Fault {
			if r.Op == objstore.OpGet && strings.HasPrefix(r.Key, folder) {
				return objstore.Fault{Kind: objstore.Refused}
			}
			return objstore.Fault{}
		}
		if f := c.ScrubOneFinding(n); !strings.Contains(f.Reason, folder) || !isReportedAfterRetry() {
			t.Errorf("%s: the finding is %+v, and the problems are %v", folder, f, n.Status().Problems)
		}
		c.Faults = nil
		if isReportedAfterRetry() {
			t.Errorf("%s: the report remains although the objects are readable", folder)
		}
	}
}

// A markedStore claims that a delete marker hides every object that it is asked about.
type markedStore struct{ objstore.Store }

func (markedStore) FindMarkers(_ context.Context, key string, _ int64) (objstore.Markers, error) {
	return objstore.Markers{VersionIDs: []string{"m1"}, Command: "unhide " + key}, nil
}

func TestHiddenSegmentIsReportedWithItsRemedy(t *testing.T) {
	c := nodetest.NewScrubCluster(t, 1, 2, func(o *tier.Options) { o.Store = markedStore{o.Store} }, nil)
	n := c.Node(1)
	name := n.Ledger().Objects()[0].Object.Name

	testkit.NoError(t, c.Store.Delete(t.Context(), name))
	if f := c.ScrubOneFinding(n); !f.Repaired || strings.Contains(f.Reason, "marker") {
		t.Errorf("with a local file: %+v", f)
	}

	_, err := c.RunRound(n, true)
	testkit.NoError(t, err)
	data, _, err := objstore.ReadAll(t.Context(), c.Store, name, 1<<30)
	testkit.NoError(t, err)
	testkit.NoError(t, c.Store.Delete(t.Context(), name))
	if f := c.ScrubOneFinding(n); !strings.Contains(f.Reason, "delete marker (version id m1)") {
		t.Errorf("without a local file: %+v", f)
	}
	c.Until("the search for a file ends", func() bool { return len(n.Status().Damaged) < 2 })
	if d := n.Status().Damaged; len(d) != 1 || d[0].Code != condition.SegmentHidden || d[0].Remedy != "unhide "+name {
		t.Errorf("the corrupt copies are %+v", d)
	}

	_, err = c.Store.Put(t.Context(), name, objstore.BytesBody(data), objstore.PutOptions{})
	testkit.NoError(t, err)
	c.ExpectCleanScrub()
	if d := n.Status().Damaged; len(d) > 0 {
		t.Errorf("without the marker, the corrupt copies are %+v", d)
	}
}

// TestReportsEndWithAnOutage fails all requests for so long that the scrubber's retries are an hour
// apart. The node must be healthy again as soon as its other work on the store has resumed.
func TestReportsEndWithAnOutage(t *testing.T) {
	for name, fault := range map[string]objstore.FaultKind{
		"expired credentials": objstore.Refused,
		"an overloaded store": objstore.Overloaded,
	} {
		t.Run(name, func(t *testing.T) {
			c := nodetest.NewScrubCluster(t, 1, 3, nil, nil)
			n := c.Node(1)
			runFor := func(d time.Duration) {
				for end := c.Now.Add(d); c.Now.Before(end); c.Now = c.Now.Add(10 * time.Second) {
					c.Tick(1)
					_, err := n.Driver().ScrubStep()
					testkit.NoError(t, err)
				}
			}
			c.Faults = func(objstore.Request) objstore.Fault { return objstore.Fault{Kind: fault} }
			if _, err := n.Scrub(t.Context()); err == nil {
				t.Fatal("a scrub succeeds during the outage")
			}
			runFor(70 * time.Minute)
			if !slices.Contains(problemCodes(n), condition.StoreUnavailable) {
				t.Fatalf("during the outage, the problems are %v", n.Status().Problems)
			}

			c.Faults = nil
			runFor(3 * time.Minute)
			if problems := n.Status().Problems; len(problems) > 0 {
				t.Errorf("after the outage, the problems are %v", problems)
			}
		})
	}
}

// In a versioned bucket, the sweep hides the inputs of every compaction behind delete markers.
func TestSweptObjectsAreNotReported(t *testing.T) {
	c := nodetest.NewScrubCluster(t, 3, 3, func(o *tier.Options) {
		o.Store, o.DeleteAfter = markedStore{o.Store}, time.Minute
	}, nil)
	c.ForceCompaction()
	c.Until("the inputs are swept", func() bool {
		c.Now = c.Now.Add(time.Second)
		return len(c.Objects()) == 1
	})

	c.ExpectCleanScrub()
	for _, m := range c.Machines {
		if s := m.Node.Status(); len(s.Damaged) > 0 || len(s.Problems) > 0 {
			t.Errorf("node %d: corrupt copies %v, problems %v", m.ID, s.Damaged, s.Problems)
		}
	}
}

// TestFormerLeaderDropsItsReport checks that a node does not report an object that it no longer reads.
func TestFormerLeaderDropsItsReport(t *testing.T) {
	c := nodetest.NewScrubCluster(t, 3, 2, nil, nil)
	former := c.Leader()
	name := former.Ledger().Objects()[0].Object.Name
	c.Faults = func(r objstore.Request) objstore.Fault {
		if r.Key == name && r.Op == objstore.OpGet {
			return objstore.Fault{Kind: objstore.Refused}
		}
		return objstore.Fault{}
	}
	c.Until("the object is reported", func() bool {
		c.ScrubOneFinding(former)
		return slices.Contains(problemCodes(former), condition.ArchiveUnreadable)
	})

	c.Faults = nil
	transfer := former.Driver().BeginChange(membership.Transfer, c.Follower().ID(), c.Now.Add(time.Minute))
	testkit.NoError(t, c.AwaitChange(transfer))
	if problems := former.Status().Problems; len(problems) > 0 {
		t.Errorf("the problems are %v", problems)
	}
}
