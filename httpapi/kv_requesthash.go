package httpapi

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"net/http"
	"slices"
	"strconv"

	"github.com/scribe-ledger/scribe/internal/server/request"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/merkle"
)

// A request hash tells a retry from another request with the same idempotency key. The ledger stores
// these hashes, so their inputs must never change. Each part of an input is prefixed with its length,
// so that different requests cannot produce the same input. See docs/internals/retries.md.

// hashBufferBytes fits the parts of a typical request other than its body.
const hashBufferBytes = 256

// setRequestHash sets cmd.RequestHash if cmd has an idempotency key. The hash covers the method,
// key, body, content type and preconditions, all as sent.
func (ri *requestInfo) setRequestHash(cmd *ledger.Command, key, body []byte) {
	if cmd.IdempotencyKey == "" {
		return
	}
	var space [hashBufferBytes]byte
	cmd.RequestHash = hashRequest(ri.Method, key, body, appendSentHeaders(space[:0], ri.Header))
}

// setSingleHashes sets the request hashes of a put or delete that has an idempotency key. Its
// canonical hash is that of the same request with its headers in the usual spelling. Most requests
// have that spelling, so their values are hashed only once.
func (ri *requestInfo) setSingleHashes(cmd *ledger.Command) {
	if cmd.IdempotencyKey == "" {
		return
	}
	op := &cmd.Ops[0]
	var space [2][hashBufferBytes]byte
	sent := appendSentHeaders(space[0][:0], ri.Header)
	canonical := appendCanonicalHeaders(space[1][:0], op)
	cmd.RequestHash = hashRequest(ri.Method, op.Key, op.Value, sent)
	if !bytes.Equal(sent, canonical) {
		cmd.Hashes = &command.RequestHashes{AsSent: cmd.RequestHash, Canonical: hashRequest(ri.Method, op.Key, op.Value, canonical)}
	}
}

func hashRequest(method string, key, body, headers []byte) merkle.Hash {
	var space [hashBufferBytes]byte
	head := appendLength(appendPart(appendPart(space[:0], method), key), len(body))
	return hashAll(head, body, headers)
}

// appendSentHeaders appends the headers that a request hash covers.
func appendSentHeaders(b []byte, header http.Header) []byte {
	for _, name := range [...]string{"Content-Type", "If-Match", "If-None-Match"} {
		lines := header[name]
		b = appendLength(b, len(lines))
		for _, line := range lines {
			b = appendPart(b, line)
		}
	}
	for _, line := range header[ifUnchanged] {
		b = appendPart(b, line)
	}
	return b
}

// appendCanonicalHeaders is appendSentHeaders for the headers with which the Go client sends op.
func appendCanonicalHeaders(b []byte, op *ledger.WriteOp) []byte {
	if op.ContentType == "" {
		b = appendLength(b, 0)
	} else {
		b = appendPart(appendLength(b, 1), op.ContentType)
	}
	var line [64]byte
	for _, kind := range [...]command.ConditionKind{ledger.IfMatch, ledger.IfNoneMatch} {
		if c := findCondition(op, kind); c == nil {
			b = appendLength(b, 0)
		} else {
			b = appendPart(appendLength(b, 1), appendCanonicalTags(line[:0], c))
		}
	}
	if c := findCondition(op, ledger.IfUnchanged); c != nil {
		b = appendPart(b, strconv.AppendUint(line[:0], c.Seqs[0], 10))
	}
	return b
}

// findCondition returns the condition of op that has this kind, or nil.
func findCondition(op *ledger.WriteOp, kind command.ConditionKind) *ledger.Condition {
	for i := range op.Conditions {
		if op.Conditions[i].Kind == kind {
			return &op.Conditions[i]
		}
	}
	return nil
}

