package client

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/internal/payments/integer"
	"github.com/scribe-ledger/scribe/internal/security/verify"
	"github.com/scribe-ledger/scribe/merkle"
)

// A Condition is a precondition of a write. The zero value always holds.
type Condition struct {
	kind conditionKind
	seq  uint64

	isErased bool // set by IfErased

	isRange bool   // set by CheckRange; the operation's key is then the start of the range
	end     string // the end of that range
}

type conditionKind uint8

const (
	always conditionKind = iota
	ifSeq
	ifAbsent
	ifUnchanged
	ifExists
)

// IfSeq returns a condition that holds if the key is live and its newest version has this seq.
func IfSeq(seq uint64) Condition { return Condition{kind: ifSeq, seq: seq} }

// IfErased is [IfSeq] for a caller that has seen that the value of that version is erased. IfSeq
// fails with CodeValueErased then, because the caller may have read the value before the erasure.
func IfErased(seq uint64) Condition { return Condition{kind: ifSeq, seq: seq, isErased: true} }

// erasedTag returns the entity tag of the erased version, with its quotes.
func (c Condition) erasedTag() string { return `"` + strconv.FormatUint(c.seq, 10) + `-erased"` }

// IfAbsent holds if the key has no live version.
func IfAbsent() Condition { return Condition{kind: ifAbsent} }

// IfExists holds if the key has a live version. Give it to an add, so that a mistyped account is not
// created.
func IfExists() Condition { return Condition{kind: ifExists} }

// IfUnchangedSince returns a condition that holds if the key has no version or tombstone at or
// after seq. A Writer does not support this condition.
func IfUnchangedSince(seq uint64) Condition { return Condition{kind: ifUnchanged, seq: seq} }

func (c Condition) addTo(header map[string]string) {
	switch c.kind {
	case ifSeq:
		header["If-Match"] = `"` + strconv.FormatUint(c.seq, 10) + `"`
		if c.isErased {
			header["If-Match"] = c.erasedTag()
		}
	case ifUnchanged:
		header["X-Scribe-If-Unchanged-Since"] = strconv.FormatUint(c.seq, 10)
	case ifAbsent:
		header["If-None-Match"] = "*"
	case ifExists:
		header["If-Match"] = "*"
	}
}

// PutOptions holds the optional parameters of [Client.Put].
type PutOptions struct {
	// ContentType has at most 255 bytes, and is stored with the version. The content type of a
	// balance is stored without its commitment, so a balance can be copied with the type that was read.
	ContentType    string
	If             Condition
	IdempotencyKey string // 1 to 64 bytes without the spaces and tabs around it; random if empty
	// Prove asks for Receipt.Proof from a client without verifier keys, or with Options.UnprovenWrites.
	// Any other client proves every write.
	Prove bool
	// Subject, if set, names the person whom the value is about. The node encrypts the value under
	// that subject's key, and [Client.Erase] destroys the key. The name has at most 255 bytes of
	// UTF-8, and ContentType then has at most 114 bytes. Without a Subject, the value inherits the
	// subject of its key, or the write fails with CodeSubjectRequired.
	Subject string
	// NoSubject stores the value unencrypted, even if its key has a subject. It cannot be erased.
	NoSubject bool
}

// DeleteOptions holds the optional parameters of [Client.Delete].
type DeleteOptions struct {
	If             Condition
	IdempotencyKey string // as in PutOptions
	Prove          bool   // as in PutOptions
}

// A Receipt describes the entry that a write appended.
type Receipt struct {
	Seq      uint64
	Time     time.Time
	LeafHash merkle.Hash
	Size     uint64 // size of the value in bytes
	// Principal is the name of the access key that wrote the entry, and is part of the record. It
	// is empty in an unprotected ledger.
	Principal string
	// Proof is the portable proof of a proven put or delete, except from a Writer. If a client without
	// verifier keys has asked for it in vain, Unproven gives the reason, and Verify can prove it later.
	Proof, Unproven string
	// Proven is set if the client has proven the write. Its guarantee is Current if the write has a
	// condition, and that condition is proven to have held.
	Proven Proven
	// Repeated indicates that the client, which has verifier keys, knew of the entry before it sent
	// the write. The server claims that an earlier write with the caller's idempotency key appended
	// the entry. No proof covers that claim, except in a batch with [BatchReceipt].Committed.
	Repeated bool
	// Replayed is the server's claim that an earlier request with the idempotency key appended the
	// entry. That request can be this call's own attempt, whose response was lost. No proof covers the
	// claim, and no check relies on it.
	Replayed bool
	// Encrypted indicates that the value has a subject, which it may have inherited from its key.
	Encrypted bool
}

