package node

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

func (w wallClocks) install(o *Options) {
	o.Wall = func() time.Time { return o.Now().Add(w[o.NodeID]) }
}

func isClockPacket(p packet) bool {
	return len(p.request) > 0 && requestKind(p.request[0]) == requestClock
}

// expectEntryTime writes through n and checks that the entry's timestamp is ahead of the test's
// clock by the given duration.
func (c *cluster) expectEntryTime(n *Node, ahead time.Duration) {
	c.t.Helper()
	if got := time.UnixMicro(c.mustWrite(n, "key", "").Time).Sub(c.now); (got - ahead).Abs() > time.Second {
		c.t.Fatalf("the entry is %v ahead, want %v", got, ahead)
	}
}

func TestWriteDisplacedAfterDeadlineIsResolved(t *testing.T) {
	c := newCluster(t, 3, nil)
	old := c.leader()
	id := old.opts.NodeID
	c.lost = func(p packet) bool { return p.from == id || p.to == id }
	p := old.Driver().Begin(put("key", ""), c.now.Add(time.Second))
	c.settle()
	c.member(id).suspended["tick"] = true
	c.tick(30)
	c.lost = nil
	var rejection *nodeapi.Unavailable
	if _, err := c.awaitOutcome(p); !errors.As(err, &rejection) || rejection.Reason != nodeapi.NoLeader {
		t.Fatal(err)
	}
}

func TestDeadlinesIgnoreClockJumps(t *testing.T) {
	for name, leap := range map[string]func(*cluster, wallClocks){
		"forward":          func(_ *cluster, w wallClocks) { w[1] = time.Hour },
		"back":             func(_ *cluster, w wallClocks) { w[1] = -time.Hour },
		"both clocks back": func(c *cluster, _ wallClocks) { c.now = c.now.Add(-time.Hour) },
	} {
		walls := wallClocks{}
		c := newCluster(t, 1, walls.install)
		n := c.leader()
		c.member(1).suspended["persist"] = true
		p := n.Driver().Begin(put("key", ""), c.now.Add(2*time.Second))
		c.tick(1)
		leap(c, walls)
		for _, want := range []bool{false, true} {
			c.tick(15)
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
				c := newCluster(t, size, walls.install)
				lead := c.leader()
				c.expectEntryTime(lead, 0)
				for _, wrong := range []*Node{lead, c.follower()} {
					walls[wrong.opts.NodeID] = by
					c.expectEntryTime(lead, 0) // before any tick
					c.tick(20)
					c.expectEntryTime(lead, 0)
					if r := wrong.Clock(); r.Offset() != by || r.Warning() == "" {
						t.Errorf("%+v", r)
					}
					clear(walls)
					c.tick(20)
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
		c := newCluster(t, size, walls.install)
		// boot without a clock, synchronize, and wake from sleep
		for _, by := range []time.Duration{to1970, 0, oneDay} {
			walls[1], walls[2], walls[3] = by, by, by
			c.expectEntryTime(c.leader(), by)
			c.tick(3)
		}
	}
}

func TestNewLeaderWaitsForOtherClocks(t *testing.T) {
	walls := wallClocks{}
	c := newCluster(t, 3, walls.install)
	c.lost = isClockPacket
	walls[1] = oneDay
	if c.leader() != c.node(1) {
		if err := c.awaitChange(c.leader().Driver().BeginChange(membership.Transfer, 1, time.Time{})); err != nil {
			t.Fatal(err)
		}
	}
	c.leader().Driver().Begin(put("first", ""), time.Time{})
	c.tick(1)
	c.lost = nil
	c.expectEntryTime(c.node(1), 0)
}

func TestSilentClocksDoNotBlockWrites(t *testing.T) {
	c := newCluster(t, 3, nil)
	c.lost = isClockPacket
	c.expectEntryTime(c.leader(), 0)
	if w := c.leader().Clock().Warning(); w != "" {
		t.Error(w)
	}
}

func TestAgesAdvanceWhenLedgerIsAhead(t *testing.T) {
	walls := wallClocks{1: tenYears}
	var log bytes.Buffer
	c := newTierCluster(t, 1, func(o *tier.Options) { o.MinAge, o.MaxLocalBytes = 8*time.Second, 1 }, func(o *Options) {
		walls.install(o)
		o.Ledger.SealAge, o.Logger = 4*time.Second, slog.New(slog.NewTextHandler(&log, nil))
	})
	n := c.leader()
	c.expectEntryTime(n, tenYears)
	clear(walls)
	for _, want := range []struct{ ticks, sealed, objects int }{{30, 0, 0}, {30, 1, 0}, {60, 1, 1}} {
		c.tick(want.ticks)
		if sealed := len(n.ledger.Recorded()); sealed != want.sealed || len(c.objects()) != want.objects || c.coldCount(n) != want.objects {
			t.Fatalf("%d segments, %d of them cold, objects %v; want %+v", sealed, c.coldCount(n), c.objects(), want)
		}
	}
	if n.Clock().Fault() != clock.Ahead || strings.Count(log.String(), "is ahead of the clock") != 1 {
		t.Errorf("%+v\n%s", n.Clock(), &log)
	}
}

func TestAgesSurviveRestarts(t *testing.T) {
	for _, ahead := range []time.Duration{0, tenYears} {
		walls := wallClocks{1: ahead}
		c := newTierCluster(t, 1, func(o *tier.Options) { o.MinAge = 8 * time.Second }, func(o *Options) {
			walls.install(o)
			o.Ledger.SealAge = 4 * time.Second
		})
		c.expectEntryTime(c.leader(), ahead)
		clear(walls)
		for range 6 {
			if err := c.node(1).Close(); err != nil { // after a crash, uploads would wait for the store's lease
				t.Fatal(err)
			}
			c.kill(1)
			c.restart(1)
			c.tick(20)
		}
		if len(c.objects()) != 1 {
			t.Errorf("%v ahead: objects %v", ahead, c.objects())
		}
	}
}

func TestWriteLongAfterElectionDoesNotWaitForClocks(t *testing.T) {
	c := newCluster(t, 3, nil)
	c.lost = isClockPacket // like members of an older version
	if err := c.awaitChange(c.leader().Driver().BeginChange(membership.Transfer, c.follower().opts.NodeID, time.Time{})); err != nil {
		t.Fatal(err)
	}
	c.tick(20)
	p := c.leader().Driver().Begin(put("key", ""), time.Time{})
	c.settle()
	if _, err, done := p.Outcome(); !done || err != nil {
		t.Errorf("done = %t: %v", done, err)
	}
}
