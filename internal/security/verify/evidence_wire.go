package verify

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"time"
	"unicode/utf8"

	"github.com/scribe-ledger/scribe/internal/security/evidence"
	"github.com/scribe-ledger/scribe/tlog"
)

// wireStatement holds the fields that both formats of evidence have.
type wireStatement struct {
	Format      *string              `json:"format"`
	ID          *string              `json:"id"`
	Records     []wireEvidenceRecord `json:"records"`
	VerifierKey *string              `json:"verifier_key"`
	Checkpoint  *string              `json:"checkpoint"`
	AsOf        *uint64              `json:"as_of"`
	Segments    []wireSegment        `json:"segments"`

	Extract *wireIncluded `json:"extract"`
	Leaves  []string      `json:"leaves"`
	Totals  []string      `json:"totals"`
	Audit   *wireAudit    `json:"audit"`
}

type wireEvidence struct {
	wireStatement
	Claim  *wireClaim    `json:"claim"`
	Before *wireIncluded `json:"before"`
	After  *wireIncluded `json:"after"`

	Erasures []wireErasure `json:"erasures"`
}

type wireClaim struct {
	Prefix    *string `json:"prefix"`
	PrefixB64 *string `json:"prefix_b64"`
	Start     *string `json:"start"`
	StartB64  *string `json:"start_b64"`
	End       *string `json:"end"`
	EndB64    *string `json:"end_b64"`
	History   *bool   `json:"history"`
	Values    *bool   `json:"values"`
	FromTime  *string `json:"from_time"`
	ToTime    *string `json:"to_time"`
	AsOfTime  *string `json:"as_of_time"`
}

type wireEvidenceRecord struct {
	Seq            *uint64 `json:"seq"`
	Time           *string `json:"time"`
	Op             *string `json:"op"`
	Key            *string `json:"key"`
	KeyB64         *string `json:"key_b64"`
	Size           *uint64 `json:"size"`
	ContentType    *string `json:"content_type"`
	ContentTypeB64 *string `json:"content_type_b64"`
	Principal      *string `json:"principal"`
	PrincipalB64   *string `json:"principal_b64"`
	ValueHash      *string `json:"value_sha256"`
	Value          *string `json:"value"`
	ValueB64       *string `json:"value_b64"`
	WireSubject
}

// decodeEvidence decodes a document, and checks its format and its required top-level fields.
func decodeEvidence(document string) (*wireEvidence, error) {
	var w wireEvidence
	err := decodeExact(document, &w)
	if err != nil && w.Format == nil { // A field of a later version can precede the format.
		var head struct{ Format string }
		if json.Unmarshal([]byte(document), &head) == nil && isLaterFormat(head.Format) {
			return nil, LaterFormatError(head.Format)
		}
	}
	switch {
	case w.Format != nil && *w.Format != evidence.Format && *w.Format != evidence.ExtractFormat:
		return nil, formatError(*w.Format, "this version of Scribe reads only "+evidence.Format+" and "+evidence.IndexFormat+", and their version 2")
	case err != nil:
		return nil, invalidProof("document", "%w", err)
	case w.Claim == nil || (w.After == nil && !w.isExtract()):
		return nil, invalidProof("document", "a required field is missing: claim or after")
	}
	return &w, cmp.Or(w.checkFields(), w.checkExtractFields(w.Before != nil || w.After != nil))
}

func (w *wireStatement) checkFields() error {
	if w.Format == nil || w.ID == nil || w.Records == nil || w.VerifierKey == nil || (w.Segments == nil && !w.isExtract()) {
		return invalidProof("document", "a required field is missing: format, id, records, verifier_key or segments")
	}
	return checkNamedKey(*w.VerifierKey)
}

// open verifies a document's checkpoint with the key in the document's verifier_key field.
func (w *wireStatement) open(document string) (a Attestation, err error) {
	asOf := w.AsOf
	if w.isExtract() {
		asOf = new(uint64)
	}
	chain, err := openSegments(w.Checkpoint, asOf, []string{*w.VerifierKey})
	if err != nil {
		return a, err
	}
	return Attestation{Checkpoint: chain.checkpoint, Note: chain.note, VerifierKey: *w.VerifierKey, Document: document, chain: chain}, nil
}

func (w *wireClaim) parse() (c evidence.Claim, err error) {
	switch {
	case w.History == nil || w.Values == nil || (w.ToTime == nil && w.AsOfTime == nil):
		return c, errors.New("a required field is missing: history, values or the end of the period")
	case w.AsOfTime != nil && (w.FromTime != nil || w.ToTime != nil):
		return c, errors.New("as_of_time excludes from_time and to_time")
	}
	c = evidence.Claim{History: *w.History, Values: *w.Values, From: evidence.Beginning, AsOf: w.AsOfTime != nil}
	var errs [5]error
	c.Prefix, errs[0] = optionalBytes(w.Prefix, w.PrefixB64)
	c.Start, errs[1] = optionalBytes(w.Start, w.StartB64)
	c.End, errs[2] = optionalBytes(w.End, w.EndB64)
	c.To, errs[3] = exactTime(*cmp.Or(w.ToTime, w.AsOfTime))
	if c.AsOf {
		c.To++
	}
	if w.FromTime != nil {
		c.From, errs[4] = exactTime(*w.FromTime)
	}
	if err = cmp.Or(errs[:]...); err == nil && c.From >= c.To {
		err = errors.New("the period is empty")
	}
	return c, err
}

