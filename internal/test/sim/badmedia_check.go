package sim

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tlog"
)

// badObjectDuration is the mean duration of a bad-object fault.
const badObjectDuration = 40 * time.Second

// runWithBadMedia runs the healed cluster for simulated hours with one persistently bad sector or
// object. Writes, uploads, evictions, scrubs and reads of other data must continue. An unreadable
// file must be repaired, whereas an object may remain bad for as long as the store serves it that
// way. The fault is cleared at the end.
func (w *World) runWithBadMedia() {
	if !w.plan.hasBadMedia() || w.failed != nil {
		return
	}
	if !w.hasBadMedia() {
		w.injectBadMedia()
	}
	if !w.hasBadMedia() {
		return // no file or object exists yet
	}
	if !w.await(w.now+healTime, "converge", w.hasConverged) || !w.checkAllServe() {
		return
	}
	held := ""
	for i := 0; i < storeTries && (i < storeJumps || held != ""); i++ {
		w.skipTime()
		if w.failed != nil {
			return
		}
		held = w.describeStall()
	}
	if held != "" {
		w.failf("with one persistent fault (%s), %s; %s", w.describeBadMedia(), held, w.describe())
		return
	}
	w.traceFault("the persistent fault is cleared")
	for _, r := range w.nodes {
		r.disk.bad.active = false
	}
	if w.bucket == nil || w.bucket.bad.name == "" {
		return
	}
	w.bucket.bad = badObject{}
	// If no member has the segment's file, nothing repairs the object. A node then reports it as
	// corrupt until its scrubber reads it again, which takes hours.
	for i := 0; i < storeTries && w.failed == nil && !w.isRepaired(); i++ {
		w.traceFault("an object is still reported as corrupt")
		w.skipTime()
	}
}

// injectBadMedia injects a bad sector or a bad object, as the plan allows.
func (w *World) injectBadMedia() {
	if w.plan.Rate[BadObject] > 0 && (w.plan.Rate[BadSector] == 0 || w.rand.IntN(2) == 0) {
		w.bucket.injectBadObject()
	} else if r := w.pickRunning(); r != nil {
		w.injectBadSector(r)
	}
}

func (w *World) describeBadMedia() string {
	for _, r := range w.nodes {
		if s := r.disk.bad; s.active {
			return fmt.Sprintf("%s of node %d from offset %d", s.file, r.id, s.from)
		}
	}
	if w.bucket == nil || w.bucket.bad.name == "" {
		return "already repaired"
	}
	return fmt.Sprintf("object %s, denied %t", w.bucket.bad.name, w.bucket.bad.denied)
}

// describeStall describes the work that the persistent fault blocks, or returns "" if there is
// none.
func (w *World) describeStall() string {
	if !w.hasConverged() {
		return "the cluster does not converge"
	}
	for _, r := range w.nodes {
		if r.node == nil {
			continue
		}
		if held := w.describeStallAt(r); held != "" {
			return fmt.Sprintf("node %d: %s", r.id, held)
		}
	}
	if w.bucket != nil {
		for _, o := range w.bucket.recordedSegments() {
			if !o.Object.Exists() {
				return fmt.Sprintf("entries %d to %d have no object", o.FirstSeq, o.LastSeq)
			}
		}
	}
	return ""
}

// describeStallAt reads all data on a node, through the scrubber and as a client, and checks its
// evictions.
func (w *World) describeStallAt(r *replica) string {
	scrubbed, err := r.node.Scrub(context.Background())
	if err != nil && !w.bucket.isBadObjectError(err) {
		return fmt.Sprintf("scrub failed: %v", err)
	}
	for _, f := range scrubbed.Findings {
		if path.Clean(f.File) != r.disk.bad.file && (w.bucket == nil || f.File != w.bucket.bad.fileName()) {
			return fmt.Sprintf("the scrubber reports %+v", f)
		}
	}
	if bad := r.disk.bad; bad.active && slices.ContainsFunc(r.node.Ledger().Copies(), func(c ledger.Copy) bool {
		return path.Clean(c.File) == bad.file
	}) {
		return "the file is not repaired"
	}
	for i := range w.history.keys {
		_, err := r.node.Ledger().Get(w.history.keys[i].name, ledger.Selector{})
		if isFailure(err) && !w.bucket.isBadObjectError(err) {
			return fmt.Sprintf("%s cannot be read: %v", w.history.keys[i].name, err)
		}
	}
	return w.bucket.describeUnevicted(r)
}

// describeUnevicted describes a segment file that should have been evicted, or returns "".
func (b *bucket) describeUnevicted(r *replica) string {
	if b == nil || b.w.plan.Store.MaxLocalBytes == 0 {
		return ""
	}
	local, other := int64(0), ""
	for _, p := range r.node.Ledger().Placements() {
		if p.Cold {
			continue
		}
		local += int64(p.Bytes)
		if p.Object.Exists() && p.Object.Name != b.bad.name {
			other = tlog.SegmentID(p.FirstSeq, p.LastSeq)
		}
	}
	if other != "" && local > b.w.plan.Store.MaxLocalBytes {
		return fmt.Sprintf("%d bytes of segments are local, but %s is not evicted", local, other)
	}
	return ""
}

// isRepaired reports whether no node lists corrupt files after the persistent faults are cleared.
func (w *World) isRepaired() bool {
	for _, r := range w.nodes {
		if w.plan.hasBadMedia() && r.node != nil && len(r.node.Status().Damaged) > 0 {
			return false
		}
	}
	return true
}

// isFailure reports whether err is an error other than not found.
func isFailure(err error) bool {
	return err != nil && !errors.As(err, new(*ledger.NotFoundError))
}
