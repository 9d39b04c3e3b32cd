package tier_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/storage/ownership"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

func evictAndSweep(o *tier.Options) { o.MaxLocalBytes, o.DeleteAfter = 1, 2*time.Second }
func compactPairs(o *node.Options)  { o.Ledger.CompactFanIn = 2 }

// newProduction returns a cluster that has published and evicted all its segments.
func newProduction(t *testing.T) *nodetest.TierCluster {
	c := nodetest.NewTierCluster(t, 3, evictAndSweep, compactPairs)
	writeMore(c)
	publishAll(c)
	return c
}

func publishAll(c *nodetest.TierCluster) {
	c.T.Helper()
	c.Until("everything is compacted, published and evicted", func() bool {
		lead := c.Leader()
		return c.AllUploaded() && len(lead.Ledger().RestoreCommands()) == 0 && lead.Ledger().MergesDone() &&
			lead.TierStatus().Published == lead.Ledger().Candidate().TreeSize &&
			c.OnAllNodes(func(n *node.Node) bool { return n.TierStatus().LocalSegments == 0 })
	})
}

func readOwnerRecord(c *nodetest.TierCluster) ownership.Record {
	c.T.Helper()
	r, err := ownership.Read(c.T.Context(), c.Store)
	if err != nil {
		c.T.Fatal(err)
	}
	return r
}

func takeStores(c *nodetest.TierCluster, discardFormer bool) {
	c.T.Helper()
	if _, err := c.Leader().TakeStores(c.T.Context(), discardFormer); err != nil {
		c.T.Fatal(err)
	}
}

// restoreBeside returns a cluster that is restored with c's settings.
func restoreBeside(c *nodetest.TierCluster) *nodetest.TierCluster {
	p, err := archive.Read(c.T.Context(), c.Store)
	if err != nil {
		c.T.Fatal(err)
	}
	next := restoreCluster(c, p, evictAndSweep, compactPairs)
	next.Serial += 50_000
	return next
}

// copyBeside returns a cluster that runs on copies of c's disks and cannot reach c. Its machines have
// other host names.
func copyBeside(c *nodetest.TierCluster) *nodetest.TierCluster {
	next := nodetest.NewTierCluster(c.T, len(c.Machines), evictAndSweep, compactPairs)
	next.Store, next.Serial, next.Now, next.Seed = c.Store, c.Serial+50_000, c.Now, 1000
	for i, m := range next.Machines {
		m.FS = c.Machines[i].FS.CrashClone(vfs.CrashOptions{Keep: vfs.KeepAll})
		m.Options.Tier.Store = next.ConnectStore(m, c.Store)
		m.Options.Tier.Ranges = objstore.NewRanges(c.Store, objstore.RangesOptions{Inline: true, HedgeShare: -1, AheadBytes: -1})
		m.Options.Location.Host = "copy-of-" + m.Options.Location.Host
		next.Open(m)
	}
	return next
}

func restartAll(c *nodetest.TierCluster) {
	for _, m := range c.Machines {
		c.Kill(m.ID)
	}
	for _, m := range c.Machines {
		c.Restart(m.ID)
	}
}

func forEachSecondCluster(t *testing.T, test func(t *testing.T, production, second *nodetest.TierCluster)) {
	for name, start := range map[string]func(*nodetest.TierCluster) *nodetest.TierCluster{
		"restore": restoreBeside, "copy": copyBeside,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			production := newProduction(t)
			test(t, production, start(production))
		})
	}
}

// A cluster that has run beside the owner changes nothing, even once the owner stops, until an
// operator hands the store over.
func TestSecondClusterOnlyReads(t *testing.T) {
	forEachSecondCluster(t, func(t *testing.T, production, second *nodetest.TierCluster) {
		for range 80 {
			production.Tick(1)
			second.Tick(1)
		}
		objects, latest, record := production.Objects(), readLatest(production), readOwnerRecord(production)
		writeMore(second)
		restartAll(second)
		second.Tick(200)
		for _, m := range second.Machines {
			if _, err := second.RunRound(m.Node, true); err == nil || !strings.Contains(err.Error(), "scribe store take") {
				t.Errorf("a round on node %d: %v", m.ID, err)
			}
		}
		if !slices.Equal(production.Objects(), objects) || readLatest(production) != latest ||
			readOwnerRecord(production).Version != record.Version {
			t.Fatalf("the store was changed: it is owned by %+v", readOwnerRecord(production))
		}
		second.CheckAll()

		takeStores(second, false)
		publishAll(second)
		production.Until("production reports the takeover", func() bool {
			return production.OnAllNodes(func(n *node.Node) bool { return !n.Status().Stores[0].Owned && !n.TierStatus().Usable })
		})
		production.CheckAll()
	})
}

