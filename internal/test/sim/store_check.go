package sim

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

const (
	storeJump  = 25 * time.Minute // size of one jump of all clocks
	storeJumps = 3                // minimum jumps; together they exceed the sweep age and any retention
	storeTries = 60               // maximum jumps; a large compaction and upload backlog takes long
	storeRest  = 2 * time.Second  // simulated time for the nodes to work after a jump
)

// awaitOwnership waits until every member owns the store, which must need no command. A member with
// a new disk cannot tell that it continues its own cluster, so it may keep the former objects for a
// week. The operator ends that wait.
func (w *World) awaitOwnership() {
	if w.bucket == nil || !w.await(w.now+healTime, "own its store", w.ownsStore) {
		return
	}
	w.await(w.now+healTime, "discard its former objects", func() bool {
		for _, r := range w.nodes {
			if r.node == nil || r.isExcluded() || r.node.Driver().Probe().Role != raft.Leader || !w.ownsStore() {
				continue
			}
			if !r.node.Status().Stores[0].KeepsFormer {
				return true
			}
			_, err := r.node.TakeStores(context.Background(), true)
			w.traceFault("the operator discards the former objects on node %d: %v", r.id, err)
		}
		return false
	})
}

func (w *World) ownsStore() bool {
	return !slices.ContainsFunc(w.nodes, func(r *replica) bool {
		return r.node != nil && !r.isExcluded() && !r.node.Status().Stores[0].Owned
	})
}

// settleStore advances the healed cluster by hours. Every recorded segment must be uploaded and
// published, every corrupt object repaired, and nothing else left in the store.
func (w *World) settleStore() {
	b := w.bucket
	if b == nil || w.failed != nil {
		return
	}
	left := ""
	for i := 0; i < storeTries && (i < storeJumps || left != ""); i++ {
		w.skipTime()
		if w.failed != nil {
			return
		}
		left = b.describePending()
	}
	if left != "" {
		w.failf("hours after the heal %s; %s", left, b.describe())
	}
}

// requireRefill deletes an object of the settled store in some seeds, and requires it to come back.
func (w *World) requireRefill() {
	if w.bucket != nil && w.failed == nil && w.rand.IntN(3) == 0 && w.bucket.loseObject() {
		w.settleStore()
	}
}

// skipTime advances all clocks by storeJump and lets the nodes work.
func (w *World) skipTime() {
	if w.bucket != nil {
		w.bucket.deleteCorruptUploads()
		w.bucket.ahead += storeJump
	}
	for _, r := range w.nodes {
		r.offset += storeJump
	}
	w.clocks.skipped += storeJump
	w.traceFault("clocks advance by %v", storeJump)
	w.runFor(storeRest)
}

// describe summarizes the tier status of every node.
func (b *bucket) describe() (out string) {
	for _, r := range b.w.nodes {
		if r.node != nil {
			out += fmt.Sprintf("node %d: %+v; ", r.id, r.node.TierStatus())
		}
	}
	return out
}

// describePending describes the outstanding work in the store, or returns "" if there is none.
func (b *bucket) describePending() (left string) {
	recorded := b.recordedSegments()
	objects := make(map[string]bool, len(recorded))
	for _, r := range recorded {
		if !r.Object.Exists() {
			return fmt.Sprintf("entries %d to %d have no object", r.FirstSeq, r.LastSeq)
		}
		objects[r.Object.Name] = true
	}
	if b.hasCorruptObject() {
		return fmt.Sprintf("corrupt objects are not repaired: %v", b.corruptAtRest)
	}
	if newest := b.watch.newest; len(recorded) > 0 && newest == nil {
		return "nothing is published"
	} else if newest != nil {
		if size := b.publishableSize(); newest.State.TreeSize < size {
			return fmt.Sprintf("%d of %d publishable entries are published", newest.State.TreeSize, size)
		}
		for i := range newest.State.Segments {
			if o := newest.State.Segments[i].Object; !objects[o.Name] {
				return fmt.Sprintf("the published state references unrecorded object %s", o.Name)
			}
		}
	}
	b.accessDirectly(func(s objstore.Store) { left = b.describeOrphans(s, objects) })
	return left
}

// publishableSize returns the size of the newest state that every node knows to be publishable.
func (b *bucket) publishableSize() (size uint64) {
	for i, r := range b.w.nodes {
		if r.node == nil {
			continue
		}
		var has uint64
		if c := r.node.Ledger().Candidate(); c != nil {
			has = c.TreeSize
		}
		if i == 0 || has < size {
			size = has
		}
	}
	return size
}

// describeOrphans describes an unreferenced object or open upload, or returns "".
func (b *bucket) describeOrphans(s objstore.Store, objects map[string]bool) string {
	ctx := context.Background()
	for _, prefix := range []string{objstore.SegmentPrefix, objstore.ScratchPrefix} {
		page, err := s.List(ctx, prefix, "", 0)
		if err != nil {
			return err.Error()
		}
		for _, o := range page.Objects {
			if !objects[o.Key] {
				return fmt.Sprintf("object %s, modified %v, is orphaned at store time %v", o.Key, o.Modified, b.clock())
			}
		}
	}
	page, err := s.Uploads(ctx, "", objstore.Upload{}, 0)
	if err != nil {
		return err.Error()
	}
	if len(page.Uploads) > 0 {
		return fmt.Sprintf("an upload of %s is left open", page.Uploads[0].Key)
	}
	return ""
}

// checkFinalState checks the store of the converged cluster against the recorded segments. It also
// checks the published states and the archive against the ledger.
func (b *bucket) checkFinalState(first *replica, versions [][]version) {
	w := b.w
	recorded := first.node.Ledger().Recorded()
	for _, r := range recorded {
		if r.Object.Exists() {
			b.watch.checkObject(r.Object)
		}
	}
	for _, r := range w.nodes {
		if r.node != nil {
			b.checkPlacement(r, recorded)
		}
	}
	for _, p := range b.watch.published {
		if root, err := first.node.Ledger().RootAt(p.size); err != nil || root != p.root {
			w.failf("%d entries were published with root %v, but their root is %v: %v", p.size, p.root, root, err)
			return
		}
	}
	if w.failed == nil && b.watch.newest != nil {
		b.checkRestore(versions)
	}
}

// checkPlacement checks that each of a node's segments is in a file or an object, and that all
// nodes record the same objects.
func (b *bucket) checkPlacement(r *replica, recorded []manifest.Recorded) {
	own := r.node.Ledger().Recorded()
	if len(own) != len(recorded) {
		b.w.failf("node %d has %d recorded segments, but another node has %d", r.id, len(own), len(recorded))
		return
	}
	for i := range own {
		if own[i] != recorded[i] {
			b.w.failf("node %d has recorded %+v, but another node has recorded %+v", r.id, own[i], recorded[i])
		}
	}
	for _, p := range r.node.Ledger().Placements() {
		if p.Cold && !p.Object.Exists() {
			b.w.failf("node %d has neither a file nor an object for entries %d to %d", r.id, p.FirstSeq, p.LastSeq)
		}
	}
}
