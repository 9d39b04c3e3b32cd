package node_test

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/cluster/clock"
	"github.com/scribe-ledger/scribe/internal/cluster/membership"
	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tier"
)

const (
	oneDay   = 24 * time.Hour
	tenYears = 3650 * oneDay
	to1970   = -1_800_000_000 * time.Second
)

// wallClocks holds the error of each node's wall clock.
type wallClocks map[uint64]time.Duration

func (w wallClocks) install(o *node.Options) {
	o.Wall = func() time.Time { return o.Now().Add(w[o.NodeID]) }
}

func isClockPacket(p nodetest.Packet) bool {
	return len(p.Request) > 0 && node.RequestKind(p.Request[0]) == node.RequestClock
}

// expectEntryTime writes through n and checks that the entry's timestamp is ahead of the test's
// clock by the given duration.
func expectEntryTime(c *nodetest.Cluster, n *node.Node, ahead time.Duration) {
	c.T.Helper()
	if got := time.UnixMicro(c.MustWrite(n, "key", "").Time).Sub(c.Now); (got - ahead).Abs() > time.Second {
		c.T.Fatalf("the entry is %v ahead, want %v", got, ahead)
	}
}

func TestWriteDisplacedAfterDeadlineIsResolved(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nil)
	old := c.Leader()
	id := old.ID()
	c.Lost = func(p nodetest.Packet) bool { return p.From == id || p.To == id }
	p := old.Driver().Begin(nodetest.Put("key", ""), c.Now.Add(time.Second))
	c.Settle()
	c.Member(id).Suspended["tick"] = true
	c.Tick(30)
	c.Lost = nil
	var rejection *nodeapi.Unavailable
	if _, err := c.AwaitOutcome(p); !errors.As(err, &rejection) || rejection.Reason != nodeapi.NoLeader {
		t.Fatal(err)
	}
}

func TestDeadlinesIgnoreClockJumps(t *testing.T) {
	for name, leap := range map[string]func(*nodetest.Cluster, wallClocks){
		"forward":          func(_ *nodetest.Cluster, w wallClocks) { w[1] = time.Hour },
		"back":             func(_ *nodetest.Cluster, w wallClocks) { w[1] = -time.Hour },
		"both clocks back": func(c *nodetest.Cluster, _ wallClocks) { c.Now = c.Now.Add(-time.Hour) },
	} {
		walls := wallClocks{}
		c := nodetest.NewCluster(t, 1, walls.install)
		n := c.Leader()
		c.Member(1).Suspended["persist"] = true
		p := n.Driver().Begin(nodetest.Put("key", ""), c.Now.Add(2*time.Second))
		c.Tick(1)
		leap(c, walls)
		for _, want := range []bool{false, true} {
			c.Tick(15)
			if _, _, done := p.Outcome(); done != want {
				t.Errorf("%s: done = %t", name, done)
			}
		}
	}
}

func TestOneWrongClockDoesNotMoveLedgerTime(t *testing.T) {
	for _, size := range []int{2, 3} {
		for _, by := range []time.Duration{oneDay, tenYears, -oneDay, to1970} {
			t.Run(fmt.Sprint(size, by), func(t *testing.T) {
				walls := wallClocks{}
				c := nodetest.NewCluster(t, size, walls.install)
				lead := c.Leader()
				expectEntryTime(c, lead, 0)
				for _, wrong := range []*node.Node{lead, c.Follower()} {
					walls[wrong.ID()] = by
					expectEntryTime(c, lead, 0) // before any tick
					c.Tick(20)
					expectEntryTime(c, lead, 0)
					if r := wrong.Clock(); r.Offset() != by || r.Warning() == "" {
						t.Errorf("%+v", r)
					}
					clear(walls)
					c.Tick(20)
					if w := wrong.Clock().Warning(); w != "" {
						t.Error(w)
					}
				}
			})
		}
	}
}

