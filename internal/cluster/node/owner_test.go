package node

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/storage/ownership"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

func evictAndSweep(o *tier.Options) { o.MaxLocalBytes, o.DeleteAfter = 1, 2*time.Second }
func compactPairs(o *Options)       { o.Ledger.CompactFanIn = 2 }

// newProduction returns a cluster that has published and evicted all its segments.
func newProduction(t *testing.T) *tierCluster {
	c := newTierCluster(t, 3, evictAndSweep, compactPairs)
	c.writeMore()
	c.publishAll()
	return c
}

func (c *tierCluster) publishAll() {
	c.t.Helper()
	c.until("everything is compacted, published and evicted", func() bool {
		lead := c.leader()
		return c.allUploaded() && len(lead.ledger.RestoreCommands()) == 0 && lead.ledger.MergesDone() &&
			lead.TierStatus().Published == lead.ledger.Candidate().TreeSize &&
			c.onAllNodes(func(n *Node) bool { return n.TierStatus().LocalSegments == 0 })
	})
}

func (c *tierCluster) record() ownership.Record {
	c.t.Helper()
	r, err := ownership.Read(c.t.Context(), c.store)
	if err != nil {
		c.t.Fatal(err)
	}
	return r
}

func (c *tierCluster) takeStores(discardFormer bool) {
	c.t.Helper()
	if _, err := c.leader().TakeStores(c.t.Context(), discardFormer); err != nil {
		c.t.Fatal(err)
	}
}

// restoreBeside returns a cluster that is restored with c's settings.
func (c *tierCluster) restoreBeside() *tierCluster {
	p, err := archive.Read(c.t.Context(), c.store)
	if err != nil {
		c.t.Fatal(err)
	}
	next := c.restoreCluster(p, evictAndSweep, compactPairs)
	next.serial += 50_000
	return next
}

// copyBeside returns a cluster that runs on copies of c's disks and cannot reach c. Its machines have
// other host names.
func (c *tierCluster) copyBeside() *tierCluster {
	next := newTierCluster(c.t, len(c.nodes), evictAndSweep, compactPairs)
	next.store, next.serial, next.now, next.seed = c.store, c.serial+50_000, c.now, 1000
	for i, m := range next.nodes {
		m.fsys = c.nodes[i].fsys.CrashClone(vfs.CrashOptions{Keep: vfs.KeepAll})
		m.opts.Tier.Store = &nodeStore{c.store, next, m}
		m.opts.Tier.Ranges = objstore.NewRanges(c.store, objstore.RangesOptions{Inline: true, HedgeShare: -1, AheadBytes: -1})
		m.opts.Location.Host = "copy-of-" + m.opts.Location.Host
		next.open(m)
	}
	return next
}

func (c *tierCluster) restartAll() {
	for _, m := range c.nodes {
		c.kill(m.id)
	}
	for _, m := range c.nodes {
		c.restart(m.id)
	}
}

