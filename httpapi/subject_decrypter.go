package httpapi

import (
	"context"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/server/feed"
	"github.com/scribe-ledger/scribe/internal/server/jsonenc"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/merkle"
)

// The number of entries whose keys are read ahead grows with each miss, within these bounds.
const (
	minReadAhead = 16
	maxReadAhead = 512
)

// optionalKeyTimeout limits a wait for the key store if the response can omit the values.
const optionalKeyTimeout = 3 * time.Second

// A protectedValue is what a response can show of a value that has a subject.
type protectedValue struct {
	erasure.Envelope
	subject.Plaintext // zero unless the value was decrypted
	isErased          bool
	isExpired         bool                     // implies isErased
	missing           *subject.MissingKeyError // set if the value could not be decrypted for that reason
}

func (v *protectedValue) isDecrypted() bool { return v.Subject != "" }

// missingKeyProblem returns the problem for a request that needs v, the value of entry seq, whose
// key is missing.
func (v *protectedValue) missingKeyProblem(seq uint64) *problem {
	p := subjectProblem(v.missing)
	p.hasSeq, p.seq, p.subjectID = true, seq, v.Key.Subject.String()
	return p
}

// erasedProblem returns the problem for a request that needs v, the erased value of entry seq.
func (v *protectedValue) erasedProblem(seq uint64) *problem {
	id := v.Key.Subject.String()
	outcome := "was erased"
	if v.isExpired {
		outcome = "has expired"
	}
	return &problem{status: http.StatusGone, code: codeErased, hasSeq: true, seq: seq, subjectID: id, isExpired: v.isExpired,
		detail: fmt.Sprintf("the value of entry %d %s; the receipt is at /v1/proof/erasure/%s", seq, outcome, id)}
}

// appendFields appends the JSON fields that describe v, each preceded by a comma. The name and the
// salt accompany only the value, because they could be used to confirm a guess of the value.
// The field "expired" is left to lists, because verifiers reject a proof with an unknown field.
func (v *protectedValue) appendFields(dst []byte, withValue bool) []byte {
	dst = append(hex.AppendEncode(append(dst, `,"subject_id":"`...), v.Key.Subject[:]), '"')
	switch {
	case v.isErased:
		return append(dst, `,"erased":true`...)
	case v.missing != nil:
		// Clients that predate key_missing reject a subject that is not a string. They would
		// otherwise take the entry for one with an empty value.
		dst = append(dst, `,"subject":false,"key_missing":true`...)
		if v.missing.IsLost {
			dst = append(dst, `,"lost":true`...)
		}
	case withValue && v.isDecrypted():
		return jsonenc.AppendBase64(append(jsonenc.AppendString(append(dst, `,"subject":`...), v.Subject), `,"salt":`...), v.Salt[:])
	}
	return dst
}

// errMayNotDecrypt rejects a request that needs a plaintext, if the caller may read only stored bytes.
var errMayNotDecrypt error = forbidden("the request needs the plaintext of a value that has a subject, which your role " +
	"is not allowed to decrypt; omit the values, request the stored bytes (stored=1), or use an access key with the role reader")

// A subjectKeySource gives a decrypter the subject keys of its call.
type subjectKeySource interface {
	gatedSubjectKeys() (*subject.Keys, error)
}

// A decrypter decrypts the values of one request. No other code in the package does.
type decrypter struct {
	req      *requestInfo
	auth     *authorization
	read     *readState
	reads    EntryReader
	keys     subjectKeySource
	asStored bool // the request has stored=1
	// isOptional indicates that a proof is useful without its plaintexts, as that of a statement's batches is.
	// It then waits only briefly for the key store, and omits the values that an outage makes unreadable.
	isOptional bool

	reader    subject.Reader
	hasReader bool
	isLate    bool // a part of the response was sent after the request's read barrier
	hasMissed bool // a key was read from the key store since the last read-ahead
	ahead     int  // the size of the last read-ahead

	hasOmittedErased bool // a proof lacks a value because it is erased
}

// applies reports whether e is encrypted, and must not be sent as it is stored.
func (d *decrypter) applies(e *ledger.Entry) bool {
	return erasure.IsEnvelope(e.ContentType) && !d.asStored
}

// expire discards the subject keys that d has cached. A long response calls it between its parts,
// so that a partitioned member stops decrypting with a key that the other members have destroyed.
func (d *decrypter) expire() { d.reader, d.hasReader, d.isLate = subject.Reader{}, false, true }

// openReader gives d access to the subject keys, or returns errMayNotDecrypt. Every decryption and
// every prefetch of a key starts here, so no route needs a check of its own. The rejection precedes
// any use of the plaintext, and therefore reveals nothing about it.
func (d *decrypter) openReader() error {
	if !d.auth.canDecrypt() {
		return errMayNotDecrypt
	}
	if d.hasReader {
		return nil
	}
	keys, err := d.keys.gatedSubjectKeys()
	if err != nil {
		return err
	}
	d.reader, d.hasReader = keys.NewReader(d.read.isCurrent && !d.isLate), true
	return nil
}

func parseProtected(e *ledger.Entry) (*protectedValue, error) {
	envelope, ok := erasure.ParseEnvelope(e.ContentType)
	if !ok {
		return nil, fmt.Errorf("parse the envelope of entry %d: %w", e.Seq, subject.ErrCorrupt)
	}
	return &protectedValue{Envelope: envelope}, nil
}

