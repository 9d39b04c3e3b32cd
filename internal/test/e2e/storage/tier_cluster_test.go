package storage

import (
	"fmt"
	"testing"

	"github.com/scribe-ledger/scribe/internal/storage/s3test"
	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestTierOfACluster has three nodes share a bucket. Each node evicts independently and can make
// the leader upload, even after a leader change. Every node must serve all data, and the bucket
// must have one object per segment.
func TestTierOfACluster(t *testing.T) {
	t.Parallel()
	store := s3test.Start(t)
	c := e2e.FormCluster(t, e2e.ClusterOptions{Env: e2e.S3Env(store)})
	follower := func() *e2e.Peer { return c.Except(c.Leader())[0] }
	values := follower().Fill("one")
	for _, p := range c.Nodes {
		p.Evict()
	}
	c.AwaitAgreement(c.Nodes...)
	for _, p := range c.Nodes {
		p.CheckValues(values)
	}

	killed := c.Leader()
	killed.Kill()
	c.AwaitReady(c.Except(killed)...)
	for key, value := range c.Except(killed)[0].Fill("two") {
		values[key] = value
	}
	for _, p := range c.Except(killed) {
		p.Evict()
	}
	killed.Start()
	c.AwaitReady(c.Nodes...)
	c.AwaitAgreement(c.Nodes...)
	for _, p := range c.Nodes {
		p.CheckValues(values)
	}
	follower().Evict()

	objects, _ := listBucket(t, store)
	for _, g := range follower().Segments() {
		if !objects[g.Object] {
			t.Errorf("segment %s has no object %q", g.ID, g.Object)
		}
		delete(objects, g.Object)
	}
	if len(objects) > 0 {
		t.Errorf("the bucket has more than an object for each segment: %v", fmt.Sprint(objects))
	}
	for _, p := range c.Nodes {
		p.Stop()
	}
}
