package vectors

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/tlog"
)

// A subject is the name of one. Its salts derive from the name, because verifiers need no keys.
type subject string

const alice, bob subject = "alice", "bób"

func (s subject) nameSalt() []byte { return hashOf("name salt", string(s)) }

func (s subject) id() []byte {
	return hashOf("scribe-subject-v1\n", string(s.nameSalt()), string(s))[:16]
}

func (s subject) hexID() string { return hex.EncodeToString(s.id()) }

func hashOf(parts ...string) []byte {
	sum := sha256.Sum256([]byte(strings.Join(parts, "")))
	return sum[:]
}

// A secret is the plaintext of an encrypted entry.
type secret struct {
	subject            subject
	salt               []byte
	value, contentType string
}

// encrypt appends a value of a subject. The ciphertext, the nonce and the tag are arbitrary.
func (l *ledger) encrypt(key string, s subject, generation uint32, value, contentType string) *entry {
	e := l.append(tlog.OpPut, key, bytes.Repeat([]byte{'#'}, len(value)))
	e.secret = &secret{s, hashOf("salt", decimal(e.Seq)), value, contentType}
	commitment := hashOf(string(e.secret.salt), string([]byte{byte(len(s))}), string(s), value)
	fields := slices.Concat(binary.BigEndian.AppendUint32(s.id(), generation), bytes.Repeat([]byte{0xfb, 0xff}, 19), commitment)
	e.ContentType = "scribe/encrypted-v1;" + base64.RawURLEncoding.EncodeToString(fields) + ";" + contentType
	return e
}

// status appends a status of a subject.
func (l *ledger) status(s subject, erased, destroyed uint64, hold bool) *entry {
	e := l.append(tlog.OpPut, system.StatusPrefix+string(s.id()),
		fmt.Appendf(nil, `{"erased_through":%d,"destroyed_through":%d,"hold":%t}`, erased, destroyed, hold))
	e.Principal, e.ContentType = system.ErasurePrincipal, "application/json"
	return e
}

// encryptedVectors tests a response's plaintext against a proven record.
func encryptedVectors(s *suite) {
	response := func(e *entry) object {
		p := e.secret
		return object{"subject_id": p.subject.hexID(), "subject": string(p.subject), "salt": b64(p.salt),
			"content_type": p.contentType, "value_b64": b64(p.value)}
	}
	l := new(ledger).put("plain")
	e, other := l.encrypt("a", alice, 1, "secret", "text/plain"), l.encrypt("b", bob, 1<<32-1, "s\xff\x00ret", "a/b; c=d")
	empty := l.encrypt("c", alice, 2, "", "")
	longest := l.encrypt("d", subject(strings.Repeat("n", 255)), 1, "v", strings.Repeat("t", 114))
	shifted := l.encrypt("e", subject(strings.Repeat("A", 'A'+1)), 1, "v", "")

	s.rule = "Encrypted values"
	accept := func(name string, e *entry) {
		s.accept(name, response(e), l.portable(e), l.result(object{"record": e.describe()}))
	}
	accept("text", e)
	accept("binary value of the last generation", other)
	accept("empty value without a content type", empty)
	accept("longest name and content type", longest)

	const altered, plain = "does not match the record's commitment", "is not encrypted"
	r, proof := response(e), l.portable(e)
	s.reject("another plaintext", r.with("value_b64", b64("public")), proof, altered)
	s.reject("the ciphertext", r.with("value_b64", b64(e.value)), proof, altered)
	s.reject("the ciphertext as a plain value", object{"content_type": e.ContentType, "value_b64": b64(e.value)}, proof, "subject")
	s.reject("another subject", r.with("subject", "carol"), proof, altered)
	s.reject("another subject id", r.with("subject_id", bob.hexID()), proof, "subject")
	s.reject("another salt", r.with("salt", b64(other.secret.salt)), proof, altered)
	s.reject("another content type", r.with("content_type", "text/html"), proof, "does not match")
	s.reject("the envelope as the content type", r.with("content_type", e.ContentType), proof, "does not match")
	s.reject("no salt", r.without("salt"), proof, "salt")
	s.reject("no subject", r.without("subject"), proof, "subject")
	s.reject("no subject id", r.without("subject_id"), proof, "subject")
	s.reject("salt with stray bits", r.with("salt", withStrayBits(b64(e.secret.salt))), proof, "salt")
	s.reject("salt that includes the length of the name", response(shifted).with("salt", b64(string(shifted.secret.salt)+"B")).
		with("subject", string(shifted.secret.subject[1:])), l.portable(shifted), "salt")
	s.reject("plain value with a subject", r.with("value_b64", b64(l.entries[0].value)).with("content_type", ""), l.portable(l.entries[0]), plain)

	forge := func(name, reason string, generation uint32, change func(*entry)) {
		l := new(ledger)
		e := l.encrypt("a", alice, generation, "secret", "")
		change(e)
		s.reject(name, response(e), l.portable(e), reason)
	}
	const malformed = "envelope is malformed"
	forge("another size in the record", "does not match", 1, func(e *entry) { e.ValueSize++ })
	forge("generation 0", malformed, 0, func(*entry) {})
	forge("no semicolon after the fields", malformed, 1, func(e *entry) { e.ContentType = strings.TrimSuffix(e.ContentType, ";") })
	forge("fields in standard base64", malformed, 1, func(e *entry) { e.ContentType = replaceOnce(e.ContentType, "_", "/") })
	forge("only the prefix", malformed, 1, func(e *entry) { e.ContentType = "scribe/encrypted-v1;" })
}

