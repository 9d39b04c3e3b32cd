package sign

import (
	"slices"
	"strings"
)

// HandOver returns the keys to trust after a change, and reports whether the change is a valid
// handover. A handover must keep the origin, and must be signed by a trusted key that has no expiry
// yet and that the change retires. Accepting other changes would be unsafe. For example, an old
// change may have added a key alongside another key that has since leaked. Following that change
// would trust the leaked key again.
//
// A handover only narrows the trust in older keys. A key with an expiry is dropped if the change
// omits it. Its expiry never moves later. If such a key was not trusted before, it is not added.
func HandOver(trusted []Public, change *Change, signed []string) ([]Public, bool) {
	next, ok := slices.Clone(trusted), false
	for _, k := range trusted {
		stays := slices.Contains(change.Keys, Public{Verifier: k.Verifier})
		if stays || k.Until != 0 || !slices.Contains(signed, k.Verifier) || !strings.HasPrefix(k.Verifier, change.Origin+"+") {
			continue
		}
		ok = true
		next = slices.DeleteFunc(next, func(p Public) bool { return p.Verifier == k.Verifier })
	}
	if !ok {
		return next, false
	}
	next = slices.DeleteFunc(next, func(p Public) bool { return p.Until != 0 && p.Origin() == change.Origin })
	for _, p := range change.Keys {
		if i := slices.Index(VerifiersOf(trusted), p.Verifier); i < 0 && p.Until != 0 {
			continue
		} else if i >= 0 && trusted[i].Until != 0 && (p.Until == 0 || trusted[i].Until < p.Until) {
			p.Until = trusted[i].Until
		}
		if !slices.Contains(VerifiersOf(next), p.Verifier) {
			next = append(next, p)
		}
	}
	return next, true
}

// VerifiersOf returns the verifier strings of keys, including expired ones.
func VerifiersOf(keys []Public) []string {
	out := make([]string, len(keys))
	for i, k := range keys {
		out[i] = k.Verifier
	}
	return out
}
