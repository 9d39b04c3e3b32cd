package raft

import (
	"fmt"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// BenchmarkProposeCommit measures batches of 300-byte commands on a single-node cluster, from
// proposal through persistence and commit to apply.
func BenchmarkProposeCommit(b *testing.B) {
	for _, batch := range []int{1, 16, 256} {
		b.Run(fmt.Sprintf("batch=%d", batch), func(b *testing.B) {
			members, err := NewMembership(Member{ID: 1, Role: Voter})
			testkit.NoError(b, err)
			c, err := New(Config{ID: 1, ClusterID: testCluster}, HardState{}, Snapshot{Members: members}, &testDisk{})
			testkit.NoError(b, err)
			testkit.NoError(b, c.Tick())
			drainReadys(b, c)
			cmds := make([][]byte, batch)
			for i := range cmds {
				cmds[i] = make([]byte, 300)
			}
			b.ReportAllocs()
			b.SetBytes(int64(300 * batch))
			for b.Loop() {
				_, err := c.Propose(cmds)
				testkit.NoError(b, err)
				drainReadys(b, c)
			}
			b.ReportMetric(float64(batch)*float64(b.N)/b.Elapsed().Seconds(), "entries/s")
		})
	}
}

func drainReadys(b *testing.B, c *Core) {
	for c.HasReady() {
		rd, err := c.Ready()
		testkit.NoError(b, err)
		p := Progress{Persisted: rd.Number}
		if n := len(rd.Committed); n > 0 {
			p.Applied = rd.Committed[n-1].Index
		}
		testkit.NoError(b, c.Advance(p))
	}
}

// BenchmarkThreeVoters measures a batch of 256 commands on a leader and two followers, excluding
// disk and network time.
func BenchmarkThreeVoters(b *testing.B) {
	var nodes []*Core
	var disks []*testDisk
	for id := uint64(1); id <= 3; id++ {
		cfg := Config{ID: id, ClusterID: testCluster, Seed: id}
		disks = append(disks, &testDisk{})
		c, err := New(cfg, HardState{}, Snapshot{Members: mustMembers(b, voters(1, 2, 3)...)}, disks[id-1])
		testkit.NoError(b, err)
		nodes = append(nodes, c)
	}
	settle := func() {
		for moved := true; moved; {
			moved = false
			for i, c := range nodes {
				for c.HasReady() {
					moved = true
					rd, err := c.Ready()
					testkit.NoError(b, err)
					testkit.NoError(b, disks[i].write(rd.HardState, rd.Entries))
					testkit.NoError(b, c.Advance(Progress{Persisted: rd.Number}))
					if n := len(rd.Committed); n > 0 {
						testkit.NoError(b, c.Advance(Progress{Applied: rd.Committed[n-1].Index}))
					}
					for _, m := range append(rd.Messages, rd.AfterSync...) {
						testkit.NoError(b, nodes[m.To-1].Step(m))
					}
				}
			}
		}
	}
	testkit.NoError(b, nodes[0].Campaign())
	settle()
	cmds := make([][]byte, 256)
	for i := range cmds {
		cmds[i] = make([]byte, 100)
	}
	b.ReportAllocs()
	for b.Loop() {
		_, err := nodes[0].Propose(cmds)
		testkit.NoError(b, err)
		settle()
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*len(cmds)), "ns/command")
}