// The owner sweeps objects that the other cluster references.
func TestSecondClusterOutlivesItsObjects(t *testing.T) {
	forEachSecondCluster(t, func(t *testing.T, production, second *nodetest.TierCluster) {
		first, value := production.Objects()[0], production.Wrote["key-00001"]
		for slices.Contains(production.Objects(), first) {
			production.WriteSome(8)
			production.Tick(1)
			second.Tick(1)
		}
		for _, m := range second.Machines {
			if e, err := m.Node.Ledger().Get([]byte("key-00001"), ledger.Selector{}); err != nil || string(e.Value) != value {
				t.Errorf("node %d cannot read the first key: %v", m.ID, err)
			}
		}
	})
}

// An owner that was cut off while another cluster took over loses no object, and one command
// returns the archive to it.
func TestCutOffOwnerKeepsItsObjects(t *testing.T) {
	forEachSecondCluster(t, func(t *testing.T, production, second *nodetest.TierCluster) {
		objects := production.Objects()
		writeMore(second)
		writeMore(second)
		publishAll(second)
		production.Now = production.Now.Add(time.Minute) // also the store's clock
		writeMore(second)
		writeMore(second)
		publishAll(second)
		production.Now = production.Now.Add(time.Minute)
		second.Tick(100) // several sweeps
		if s := second.Leader().Status(); s.Stores[0].KeptUntil.IsZero() || s.Warning != "" || second.Leader().TierStatus().Problem != "" {
			t.Fatalf("the wait is unknown, or counts as a problem: %+v", s)
		}
		for _, name := range objects {
			if !slices.Contains(production.Objects(), name) {
				t.Fatalf("%s was deleted", name)
			}
		}

		writeMore(production)
		production.CheckAll()
		surplus := readLatest(production).TreeSize
		for size := uint64(1); ; size, surplus = size+1, surplus-1 {
			own, _ := production.Leader().Ledger().RootAt(size) // zero beyond its end
			if other, _ := second.Leader().Ledger().RootAt(size); own != other {
				break
			}
		}
		if found, err := production.Leader().InspectStores(t.Context()); err != nil || found.Stores[0].SurplusEntries != surplus {
			t.Fatalf("want a surplus of %d entries: %+v, %v", surplus, found, err)
		}
		var conflict *nodeapi.ChangeError
		if _, err := production.Leader().TakeStores(t.Context(), false); !errors.As(err, &conflict) ||
			!strings.Contains(conflict.Reason, "--discard-former") || !strings.Contains(conflict.Reason, fmt.Sprint(" ", surplus, " entries")) {
			t.Fatalf("a handover that drops publications needs no flag: %v", err)
		}
		takeStores(production, true)
		if p, err := archive.Read(t.Context(), production.Store); err != nil || p.Checkpoint.Size > production.Leader().Ledger().NextSeq() {
			t.Fatalf("the archive after the handover: %+v, %v", p, err)
		}
		second.Tick(200)
		for range 4 { // beyond everything that the other cluster published
			writeMore(production)
		}
		publishAll(production)
		production.Now = production.Now.Add(time.Minute)
		production.Until("the other cluster's objects are swept", func() bool {
			return len(production.Objects()) == len(production.Leader().Ledger().Recorded())
		})
		production.CheckAll()
	})
}

// Elections, crashes and reboots are no takeovers.
func TestOwnershipSurvivesRestarts(t *testing.T) {
	c := newProduction(t)
	for name, event := range map[string]func(){
		"the leader is lost": func() {
			id := c.Leader().ID()
			c.Kill(id)
			c.Tick(30)
			c.Restart(id)
		},
		"all machines lose power": func() { restartAll(c) },
		"all processes stop": func() {
			for _, m := range c.Machines {
				if err := m.Node.Close(); err != nil {
					t.Fatal(err)
				}
			}
			restartAll(c)
		},
	} {
		event()
		c.Tick(80) // an election and a lease
		if r := readOwnerRecord(c); r.KeepsFormer || r.Stopped || !c.OnAllNodes(func(n *node.Node) bool { return n.TierStatus().Usable }) {
			t.Fatalf("%s: the record is %+v\n%s", name, r, c)
		}
	}
}

// A cluster that has moved sweeps its older objects a week later, without a command.
func TestWaitAfterAMoveEnds(t *testing.T) {
	c := newProduction(t)
	before := c.Objects()
	for _, m := range c.Machines {
		m.Options.Location.Host = "new-" + m.Options.Location.Host
	}
	restartAll(c)
	writeMore(c)
	writeMore(c)
	publishAll(c)
	c.Now = c.Now.Add(ownership.FormerRetention - time.Hour)
	if c.Tick(100); !slices.Contains(c.Objects(), before[0]) {
		t.Fatal("an object was swept during the wait")
	}
	c.Now = c.Now.Add(time.Hour)
	c.Until("the older objects are swept", func() bool { return len(c.Objects()) == len(c.Leader().Ledger().Recorded()) })
	c.CheckAll()
}
