package verify

import (
	"crypto/sha256"
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/tlog"
)

// The record of a value with a subject has an envelope as its content type. The envelope commits to
// the plaintext, and replaces the record's value hash. See docs/reference/format/erasure.md.

// A Content is what a response claims about the value of a record.
type Content struct {
	Value     []byte
	HasValue  bool
	SubjectID string
	Subject   string
	Salt      []byte
	Erased    bool
	Expired   bool // Check ignores it, because only the status of the subject proves it
}

// Check verifies the claims in c against r. If c claims that the value is erased, Check verifies
// only that r is encrypted for the claimed subject. The erasure itself is proven by a receipt,
// which the caller must fetch; see CheckErased. The rules are under "Encrypted values" in
// docs/reference/format/erasure.md.
func (c *Content) Check(r *tlog.Record) error {
	envelope, isEncrypted, err := EnvelopeOf(r)
	opensCommitment := c.Subject != "" || c.Salt != nil
	claimsEncryption := c.SubjectID != "" || opensCommitment || c.Erased

	switch {
	case err != nil:
		return err
	case !isEncrypted && claimsEncryption:
		// A server could otherwise withhold a plain value as erased, or attribute it to a person.
		return invalidProof("value", "entry %d is not encrypted, so it has no subject and cannot be erased", r.Seq)
	case isEncrypted && c.SubjectID != envelope.Key.Subject.String():
		// The id says whose erasure would destroy the value, and only the envelope's is proven.
		return invalidProof("value", "entry %d has subject id %s, but the response has %.40q", r.Seq, envelope.Key.Subject, c.SubjectID)
	case (c.HasValue && c.Erased) || (!c.HasValue && opensCommitment):
		// An erased value cannot be decrypted. The commitment hashes the name and the salt together
		// with the value, so without the value they would reach the caller unverified.
		return invalidProof("value", "the value of entry %d is missing or unexpected", r.Seq)
	case !c.HasValue:
		return nil
	case isEncrypted:
		// The record's value hash covers the ciphertext, which the caller does not get.
		return checkPlaintext(r, &envelope, c.Value, c.Subject, c.Salt)
	case sha256.Sum256(c.Value) != r.ValueHash:
		return invalidProof("value", "content of entry %d does not match the record's hash %s", r.Seq, r.ValueHash)
	}
	return nil
}

// checkPlaintext verifies a value and the name of its subject against the envelope of r.
func checkPlaintext(r *tlog.Record, envelope *erasure.Envelope, value []byte, subject string, salt []byte) error {
	switch {
	case subject == "" || len(salt) != len(erasure.Salt{}):
		// With a salt of any length, bytes could move between the salt and the name that follows
		// it.
		return invalidProof("value", "entry %d is encrypted, so its value can only be checked with its subject and its salt of 32 bytes", r.Seq)
	case uint64(len(value)) != r.ValueSize || !envelope.Matches((*erasure.Salt)(salt), subject, value):
		return invalidProof("value", "the value or the subject of entry %d does not match the record's commitment", r.Seq)
	}
	return nil
}

// IsEncrypted reports whether r has an envelope, even a malformed one.
func IsEncrypted(r *tlog.Record) bool { return erasure.IsEnvelope(r.ContentType) }

// EnvelopeOf returns the envelope of r, and reports whether r has one.
func EnvelopeOf(r *tlog.Record) (e erasure.Envelope, ok bool, err error) {
	if e, ok = erasure.ParseEnvelope(r.ContentType); !ok && IsEncrypted(r) {
		err = invalidProof("record", "entry %d is encrypted, but its envelope is malformed", r.Seq)
	}
	return e, ok, err
}

// DescribeValue returns the content type that a read of r has, and the id of its subject, if any.
func DescribeValue(r *tlog.Record) (contentType, subjectID string) {
	if e, ok := erasure.ParseEnvelope(r.ContentType); ok {
		return e.ContentType, e.Key.Subject.String()
	}
	return r.ContentType, ""
}

// WireSubject holds the JSON fields of an encrypted value.
type WireSubject struct {
	SubjectID *string `json:"subject_id,omitempty"`
	Subject   *string `json:"subject,omitempty"`
	Salt      *string `json:"salt,omitempty"`
	Erased    *bool   `json:"erased,omitempty"`
}

// ToContent returns the claims of w, without a value.
func (w *WireSubject) ToContent() (c Content, err error) {
	for _, field := range []*string{w.SubjectID, w.Subject, w.Salt} {
		if field != nil && *field == "" {
			return c, errors.New("an empty subject_id, subject or salt must be omitted")
		}
	}
	c = Content{SubjectID: valueOrZero(w.SubjectID), Subject: valueOrZero(w.Subject), Erased: valueOrZero(w.Erased)}
	c.Salt, err = DecodeSalt(valueOrZero(w.Salt))
	return c, err
}

// DecodeSalt decodes a salt in base64. It returns nil for an empty text.
func DecodeSalt(text string) ([]byte, error) {
	if text == "" {
		return nil, nil
	}
	salt, err := decodeBase64(text)
	if err != nil || len(salt) != len(erasure.Salt{}) {
		return nil, fmt.Errorf("the salt is not %d bytes in base64", len(erasure.Salt{}))
	}
	return salt, nil
}
