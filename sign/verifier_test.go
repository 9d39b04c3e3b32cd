package sign

import (
	"bytes"
	"crypto/ed25519"
	"crypto/sha512"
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

// compareWithGo checks that both implementations give the same verdict, and returns it.
func compareWithGo(t *testing.T, public, message, signature []byte) bool {
	t.Helper()
	want := ed25519.Verify(public, message, signature)
	if got := verifierFor(t, public).Verify(message, signature); got != want {
		t.Fatalf("key %x, message %x, signature %x: valid is %v, but %v in Go", public, message, signature, got, want)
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

func TestVerifierAgreesOnUnusualPoints(t *testing.T) {
	verdicts := map[bool]int{}
	points := unusualPoints()
	for _, key := range points {
		for _, nonce := range points {
			for i := range byte(8) { // Whether the small parts cancel depends on the hash modulo 8.
				message := []byte{i}
				hash := sha512.Sum512(slices.Concat(nonce.encoded, key.encoded, message))
				s, _ := scalar.NewFromBytesModOrderWide(hash[:])
				s.Mul(s, key.secret)
				s.Add(s, nonce.secret)
				encoded, _ := s.MarshalBinary()
				verdicts[compareWithGo(t, key.encoded, message, slices.Concat(nonce.encoded, encoded))]++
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
		v := verifierFor(b, public)
		for b.Loop() {
			v.Verify(message, signature)
		}
	})
}
