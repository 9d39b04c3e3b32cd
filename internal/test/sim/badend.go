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

// badTime is how long an object is bad on average.
const badTime = 40 * time.Second

// bear has the healed cluster go on beside one thing that is bad for good, for hours: writes, uploads, evictions, scrubs, and reads
// of all else. A file that cannot be read is mended then; an object may stay bad as long as the store has it so. In the end that
// ends too.
func (w *World) bear() {
	if !w.plan.goesBad() || w.failed != nil {
		return
	}
	if !w.isBad() {
		w.spoilSomething()
	}
	if !w.isBad() {
		return // there is no file and no object yet
	}
	if !w.await(w.now+healTime, "converge", w.converged) || !w.answers() {
		return
	}
	held := ""
	for i := 0; i < storeTries && (i < storeJumps || held != ""); i++ {
		w.pass()
		if w.failed != nil {
			return
		}
		held = w.heldUp()
	}
	if held != "" {
		w.violated("one thing is bad, %s, and %s; %s", w.whatIsBad(), held, w.describe())
		return
	}
	w.tell("nothing is bad any more")
	for _, r := range w.nodes {
		r.disk.bad.there = false
	}
	if w.bucket != nil {
		w.bucket.bad = badObject{}
	}
}

// spoilSomething lets one thing go bad that the plan has.
func (w *World) spoilSomething() {
	if w.plan.Rate[BadObject] > 0 && (w.plan.Rate[BadSector] == 0 || w.rand.IntN(2) == 0) {
		w.bucket.spoilObject()
	} else if r := w.victim(); r != nil {
		w.spoilSector(r)
	}
}

func (w *World) whatIsBad() string {
	for _, r := range w.nodes {
		if s := r.disk.bad; s.there {
			return fmt.Sprintf("%s of node %d from %d on", s.file, r.id, s.from)
		}
	}
	if w.bucket == nil || w.bucket.bad.name == "" {
		return "and mended"
	}
	return fmt.Sprintf("object %s, refused %t", w.bucket.bad.name, w.bucket.bad.refused)
}

// heldUp says what does not go on beside the bad thing; empty when all does.
func (w *World) heldUp() string {
	if !w.converged() {
		return "the cluster does not converge"
	}
	for _, r := range w.nodes {
		if r.node == nil {
			continue
		}
		if held := w.heldUpAt(r); held != "" {
			return fmt.Sprintf("node %d: %s", r.id, held)
		}
	}
	if w.bucket != nil {
		for _, o := range w.bucket.recorded() {
			if !o.Object.Exists() {
				return fmt.Sprintf("entries %d to %d have no object", o.FirstSeq, o.LastSeq)
			}
		}
	}
	return ""
}

// heldUpAt reads everything at a node, as clients and as the scrubber, and looks at what it gives up.
func (w *World) heldUpAt(r *replica) string {
	scrubbed, err := r.node.Scrub(context.Background())
	if err != nil && !w.bucket.blames(err) {
		return fmt.Sprintf("it is not scrubbed: %v", err)
	}
	for _, f := range scrubbed.Findings {
		if path.Clean(f.File) != r.disk.bad.file && (w.bucket == nil || f.File != w.bucket.bad.file()) {
			return fmt.Sprintf("the scrubber finds %+v", f)
		}
	}
	if bad := r.disk.bad; bad.there && slices.ContainsFunc(r.node.Ledger().Copies(), func(c ledger.Copy) bool {
		return path.Clean(c.File) == bad.file
	}) {
		return "the file is not mended"
	}
	for i := range w.history.keys {
		_, err := r.node.Ledger().Get(w.history.keys[i].name, ledger.Selector{})
		if isFailure(err) && !w.bucket.blames(err) {
			return fmt.Sprintf("%s cannot be read: %v", w.history.keys[i].name, err)
		}
	}
	return w.bucket.stays(r)
}

// stays says which file stays that should go.
func (b *bucket) stays(r *replica) string {
	if b == nil || b.w.plan.Store.MaxLocalBytes == 0 {
		return ""
	}
	local, other := int64(0), ""
	for _, p := range r.node.Ledger().Placed() {
		if p.Cold {
			continue
		}
		local += int64(p.Bytes)
		if p.Object.Exists() && p.Object.Name != b.bad.name {
			other = tlog.SegmentID(p.FirstSeq, p.LastSeq)
		}
	}
	if other != "" && local > b.w.plan.Store.MaxLocalBytes {
		return fmt.Sprintf("%d bytes of segments are in files, and that of %s does not go", local, other)
	}
	return ""
}

// mended says whether no node knows of damage, once all that was bad for good is good again.
func (w *World) mended() bool {
	for _, r := range w.nodes {
		if w.plan.goesBad() && r.node != nil && len(r.node.Status().Damaged) > 0 {
			return false
		}
	}
	return true
}

// isFailure says that an error is not the answer that there is no such entry.
func isFailure(err error) bool {
	var missing *ledger.NotFoundError
	return err != nil && !errors.As(err, &missing)
}
