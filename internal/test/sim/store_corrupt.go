package sim

import (
	"context"
	"crypto/sha256"
	"errors"
	"path"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// injectBitRot flips a bit of a recorded object or deletes it, provided that it can be repaired: nothing else is
// corrupt, no membership change is in progress, and a node that never evicts has the object's bytes
// in a file. Faults that would break these conditions are suspended until the repair (see
// hasCorruptObject).
func (b *bucket) injectBitRot() {
	if !b.w.admin.isIdle() || b.hasCorruptObject() {
		return
	}
	for _, r := range b.w.nodes {
		if r.hasBitRot || r.wiped {
			return
		}
	}
	var objects []manifest.Recorded
	for _, r := range b.recordedSegments() {
		if r.Object.Exists() && b.hasLocalCopy(r) {
			objects = append(objects, r)
		}
	}
	if len(objects) == 0 {
		return
	}
	o := objects[b.rand.IntN(len(objects))].Object
	damage, what := b.flipBit, "has a flipped bit"
	if b.rand.IntN(3) == 0 {
		damage, what = b.loseObject, "is lost"
	}
	if damage(o.Name) {
		b.corruptAtRest[o.Name] = true
		delete(b.corruptUploads, o.Name) // the object is now tracked as corrupt at rest
		b.w.countFault(StoreRot)
		b.w.traceFault("object %s %s", o.Name, what)
	}
}

// loseObject deletes an object, and reports whether the store allowed that.
func (b *bucket) loseObject(key string) (isLost bool) {
	b.accessDirectly(func(s objstore.Store) { isLost = s.Delete(context.Background(), key) == nil })
	return isLost
}

// hasLocalCopy reports whether a member that never evicts has the bytes of an object.
func (b *bucket) hasLocalCopy(o manifest.Recorded) bool {
	for _, r := range b.w.nodes {
		if r.node == nil || r.id == 0 || !b.neverEvicts(r) || !b.w.isMember(r) {
			continue
		}
		data, err := vfs.ReadFile(r.disk.mem, path.Join(segmentDir, tlog.SegmentID(o.FirstSeq, o.LastSeq)+".seg"), 1<<30)
		if err == nil && sha256.Sum256(data) == o.Object.SHA256 {
			return true
		}
	}
	return false
}

// flipBit flips a random bit of an object.
func (b *bucket) flipBit(key string) bool {
	return b.mem.Tamper(key, func(data []byte) []byte {
		data[b.rand.IntN(len(data))] ^= 1 << b.rand.IntN(8)
		return data
	})
}

// maybeCorruptUpload occasionally corrupts an object that was just uploaded. A node must read an
// object back before recording it.
func (b *bucket) maybeCorruptUpload(key string) {
	_, err := objstore.ParseSegmentName(key)
	if err != nil || !b.w.faults || b.rand.Float64() >= b.w.plan.Rate[StoreCorruptUpload] || b.hasCorruptObject() {
		return
	}
	if _, needed := b.watch.findReferenced(key); needed {
		return // it is being repaired
	}
	if b.flipBit(key) {
		b.corruptUploads[key] = true
		b.w.countFault(StoreCorruptUpload)
		b.w.traceFault("object %s is corrupted during upload", key)
	}
}

// hasCorruptObject reports whether a referenced object is corrupt. It returns false if b is nil.
func (b *bucket) hasCorruptObject() bool {
	if b == nil {
		return false
	}
	ailing := false
	for key := range b.corruptAtRest { // iteration order does not matter
		if b.isIntact(key) {
			delete(b.corruptAtRest, key)
		} else if _, needed := b.watch.findReferenced(key); needed {
			ailing = true
		}
	}
	return ailing
}

// isIntact reports whether an object has the bytes that were uploaded.
func (b *bucket) isIntact(key string) (ok bool) {
	b.accessDirectly(func(s objstore.Store) {
		_, _, err := objstore.ReadAll(context.Background(), s, key, 1<<30)
		ok = err == nil
	})
	return ok
}

// deleteCorruptUploads acts as an operator would when a node reports that a corrupt object blocks
// an upload: it deletes the object. No such object may have been recorded.
func (b *bucket) deleteCorruptUploads() {
	for key := range b.corruptUploads { // iteration order does not matter
		b.accessDirectly(func(s objstore.Store) {
			_, _, err := objstore.ReadAll(context.Background(), s, key, 1<<30)
			if !errors.Is(err, objstore.ErrMismatch) {
				return
			}
			if _, needed := b.watch.findReferenced(key); needed {
				b.w.failf("object %s was corrupted during upload but is recorded", key)
			}
			if err := s.Delete(context.Background(), key); err != nil && !errors.Is(err, objstore.ErrLocked) {
				b.w.failf("object %s cannot be deleted: %w", key, err)
			}
		})
	}
}
