package catchup

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/vfs"
)

// newLaggingNet returns a network in which one member lacks three segments that two others have.
func newLaggingNet(t *testing.T) (c *copyNet, taker, leader, other *copyMember) {
	c = newCopyNet(t, 3)
	taker, leader, other = c.members[0], c.members[1], c.members[2]
	c.segment(6_000, taker, leader, other)
	for range 3 {
		c.segment(6_000, leader, other)
	}
	return c, taker, leader, other
}

// TestFetchSurvivesKills kills either side at many points of a fetch, by power loss or process
// exit. The fetch must resume and repeat no more than the data that was in flight.
func TestFetchSurvivesKills(t *testing.T) {
	const window = fetchWindow * testChunk
	steps, _ := fetchWithKill(t, -1, "", vfs.KeepAll)
	missing := func() int { _, _, leader, _ := newLaggingNet(t); return segmentBytes(leader.l, 1) }()
	const stride = 9
	for _, who := range []string{"taker", "giver"} {
		for _, keep := range []vfs.Keep{vfs.KeepAll, vfs.KeepNone, vfs.KeepRandom} {
			if who == "giver" && keep != vfs.KeepAll {
				continue
			}
			for at := int(keep); at < steps; at += stride {
				_, got := fetchWithKill(t, at, who, keep)
				// Each concurrent segment has a window in flight from each of the two sources.
				if most := missing + 2*window*3; got > most {
					t.Fatalf("%s killed at step %d of %d, keep %d: %d bytes of segments came for %d missing", who, at, steps, keep,
						got, missing)
				}
			}
		}
	}
}

// fetchWithKill runs a fetch and kills one side after the given number of steps. It returns the
// total steps and the segment bytes received.
func fetchWithKill(t *testing.T, at int, who string, keep vfs.Keep) (steps, got int) {
	t.Helper()
	c, taker, leader, _ := newLaggingNet(t)
	c.intercept = func(p bulkPacket) []bulkPacket {
		if f, err := parseBulk(p.payload); err == nil && f.kind == bulkChunk {
			got += len(f.data)
		}
		return []bulkPacket{p}
	}
	taker.fetchFrom(leader)
	c.run(func() bool {
		if taker.stagedCount > 0 {
			return true
		}
		if steps == at {
			o := vfs.CrashOptions{Keep: keep, Rand: rand.New(rand.NewPCG(uint64(at), 0))}
			switch who {
			case "taker":
				taker.restart(o)
				taker.fetchFrom(leader)
			case "giver":
				leader.restart(o)
			}
		}
		steps++
		return false
	})
	c.install(taker)
	c.checkSame(taker, leader)
	return steps, got
}

// TestFetchUnderLoss checks that a fetch succeeds when frames are lost, duplicated, delayed and
// reordered.
func TestFetchUnderLoss(t *testing.T) {
	for seed := range uint64(12) {
		c := newCopyNet(t, 3)
		taker, leader, other := c.members[0], c.members[1], c.members[2]
		for range 4 {
			c.segment(8_000, leader, other)
		}
		r := rand.New(rand.NewPCG(seed, 0))
		var held []bulkPacket
		c.intercept = func(p bulkPacket) (out []bulkPacket) {
			switch r.IntN(8) {
			case 0:
			case 1:
				out = []bulkPacket{p, p}
			case 2:
				held = append(held, p)
			case 3:
				out = append(slices.Clone(held), p)
				held = nil
			default:
				out = []bulkPacket{p}
			}
			return out
		}
		taker.fetchFrom(leader)
		c.fetch(taker)
		c.checkSame(taker, leader)
	}
}