// receipt returns the receipt of a subject's status e.
func (l *ledger) receipt(s subject, e *entry) object {
	return object{"format": "scribe-erasure-receipt-v1", "subject_id": s.hexID(), "status": string(e.value),
		"proof": l.portable(e), "verifier_key": ledgerKey.verifier}
}

// forgedStatuses returns changes after which an entry is no valid status of alice.
func forgedStatuses() []statusForgery {
	const notStatus, malformed = "is not the status", "status of the subject is malformed"
	value := func(text string) func(*entry) { return func(e *entry) { e.setValue([]byte(text)) } }
	return []statusForgery{
		{"written by a client", notStatus, func(e *entry) { e.Principal = "eve" }},
		{"written by an index", notStatus, func(e *entry) { e.Principal = system.IndexPrincipal }},
		{"under a client's key", notStatus, func(e *entry) { e.Key = e.Key[1:] }},
		{"of another subject", notStatus, func(e *entry) { e.Key = []byte(system.StatusPrefix + string(bob.id())) }},
		{"with a space", malformed, value(`{"erased_through": 1,"destroyed_through":1,"hold":false}`)},
		{"with a leading zero", malformed, value(`{"erased_through":01,"destroyed_through":1,"hold":false}`)},
		{"with a final newline", malformed, value(`{"erased_through":1,"destroyed_through":1,"hold":false}` + "\n")},
		{"with a generation of 2^32", malformed, value(`{"erased_through":4294967296,"destroyed_through":1,"hold":false}`)},
		{"that destroys more than it erases", malformed, value(`{"erased_through":1,"destroyed_through":2,"hold":false}`)},
		{"that erases nothing", "erases nothing", value(`{"erased_through":0,"destroyed_through":0,"hold":true}`)},
	}
}

type statusForgery struct {
	name, reason string
	change       func(*entry)
}

