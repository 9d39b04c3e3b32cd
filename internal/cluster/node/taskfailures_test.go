package node

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/condition"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

func problemCodes(n *Node) (codes []condition.Code) {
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
			c := newScrubCluster(t, 1, 3, nil, nil)
			n := c.node(1)
			name := n.ledger.Objects()[1].Object.Name
			c.faults = func(r objstore.Request) objstore.Fault {
				switch {
				case r.Key == name && r.Op == objstore.OpGet:
					return objstore.Fault{Kind: fault}
				case r.Key == name && (r.Op == objstore.OpDelete || r.Op == objstore.OpPut):
					t.Errorf("the unreadable object got a %v request", r.Op)
				}
				return objstore.Fault{}
			}
			scrubFor := func(d time.Duration) {
				for end := c.now.Add(d); c.now.Before(end); c.now = c.now.Add(10 * time.Second) {
					_, err := n.Driver().ScrubStep()
					testkit.NoError(t, err)
				}
			}
			c.scrubOneFinding(n)
			if slices.Contains(problemCodes(n), want) {
				t.Error("a single failure is reported")
			}
			scrubFor(3 * time.Minute)
			if s := n.Status(); !slices.Contains(problemCodes(n), want) || len(s.Damaged) > 0 || !s.Ready {
				t.Errorf("problems %v, corrupt copies %v, ready %t", s.Problems, s.Damaged, s.Ready)
			}
			c.faults = nil
			scrubFor(10 * time.Minute)
			if slices.Contains(problemCodes(n), want) {
				t.Error("the report remains although the object is readable")
			}
		})
	}
}

func TestUnreadablePublishedStateIsReported(t *testing.T) {
	for _, folder := range []string{"manifests/", "checkpoints/", "tiles/"} {
		c := newScrubCluster(t, 1, 2, nil, nil)
		n := c.node(1)
		isReportedAfterRetry := func() bool {
			c.now = c.now.Add(2 * time.Minute)
			for range 10 {
				_, err := n.Driver().ScrubStep()
				testkit.NoError(t, err)
			}
			return slices.Contains(problemCodes(n), condition.ArchiveUnreadable)
		}
		c.faults = func(r objstore.Request) objstore.Fault {
			if r.Op == objstore.OpGet && strings.HasPrefix(r.Key, folder) {
				return objstore.Fault{Kind: objstore.Refused}
			}
			return objstore.Fault{}
		}
		if f := c.scrubOneFinding(n); !strings.Contains(f.Reason, folder) || !isReportedAfterRetry() {
			t.Errorf("%s: the finding is %+v, and the problems are %v", folder, f, n.Status().Problems)
		}
		c.faults = nil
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
	c := newScrubCluster(t, 1, 2, func(o *tier.Options) { o.Store = markedStore{o.Store} }, nil)
	n := c.node(1)
	name := n.ledger.Objects()[0].Object.Name

	testkit.NoError(t, c.store.Delete(t.Context(), name))
	if f := c.scrubOneFinding(n); !f.Repaired || strings.Contains(f.Reason, "marker") {
		t.Errorf("with a local file: %+v", f)
	}

	_, err := c.runRound(n, true)
	testkit.NoError(t, err)
	data, _, err := objstore.ReadAll(t.Context(), c.store, name, 1<<30)
	testkit.NoError(t, err)
	testkit.NoError(t, c.store.Delete(t.Context(), name))
	if f := c.scrubOneFinding(n); !strings.Contains(f.Reason, "delete marker (version id m1)") {
		t.Errorf("without a local file: %+v", f)
	}
	c.until("the search for a file ends", func() bool { return len(n.Status().Damaged) < 2 })
	if d := n.Status().Damaged; len(d) != 1 || d[0].Code != condition.SegmentHidden || d[0].Remedy != "unhide "+name {
		t.Errorf("the corrupt copies are %+v", d)
	}

	_, err = c.store.Put(t.Context(), name, objstore.BytesBody(data), objstore.PutOptions{})
	testkit.NoError(t, err)
	c.expectCleanScrub()
	if d := n.Status().Damaged; len(d) > 0 {
		t.Errorf("without the marker, the corrupt copies are %+v", d)
	}
}
