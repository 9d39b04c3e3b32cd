package sim

import (
	"errors"
	"slices"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// badObject is an object that the store refuses to everybody, or gives with a wrong bit, always the same one. Its bytes are right
// all the while.
type badObject struct {
	name    string // empty: there is none
	refused bool
	bit     int64 // else: which one
}

// fault is what the object does to a request.
func (o *badObject) fault(q objstore.Request) (f objstore.Fault) {
	if o.name == "" || q.Key != o.name {
		return f
	}
	if o.refused {
		f.Kind = objstore.Refused
	} else if at := o.bit - 8*q.Off; q.Op == objstore.OpGet && at >= 0 && (q.Len <= 0 || at < 8*q.Len) {
		f.Kind, f.At = objstore.Flipped, at
	}
	return f
}

// file is how errors name the object.
func (o *badObject) file() string { return "mem/" + o.name }

// blames says whether an error is about the bad object. Without a store there is none.
func (b *bucket) blames(err error) bool {
	if b == nil || b.bad.name == "" {
		return false
	}
	o := &b.bad
	var damaged *vfs.CorruptError
	var away *objstore.UnavailableError
	var cold *ledger.ColdError
	var failed *objstore.Error
	return errors.As(err, &damaged) && (damaged.File == o.file() || damaged.File == o.name) || errors.As(err, &away) && away.Object == o.name ||
		errors.As(err, &cold) && cold.Object == o.name || errors.As(err, &failed) && failed.Key == o.name
}

// spoilObject makes a recorded object bad, for long. It may be made anew meanwhile, from a file, so no machine is about to go.
func (b *bucket) spoilObject() {
	w := b.w
	if w.isBad() || !w.admin.idle() || b.ailing() {
		return
	}
	for _, r := range w.nodes {
		if r.wiped {
			return
		}
	}
	objects := slices.DeleteFunc(slices.Clone(b.recorded()), func(r manifest.Recorded) bool { return !r.Object.Exists() })
	if len(objects) == 0 {
		return
	}
	o := objects[b.rand.IntN(len(objects))].Object
	b.bad = badObject{name: o.Name, refused: b.rand.IntN(2) == 0, bit: b.rand.Int64N(8 * int64(o.Bytes))}
	w.fault(BadObject)
	w.tell("object %s is bad, refused %t", o.Name, b.bad.refused)
	name := o.Name
	w.later(w.about(badTime), func() {
		if w.faults && b.bad.name == name {
			w.tell("object %s is good again", name)
			b.bad = badObject{}
		}
	})
}
