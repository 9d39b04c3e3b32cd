package raft

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// These tests run in simulated milliseconds, with the default timers of a Scribe node.
const (
	tickMillis        = 100
	timedElectionMin  = 5 // ticks
	slowestSyncMillis = 2000
	frozenMillis      = math.MaxInt32

	// roundMillis bounds one election: a timeout, and two syncs each for the candidate and a voter,
	// because a sync may be in progress when the vote must be written.
	roundMillis = 2*timedElectionMin*tickMillis + 4*slowestSyncMillis
	// electionMillis allows for split votes, which no timer can rule out.
	electionMillis = 10 * roundMillis
)

// A syncRange bounds the duration of a disk's syncs, in milliseconds.
type syncRange struct{ least, most int }

var (
	fastSyncs    = syncRange{1, 5}
	slowestSyncs = syncRange{slowestSyncMillis, slowestSyncMillis}
	frozenSyncs  = syncRange{frozenMillis, frozenMillis}
)

// A timedNode is a testNode whose log writer takes time, and commits in groups.
type timedNode struct {
	*testNode
	syncs     syncRange
	isDown    bool
	tickPhase int
	syncing   int // the number of Readys that the sync in progress covers
	syncEnd   int
}

type timedMessage struct {
	Message
	arrival int
}

// A timedCluster delivers messages in order, after a fixed latency.
type timedCluster struct {
	t        rapid.TB
	rng      *rand.Rand
	now      int
	latency  int
	nodes    []*timedNode
	wire     []timedMessage
	isLoaded bool // every leader receives a proposal at each tick
}

// newTimedCluster returns a cluster on fast disks that has committed an entry.
func newTimedCluster(t rapid.TB, size int, seed uint64) *timedCluster {
	c := &timedCluster{t: t, rng: rand.New(rand.NewPCG(seed, 0))}
	c.latency = 1 + c.rng.IntN(5)
	members, err := NewMembership(voters([]uint64{1, 2, 3, 4, 5}[:size]...)...)
	c.check(err)
	for _, m := range members.Members {
		n, err := newTestNode(Config{ID: m.ID, ClusterID: testCluster, ElectionTicks: timedElectionMin, Seed: seed}, members)
		c.check(err)
		c.nodes = append(c.nodes, &timedNode{testNode: n, syncs: fastSyncs, tickPhase: c.rng.IntN(tickMillis)})
	}
	c.await("the first commit", electionMillis, c.hasCommitted)
	c.runFor(tickMillis)
	return c
}

func (c *timedCluster) check(err error) {
	if err != nil {
		c.t.Fatalf("at %d ms: %v", c.now, err)
	}
}

func (c *timedCluster) send(msgs []Message) {
	for _, m := range msgs {
		c.wire = append(c.wire, timedMessage{m, c.now + c.latency})
	}
}

// step advances the time by one millisecond.
func (c *timedCluster) step() {
	c.now++
	for len(c.wire) > 0 && c.wire[0].arrival <= c.now {
		m := c.wire[0].Message
		c.wire = c.wire[1:]
		if n := c.nodes[m.To-1]; !n.isDown {
			c.check(n.core.Step(m))
		}
	}
	for _, n := range c.nodes {
		if !n.isDown {
			c.stepNode(n)
		}
	}
}

func (c *timedCluster) stepNode(n *timedNode) {
	if c.now%tickMillis == n.tickPhase {
		c.check(n.core.Tick())
		if c.isLoaded && n.core.role == Leader && n.core.transferee == 0 {
			_, err := n.core.Propose([][]byte{{1}})
			c.check(err)
		}
	}
	if n.syncing > 0 && c.now >= n.syncEnd {
		msgs, err := n.sync(n.syncing)
		c.check(err)
		c.send(msgs)
		n.syncing = 0
	}
	for n.core.HasReady() {
		rd, err := n.ready()
		c.check(err)
		c.send(rd.Messages)
	}
	if n.syncing > 0 || len(n.queue) == 0 {
		return
	}
	n.syncing, n.syncEnd = len(n.queue), c.now
	if slices.ContainsFunc(n.queue, func(rd Ready) bool { return rd.HardState != nil || len(rd.Entries) > 0 }) {
		n.syncEnd += n.syncs.least + c.rng.IntN(n.syncs.most-n.syncs.least+1)
	}
}

func (c *timedCluster) runFor(millis int) {
	for range millis {
		c.step()
	}
}

