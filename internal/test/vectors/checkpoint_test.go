package vectors

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/mod/sumdb/note"

	"github.com/scribe-ledger/scribe/merkle"
)

const origin = "example.com/ledger"

var (
	ledgerKey  = newSigner(origin, "ledger")
	otherKey   = newSigner(origin, "other")
	witnessKey = newSigner("witness.example", "witness")
)

// A signer is a signing key. Unlike a sign.Key, it signs any text.
type signer struct {
	name, verifier string
	id             []byte
	private        ed25519.PrivateKey
}

// newSigner derives a key from a label. Its base64 has a "+", so that a verifier must split the key
// at the first two only.
func newSigner(name, label string) *signer {
	for seed := sha256.Sum256([]byte(label)); ; seed = sha256.Sum256(seed[:]) {
		private := ed25519.NewKeyFromSeed(seed[:])
		verifier := must(note.NewEd25519VerifierKey(name, private.Public().(ed25519.PublicKey)))
		if parts := strings.Split(verifier, "+"); len(parts) > 3 {
			return &signer{name, verifier, must(hex.DecodeString(parts[1])), private}
		}
	}
}

// withAlgorithm returns k with another algorithm byte, and the key id that follows from it.
func (k *signer) withAlgorithm(algorithm byte) *signer {
	key := append([]byte{algorithm}, k.private.Public().(ed25519.PublicKey)...)
	sum := sha256.Sum256(append([]byte(k.name+"\n"), key...))
	return &signer{k.name, fmt.Sprintf("%s+%x+%s", k.name, sum[:4], b64(key)), sum[:4], k.private}
}

func (k *signer) signature(text string) string {
	return b64(slices.Concat(k.id, ed25519.Sign(k.private, []byte(text))))
}

func (k *signer) line(text string) string { return "— " + k.name + " " + k.signature(text) + "\n" }

func signNote(text string, keys ...*signer) string {
	signed := text + "\n"
	for _, k := range keys {
		signed += k.line(text)
	}
	return signed
}

func checkpointText(origin string, size any, root merkle.Hash) string {
	return fmt.Sprintf("%s\n%v\n%s\n", origin, size, b64(root[:]))
}

func (t *tree) unsigned() string { return checkpointText(origin, t.size(), t.root()) }

func (t *tree) checkpoint() string { return signNote(t.unsigned(), ledgerKey) }

// result adds the tree's checkpoint to the fields of a vector's result.
func (t *tree) result(fields object) object {
	return fields.with("checkpoint", object{"origin": origin, "size": decimal(t.size()), "root": t.root().String()})
}

// Fragments of the Go client's errors.
const (
	untrusted    = "not by a trusted key"
	badSignature = "invalid signature"
	wrongRoot    = "gives root"
)

