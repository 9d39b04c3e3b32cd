package sim

import (
	"errors"
	"slices"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// A badObject is an object that the store denies to all nodes, or always serves with the same bit
// flipped. Its stored bytes remain intact.
type badObject struct {
	name   string // empty if no object is bad
	denied bool
	bit    int64 // the flipped bit, unless denied
}

// faultFor returns the fault to inject into q.
func (o *badObject) faultFor(q objstore.Request) (f objstore.Fault) {
	if o.name == "" || q.Key != o.name {
		return f
	}
	if o.denied {
		f.Kind = objstore.Refused
	} else if at := o.bit - 8*q.Off; q.Op == objstore.OpGet && at >= 0 && (q.Len <= 0 || at < 8*q.Len) {
		f.Kind, f.At = objstore.Flipped, at
	}
	return f
}

// fileName returns the name of the object as it appears in errors.
func (o *badObject) fileName() string { return "mem/" + o.name }

// isBadObjectError reports whether err concerns the bad object. It returns false if b is nil.
func (b *bucket) isBadObjectError(err error) bool {
	if b == nil || b.bad.name == "" {
		return false
	}
	o := &b.bad
	var damaged *vfs.CorruptError
	var away *objstore.UnavailableError
	var cold *ledger.ColdError
	var failed *objstore.Error
	return (errors.As(err, &damaged) && (damaged.File == o.fileName() || damaged.File == o.name)) || (errors.As(err, &away) && away.Object == o.name) ||
		(errors.As(err, &cold) && cold.Object == o.name) || (errors.As(err, &failed) && failed.Key == o.name)
}

// injectBadObject makes the object of a recorded segment corrupt or unreadable for a long time. It
// does nothing while a machine is about to be removed, because that machine's file may be needed to
// upload the object again.
func (b *bucket) injectBadObject() {
	w := b.w
	if w.hasBadMedia() || !w.admin.isIdle() || b.hasCorruptObject() {
		return
	}
	for _, r := range w.nodes {
		if r.wiped {
			return
		}
	}
	objects := slices.DeleteFunc(slices.Clone(b.recordedSegments()), func(r manifest.Recorded) bool { return !r.Object.Exists() })
	if len(objects) == 0 {
		return
	}
	o := objects[b.rand.IntN(len(objects))].Object
	b.bad = badObject{name: o.Name, denied: b.rand.IntN(2) == 0, bit: b.rand.Int64N(8 * int64(o.Bytes))}
	w.countFault(BadObject)
	w.traceFault("object %s is bad, denied %t", o.Name, b.bad.denied)
	name := o.Name
	w.runAfter(w.drawExp(badObjectDuration), func() {
		if w.faults && b.bad.name == name {
			w.traceFault("object %s is good again", name)
			b.bad = badObject{}
		}
	})
}