// await runs the cluster until the condition holds, and returns the time that this took.
func (c *timedCluster) await(what string, limit int, holds func() bool) (millis int) {
	for ; !holds(); millis++ {
		if millis == limit {
			c.t.Fatalf("waited %d ms for %s\n%s", limit, what, c)
		}
		c.step()
	}
	return millis
}

func (c *timedCluster) String() (out string) {
	for _, n := range c.nodes {
		out += fmt.Sprintf("node %d: %+v, down %v, syncs %v\n", n.cfg.ID, n.core.SoftState(), n.isDown, n.syncs)
	}
	return out
}

// leader returns the running leader of the highest term, or nil.
func (c *timedCluster) leader() (leader *timedNode) {
	for _, n := range c.nodes {
		if !n.isDown && n.core.role == Leader && (leader == nil || n.core.term > leader.core.term) {
			leader = n
		}
	}
	return leader
}

// hasCommitted reports whether a leader has committed an entry of its term, and no node that can write
// has already begun a later term.
func (c *timedCluster) hasCommitted() bool {
	leader := c.leader()
	if leader == nil || leader.core.log.commit < leader.core.termStartIndex {
		return false
	}
	return !slices.ContainsFunc(c.nodes, func(n *timedNode) bool {
		return n.syncs != frozenSyncs && n.core.term > leader.core.term
	})
}

func (c *timedCluster) followers() []*timedNode {
	leader := c.leader()
	return slices.DeleteFunc(slices.Clone(c.nodes), func(n *timedNode) bool { return n == leader })
}

// checkLeaderStays checks that the leader keeps its term and commits further entries.
func (c *timedCluster) checkLeaderStays() {
	leader := c.leader()
	before, commit := leader.core.SoftState(), leader.core.log.commit
	c.isLoaded = true
	c.runFor(roundMillis)
	if leader.core.SoftState() != before || leader.core.log.commit == commit {
		c.t.Fatalf("node %d did not keep committing in term %d\n%s", leader.cfg.ID, before.Term, c)
	}
}

// drawSlowCluster returns a cluster in which some or all disks have become slow, and up to spare
// followers have stopped or have a frozen disk. The other followers are returned as working.
func drawSlowCluster(t *rapid.T, size, spare int) (c *timedCluster, working []*timedNode) {
	c = newTimedCluster(t, size, rapid.Uint64().Draw(t, "seed"))
	anySyncs := rapid.SampledFrom([]syncRange{
		slowestSyncs, fastSyncs, {1, slowestSyncMillis}, {1500, slowestSyncMillis}, {1000, 1000}, {400, 600},
	})
	common, isEven := anySyncs.Draw(t, "syncs"), rapid.Bool().Draw(t, "even")
	for _, n := range c.nodes {
		n.syncs = common
		if !isEven {
			n.syncs = anySyncs.Draw(t, "own syncs")
		}
	}
	followers := c.followers()
	failed := rapid.IntRange(0, spare).Draw(t, "failed followers")
	for _, n := range followers[:failed] {
		n.syncs, n.isDown = frozenSyncs, rapid.Bool().Draw(t, "down")
	}
	c.isLoaded = rapid.Bool().Draw(t, "loaded")
	c.runFor(rapid.IntRange(0, 3*slowestSyncMillis).Draw(t, "time before the event"))
	return c, followers[failed:]
}

// TestPropertySlowMajorityElects checks that a majority that can commit can also replace its leader.
func TestPropertySlowMajorityElects(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		size := rapid.SampledFrom([]int{3, 5}).Draw(t, "voters")
		c, _ := drawSlowCluster(t, size, size/2-1)
		c.leader().isDown = true
		c.await("a commit by a new leader", electionMillis, c.hasCommitted)
		c.checkLeaderStays()
	})
}

// TestPropertyLostVotesBlockNoElection lets the members of a bare majority campaign in one term, and
// loses their messages for a while. Each then waits for a vote that the others will never send.
func TestPropertyLostVotesBlockNoElection(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		size := rapid.SampledFrom([]int{3, 5}).Draw(t, "voters")
		c := newTimedCluster(t, size, rapid.Uint64().Draw(t, "seed"))
		majority := c.followers()[:size/2+1]
		for _, n := range c.nodes {
			n.isDown = !slices.Contains(majority, n)
		}
		for _, n := range majority {
			c.check(n.core.Campaign())
		}
		for range rapid.IntRange(tickMillis, roundMillis).Draw(t, "outage") {
			c.step()
			c.wire = nil
		}
		c.await("a commit by a new leader", roundMillis, c.hasCommitted)
	})
}

