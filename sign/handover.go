package sign

import (
	"slices"
	"strings"
)

// HandOver returns the keys that are trusted after a change, and whether it is one that counts: a trusted key has signed it, and gives
// itself an end by it, under the same origin. Nothing else is a reason to trust others. A change by which a key has come in beside one
// that has leaked since would else lead back to that one.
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

// VerifiersOf returns the keys as text, whether their time is up or not.
func VerifiersOf(keys []Public) []string {
	out := make([]string, len(keys))
	for i, k := range keys {
		out[i] = k.Verifier
	}
	return out
}
