package stateproof

import (
	"cmp"
	"slices"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// A Claim is what a member states in response to a question. docs/reference/format/answer.md defines the fields.
type Claim struct {
	More, Exact bool
	Time        int64
	Scope       Scope
	Results     []uint64 // each seq plus 1; 0 for a key without a version

	// The remaining fields are only for AskQuery.
	Cursor, Definition    []byte
	Supplement, Uncovered uint64
}

// Append appends the encoding of c, for a question of that kind, to b. Each claim has one encoding.
func (c *Claim) Append(b []byte, kind QuestionKind) []byte {
	b = appendUint(append(b, packFlags([]*bool{&c.More, &c.Exact})), uint64(c.Time))
	b = appendCount(appendStrings(b, c.Scope), c.Results)
	for _, n := range c.Results {
		b = appendUint(b, n)
	}
	if kind != AskQuery {
		return b
	}
	return appendUint(appendUint(wire.AppendBytes(wire.AppendBytes(b, c.Cursor), c.Definition), c.Supplement), c.Uncovered)
}

// ParseClaim decodes the claim for a question of that kind. The result aliases b.
func ParseClaim(b []byte, kind QuestionKind) (c Claim, _ error) {
	d := newDecoder(b)
	d.flags([]*bool{&c.More, &c.Exact})
	c.Time, c.Scope = int64(d.uint()), decodeAtMost(d, maxPrefixes, "prefixes", d.string)
	c.Results = decodeAtMost(d, MaxLimit, "results", d.uint)
	if kind == AskQuery {
		c.Cursor, c.Definition, c.Supplement, c.Uncovered = d.bytes(), d.bytes(), d.uint(), d.uint()
	}
	d.FailIf(!c.Scope.isValid())
	return c, d.end("claim")
}

// A Statement is what the signature of an answer covers.
type Statement struct {
	Checkpoint tlog.Checkpoint
	Size       uint64 // of the state
	Question   *Question
	Claim
	Leaves []merkle.Hash // of the results that exist
}

// Append appends the encoding of s to b.
func (s *Statement) Append(b []byte) []byte {
	c := &s.Checkpoint
	b = appendUint(append(appendUint(wire.AppendBytes(b, c.Origin), c.Size), c.Root[:]...), s.Size)
	b = wire.AppendBytes(wire.AppendBytes(b, s.Question.Append(nil)), s.Claim.Append(nil, s.Question.Kind))
	b = slices.Grow(b, len(s.Leaves)*merkle.HashSize)
	for i := range s.Leaves {
		b = append(b, s.Leaves[i][:]...)
	}
	return b
}

// An Answer is the response to an AnswerRequest as it is sent. Nothing in it is verified.
type Answer struct {
	*Proof
	Question   *Question // only in the proof of a write
	Claim      []byte
	Signatures string
}

// Append appends the encoding of a to b.
func (a *Answer) Append(b []byte) []byte {
	const framing = 256 // an estimate for the lengths and the proof's smaller fields
	start, question := len(b), a.Question.Append(nil)
	b = a.Proof.Append(slices.Grow(b, framing+a.approximateBytes()+len(question)+len(a.Claim)+len(a.Signatures)))
	b = slices.Insert(b, start, appendUint(nil, uint64(len(b)-start))...)
	return wire.AppendBytes(wire.AppendBytes(wire.AppendBytes(b, question), a.Claim), a.Signatures)
}

// DecodeAnswer decodes an answer. The result aliases b.
func DecodeAnswer(b []byte) (*Answer, error) {
	d := newDecoder(b)
	p, proofErr := Decode(d.bytes())
	q, questionErr := ParseQuestion(d.bytes())
	a := &Answer{p, q, d.bytes(), d.string()}
	return a, cmp.Or(d.end("answer"), proofErr, questionErr)
}
