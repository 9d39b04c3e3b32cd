package sign

import (
	"bytes"
	"crypto/fips140"
	"crypto/sha512"
	"encoding/base64"
	"strings"
	"sync/atomic"

	"github.com/oasisprotocol/curve25519-voi/curve"
	"github.com/oasisprotocol/curve25519-voi/curve/scalar"
	"github.com/oasisprotocol/curve25519-voi/primitives/ed25519"
	"golang.org/x/mod/sumdb/note"
)

// algorithmEd25519 is the first byte of an Ed25519 verifier key (C2SP signed-note).
const algorithmEd25519 = 1

// usesBeforeTable is the number of signatures that a verifier checks before it builds its table. The
// table pays for itself after about five checks, so a command that checks few does without it.
const usesBeforeTable = 8

// A fastVerifier checks signatures with curve25519-voi, which is faster than crypto/ed25519. That check
// is the largest cost of a client's proven call. A verifier that is used often precomputes a table of
// multiples of its key. It is safe for concurrent use.
//
// Ed25519 libraries differ in the unusual signatures that they accept. Members and auditors of every
// version must agree, so this verifier accepts exactly what Go accepts, with or without the table.
type fastVerifier struct {
	note.Verifier // has the key's name and hash
	public        ed25519.PublicKey

	uses  atomic.Uint64 // checks without the table
	table atomic.Pointer[curve.EdwardsBasepointTable]
}

// newVerifier is like note.NewVerifier.
func newVerifier(key string) (note.Verifier, error) {
	standard, err := note.NewVerifier(key)
	if err != nil {
		return nil, err
	}
	if fips140.Enabled() {
		return standard, nil // Only Go's own implementation is validated.
	}
	fields := strings.SplitN(key, "+", 3) // the name, the hash and the key
	encoded, err := base64.StdEncoding.DecodeString(fields[2])
	if err != nil {
		return nil, err
	}
	if encoded[0] != algorithmEd25519 {
		return standard, nil
	}
	return &fastVerifier{Verifier: standard, public: encoded[1:]}, nil
}

// Verify implements note.Verifier.
func (v *fastVerifier) Verify(message, signature []byte) bool {
	if table := v.table.Load(); table != nil {
		return v.verifyWithTable(table, message, signature)
	}
	// Only one caller sees this count. The others continue without the table, and do not wait.
	if v.uses.Add(1) == usesBeforeTable {
		v.buildTable()
	}
	return ed25519.VerifyWithOptions(v.public, message, signature, &ed25519.Options{Verify: ed25519.VerifyOptionsStdLib})
}

// buildTable precomputes the multiples of the key. A key that is not a point on the curve has no
// valid signatures, and gets no table.
func (v *fastVerifier) buildTable() {
	// Like Go, this accepts encodings that are not canonical.
	encoded := curve.CompressedEdwardsY(v.public)
	key, err := curve.NewEdwardsPoint().SetCompressedY(&encoded)
	if err != nil {
		return
	}
	v.table.Store(curve.NewEdwardsBasepointTable(key))
}

// verifyWithTable reports whether a signature (R, S) is valid for the key A. As in Go, S must be
// reduced, and R must be the canonical encoding of [S]B - [k]A, without the cofactor.
func (v *fastVerifier) verifyWithTable(table *curve.EdwardsBasepointTable, message, signature []byte) bool {
	if len(signature) != ed25519.SignatureSize {
		return false
	}
	r := signature[:curve.CompressedPointSize]
	var s, k scalar.Scalar
	if _, err := s.SetCanonicalBytes(signature[len(r):]); err != nil {
		return false
	}

	hash := sha512.New()
	hash.Write(r)
	hash.Write(v.public) // as given, even if it is not canonical
	hash.Write(message)
	var sum [sha512.Size]byte
	if _, err := k.SetBytesModOrderWide(hash.Sum(sum[:0])); err != nil {
		return false
	}

	// The points are subtracted. Negating k modulo the group order instead would give another result
	// for a key with a component of small order.
	var sB, kA, difference curve.EdwardsPoint
	sB.MulBasepoint(curve.ED25519_BASEPOINT_TABLE, &s)
	kA.MulBasepoint(table, &k)
	difference.Sub(&sB, &kA)
	var want curve.CompressedEdwardsY
	want.SetEdwardsPoint(&difference)
	return bytes.Equal(r, want[:])
}