func TestLedgerFollowsWhenAllClocksJump(t *testing.T) {
	for _, size := range []int{1, 2, 3} {
		walls := wallClocks{1: to1970, 2: to1970, 3: to1970}
		c := nodetest.NewCluster(t, size, walls.install)
		// boot without a clock, synchronize, and wake from sleep
		for _, by := range []time.Duration{to1970, 0, oneDay} {
			walls[1], walls[2], walls[3] = by, by, by
			expectEntryTime(c, c.Leader(), by)
			c.Tick(3)
		}
	}
}

func TestNewLeaderWaitsForOtherClocks(t *testing.T) {
	walls := wallClocks{}
	c := nodetest.NewCluster(t, 3, walls.install)
	c.Lost = isClockPacket
	walls[1] = oneDay
	if c.Leader() != c.Node(1) {
		if err := c.AwaitChange(c.Leader().Driver().BeginChange(membership.Transfer, 1, time.Time{})); err != nil {
			t.Fatal(err)
		}
	}
	c.Leader().Driver().Begin(nodetest.Put("first", ""), time.Time{})
	c.Tick(1)
	c.Lost = nil
	expectEntryTime(c, c.Node(1), 0)
}

func TestSilentClocksDoNotBlockWrites(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nil)
	c.Lost = isClockPacket
	expectEntryTime(c, c.Leader(), 0)
	if w := c.Leader().Clock().Warning(); w != "" {
		t.Error(w)
	}
}

func TestAgesAdvanceWhenLedgerIsAhead(t *testing.T) {
	walls := wallClocks{1: tenYears}
	var log bytes.Buffer
	c := nodetest.NewTierCluster(t, 1, func(o *tier.Options) { o.MinAge, o.MaxLocalBytes = 8*time.Second, 1 }, func(o *node.Options) {
		walls.install(o)
		o.Ledger.SealAge, o.Logger = 4*time.Second, slog.New(slog.NewTextHandler(&log, nil))
	})
	n := c.Leader()
	expectEntryTime(c.Cluster, n, tenYears)
	clear(walls)
	for _, want := range []struct{ ticks, sealed, objects int }{{30, 0, 0}, {30, 1, 0}, {60, 1, 1}} {
		c.Tick(want.ticks)
		if sealed := len(n.Ledger().Recorded()); sealed != want.sealed || len(c.Objects()) != want.objects || c.ColdCount(n) != want.objects {
			t.Fatalf("%d segments, %d of them cold, objects %v; want %+v", sealed, c.ColdCount(n), c.Objects(), want)
		}
	}
	if n.Clock().Fault() != clock.Ahead || strings.Count(log.String(), "is ahead of the clock") != 1 {
		t.Errorf("%+v\n%s", n.Clock(), &log)
	}
}

func TestAgesSurviveRestarts(t *testing.T) {
	for _, ahead := range []time.Duration{0, tenYears} {
		walls := wallClocks{1: ahead}
		c := nodetest.NewTierCluster(t, 1, func(o *tier.Options) { o.MinAge = 8 * time.Second }, func(o *node.Options) {
			walls.install(o)
			o.Ledger.SealAge = 4 * time.Second
		})
		expectEntryTime(c.Cluster, c.Leader(), ahead)
		clear(walls)
		for range 6 {
			if err := c.Node(1).Close(); err != nil { // after a crash, uploads would wait for the store's lease
				t.Fatal(err)
			}
			c.Kill(1)
			c.Restart(1)
			c.Tick(20)
		}
		if len(c.Objects()) != 1 {
			t.Errorf("%v ahead: objects %v", ahead, c.Objects())
		}
	}
}

func TestWriteLongAfterElectionDoesNotWaitForClocks(t *testing.T) {
	c := nodetest.NewCluster(t, 3, nil)
	c.Lost = isClockPacket // like members of an older version
	if err := c.AwaitChange(c.Leader().Driver().BeginChange(membership.Transfer, c.Follower().ID(), time.Time{})); err != nil {
		t.Fatal(err)
	}
	c.Tick(20)
	p := c.Leader().Driver().Begin(nodetest.Put("key", ""), time.Time{})
	c.Settle()
	if _, err, done := p.Outcome(); !done || err != nil {
		t.Errorf("done = %t: %v", done, err)
	}
}