// describe returns what the ledger knows about an encrypted entry. It does not need the key store.
func (d *decrypter) describe(e *ledger.Entry) (*protectedValue, error) {
	v, err := parseProtected(e)
	if err != nil || !d.reads.Erasure().HasStatuses() {
		return v, err
	}
	status, err := d.reads.SubjectStatus(v.Key.Subject)
	v.isErased = status.IsErased(v.Key)
	v.isExpired = v.isErased && status.IsExpiry()
	return v, err
}

// decrypt is like describe, but includes the plaintext unless the value is erased or its key is
// missing. Neither is an error, so that a list can continue. It reads the ciphertext if e omits it.
// The caller must have reserved memory for both the ciphertext and the plaintext. decrypt returns
// errMayNotDecrypt if the access key lacks the permission, unless the value is erased.
func (d *decrypter) decrypt(e *ledger.Entry) (*protectedValue, error) {
	if err := d.openReader(); err != nil || uint64(len(e.Value)) != e.ValueSize {
		if v, err := d.describe(e); err != nil || v.isErased {
			return v, err
		}
		if err != nil {
			return nil, err
		}
		e, err = d.reads.Get(e.Key, ledger.Selector{Kind: ledger.BySeq, Seq: e.Seq})
		if err != nil {
			return nil, err
		}
	}
	v, err := parseProtected(e)
	if err != nil {
		return nil, err
	}
	if v.Plaintext, err = d.open(e, &v.Envelope); errors.Is(err, subject.ErrErased) {
		v.isExpired = errors.Is(err, subject.ErrExpired)
		v.isErased, err = true, nil
	} else if missing, ok := errors.AsType[*subject.MissingKeyError](err); ok {
		v.missing, err = missing, nil
	}
	return v, err
}

// open decrypts e's value. It starts a timer only if the key is not cached and must be read from
// the key store.
func (d *decrypter) open(e *ledger.Entry, envelope *erasure.Envelope) (subject.Plaintext, error) {
	if key := d.reader.Held(d.req.clientContext(), envelope.Key); key != nil {
		return key.Decrypt(e.Key, envelope, e.Value)
	}
	wait, cancel := d.keyStoreContext()
	defer cancel()
	wasMissing := d.reader.KnowsMissing(envelope.Key)
	plaintext, err := d.reader.Decrypt(wait, e.Key, envelope, e.Value)
	d.hasMissed = d.hasMissed || err == nil || (!wasMissing && d.reader.KnowsMissing(envelope.Key))
	return plaintext, err
}

func (d *decrypter) keyStoreContext() (context.Context, context.CancelFunc) {
	if d.isOptional {
		d.req.beginWait()
		return context.WithTimeout(d.req.withOrigin(d.req.Context()), min(optionalKeyTimeout, d.req.opt.RequestTimeout))
	}
	return d.req.waitContext()
}

// isKeyHeld reports whether e can be decrypted without the key store.
func (d *decrypter) isKeyHeld(e *ledger.Entry) bool {
	envelope, _ := erasure.ParseEnvelope(e.ContentType)
	return d.hasReader && d.reader.Held(d.req.clientContext(), envelope.Key) != nil
}

// isKeyStoreDown reports whether an error of decrypt concerns the key store, and not one value.
func isKeyStoreDown(err error) bool {
	return errors.As(err, new(*subject.StoreError)) || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, nodeapi.ErrNoErasure)
}

// prefetch reads keys concurrently. It leaves errors to decrypt.
func (d *decrypter) prefetch(ids []erasure.KeyID) {
	if len(ids) > 0 && d.openReader() == nil {
		wait, cancel := d.keyStoreContext()
		defer cancel()
		d.reader.Prefetch(wait, ids)
	}
}

// readAhead prefetches the keys of the first entries of rest that match filter, which may be nil. A
// list calls readAhead after a cache miss, so that the list does not wait for each key in turn.
// readAhead closes rest.
func (d *decrypter) readAhead(rest *feed.Walk, filter *listFilter) {
	d.hasMissed, d.ahead = false, min(max(4*d.ahead, minReadAhead), maxReadAhead)
	var ids []erasure.KeyID
	for n := 0; n < d.ahead && rest.Next(); n++ {
		r := &rest.Entry().Record
		if envelope, ok := erasure.ParseEnvelope(r.ContentType); ok && (filter == nil || filter.MatchesRecord(r)) {
			ids = append(ids, envelope.Key)
		}
	}
	rest.Close()
	d.prefetch(ids)
}

// decryptVersion returns a copy of e with the plaintext and its content type, and adds the headers
// with which a client verifies them.
func decryptVersion(c *call, e *ledger.Entry) (*ledger.Entry, error) {
	if size := int(e.ValueSize); size > smallBytes {
		if err := c.resp.reserveUnsent(2 * size); err != nil {
			return nil, err
		}
		defer c.resp.unsent.Shrink(int64(size)) // the ciphertext
	}
	v, err := c.subjects.decrypt(e)
	if err != nil {
		return nil, err
	}
	if v.missing != nil {
		return nil, v.missingKeyProblem(e.Seq)
	}
	if v.isErased {
		return nil, v.erasedProblem(e.Seq)
	}
	head := &c.resp.head
	head.add(subjectHeader, v.Subject)
	head.buf = hex.AppendEncode(head.buf, v.Key.Subject[:])
	head.endValue(subjectIDHeader)
	head.buf = base64.StdEncoding.AppendEncode(head.buf, v.Salt[:])
	head.endValue("X-Scribe-Salt")
	plain := *e
	plain.Value, plain.ContentType, plain.ValueHash, c.resp.isDecrypted = v.Value, v.ContentType, merkle.Hash{}, true
	return &plain, nil
}
