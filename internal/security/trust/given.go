package trust

import (
	"fmt"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/base/plaintext"
	"github.com/scribe-ledger/scribe/internal/base/reload"
	"github.com/scribe-ledger/scribe/sign"
)

// MaxKeyFileBytes is the maximum size of a file of verifier keys.
const MaxKeyFileBytes = 64 << 10

// A KeyFile is a file of verifier keys, with the keys that it had when it was last valid.
type KeyFile struct {
	Name string
	Keys []string
}

// ReadKeyFile reads a file of verifier keys. Its errors never quote the content, which could be a
// private key.
func ReadKeyFile(name string) (KeyFile, error) {
	if reload.IsStream(name) {
		return KeyFile{}, fmt.Errorf("%s is not a regular file, so it cannot be reread: pass its keys as text", name)
	}
	b, err := readKeyFile(name)
	if err != nil {
		return KeyFile{}, err
	}
	keys := strings.Fields(plaintext.Decode(b))
	hasOtherText := slices.ContainsFunc(keys, func(key string) bool { return !sign.IsVerifier(key) })
	if len(keys) == 0 || len(keys) > sign.MaxKeys || hasOtherText {
		return KeyFile{}, fmt.Errorf("%s must contain 1 to %d verifier keys: save the output of scribe checkpoint "+
			"--verifier-key in it", name, sign.MaxKeys)
	}
	return KeyFile{Name: name, Keys: keys}, nil
}

// Sources is where the user has given the verifier keys.
type Sources struct {
	Fixed []string // given as text
	Files []KeyFile
}

// Keys returns the keys of all sources, sorted.
func (s Sources) Keys() []string {
	keys := slices.Clone(s.Fixed)
	for _, file := range s.Files {
		keys = append(keys, file.Keys...)
	}
	slices.Sort(keys)
	return slices.Compact(keys)
}

// Reread returns the sources as they are now. A missing, empty or invalid file keeps its last keys.
func (s Sources) Reread() Sources {
	s.Files = slices.Clone(s.Files)
	for i, file := range s.Files {
		if now, err := ReadKeyFile(file.Name); err == nil {
			s.Files[i] = now
		}
	}
	return s
}

// Given is the keys that a running verifier has taken from its user. It performs no I/O.
type Given struct {
	Keys []string

	signers []string // the keys that have signed one of the verifier's pins
}

// WithSigners records which of the trusted keys have signed a pin. A verifier calls it before it
// replaces the pin, so that Replace still recognizes those keys afterwards.
func (g Given) WithSigners(trusted Keys, pin sign.Signed) Given {
	for _, key := range trusted.Current {
		if !slices.Contains(g.signers, key.Verifier) && hasSigned(key.Verifier, pin) {
			g.signers = append(slices.Clip(g.signers), key.Verifier)
		}
	}
	return g
}

// Replace returns the result of the user giving the keys in reread instead. It omits those that
// would revive a retired key, and keeps g.Keys if no key is left. The verifier trusts the keys in
// trusted so far.
func (g Given) Replace(reread []string, trusted Keys, pin sign.Signed) Given {
	g = g.WithSigners(trusted, pin)
	current := sign.VerifiersOf(trusted.Current)
	replaced := slices.DeleteFunc(slices.Clone(g.signers), func(key string) bool { return slices.Contains(current, key) })
	revives := func(given string) bool {
		// The known changes can lead from the given key to a retired one.
		successors := Keys{Changes: trusted.Changes}.WithGiven([]string{given}).Current
		isRetired := func(key sign.Public) bool { return IsRetired(key.Verifier, pin, replaced) }
		return !slices.Contains(g.Keys, given) && slices.ContainsFunc(successors, isRetired)
	}
	if keys := slices.DeleteFunc(slices.Clone(reread), revives); len(keys) > 0 {
		g.Keys = keys
	}
	return g
}

// IsRetired reports whether a key in a file that was reread is one that the ledger has left behind.
// replaced has the keys that have signed one of the verifier's pins, and are no longer trusted.
func IsRetired(key string, pin sign.Signed, replaced []string) bool {
	if pin.Origin == "" || hasSigned(key, pin) {
		// The operator can undo a mistaken replacement, until the pin has moved on.
		return false
	}
	origin := sign.Public{Verifier: key}.Origin()
	isOfFormerOrigin := origin != pin.Origin && sign.Descends(origin, pin.Origin)
	return isOfFormerOrigin || slices.Contains(replaced, key)
}

func hasSigned(key string, pin sign.Signed) bool {
	_, err := sign.Open(pin.Note, key)
	return err == nil
}