func checkpointVectors(s *suite) {
	l := sample()
	text, want, root := l.unsigned(), l.result(nil), l.root()
	signed := func(text string) string { return signNote(text, ledgerKey) }
	s.rule = "Checkpoints"
	s.accept("signed", nil, signed(text), want)
	s.accept("empty ledger", nil, new(tree).checkpoint(), new(tree).result(nil))
	s.accept("size beyond 2^53", nil, huge().checkpoint(), huge().result(nil))
	s.accept("size 2^64-1", nil, signed(checkpointText(origin, "18446744073709551615", root)),
		want.with("checkpoint.size", "18446744073709551615"))
	cosignature := "— witness.example " + b64(slices.Concat(witnessKey.id, make([]byte, 72))) + "\n"
	s.accept("cosigned, with a longer signature", nil, signed(text)+cosignature, want)
	s.accept("cosignature first", nil, signNote(text, witnessKey, ledgerKey), want)
	s.accept("also signed by an unknown key of the ledger", nil, signNote(text, otherKey, ledgerKey), want)
	s.accept("invalid signature of an unknown key", nil, signed(text)+otherKey.line("other"), want)
	renamed := *ledgerKey
	renamed.name = "other.example"
	s.accept("the key's id under another name is ignored", nil, signed(text)+renamed.line("other"), want)
	s.accept("second of two trusted keys", nil, signed(text), want).trusting(otherKey, ledgerKey)
	accented := newSigner("exämple.com/😀", "accented")
	s.accept("non-ASCII origin", nil, signNote(checkpointText(accented.name, l.size(), root), accented),
		want.with("checkpoint.origin", accented.name)).trusting(accented)

	s.rule = "Checkpoints: signature"
	s.reject("unsigned", nil, text, "is unsigned")
	s.reject("signed by an unknown key", nil, signNote(text, otherKey), untrusted)
	s.reject("only cosigned", nil, signNote(text, witnessKey), untrusted)
	s.reject("signature under another name", nil, signNote(text, &renamed), untrusted)
	s.reject("signature under another key id", nil, signNote(text, &signer{origin, "", otherKey.id, ledgerKey.private}), untrusted)
	s.reject("another key's signature under the key's id", nil, signNote(text, &signer{origin, "", ledgerKey.id, otherKey.private}), badSignature)
	s.reject("size changed after signing", nil, replaceOnce(signed(text), "\n23\n", "\n24\n"), badSignature)
	s.reject("root changed after signing", nil, replaceOnce(signed(text), b64(root[:]), b64(otherHash[:])), badSignature)
	s.reject("signature without the last newline", nil, text+"\n"+ledgerKey.line(strings.TrimSuffix(text, "\n")), badSignature)
	s.reject("signature with a trailing byte", nil, text+"\n— "+origin+" "+
		b64(slices.Concat(ledgerKey.id, ed25519.Sign(ledgerKey.private, []byte(text)), []byte{0}))+"\n", badSignature)
	s.reject("invalid signature of a second trusted key", nil, signed(text)+otherKey.line("other"), badSignature).trusting(ledgerKey, otherKey)
	s.reject("origin is not the key's", nil, signed(checkpointText("other.example", l.size(), root)), untrusted)
	s.reject("signed by the trusted key of another origin", nil, signNote(text, witnessKey), untrusted).trusting(ledgerKey, witnessKey)

	s.rule = "Checkpoints: form"
	for _, size := range []string{"023", "+23", "-23", "23 ", "2_3", "0x17", "23.0", "２３", "", "18446744073709551639"} {
		s.reject(fmt.Sprintf("size %q", size), nil, signed(checkpointText(origin, size, root)), "invalid checkpoint size")
	}
	withRoot := func(line string) string { return signed(replaceOnce(text, b64(root[:]), line)) }
	s.reject("root of 31 bytes", nil, withRoot(b64(root[:31])), "invalid checkpoint root")
	s.reject("root of 33 bytes", nil, withRoot(b64(append(root[:], 0))), "invalid checkpoint root")
	s.reject("root without padding", nil, withRoot(strings.TrimRight(b64(root[:]), "=")), "invalid checkpoint root")
	s.reject("root with stray bits", nil, withRoot(withStrayBits(b64(root[:]))), "invalid checkpoint root")
	const notSignatures = "not a list of signatures"
	s.reject("extension line", nil, signed(text+"extension\n"), notSignatures)
	s.reject("no blank line", nil, text+ledgerKey.line(text), notSignatures)
	s.reject("no signature after the blank line", nil, text+"\n", notSignatures)
	s.reject("no final newline", nil, strings.TrimSuffix(signed(text), "\n"), notSignatures)
	s.reject("unterminated line after a valid signature", nil, signed(text)+strings.TrimSuffix(cosignature, "\n"), notSignatures)
	s.reject("control character in a cosigner's name", nil, signed(text)+replaceOnce(cosignature, ".", "\x01"), untrusted)
	s.reject("blank line after the signatures", nil, signed(text)+"\n", notSignatures)
	s.reject("hyphen for the dash", nil, replaceOnce(signed(text), "—", "-"), notSignatures)
	s.reject("other text after the signatures", nil, signed(text)+"comment\n", notSignatures)
	s.reject("cosignature without a signature", nil, signed(text)+"— witness.example\n", "malformed note")
	s.reject("cosignature that is not base64", nil, signed(text)+"— witness.example !!!!!!!!\n", "malformed note")
	s.reject("cosignature with only a key id", nil, signed(text)+"— witness.example "+b64(witnessKey.id)+"\n", "malformed note")
	s.reject("signature with stray bits", nil, text+"\n— "+origin+" "+withStrayBits(ledgerKey.signature(text))+"\n", badSignature)
}

// forgeSignature adds the forgeries of a proof's checkpoint. proof returns the proof of l with the
// given note. It returns the vector with an unknown signer.
func forgeSignature(s *suite, request object, l *ledger, proof func(note string) any) *vector {
	s.rule = "Checkpoints: signature"
	s.reject("unsigned checkpoint", request, proof(l.unsigned()), "signed")
	unknown := s.reject("checkpoint signed by an unknown key", request, proof(signNote(l.unsigned(), otherKey)), untrusted)
	s.reject("checkpoint with an invalid signature", request, proof(l.unsigned()+"\n"+ledgerKey.line("other")), badSignature)
	return unknown
}
