package sim

import (
	"context"
	"crypto/sha256"
	"errors"
	"path"
	"slices"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// injectBitRot flips a bit of a recorded object, provided that it can be repaired: nothing else is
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
	objects := b.objectsWithFile(b.neverEvicts)
	if len(objects) == 0 {
		return
	}
	o := objects[b.rand.IntN(len(objects))].Object
	if b.flipBit(o.Name) {
		b.corruptAtRest[o.Name] = true
		delete(b.corruptUploads, o.Name) // the object is now tracked as corrupt at rest
		b.w.countFault(StoreRot)
		b.w.traceFault("a bit of object %s flips", o.Name)
	}
}

// loseObject deletes a recorded object of which a member has the file, and reports whether it did. Only
// that member can refill the store.
func (b *bucket) loseObject() (isLost bool) {
	anyMember := func(*replica) bool { return true }
	objects := b.objectsWithFile(anyMember)
	if len(objects) == 0 {
		return false
	}
	name := pick(b.rand, objects...).Object.Name
	b.accessDirectly(func(s objstore.Store) { isLost = s.Delete(context.Background(), name) == nil })
	if isLost {
		b.corruptAtRest[name] = true
		b.w.traceFault("object %s is lost", name)
	}
	return isLost
}

// objectsWithFile returns the recorded objects whose bytes one of the selected members has in a file.
func (b *bucket) objectsWithFile(selects func(*replica) bool) (objects []manifest.Recorded) {
	for _, o := range b.recordedSegments() {
		hasFile := func(r *replica) bool {
			if r.node == nil || r.id == 0 || !selects(r) || !b.w.isMember(r) {
				return false
			}
			data, err := vfs.ReadFile(r.disk.mem, path.Join(segmentDir, tlog.SegmentID(o.FirstSeq, o.LastSeq)+".seg"), 1<<30)
			return err == nil && sha256.Sum256(data) == o.Object.SHA256
		}
		if o.Object.Exists() && slices.ContainsFunc(b.w.nodes, hasFile) {
			objects = append(objects, o)
		}
	}
	return objects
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