// exactTime parses a time in the only spelling that a document allows.
func exactTime(text string) (micros int64, err error) {
	t, err := time.Parse(evidence.TimeLayout, text)
	if err != nil || t.Year() < 1 || evidence.FormatTime(t.UnixMicro()) != text {
		return 0, fmt.Errorf("time %.40q is not of the form %s", text, evidence.TimeLayout)
	}
	return t.UnixMicro(), nil
}

// exactBytes is like JoinBytes, but accepts base64 only for bytes that are not UTF-8.
func exactBytes(text, b64 *string) (s string, ok bool, err error) {
	s, ok, err = JoinBytes(text, b64)
	if ok && b64 != nil && utf8.ValidString(s) {
		return "", false, errors.New("text is encoded as base64")
	}
	return s, ok, err
}

// optionalBytes is like exactBytes for a field that is omitted if it is empty.
func optionalBytes(text, b64 *string) (string, error) {
	s, ok, err := exactBytes(text, b64)
	if ok && s == "" {
		err = errors.New("an empty field must be omitted")
	}
	return s, err
}

// matchRecords checks that a document lists exactly the proven records, and returns them.
func matchRecords(listed []wireEvidenceRecord, proven []tlog.Record, values bool) ([]EvidenceRecord, error) {
	if len(listed) != len(proven) {
		return nil, invalidProof("records", "the file lists %d records, but its proofs show %d", len(listed), len(proven))
	}
	entries := make([]EvidenceRecord, len(listed))
	for i := range listed {
		var err error
		if entries[i], err = listed[i].match(&proven[i], values); err != nil {
			return nil, invalidProof("records", "record %d of the file, which must be entry %d: %w", i+1, proven[i].Seq, err)
		}
	}
	return entries, nil
}

// match verifies that w lists the proven record r, by rules 7 and 8 of
// docs/reference/format/evidence.md. values indicates that the file's claim includes values. The
// caller must prove the erasure of a record that is marked as erased.
func (w *wireEvidenceRecord) match(r *tlog.Record, values bool) (e EvidenceRecord, err error) {
	// Each field has one spelling, so that all readers of the file see the same.
	key, hasKey, keyErr := exactBytes(w.Key, w.KeyB64)
	contentType, typeErr := optionalBytes(w.ContentType, w.ContentTypeB64)
	principal, principalErr := optionalBytes(w.Principal, w.PrincipalB64)
	value, hasValue, valueErr := exactBytes(w.Value, w.ValueB64)
	c, subjectErr := w.ToContent()
	_, _, envelopeErr := EnvelopeOf(r)
	if err := cmp.Or(keyErr, typeErr, principalErr, valueErr, subjectErr, envelopeErr); err != nil {
		return e, err
	}

	c.HasValue = hasValue
	if hasValue {
		c.Value = []byte(value)
	}
	e = EvidenceRecord{Record: *r, Value: c.Value, Subject: c.Subject, Erased: c.Erased}
	e.ContentType, e.SubjectID = DescribeValue(r)

	hasAllFields := w.Seq != nil && w.Time != nil && w.Op != nil && hasKey && w.Size != nil && w.ValueHash != nil
	if !hasAllFields {
		return e, errors.New("a field is missing")
	}

	// No hash covers the listed fields, and they are what someone who opens the JSON reads. For an
	// encrypted value, the content type and the subject id come from the record's envelope.
	isSameEntry := *w.Seq == r.Seq && *w.Time == evidence.FormatTime(r.Time) && *w.Op == r.Op.String() &&
		key == string(r.Key) && principal == r.Principal
	describesSameValue := *w.Size == r.ValueSize && *w.ValueHash == r.ValueHash.String() &&
		contentType == e.ContentType && c.SubjectID == e.SubjectID
	if !isSameEntry || !describesSameValue {
		return e, errors.New("it differs from that entry")
	}

	// A file with values cannot withhold one, unless it marks it as erased. Only an encrypted value
	// can be erased, or has a subject that the record commits to. "erased": false is rejected as a
	// second spelling of an absent field.
	needsValue := values && r.Op == tlog.OpPut
	accountsForValue := hasValue || c.Erased
	hasFalseErased := w.Erased != nil && !c.Erased
	hasStraySubject := !IsEncrypted(r) && w.WireSubject != WireSubject{}
	if accountsForValue != needsValue || hasFalseErased || hasStraySubject {
		return e, errors.New("its value is missing or unexpected")
	}

	if IsEncrypted(r) {
		// The record's hash is that of the ciphertext, so only the envelope can prove the plaintext.
		return e, errors.Unwrap(c.Check(r))
	}
	if hasValue && (uint64(len(value)) != r.ValueSize || sha256.Sum256(e.Value) != r.ValueHash) {
		return e, errors.New("its value was altered")
	}
	return e, nil
}

// NamedKey returns the verifier key that evidence or a receipt names, without verifying the document.
func NamedKey(document string) (string, error) {
	if w, err := decodeErasureReceipt(document); err == nil {
		return *w.VerifierKey, nil
	}
	if w, err := decodeIndexProof(document); err == nil {
		return *w.VerifierKey, nil
	} else if !errors.Is(err, ErrOtherFormat) {
		return "", err
	}
	w, err := decodeEvidence(document)
	if err != nil {
		return "", err
	}
	return *w.VerifierKey, nil
}
