package client

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/merkle"
)

// Condition must hold of a key for a write to be done. The zero value always holds.
type Condition struct {
	kind conditionKind
	seq  uint64
}

type conditionKind uint8

const (
	always conditionKind = iota
	ifSeq
	ifAbsent
	ifUnchanged
)

// IfSeq holds when the key is live and its newest version has this seq.
func IfSeq(seq uint64) Condition { return Condition{ifSeq, seq} }

// IfAbsent holds when the key has no live version.
func IfAbsent() Condition { return Condition{kind: ifAbsent} }

// IfUnchangedSince holds when the key has no version, and no tombstone, with this seq or a higher one. It is not for a Writer. The
// cluster must speak level 4 (Status.Level): a program from before that ignores it in a Put or Delete.
func IfUnchangedSince(seq uint64) Condition { return Condition{ifUnchanged, seq} }

func (c Condition) addTo(header map[string]string) {
	switch c.kind {
	case ifSeq:
		header["If-Match"] = `"` + strconv.FormatUint(c.seq, 10) + `"`
	case ifUnchanged:
		header["X-Scribe-If-Unchanged-Since"] = strconv.FormatUint(c.seq, 10)
	case ifAbsent:
		header["If-None-Match"] = "*"
	}
}

// PutOptions are what a Put has beside key and value.
type PutOptions struct {
	ContentType    string // at most 255 bytes, stored with the version
	If             Condition
	IdempotencyKey string // 1 to 64 bytes; empty makes a random one
	Prove          bool   // wait until a signed checkpoint covers the entry, about a second at most, for Receipt.Proof
}

// DeleteOptions are what a Delete has beside the key.
type DeleteOptions struct {
	If             Condition
	IdempotencyKey string // as in PutOptions
	Prove          bool   // as in PutOptions
}

// Receipt says what a write appended.
type Receipt struct {
	Seq      uint64
	Time     time.Time
	LeafHash merkle.Hash
	Size     uint64 // bytes of the value
	// Principal is the name of the key that wrote it, a part of the record; empty in an open ledger.
	Principal string
	// Proof is the portable proof of the entry, where it was asked for. When it is empty, Unproven says why there is none yet; the entry
	// is durable all the same, and Verify proves it later.
	Proof, Unproven string
}

// Put appends a version of a key and returns once it is durable. Errors: *Error, *OutcomeUnknownError.
func (c *Client) Put(ctx context.Context, key string, value []byte, o PutOptions) (Receipt, error) {
	if value == nil {
		value = []byte{}
	}
	r := c.putCall(key, o)
	r.body = value
	if o.Prove {
		return c.writeProven(ctx, r, Claim{Key: key, Value: value, HasValue: true})
	}
	return c.write(ctx, r)
}

func (c *Client) putCall(key string, o PutOptions) *call {
	header := make(map[string]string)
	if o.ContentType != "" {
		header["Content-Type"] = o.ContentType
	}
	o.If.addTo(header)
	return &call{method: http.MethodPut, target: keyPath("/v1/kv/", key), header: header, key: c.keyOr(o.IdempotencyKey)}
}

// Delete appends a tombstone. A key without a live version is an *Error with CodeKeyNotFound, and nothing is appended.
// Errors otherwise as for Put.
func (c *Client) Delete(ctx context.Context, key string, o DeleteOptions) (Receipt, error) {
	header := make(map[string]string)
	o.If.addTo(header)
	r := &call{method: http.MethodDelete, target: keyPath("/v1/kv/", key), header: header, key: c.keyOr(o.IdempotencyKey)}
	if o.Prove {
		return c.writeProven(ctx, r, Claim{Key: key})
	}
	return c.write(ctx, r)
}

func (c *Client) keyOr(given string) string {
	if given != "" {
		return given
	}
	return c.opts.NewKey()
}

func (c *Client) write(ctx context.Context, r *call) (Receipt, error) {
	r.limit = 1 << 20
	a, err := c.do(ctx, r)
	if err != nil {
		return Receipt{}, err
	}
	var w wireReceipt
	if err := json.Unmarshal(a.body, &w); err != nil {
		w.Seq = nil
	}
	receipt, err := w.receipt(r.target)
	return receipt, r.unknown(err)
}

