package stateproof

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/scribe-ledger/scribe/internal/base/wire"
)

// AnswerMediaType is the content type of signed answers and their requests.
const AnswerMediaType = "application/vnd.scribe.answer"

// maxHeldRecords limits the segment records that a request for an answer names.
const maxHeldRecords = 1024

// A QuestionKind is a kind of read.
type QuestionKind uint8

// The kinds of questions.
const (
	AskKeys QuestionKind = 1 + iota
	AskRange
	AskHistory
	AskChanges
	AskQuery
)

// A Question is a read whose answer a member signs. docs/reference/format/answer.md defines the fields.
type Question struct {
	Kind                                     QuestionKind
	Values, Snapshot, Stale, ByTime, Reverse bool
	// Superseded includes deleted keys in a range, and earlier versions in a query.
	Superseded    bool
	Nonce         [16]byte
	AtLeast, AsOf uint64
	Time          int64 // only with ByTime

	Keys  []KeyAt // of AskKeys
	Limit uint64  // of the other kinds
	Span          // of AskRange and AskChanges
	Key   []byte  // of AskHistory
	First uint64  // the first seq of AskChanges

	// The remaining fields are only for AskQuery.
	Index    string
	Eq       []string
	From, To string
	Cursor   []byte
}

// A KeyAt selects the newest version of a key with a seq below Before, or in the whole state if that is 0.
type KeyAt struct {
	Key    string
	Before uint64
}

func (q *Question) flags() []*bool {
	return []*bool{&q.Values, &q.Snapshot, &q.Stale, &q.ByTime, &q.Reverse, &q.Superseded}
}

// Append appends the encoding of q, which may be nil, to b. Each question has one encoding.
func (q *Question) Append(b []byte) []byte {
	if q == nil {
		return b
	}
	b = append(append(b, byte(q.Kind), packFlags(q.flags())), q.Nonce[:]...)
	b = appendUint(appendUint(b, min(q.AtLeast, maxUint)), min(q.AsOf, maxUint))
	if q.ByTime {
		b = binary.BigEndian.AppendUint64(b, uint64(q.Time))
	}
	switch q.Kind {
	case AskKeys:
		b = appendCount(b, q.Keys)
		for _, k := range q.Keys {
			b = appendUint(wire.AppendBytes(b, k.Key), k.Before)
		}
		return b
	case AskRange:
		b = wire.AppendBytes(wire.AppendBytes(b, q.Start), q.End)
	case AskHistory:
		b = wire.AppendBytes(b, q.Key)
	case AskChanges:
		b = appendUint(wire.AppendBytes(wire.AppendBytes(b, q.Start), q.End), min(q.First, maxUint))
	case AskQuery:
		b = appendStrings(wire.AppendBytes(b, q.Index), q.Eq)
		b = wire.AppendBytes(wire.AppendBytes(wire.AppendBytes(b, q.From), q.To), q.Cursor)
	}
	return appendUint(b, q.Limit)
}

// ParseQuestion decodes a question, which is nil if b is empty. The result aliases b.
func ParseQuestion(b []byte) (*Question, error) {
	if len(b) == 0 {
		return nil, nil
	}
	d := newDecoder(b)
	q := &Question{Kind: QuestionKind(d.U8())}
	d.flags(q.flags())
	d.Copy(q.Nonce[:])
	q.AtLeast, q.AsOf = d.uint(), d.uint()
	if q.ByTime {
		q.Time = int64(d.BE64())
	}
	d.FailIf(q.Kind < AskKeys || q.Kind > AskQuery || (q.ByTime && q.AsOf > 0) ||
		((q.Reverse || q.Superseded) && q.Kind != AskRange && q.Kind != AskQuery))
	switch q.Kind {
	case AskKeys:
		q.Keys = decodeAtMost(d, MaxLimit, "keys", func() KeyAt { return KeyAt{d.string(), d.uint()} })
		return q, d.endRequest("question")
	case AskRange:
		q.Span = Span{d.bytes(), d.bytes()}
	case AskHistory:
		q.Key = d.bytes()
	case AskChanges:
		q.Span, q.First = Span{d.bytes(), d.bytes()}, d.uint()
	case AskQuery:
		q.Index, q.Eq = d.string(), decodeAtMost(d, maxIndexFields, "values of eq", d.string)
		q.From, q.To, q.Cursor = d.string(), d.string(), d.bytes()
	}
	q.Limit = d.limit()
	return q, d.endRequest("question")
}

// ListedSpan returns the keys that a range, a history or a list of changes can select.
func (q *Question) ListedSpan() Span {
	if q.Kind == AskHistory {
		return Span{q.Key, append(slices.Clip(q.Key), 0)}
	}
	return q.Span
}

// An AnswerRequest asks for the proofs of some entries, and for the answer to a question.
type AnswerRequest struct {
	Held     Held // has only segment records
	Included []Run
	Question *Question // may be nil
	// IncludedValues asks for the value of each included entry, or else for the proof of its erasure.
	// It is the query parameter "values", and not part of the encoding.
	IncludedValues bool
	// Reservations asks also for the reservation of each included capture without data. It needs
	// IncludedValues, and is the query parameter "reservations".
	Reservations bool
	// InLedgerTree asks for proofs of the included entries in the ledger tree, without values. The
	// response may cover only the leading ones. It is the query parameter "ledger_tree".
	InLedgerTree bool
}

// Append appends the encoding of r to b.
func (r *AnswerRequest) Append(b []byte) []byte {
	b = appendUint(appendUint(append(b, version), r.Held.Pin), CountSeqs(r.Held.Runs))
	var held stepper
	for _, run := range r.Held.Runs {
		for seq := run.First; seq < run.End; seq++ {
			b = held.append(b, seq)
		}
	}
	return wire.AppendBytes(appendRuns(b, r.Included), r.Question.Append(nil))
}

// ParseAnswerRequest decodes a request and checks its limits. The result aliases b.
func ParseAnswerRequest(b []byte) (r AnswerRequest, err error) {
	d := newDecoder(b)
	d.FailIf(d.U8() != version)
	var end uint64
	r.Held = Held{d.uint(), decodeAtMost(d, maxHeldRecords, "held records", func() Run {
		end += d.uint() + 1
		return Run{end - 1, end}
	})}
	r.Included = d.runs()
	d.atMost(CountSeqs(r.Included), MaxLimit, "included entries")
	r.Question, err = ParseQuestion(d.bytes())
	return r, cmp.Or(d.endRequest("request"), err)
}