func receiptVectors(s *suite) {
	l := new(ledger).put("plain")
	first, ofBob := l.encrypt("a", alice, 1, "secret", ""), l.encrypt("b", bob, 1, "secret", "")
	ordered, done := l.status(alice, 1, 0, false), l.status(alice, 1, 1, false)
	second, held := l.encrypt("a", alice, 2, "again", ""), l.status(bob, 3, 3, true)
	const expiry = 1<<20 - 2 // the next generation is an expiry after an erasure
	expired, expiredLater := l.status(alice, expiry, expiry, false), l.status(bob, expiry+1, expiry+1, false)
	want := func(who subject, e *entry, erased uint64, complete, hold bool) object {
		return l.result(object{"subject_id": who.hexID(), "subject": nil, "erased_through": decimal(erased),
			"complete": complete, "hold": hold, "not_erased": !complete || erased >= expiry, "record": e.describe()})
	}
	receipt, result := l.receipt(alice, done), want(alice, done, 1, true, false)
	named := receipt.with("subject", string(alice)).with("salt", b64(alice.nameSalt()))

	keyChainVectors(s, object{}, l, result, func(note string, by *signer) any {
		return receipt.with("proof", replaceOnce(l.portable(done), l.checkpoint(), note)).with("verifier_key", by.verifier)
	})
	s.rule = "Receipt"
	s.accept("complete", object{}, receipt, result)
	s.accept("ordered", object{}, l.receipt(alice, ordered), want(alice, ordered, 1, false, false))
	s.accept("expired", object{}, l.receipt(alice, expired), want(alice, expired, expiry, true, false))
	s.accept("expired after an erasure", object{}, l.receipt(bob, expiredLater), want(bob, expiredLater, expiry+1, true, false))
	s.accept("with a hold", object{}, l.receipt(bob, held), want(bob, held, 3, true, true))
	s.accept("with the name", object{}, named, result.with("subject", string(alice)))
	s.accept("indented", object{}, encodeJSON(receipt, " "), result)
	const otherName = "name and the salt do not give"
	s.rejectFile("another name", named.with("subject", "carol"), otherName)
	s.rejectFile("another salt", named.with("salt", b64(bob.nameSalt())), otherName)
	s.rejectFile("salt that includes the start of the name", named.with("salt", b64(string(alice.nameSalt())+"a")).with("subject", "lice"), "salt")
	s.rejectFile("name without a salt", named.without("salt"), "salt")
	s.rejectFile("salt without a name", named.without("subject"), "salt")
	s.rejectFile("another subject id", receipt.with("subject_id", bob.hexID()), "is not the status of subject")
	s.rejectFile("subject id in upper case", receipt.with("subject_id", strings.ToUpper(alice.hexID())), "subject_id")
	s.rejectFile("status of another version", l.receipt(alice, ordered).with("status", string(done.value)), "status differs")
	altered := *ordered
	altered.setValue(done.value)
	s.rejectFile("altered record", receipt.with("proof", replaceOnce(l.portable(ordered), ordered.base64(), altered.base64())), wrongRoot)
	for _, f := range forgedStatuses() {
		l := new(ledger)
		e := l.status(alice, 1, 1, false)
		f.change(e)
		s.rejectFile("status "+f.name, l.receipt(alice, e), f.reason)
	}

	s.rule = "Receipt: erased value"
	covers := func(e *entry) object { return object{"record_b64": e.base64()} }
	s.accept("covers the value", covers(first), receipt, result)
	s.accept("an order covers the value", covers(first), l.receipt(alice, ordered), want(alice, ordered, 1, false, false))
	s.accept("covers an earlier generation", covers(ofBob), l.receipt(bob, held), want(bob, held, 3, true, true))
	s.reject("value of a later generation", covers(second), receipt, "does not cover")
	s.reject("value of another subject", covers(ofBob), receipt, "does not cover")
	s.reject("plain value", covers(l.entries[0]), receipt, "is not encrypted")

	signed := func(note string) object {
		return receipt.with("proof", replaceOnce(l.portable(done), l.checkpoint(), note))
	}
	forgeSignature(s, object{}, l, func(note string) any { return signed(note) })
	s.rule = "Receipt: document"
	s.accept("two keys, of which the receipt names the untrusted one", object{},
		signed(signNote(l.unsigned(), ledgerKey, otherKey)).with("verifier_key", otherKey.verifier), result)
	markInconclusive(s.rejectFile("signed by the forger's key, which the receipt names",
		signed(signNote(l.unsigned(), otherKey)).with("verifier_key", otherKey.verifier), untrusted))
	s.rejectFile("names a key that has not signed", receipt.with("verifier_key", otherKey.verifier), untrusted).trusting(ledgerKey, otherKey)
	s.rejectFile("malformed verifier_key", receipt.with("verifier_key", origin), "malformed")
	s.rejectFile("unknown format", receipt.with("format", "scribe-other-v1"), "format")
	s.rejectFile("later format", receipt.with("format", "scribe-erasure-receipt-v9"), "format").TooOld = true
	s.rejectFile("null subject and salt", receipt.with("subject", nil).with("salt", nil), "document")
	s.rejectFile("text after the document", encodeJSON(receipt, "")+"{}", "document")
	forgeFields(s, "", object{}, receipt, "")
}
