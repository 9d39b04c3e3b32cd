package sign

import (
	"slices"
	"strings"
)

// HandOver returns the keys to trust after a change, and reports whether the change is a valid
// handover. A handover must keep the origin, and must be signed by a trusted key that the change
// retires. Accepting other changes would be unsafe. For example, an old change may have added a key
// alongside another key that has since leaked. Following that change would trust the leaked key
// again.
func HandOver(trusted []Public, change *Change, signed []string) ([]Public, bool) {
	next, ok := slices.Clone(trusted), false
	for _, k := range trusted {
		stays := slices.Contains(change.Keys, Public{Verifier: k.Verifier})
		if stays || k.Until != 0 || !slices.Contains(signed, k.Verifier) || !strings.HasPrefix(k.Verifier, change.Origin+"+") {
			continue
		}
		ok = true
		next = slices.DeleteFunc(next, func(p Public) bool { return p.Verifier == k.Verifier })
		for _, p := range change.Keys {
			if !slices.Contains(VerifiersOf(next), p.Verifier) {
				next = append(next, p)
			}
		}
	}
	return next, ok
}

// VerifiersOf returns the verifier strings of keys, including expired ones.
func VerifiersOf(keys []Public) []string {
	out := make([]string, len(keys))
	for i, k := range keys {
		out[i] = k.Verifier
	}
	return out
}
