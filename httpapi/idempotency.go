package httpapi

import (
	"crypto/sha256"
	"encoding/binary"
	"hash"
	"net/http"
	"strconv"
	"time"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/merkle"
)

// idempotencyKey returns the request's Idempotency-Key, or "" if it has none.
func idempotencyKey(h http.Header) (string, error) {
	v := h["Idempotency-Key"]
	switch {
	case len(v) == 0:
		return "", nil
	case len(v) > 1:
		return "", badRequest("the request has more than one Idempotency-Key header")
	case len(v[0]) == 0 || len(v[0]) > ledger.MaxIdempotencyBytes:
		return "", badRequest("the Idempotency-Key must be 1 to " + strconv.Itoa(ledger.MaxIdempotencyBytes) + " bytes")
	}
	return v[0], nil
}

// retentionHeader shortens the retention of a request's idempotency keys to a number of seconds.
const retentionHeader = "X-Scribe-Idempotency-Retention"

// keyRetention returns how long the ledger must retain the idempotency keys of a request.
func (o *Options) keyRetention(h http.Header) (time.Duration, error) {
	v := h[retentionHeader]
	if len(v) == 0 {
		return o.IdempotencyRetention, nil
	}
	seconds, err := strconv.ParseUint(v[0], 10, 32)
	if err != nil || seconds == 0 || len(v) > 1 {
		return 0, badRequest(retentionHeader + " must be a single positive number of seconds")
	}
	return min(o.IdempotencyRetention, time.Duration(seconds)*time.Second), nil
}

// setRequestHash sets cmd.RequestHash if cmd has an idempotency key. The hash covers the method,
// key, body, content type and preconditions, all as sent. Each part is prefixed with its length, so
// that different requests cannot produce the same input.
func (ri *requestInfo) setRequestHash(cmd *ledger.Command, key, body []byte) {
	if cmd.IdempotencyKey == "" {
		return
	}
	h := sha256.New()
	hashPart(h, []byte(ri.Method))
	hashPart(h, key)
	hashPart(h, body)
	for _, name := range []string{"Content-Type", "If-Match", "If-None-Match"} {
		lines := ri.Header[name]
		hashLength(h, len(lines))
		for _, line := range lines {
			hashPart(h, []byte(line))
		}
	}
	for _, line := range ri.Header[ifUnchanged] {
		hashPart(h, []byte(line))
	}
	h.Sum(cmd.RequestHash[:0])
}

// hashOp returns the request hash of a stream operation. It depends on the operation's content and
// not on its encoding.
func hashOp(op *ledger.WriteOp) (sum merkle.Hash) {
	h := sha256.New()
	for _, part := range [][]byte{{byte(op.Op)}, op.Key, op.Value, []byte(op.ContentType)} {
		hashPart(h, part)
	}
	for _, c := range op.Conditions {
		part := []byte{byte(c.Kind)}
		for _, seq := range c.Seqs {
			part = binary.BigEndian.AppendUint64(part, seq)
		}
		hashPart(h, part)
	}
	h.Sum(sum[:0])
	return sum
}

func hashPart(h hash.Hash, b []byte) {
	hashLength(h, len(b))
	h.Write(b)
}

func hashLength(h hash.Hash, n int) {
	var b [8]byte
	binary.BigEndian.PutUint64(b[:], uint64(n))
	h.Write(b[:])
}