// Put appends a version of a key and returns once it is durable. It returns an *Error if the ledger
// rejects the write, and an *OutcomeUnknownError if the write may have been applied. Any other
// error, such as a failure to connect, means that nothing was appended. After an unknown outcome, this
// client's calls with that idempotency key report it as unknown until one gets a receipt, a final
// rejection ([Error].Final) or CodeIdempotencyMismatch. That code means that another request with the
// key was applied, possibly by an earlier call; [Client.Outcome] returns its entries.
//
// With Options.Verifiers, the receipt must match the request and be newer than every entry that the
// client knew of, and the write or its failed condition is proven. While the proof is missing, Put
// repeats the write until its deadline, and then fails with [ErrUnproven]. See Options.UnprovenWrites.
// A write with a subject is always read back, and proven to be encrypted for that subject.
func (c *Client) Put(ctx context.Context, key string, value []byte, o PutOptions) (Receipt, error) {
	if value == nil {
		value = []byte{}
	}
	r := newPutCall(key, o)
	r.body = value
	op := BatchOp{Op: OpPut, Key: key, Value: value, ContentType: o.ContentType, If: o.If, Subject: o.Subject, NoSubject: o.NoSubject}
	return c.writeOne(ctx, r, op, o.IdempotencyKey, o.Prove)
}

func newPutCall(key string, o PutOptions) *call {
	header := map[string]string{inheritHeader: "1"}
	if o.NoSubject {
		header["X-Scribe-No-Subject"] = "1"
	}
	if o.ContentType != "" {
		header["Content-Type"] = integer.WithoutCommitment(o.ContentType)
	}
	o.If.addTo(header)
	route := "/v1/kv/"
	if o.Subject != "" { // This route fails if a proxy drops the header, whereas /v1/kv/ would store plaintext.
		route, header["X-Scribe-Subject"] = "/v1/erasable/", o.Subject
	}
	return &call{method: http.MethodPut, target: keyPath(route, key), header: header}
}

// Delete appends a tombstone. If the key has no live version, it appends nothing and returns an
// *Error with CodeKeyNotFound. Other errors are as for Put.
func (c *Client) Delete(ctx context.Context, key string, o DeleteOptions) (Receipt, error) {
	header := make(map[string]string)
	o.If.addTo(header)
	r := &call{method: http.MethodDelete, target: keyPath("/v1/kv/", key), header: header}
	return c.writeOne(ctx, r, BatchOp{Op: OpDelete, Key: key, If: o.If}, o.IdempotencyKey, o.Prove)
}

// keyOr returns the given idempotency key, or a generated one if it is empty. Either is trimmed.
func (c *Client) keyOr(given string) string {
	if given != "" {
		return trimKey(given)
	}
	return trimKey(c.opts.NewKey())
}

type wireReceipt struct {
	Seq       *uint64 `json:"seq"`
	Time      string  `json:"time"`
	LeafHash  string  `json:"leaf_hash"`
	Size      uint64  `json:"size"`
	By        string  `json:"principal"`
	Proof     string  `json:"proof"`
	Unproven  string  `json:"proof_missing"`
	Encrypted bool    `json:"encrypted"`
	Replayed  bool    `json:"replayed"` // only in a stream
}

func (w *wireReceipt) toReceipt(path string) (_ Receipt, err error) {
	if w.Seq == nil {
		return Receipt{}, &ProtocolError{Path: path, Problem: "invalid receipt"}
	}
	out := Receipt{Seq: *w.Seq, Size: w.Size, Principal: w.By, Proof: w.Proof, Unproven: w.Unproven, Encrypted: w.Encrypted,
		Replayed: w.Replayed}
	if out.Time, err = parseTime(w.Time); err != nil {
		return Receipt{}, &ProtocolError{Path: path, Problem: "receipt has no time"}
	}
	if out.LeafHash, err = merkle.ParseHash(w.LeafHash); err != nil {
		return Receipt{}, &ProtocolError{Path: path, Problem: "receipt has no leaf hash"}
	}
	return out, nil
}

// GetOptions selects the version to read and the required freshness.
type GetOptions struct {
	Version Selector
	Consistency
	InclusionOnly bool // like Options.InclusionOnly, for this read
	// MaxBytes, if not 0, makes a verified GetMany fail with ErrTooLarge instead of reading values that
	// are larger in total.
	MaxBytes uint64
}

func (o GetOptions) requestTarget(key string) string {
	var q query
	o.Version.addTo(&q)
	o.Consistency.addTo(&q)
	return keyPath("/v1/kv/", key) + q.String()
}

