package nodetest

import (
	"context"
	"slices"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/scribe-ledger/scribe/internal/cluster/node"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/tier"
	"github.com/scribe-ledger/scribe/vfs"
)

// NewScrubCluster returns a cluster with some segments, all of which have objects.
func NewScrubCluster(t *testing.T, size, segments int, tune func(*tier.Options), edit func(*node.Options)) *TierCluster {
	t.Helper()
	c := NewTierCluster(t, size, tune, edit)
	c.Leader()
	c.Fill(segments)
	if _, err := c.RunRound(c.Leader(), false); err != nil {
		t.Fatal(err)
	}
	c.Until("all segments have objects", c.AllUploaded)
	return c
}

// Scrub runs a complete scrub on n.
func (c *TierCluster) Scrub(n *node.Node) nodeapi.ScrubResult {
	c.T.Helper()
	r, err := n.Scrub(context.Background())
	if err != nil {
		c.T.Fatal(err)
	}
	return r
}

// ScrubOneFinding scrubs n and returns the only finding.
func (c *TierCluster) ScrubOneFinding(n *node.Node) nodeapi.ScrubFinding {
	c.T.Helper()
	r := c.Scrub(n)
	if len(r.Findings) != 1 {
		c.T.Fatalf("node %d: findings are %+v", n.ID(), r.Findings)
	}
	return r.Findings[0]
}

// ExpectCleanScrub checks that a scrub finds nothing on any node.
func (c *TierCluster) ExpectCleanScrub() {
	c.T.Helper()
	for _, m := range c.Machines {
		if r := c.Scrub(m.Node); len(r.Findings) > 0 {
			c.T.Fatalf("node %d: %+v", m.ID, r.Findings)
		}
	}
}

// FileOf returns the name of the local file of n's segment i.
func (c *TierCluster) FileOf(n *node.Node, i int) string { return n.Ledger().Copies()[i].File }

// FSOf returns n's disk.
func (c *TierCluster) FSOf(n *node.Node) *vfs.Mem { return c.Member(n.ID()).FS }

// FlipBit flips one bit of a file.
func FlipBit(t *testing.T, fsys vfs.FS, name string, at int64) {
	t.Helper()
	f, err := fsys.OpenRW(name)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var b [1]byte
	if _, err := f.ReadAt(b[:], at); err != nil {
		t.Fatal(err)
	}
	b[0] ^= 0x10
	if _, err := f.WriteAt(b[:], at); err != nil {
		t.Fatal(err)
	}
}

// RepairCount returns how many copies of one kind n has repaired from a source.
func RepairCount(n *node.Node, what, source string) int {
	return int(ScrubCounter(n, "repairs", what, source))
}

// The kinds of scrubbed copies, as they appear in metrics and findings.
const (
	WhatFile   = "file"
	WhatMeta   = "meta"
	WhatObject = "object"
)

// ScrubCounter returns the value of a scrubber counter with the label "what" and, if it has one,
// "source".
func ScrubCounter(n *node.Node, name string, labels ...string) float64 {
	families, err := n.Driver().Options().Registerer.(*prometheus.Registry).Gather()
	if err != nil {
		panic(err)
	}
	for _, f := range families {
		if f.GetName() != "scribe_scrub_"+name+"_total" {
			continue
		}
		for _, m := range f.Metric {
			var has []string
			for _, l := range m.Label { // sorted by name: source, what
				has = append([]string{l.GetValue()}, has...)
			}
			if slices.Equal(has, labels) {
				return m.Counter.GetValue()
			}
		}
	}
	return 0
}

// EvictAll evicts all of n's segment files.
func (c *TierCluster) EvictAll(n *node.Node) {
	c.T.Helper()
	for _, cp := range n.Ledger().Copies() {
		if err := n.Ledger().Evict(context.Background(), cp.ID); err != nil {
			c.T.Fatal(err)
		}
	}
	c.Settle()
}