// TestPropertySlowMajorityHandsOver checks that a transfer reaches its target in a single term.
func TestPropertySlowMajorityHandsOver(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		size := rapid.SampledFrom([]int{3, 5}).Draw(t, "voters")
		c, working := drawSlowCluster(t, size, size/2)
		old, target := c.leader(), working[rapid.IntRange(0, len(working)-1).Draw(t, "target")]
		want := SoftState{Role: Leader, Leader: target.cfg.ID, Term: old.core.term + 1}
		c.check(old.core.Transfer(target.cfg.ID))
		c.await("the target to lead", 6*slowestSyncMillis, func() bool { return target.core.SoftState() == want })
		c.await("a commit", roundMillis, c.hasCommitted)
		c.checkLeaderStays()
	})
}

// TestPropertyFastDisksElectQuickly checks that neither slow syncs in the past nor a long time without
// a majority delay the next election.
func TestPropertyFastDisksElectQuickly(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c, working := drawSlowCluster(t, 3, 0)
		c.leader().isDown = true
		c.runFor(rapid.IntRange(0, roundMillis).Draw(t, "time before the outage"))
		away := working[rapid.IntRange(0, 1).Draw(t, "away")]
		away.isDown, away.syncing = true, 0
		for _, n := range c.nodes {
			n.syncs = fastSyncs
		}
		c.runFor(rapid.IntRange(2*roundMillis, 4*roundMillis).Draw(t, "outage"))
		c.check(away.crash(0))
		away.isDown = false
		// One timeout may be needed to exchange the terms, and one to start the next term.
		term := max(working[0].core.term, working[1].core.term)
		c.await("an election to start", 4*timedElectionMin*tickMillis, func() bool {
			return working[0].core.term > term || working[1].core.term > term
		})
		c.await("a commit", electionMillis, c.hasCommitted)
	})
}

// TestFastMajorityFailsOverInOneTimeout checks that the allowances for slow disks cost a majority
// of fast ones no time. Split votes make single failovers longer, so it checks the third quartile.
func TestFastMajorityFailsOverInOneTimeout(t *testing.T) {
	const seeds, longestTimeout = 100, 2 * timedElectionMin * tickMillis
	for name, prepare := range map[string]func(*timedCluster){
		"all disks are fast": func(*timedCluster) {},
		"one disk is slow":   func(c *timedCluster) { c.followers()[0].syncs = slowestSyncs },
		"one disk is frozen": func(c *timedCluster) { c.followers()[0].syncs = frozenSyncs },
		"the last election was slow": func(c *timedCluster) {
			setSyncs := func(syncs syncRange) {
				for _, n := range c.nodes {
					n.syncs = syncs
				}
			}
			setSyncs(syncRange{400, 600})
			c.leader().isDown = true
			c.await("a commit on slow disks", electionMillis, c.hasCommitted)
			setSyncs(fastSyncs)
			c.runFor(600)
		},
	} {
		var took []int
		for seed := range uint64(seeds) {
			c := newTimedCluster(t, 5, seed)
			prepare(c)
			c.leader().isDown = true
			took = append(took, c.await("a commit by a new leader", electionMillis, c.hasCommitted))
		}
		slices.Sort(took)
		if quartile := took[seeds*3/4]; quartile > longestTimeout {
			t.Errorf("%s: a quarter of the failovers take %d ms or more", name, quartile)
		}
	}
}

// TestFailedTransferEnds checks for how long a target that cannot take over pauses proposals.
func TestFailedTransferEnds(t *testing.T) {
	const timeout = timedElectionMin * tickMillis
	for _, tc := range []struct {
		name             string
		isDown, isLoaded bool
		limit            int
	}{
		{"stopped and up to date", true, false, timeout},
		{"stopped and lagging", true, true, timeout},
		{"frozen and up to date", false, false, timeout + slowestSyncMillis},
		{"frozen and lagging", false, true, timeout + 2*slowestSyncMillis},
	} {
		t.Run(tc.name, func(t *testing.T) {
			c := newTimedCluster(t, 3, 1)
			leader, target := c.leader(), c.followers()[0]
			target.syncs, target.isDown, c.isLoaded = frozenSyncs, tc.isDown, tc.isLoaded
			c.runFor(3 * tickMillis)
			c.check(leader.core.Transfer(target.cfg.ID))
			c.await("the transfer to end", tc.limit, func() bool { return leader.core.transferee == 0 })
			c.checkLeaderStays()
		})
	}
}
