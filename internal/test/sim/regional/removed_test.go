package regional

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// TestFailoverAfterSweep cuts off the voters' region, which removes the replicas and sweeps objects
// that they have evicted. The region is then lost, and the replicas fail over. The only copy of some of
// their entries is now inside an object that their log has never recorded. They must read every entry
// and publish again, even if the operator first discards the publication that describes that object.
func TestFailoverAfterSweep(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // the goroutines take turns anyway
	// Only about a third of the seeds leave a replica that has to rebuild a segment.
	for seed := 1; seed <= 12; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { failOverAfterSweep(newOperator(t, seed, false)) })
		})
	}
}

func failOverAfterSweep(o *operator) {
	voters := o.running(func(p *process) bool { return p.region == o.home })
	replicas := o.running(func(p *process) bool { return p.region != o.home })
	var needed []string
	o.runUntil("an object that every replica has evicted", func() bool {
		needed = evictedByAll(replicas)
		return len(needed) > 0
	})
	crash(replicas...) // A compaction of their own would replace the object.

	o.partition(1, o.home)
	for _, p := range replicas {
		p.removedFrom = []string{o.cluster}
		o.forceRemove(o.awaitLeader(), p)
	}
	o.runUntil("the sweep of an object that every replica needs", func() bool {
		return slices.ContainsFunc(needed, func(name string) bool { return !o.bucket.hasObject(name) })
	})
	crash(voters...)
	for _, p := range voters {
		p.retired = true
	}

	// The replicas reach the store only at the moment of the operator's command.
	o.isStoreCut.Store(true)
	for _, p := range replicas {
		p.start()
	}
	if o.failOver(0) == "" {
		o.must(errors.New("the failover is rejected"))
	}
	o.cluster = o.failovers[0].NewCluster
	size := o.awaitLeader().Ledger().NextSeq()
	o.isStoreCut.Store(false)
	o.discardRehearsal()

	o.runUntil("a publication by the new cluster", func() bool {
		now := o.bucket.latest()
		return now.TreeSize >= size && now.Owner.Allows(o.cluster)
	})
	o.runFor(3 * o.supervisor.deleteAfter)
	for _, p := range replicas {
		o.load.readWrites(p)
		if damaged := p.Status().Damaged; len(damaged) > 0 {
			o.must(fmt.Errorf("%v reports %+v", p, damaged))
		}
	}
}

// evictedByAll returns the objects of which none of the machines has a file.
func evictedByAll(machines []*process) []string {
	return slices.DeleteFunc(machines[0].evictedObjects(), func(name string) bool {
		hasFile := func(p *process) bool { return !slices.Contains(p.evictedObjects(), name) }
		return slices.ContainsFunc(machines, hasFile)
	})
}

func (b *bucket) hasObject(name string) bool {
	_, err := b.mem.Head(context.Background(), name)
	return err == nil
}

// isSweptAfterRemoval reports whether a read has failed only because a cluster has removed the machine,
// and has then swept an object whose entries are in a larger one. docs/reference/cold-tier.md states that
// limit under "The sweep": "Until then, reads of that segment fail."
func (p *process) isSweptAfterRemoval(err error) bool {
	corrupt, ok := errors.AsType[*vfs.CorruptError](err)
	if !ok || corrupt.Reason != objstore.ReasonMissing || !p.isRemovedFromAny() {
		return false
	}
	swept, err := objstore.ParseSegmentName(corrupt.File[len(p.bucket.name+"/"):])
	if err != nil {
		return false
	}

	page, err := p.bucket.mem.List(context.Background(), objstore.SegmentPrefix, "", 0)
	return err == nil && slices.ContainsFunc(page.Objects, func(o objstore.Object) bool {
		other, err := objstore.ParseSegmentName(o.Key)
		return err == nil && other.FirstSeq <= swept.FirstSeq && swept.LastSeq <= other.LastSeq
	})
}

// isRemovedFromAny reports whether isRemovedFrom holds for some cluster.
func (p *process) isRemovedFromAny() bool {
	namesRemover := func(other *process) bool { return slices.ContainsFunc(other.removedFrom, p.isRemovedFrom) }
	return slices.ContainsFunc(p.w.all, namesRemover)
}
