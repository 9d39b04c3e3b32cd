package witness

import (
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/cosig"
)

// maxAhead is how far a witness's clock may be ahead of the local one. Verifiers may reject a
// checkpoint with a future timestamp.
const maxAhead = 5 * time.Minute

// A Key is a witness's public Ed25519 key for cosignature/v1.
type Key struct{ key cosig.Key }

// ParseKey parses a verifier key of the form name+id+key, as published by a witness's operator.
func ParseKey(text string) (Key, error) {
	k, err := cosig.ParseKey(text)
	return Key{k}, err
}

// Name returns the name that the witness uses in its signature lines.
func (k *Key) Name() string { return k.key.Name() }

// A Cosignature is a witness's statement that, at a given time, this was the largest checkpoint of
// the log that it had seen.
type Cosignature struct {
	Line string // a signature line of a signed note, including the newline
	Time time.Time
}

func (k *Key) findCosignature(text, lines string) (Cosignature, error) {
	found, err := k.key.Find(text, lines)
	return Cosignature(found), err
}

// HasKey reports whether a witness of p has that public key, under any name.
func (p *Policy) HasKey(verifier string) bool {
	k, err := cosig.ParseKey(verifier)
	return err == nil && slices.ContainsFunc(p.Witnesses, func(w Witness) bool { return w.Key.key.Public().Equal(k.Public()) })
}