func forEachSecondCluster(t *testing.T, test func(t *testing.T, production, second *tierCluster)) {
	for name, start := range map[string]func(*tierCluster) *tierCluster{
		"restore": (*tierCluster).restoreBeside, "copy": (*tierCluster).copyBeside,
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
	forEachSecondCluster(t, func(t *testing.T, production, second *tierCluster) {
		for range 80 {
			production.tick(1)
			second.tick(1)
		}
		objects, latest, record := production.objects(), production.latest(), production.record()
		second.writeMore()
		second.restartAll()
		second.tick(200)
		for _, m := range second.nodes {
			if _, err := second.runRound(m.node, true); err == nil || !strings.Contains(err.Error(), "scribe store take") {
				t.Errorf("a round on node %d: %v", m.id, err)
			}
		}
		if !slices.Equal(production.objects(), objects) || production.latest() != latest || production.record().Version != record.Version {
			t.Fatalf("the store was changed: it is owned by %+v", production.record())
		}
		second.checkAll()

		second.takeStores(false)
		second.publishAll()
		production.until("production reports the takeover", func() bool {
			return production.onAllNodes(func(n *Node) bool { return !n.Status().Stores[0].Owned && !n.TierStatus().Usable })
		})
		production.checkAll()
	})
}

// The owner sweeps objects that the other cluster references.
func TestSecondClusterOutlivesItsObjects(t *testing.T) {
	forEachSecondCluster(t, func(t *testing.T, production, second *tierCluster) {
		first, value := production.objects()[0], production.wrote["key-00001"]
		for slices.Contains(production.objects(), first) {
			production.writeSome(8)
			production.tick(1)
			second.tick(1)
		}
		for _, m := range second.nodes {
			if e, err := m.node.ledger.Get([]byte("key-00001"), ledger.Selector{}); err != nil || string(e.Value) != value {
				t.Errorf("node %d cannot read the first key: %v", m.id, err)
			}
		}
	})
}

// An owner that was cut off while another cluster took over loses no object, and one command
// returns the archive to it.
func TestCutOffOwnerKeepsItsObjects(t *testing.T) {
	forEachSecondCluster(t, func(t *testing.T, production, second *tierCluster) {
		objects := production.objects()
		second.writeMore()
		second.writeMore()
		second.publishAll()
		production.now = production.now.Add(time.Minute) // also the store's clock
		second.writeMore()
		second.writeMore()
		second.publishAll()
		production.now = production.now.Add(time.Minute)
		second.tick(100) // several sweeps
		if s := second.leader().Status(); s.Stores[0].KeptUntil.IsZero() || s.Warning != "" || second.leader().TierStatus().Problem != "" {
			t.Fatalf("the wait is unknown, or counts as a problem: %+v", s)
		}
		for _, name := range objects {
			if !slices.Contains(production.objects(), name) {
				t.Fatalf("%s was deleted", name)
			}
		}

		production.writeMore()
		production.checkAll()
		surplus := production.latest().TreeSize
		for size := uint64(1); ; size, surplus = size+1, surplus-1 {
			own, _ := production.leader().ledger.RootAt(size) // zero beyond its end
			if other, _ := second.leader().ledger.RootAt(size); own != other {
				break
			}
		}
		if found, err := production.leader().InspectStores(t.Context()); err != nil || found.Stores[0].SurplusEntries != surplus {
			t.Fatalf("want a surplus of %d entries: %+v, %v", surplus, found, err)
		}
		var conflict *nodeapi.ChangeError
		if _, err := production.leader().TakeStores(t.Context(), false); !errors.As(err, &conflict) ||
			!strings.Contains(conflict.Reason, "--discard-former") || !strings.Contains(conflict.Reason, fmt.Sprint(" ", surplus, " entries")) {
			t.Fatalf("a handover that drops publications needs no flag: %v", err)
		}
		production.takeStores(true)
		if p, err := archive.Read(t.Context(), production.store); err != nil || p.Checkpoint.Size > production.leader().ledger.NextSeq() {
			t.Fatalf("the archive after the handover: %+v, %v", p, err)
		}
		second.tick(200)
		for range 4 { // beyond everything that the other cluster published
			production.writeMore()
		}
		production.publishAll()
		production.now = production.now.Add(time.Minute)
		production.until("the other cluster's objects are swept", func() bool {
			return len(production.objects()) == len(production.leader().ledger.Recorded())
		})
		production.checkAll()
	})
}

// Elections, crashes and reboots are no takeovers.
func TestOwnershipSurvivesRestarts(t *testing.T) {
	c := newProduction(t)
	for name, event := range map[string]func(){
		"the leader is lost": func() {
			id := c.leader().opts.NodeID
			c.kill(id)
			c.tick(30)
			c.restart(id)
		},
		"all machines lose power": c.restartAll,
		"all processes stop": func() {
			for _, m := range c.nodes {
				if err := m.node.Close(); err != nil {
					t.Fatal(err)
				}
			}
			c.restartAll()
		},
	} {
		event()
		c.tick(80) // an election and a lease
		if r := c.record(); r.KeepsFormer || r.Stopped || !c.onAllNodes(func(n *Node) bool { return n.TierStatus().Usable }) {
			t.Fatalf("%s: the record is %+v\n%s", name, r, c)
		}
	}
}

// A cluster that has moved sweeps its older objects a week later, without a command.
func TestWaitAfterAMoveEnds(t *testing.T) {
	c := newProduction(t)
	before := c.objects()
	for _, m := range c.nodes {
		m.opts.Location.Host = "new-" + m.opts.Location.Host
	}
	c.restartAll()
	c.writeMore()
	c.writeMore()
	c.publishAll()
	c.now = c.now.Add(ownership.FormerRetention - time.Hour)
	if c.tick(100); !slices.Contains(c.objects(), before[0]) {
		t.Fatal("an object was swept during the wait")
	}
	c.now = c.now.Add(time.Hour)
	c.until("the older objects are swept", func() bool { return len(c.objects()) == len(c.leader().ledger.Recorded()) })
	c.checkAll()
}
