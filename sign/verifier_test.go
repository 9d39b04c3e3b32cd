package sign

import (
	"bytes"
	"crypto/ed25519"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/subtle"
	"encoding/base64"
	"fmt"
	"math/big"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/oasisprotocol/curve25519-voi/curve"
	"github.com/oasisprotocol/curve25519-voi/curve/scalar"
	"golang.org/x/mod/sumdb/note"
)

func verifierFor(t testing.TB, public []byte) note.Verifier {
	key, err := note.NewEd25519VerifierKey("ledger", public)
	if err != nil {
		t.Fatal(err)
	}
	v, err := newVerifier(key)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// verifierWithTable is like verifierFor, but does not wait for uses before it builds the table.
func verifierWithTable(t testing.TB, public []byte) note.Verifier {
	v := verifierFor(t, public)
	if fast, ok := v.(*fastVerifier); ok {
		fast.buildTable()
	}
	return v
}

// compareWithGo checks that Go and the verifier, with and without a table, give the same verdict. It
// returns that verdict.
func compareWithGo(t *testing.T, public, message, signature []byte) bool {
	t.Helper()
	want := ed25519.Verify(public, message, signature)
	if got := verifierFor(t, public).Verify(message, signature); got != want {
		t.Fatalf("key %x, message %x, signature %x: valid is %v, but %v in Go", public, message, signature, got, want)
	}
	v := verifierWithTable(t, public)
	if got := v.Verify(message, signature); got != want {
		t.Fatalf("key %x, message %x, signature %x: valid is %v with a table, but %v in Go", public, message, signature, got, want)
	}
	if fast, ok := v.(*fastVerifier); ok && want && fast.uses.Load() > 0 {
		t.Fatalf("key %x has a valid signature, but no table was used", public)
	}
	return want
}

// A knownPoint encodes secret times the base point, plus a point of small order.
type knownPoint struct {
	encoded []byte
	secret  *scalar.Scalar
}

// unusualPoints returns the points on which Ed25519 libraries disagree: those of small and of mixed
// order, and the encodings that are not canonical.
func unusualPoints() (points []knownPoint) {
	for _, secret := range []*scalar.Scalar{scalar.New(), scalar.NewFromUint64(12345)} {
		for _, torsion := range curve.EIGHT_TORSION {
			p := curve.NewEdwardsPoint().Mul(curve.ED25519_BASEPOINT_POINT, secret)
			encoded, _ := p.Add(p, torsion).MarshalBinary()
			points = append(points, knownPoint{encoded, secret})
		}
	}
	// These are y = p-1, p and p+1 with either sign, and y = 1 with a negative zero as x.
	for _, low := range []byte{0xec, 0xed, 0xee} {
		for _, high := range []byte{0x7f, 0xff} {
			encoded := slices.Concat([]byte{low}, bytes.Repeat([]byte{0xff}, 30), []byte{high})
			points = append(points, knownPoint{encoded, scalar.New()})
		}
	}
	return append(points, knownPoint{[]byte{0: 1, 31: 0x80}, scalar.New()})
}

// signWithPoints returns a signature that is valid apart from the points' components of small order,
// and their encodings.
func signWithPoints(key, nonce knownPoint, message []byte) []byte {
	hash := sha512.Sum512(slices.Concat(nonce.encoded, key.encoded, message))
	s, _ := scalar.NewFromBytesModOrderWide(hash[:])
	s.Mul(s, key.secret)
	s.Add(s, nonce.secret)
	encoded, _ := s.MarshalBinary()
	return slices.Concat(nonce.encoded, encoded)
}

// FuzzVerifierAgreesWithGo signs inside the target, because mutated bytes are almost never a valid
// signature. It then flips bits of the key and the signature, and changes the signature's length.
func FuzzVerifierAgreesWithGo(f *testing.F) {
	points := unusualPoints()
	const ordinary = 8 // has no component of small order
	none := []byte{}
	for i := range byte(len(points)) {
		for message := range byte(8) {
			f.Add(i, byte(ordinary), uint64(0), []byte{message}, none, false, int8(0))
			f.Add(byte(1), i, uint64(0), []byte{message}, none, false, int8(0))
		}
		f.Add(i, i, uint64(i), none, none, false, int8(0))
		f.Add(i, i, uint64(0), none, none, true, int8(0))
		f.Add(i, i, uint64(0), none, []byte{i}, false, int8(0))
	}
	for _, extraBytes := range []int8{-64, -32, -1, 1, 64} {
		f.Add(byte(ordinary), byte(ordinary), uint64(0), none, none, false, extraBytes)
	}
	f.Add(byte(ordinary), byte(ordinary), uint64(0), none, []byte{95: 0x80}, false, int8(0))

	f.Fuzz(func(t *testing.T, keyIndex, nonceIndex byte, offset uint64, message, flips []byte, addsOrder bool, extraBytes int8) {
		key := points[int(keyIndex)%len(points)].plus(offset)
		signature := signWithPoints(key, points[int(nonceIndex)%len(points)], message)
		if addsOrder {
			signature = withOrderAdded(signature)
		}
		both := slices.Concat(key.encoded, signature)
		subtle.XORBytes(both, both, flips)
		public, signature := both[:ed25519.PublicKeySize], both[ed25519.PublicKeySize:]
		resized := make([]byte, max(0, len(signature)+int(extraBytes)))
		copy(resized, signature)
		compareWithGo(t, public, message, resized)
	})
}

// plus adds n times the base point. If n is 0, it keeps the encoding.
func (p knownPoint) plus(n uint64) knownPoint {
	if n == 0 {
		return p
	}
	secret := scalar.NewFromUint64(n)
	encoded := curve.CompressedEdwardsY(p.encoded)
	point, _ := curve.NewEdwardsPoint().SetCompressedY(&encoded)
	point.Add(point, curve.NewEdwardsPoint().Mul(curve.ED25519_BASEPOINT_POINT, secret))
	sum, _ := point.MarshalBinary()
	return knownPoint{sum, secret.Add(secret, p.secret)}
}

func TestVerifierRejectsKeysOfOtherLengths(t *testing.T) {
	for _, length := range []int{0, 31, 33} {
		encoded := append([]byte{algorithmEd25519}, make([]byte, length)...)
		hash := sha256.Sum256(append([]byte("ledger\n"), encoded...))
		key := fmt.Sprintf("ledger+%x+%s", hash[:4], base64.StdEncoding.EncodeToString(encoded))
		if _, err := newVerifier(key); err == nil {
			t.Errorf("a key of %d bytes is accepted", length)
		}
	}
}

func TestVerifierAgreesOnUnusualPoints(t *testing.T) {
	verdicts := map[bool]int{}
	points := unusualPoints()
	for _, key := range points {
		for _, nonce := range points {
			for i := range byte(8) { // Whether the small parts cancel depends on the hash modulo 8.
				message := []byte{i}
				verdicts[compareWithGo(t, key.encoded, message, signWithPoints(key, nonce, message))]++
			}
		}
	}
	if verdicts[true] < 100 || verdicts[false] < 100 {
		t.Errorf("the cases do not cover both verdicts: %v", verdicts)
	}
}

func TestVerifierAgreesOnChangedSignatures(t *testing.T) {
	public, private, _ := ed25519.GenerateKey(rand.NewChaCha8([32]byte{}))
	message := []byte("a checkpoint")
	signature := ed25519.Sign(private, message)
	if !compareWithGo(t, public, message, signature) {
		t.Fatal("the signature is invalid")
	}
	for _, field := range [][]byte{public, message, signature} {
		for bit := range 8 * len(field) {
			field[bit/8] ^= 1 << (bit % 8)
			compareWithGo(t, public, message, signature)
			field[bit/8] ^= 1 << (bit % 8)
		}
	}
	for _, other := range [][]byte{nil, signature[:63], append(signature[:64:64], 0), withOrderAdded(signature)} {
		if compareWithGo(t, public, message, other) {
			t.Errorf("signature %x is valid", other)
		}
	}
}

// withOrderAdded returns a signature whose scalar is equivalent, but not reduced.
func withOrderAdded(signature []byte) []byte {
	order, _ := new(big.Int).SetString("1000000000000000000000000000000014def9dea2f79cd65812631a5cf5d3ed", 16)
	s := bytes.Clone(signature[32:])
	slices.Reverse(s)
	order.Add(order, new(big.Int).SetBytes(s)).FillBytes(s)
	slices.Reverse(s)
	return slices.Concat(signature[:32], s)
}

func BenchmarkVerifier(b *testing.B) {
	public, private, _ := ed25519.GenerateKey(nil)
	message := make([]byte, 100)
	signature := ed25519.Sign(private, message)
	b.Run("go", func(b *testing.B) {
		for b.Loop() {
			ed25519.Verify(public, message, signature)
		}
	})
	b.Run("voi", func(b *testing.B) {
		for b.Loop() {
			verifierFor(b, public).Verify(message, signature)
		}
	})
	b.Run("table", func(b *testing.B) {
		v := verifierWithTable(b, public)
		for b.Loop() {
			v.Verify(message, signature)
		}
	})
	b.Run("build-table", func(b *testing.B) {
		for b.Loop() {
			verifierWithTable(b, public)
		}
	})
}