// A Value is one version of a key.
type Value struct {
	Data        []byte
	Seq         uint64
	Time        time.Time
	ContentType string
	Principal   string // name of the writer's access key; set only by verified reads of a protected ledger
	// NewestAt is a signed time before which no newer version was acknowledged, or zero if that was
	// not proven.
	NewestAt time.Time
	Proven   Proven

	// Subject is the name that the value was written for, if any, and SubjectID is the pseudonym by
	// which the ledger knows it. Salt lets others check Data and Subject against the entry's proof;
	// see [Evidence.CheckPlaintext]. It cannot decrypt anything.
	Subject, SubjectID string
	Salt               []byte
	// Erased indicates that the key is live, but its value was erased: Data, Subject and Salt are
	// empty. Only GetMany returns such a version; Get returns an error instead.
	Erased bool
	// Expired, KeyMissing and Lost are as in Entry, and like Erased are set only by GetMany.
	Expired, KeyMissing, Lost bool
}

func (v *Value) toContent() content {
	return content{Value: v.Data, HasValue: !v.Erased && !v.KeyMissing, SubjectID: v.SubjectID, Subject: v.Subject, Salt: v.Salt,
		Erased: v.Erased, Expired: v.Expired}
}

// Get reads a version of a key. If there is none, it returns an *Error with CodeKeyNotFound or
// CodeVersionNotFound. If the value was erased, the code is CodeErased. If the value does not match
// the digest sent with it, it returns a *ProtocolError.
//
// With Options.Verifiers, the version is proven to be the newest one that o selects, and "not
// found" and "erased" are proven too. Value.Proven and Error.Proven describe the proof. [Refused]
// reports true for an invalid proof, and ErrUnprovable indicates that no proof exists. A seq that
// the ledger has not reached fails with ErrNotReached.
func (c *Client) Get(ctx context.Context, key string, o GetOptions) (*Value, error) {
	if !c.verifiesReads() {
		return c.getShared(ctx, key, o)
	}
	v, err := readReached(ctx, c, o.Version, o.Consistency, func() (*Value, error) {
		return c.versions.get(ctx, c.direct(), newKeyRead(key, o))
	})
	if err == nil && v.Erased {
		return nil, c.erasedError(v)
	}
	return v, err
}

func (via sender) getUnverified(ctx context.Context, key string, o GetOptions) (*Value, error) {
	target := o.requestTarget(key)
	a, err := via.do(ctx, &call{method: http.MethodGet, target: target, readsValue: true, isCompared: true})
	if err != nil {
		return nil, err
	}
	sum := sha256.Sum256(a.body)
	if err := checkSum(a.header.Get("Repr-Digest"), sum[:]); err != nil {
		err = (&ProtocolError{Path: target, Problem: err.Error()})
		if via.d.needsSignature() {
			err = &ProofError{Step: "value", Err: err}
		}
		return nil, err
	}
	return a.parseValue(target)
}

// parseValue returns the version in a response.
func (a *response) parseValue(target string) (_ *Value, err error) {
	v := &Value{Data: a.body, ContentType: a.header.Get("Content-Type"),
		Subject: a.header.Get("X-Scribe-Subject"), SubjectID: a.header.Get("X-Scribe-Subject-Id")}
	if v.Salt, err = verify.DecodeSalt(a.header.Get("X-Scribe-Salt")); err != nil {
		return nil, &ProtocolError{Path: target, Problem: err.Error()}
	}
	if v.Seq, err = strconv.ParseUint(a.header.Get("X-Scribe-Seq"), 10, 64); err != nil {
		return nil, &ProtocolError{Path: target, Problem: "missing X-Scribe-Seq"}
	}
	if v.Time, err = parseTime(a.header.Get("X-Scribe-Time")); err != nil {
		return nil, &ProtocolError{Path: target, Problem: "missing X-Scribe-Time"}
	}
	return v, nil
}

// checkSum compares the hash of a value with the sha-256 member of a Repr-Digest header (RFC 9530
// §3). It does nothing if that member is absent.
func checkSum(digest string, sum []byte) error {
	for member := range strings.SplitSeq(digest, ",") {
		text, ok := strings.CutPrefix(strings.TrimSpace(member), "sha-256=:")
		if !ok {
			continue
		}
		if want := base64.StdEncoding.EncodeToString(sum) + ":"; text != want {
			return fmt.Errorf("value does not match its digest: computed sha-256=:%s, received %s", want, digest)
		}
	}
	return nil
}