// appendCanonicalTags appends the entity tags of c in ascending order, without duplicates.
func appendCanonicalTags(b []byte, c *ledger.Condition) []byte {
	if c.Any {
		return append(b, '*')
	}
	seqs := c.Seqs
	if len(seqs) > 1 {
		seqs = slices.Clone(seqs)
		slices.Sort(seqs)
		seqs = slices.Compact(seqs)
	}
	for i, seq := range seqs {
		if i > 0 {
			b = append(b, ", "...)
		}
		b = append(strconv.AppendUint(append(b, '"'), seq, 10), '"')
	}
	if c.KnowsErasure {
		b = strconv.AppendUint(append(b, `, "`...), seqs[0], 10)
		b = append(b, request.ErasedTagSuffix+`"`...)
	}
	return b
}

// hashBatch returns the canonical hash of a batch, which covers its decoded operations and checks.
func hashBatch(batch *request.Batch) (sum merkle.Hash) {
	h := sha256.New()
	var space [hashBufferBytes]byte
	// The input of every other request hash starts with a zero byte or with another text.
	b := append(space[:0], "scribe-batch-v1\n"...)
	b = binary.AppendUvarint(b, uint64(len(batch.Ops)))
	for i := range batch.Ops {
		op := &batch.Ops[i]
		h.Write(appendOpWithoutValue(b, op))
		h.Write(op.Value)
		b = b[:0]
	}
	for i := range batch.Checks {
		c := &batch.Checks[i]
		b = appendFlag(b, c.IsRange)
		b = appendPart(appendPart(b, c.Key), c.End)
		h.Write(appendCondition(b, &c.Condition))
		b = b[:0]
	}
	h.Sum(sum[:0])
	return sum
}

// appendOpWithoutValue appends the fields of op, of which the last is the length of its value.
func appendOpWithoutValue(b []byte, op *ledger.WriteOp) []byte {
	b = appendFlag(append(b, byte(op.Op)), op.Add != nil)
	if op.Add != nil {
		b = op.Add.Append(b)
	}
	b = appendPart(appendPart(b, op.Key), op.ContentType)
	b = appendFlag(appendPart(b, op.Subject), op.NoSubject)
	b = append(b, byte(len(op.Conditions)))
	for i := range op.Conditions {
		b = appendCondition(b, &op.Conditions[i])
	}
	return binary.AppendUvarint(b, uint64(len(op.Value)))
}

func appendCondition(b []byte, c *ledger.Condition) []byte {
	b = append(b, byte(c.Kind))
	b = appendFlag(appendFlag(b, c.Any), c.KnowsErasure)
	b = binary.AppendUvarint(b, uint64(len(c.Seqs)))
	for _, seq := range c.Seqs {
		b = binary.AppendUvarint(b, seq)
	}
	return b
}

// hashOp returns the request hash of a stream operation. It depends on the operation's content and
// not on its encoding.
func hashOp(op *ledger.WriteOp) merkle.Hash {
	var space [hashBufferBytes]byte
	head := appendLength(appendPart(appendPart(space[:0], []byte{byte(op.Op)}), op.Key), len(op.Value))
	tail := appendPart(head[len(head):], op.ContentType)
	for _, c := range op.Conditions {
		tail = append(appendLength(tail, 1+8*len(c.Seqs)), byte(c.Kind))
		for _, seq := range c.Seqs {
			tail = binary.BigEndian.AppendUint64(tail, seq)
		}
	}
	return hashAll(head, op.Value, tail)
}

func hashAll(head, body, tail []byte) (sum merkle.Hash) {
	h := sha256.New()
	h.Write(head)
	h.Write(body)
	h.Write(tail)
	h.Sum(sum[:0])
	return sum
}

func appendPart[T string | []byte](b []byte, part T) []byte {
	return append(appendLength(b, len(part)), part...)
}

func appendLength(b []byte, n int) []byte { return binary.BigEndian.AppendUint64(b, uint64(n)) }

func appendFlag(b []byte, isSet bool) []byte {
	if isSet {
		return append(b, 1)
	}
	return append(b, 0)
}
