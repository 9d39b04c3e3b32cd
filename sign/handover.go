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
	handsOver := func(k Public) bool {
		isCurrent := k.Until == 0 && strings.HasPrefix(k.Verifier, change.Origin+"+")
		hasSigned := slices.Contains(signed, k.Verifier)
		isRetired := !slices.Contains(change.Keys, Public{Verifier: k.Verifier})
		return isCurrent && hasSigned && isRetired
	}
	next := slices.Clone(trusted)
	for _, k := range trusted {
		if handsOver(k) {
			next = slices.DeleteFunc(next, func(p Public) bool { return p.Verifier == k.Verifier })
		}
	}
	if len(next) == len(trusted) {
		return next, false
	}

	// A key with an expiry stays trusted only if the change lists it again.
	next = slices.DeleteFunc(next, func(p Public) bool { return p.Until != 0 && p.Origin() == change.Origin })
	for _, listed := range change.Keys {
		key, isTrusted := narrowTrust(trusted, listed)
		if isTrusted && !slices.Contains(VerifiersOf(next), key.Verifier) {
			next = append(next, key)
		}
	}
	return next, true
}

// narrowTrust returns a key that a valid handover lists, with the earlier of its listed expiry and its
// known one. It reports whether the key is to be trusted.
func narrowTrust(trusted []Public, listed Public) (Public, bool) {
	i := slices.Index(VerifiersOf(trusted), listed.Verifier)
	if i < 0 {
		// A new key with an expiry is a former key, which this verifier has no reason to start trusting.
		return listed, listed.Until == 0
	}
	knownExpiry := trusted[i].Until
	if knownExpiry != 0 && (listed.Until == 0 || knownExpiry < listed.Until) {
		listed.Until = knownExpiry
	}
	return listed, true
}

// VerifiersOf returns the verifier strings of keys, including expired ones.
func VerifiersOf(keys []Public) []string {
	out := make([]string, len(keys))
	for i, k := range keys {
		out[i] = k.Verifier
	}
	return out
}