type wireReceipt struct {
	Seq      *uint64 `json:"seq"`
	Time     string  `json:"time"`
	LeafHash string  `json:"leaf_hash"`
	Size     uint64  `json:"size"`
	By       string  `json:"principal"`
	Proof    string  `json:"proof"`
	Unproven string  `json:"proof_missing"`
}

func (w *wireReceipt) receipt(path string) (_ Receipt, err error) {
	if w.Seq == nil {
		return Receipt{}, &ProtocolError{Path: path, Problem: "the receipt cannot be read"}
	}
	out := Receipt{Seq: *w.Seq, Size: w.Size, Principal: w.By, Proof: w.Proof, Unproven: w.Unproven}
	if out.Time, err = parseTime(w.Time); err != nil {
		return Receipt{}, &ProtocolError{Path: path, Problem: "the receipt has no time"}
	}
	if out.LeafHash, err = merkle.ParseHash(w.LeafHash); err != nil {
		return Receipt{}, &ProtocolError{Path: path, Problem: "the receipt has no leaf hash"}
	}
	return out, nil
}

// GetOptions say which version is read, and how fresh the answer must be.
type GetOptions struct {
	Version Selector
	Consistency
}

func (o GetOptions) target(key string) string {
	var q query
	o.Version.addTo(&q)
	o.Consistency.addTo(&q)
	return keyPath("/v1/kv/", key) + q.String()
}

// Value is one version of a key.
type Value struct {
	Data        []byte
	Seq         uint64
	Time        time.Time
	ContentType string
	Principal   string // the name of the key that wrote it, as far as reads are checked; empty in an open ledger
	// NewestAt is the signed time before which no newer version was acknowledged; zero where that is not proven.
	NewestAt time.Time
}

// Get reads a version of a key. A key that has none is an *Error with CodeKeyNotFound or CodeVersionNotFound. A value
// that does not hash to the digest sent with it is a *ProtocolError. With Options.Verifiers a value comes with a proof that was checked,
// and so does "not found". Refused tells the errors of proofs that do not hold; ErrUnprovable says that there is none.
func (c *Client) Get(ctx context.Context, key string, o GetOptions) (*Value, error) {
	if c.checks() {
		return c.getProven(ctx, key, o)
	}
	return c.get(ctx, key, o)
}

func (c *Client) get(ctx context.Context, key string, o GetOptions) (*Value, error) {
	target := o.target(key)
	a, err := c.do(ctx, &call{method: http.MethodGet, target: target})
	if err != nil {
		return nil, err
	}
	sum := sha256.Sum256(a.body)
	if err := checkSum(a.header.Get("Repr-Digest"), sum[:]); err != nil {
		return nil, &ProtocolError{Path: target, Problem: err.Error()}
	}
	return a.value(target)
}

// value is the version that an answer holds.
func (a *answer) value(target string) (_ *Value, err error) {
	v := &Value{Data: a.body, ContentType: a.header.Get("Content-Type")}
	if v.Seq, err = strconv.ParseUint(a.header.Get("X-Scribe-Seq"), 10, 64); err != nil {
		return nil, &ProtocolError{Path: target, Problem: "there is no X-Scribe-Seq"}
	}
	if v.Time, err = parseTime(a.header.Get("X-Scribe-Time")); err != nil {
		return nil, &ProtocolError{Path: target, Problem: "there is no X-Scribe-Time"}
	}
	return v, nil
}

// checkSum checks the hash of a value against the sha-256 member of a Repr-Digest (RFC 9530 §3), if it has one.
func checkSum(digest string, sum []byte) error {
	for member := range strings.SplitSeq(digest, ",") {
		text, ok := strings.CutPrefix(strings.TrimSpace(member), "sha-256=:")
		if !ok {
			continue
		}
		if want := base64.StdEncoding.EncodeToString(sum) + ":"; text != want {
			return fmt.Errorf("the value does not have the digest sent with it: sha-256=:%s, not %s", want, digest)
		}
	}
	return nil
}
