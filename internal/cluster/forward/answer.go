package forward

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
)

// An Answer says what became of one forwarded command. Encoding of a batch of them, all for one life of a node:
//
//	kind u8 = 2 · life u64 · count u32 · answers
//	answer: id u64 and ordinal u32 of the command · code u8 · by code:
//	  committed:    first seq u64 · count u64 · time u64 · leaf hash 32 · replayed u8
//	  not found:    op u32 · seq u64 · tombstone u8
//	  precondition: op u32 · seq u64 · exists u8
//	  mismatch:     nothing (the idempotency key was used for another request)
//	  unavailable:  reason and detail as text
//	  elsewhere:    nothing (not applied, and it may be proposed by another leader)
//	  anonymous, reserved, keys changed: nothing (errors of package ledger, in a protected one)
type Answer struct {
	ID      uint64
	Ordinal uint32
	Result  ledger.Result
	Err     error // *nodeapi.Unavailable or ErrElsewhere
}

type outcomeCode uint8

const (
	codeCommitted    outcomeCode = 1
	codeNotFound     outcomeCode = 2
	codePrecondition outcomeCode = 3
	codeMismatch     outcomeCode = 4
	codeUnavailable  outcomeCode = 5
	codeElsewhere    outcomeCode = 6
	codeAnonymous    outcomeCode = 7
	codeReserved     outcomeCode = 8
	codeKeysChanged  outcomeCode = 9
	codeSignersNewer outcomeCode = 10
)

// plainOutcomes are those that an answer gives by their code alone. All but the first come only where all members know them: three in a
// protected ledger, and the last one of level 3.
var plainOutcomes = map[outcomeCode]error{
	codeMismatch:    ledger.ErrIdempotencyMismatch,
	codeAnonymous:   ledger.ErrAnonymous,
	codeReserved:    ledger.ErrReserved,
	codeKeysChanged: ledger.ErrKeysChanged,

	codeSignersNewer: sign.ErrChanged,
}

const (
	answerHeader = 8 + 4 + 1
	// MaxDetailBytes bounds the text of a refusal.
	MaxDetailBytes = 512
	maxReasonBytes = 32
	// MaxAnswers bounds the answers in one request.
	MaxAnswers = 4096
)

// ErrElsewhere is the outcome of a write that was not applied and that another leader may take.
var ErrElsewhere = errors.New("forward: not applied, and another leader may take it")

// EncodeAnswers encodes at most MaxAnswers for one life of a node.
func EncodeAnswers(life uint64, answers []Answer) []byte {
	b := append(make([]byte, 0, 13+len(answers)*(answerHeader+57)), KindAnswers)
	b = binary.BigEndian.AppendUint64(b, life)
	b = binary.BigEndian.AppendUint32(b, uint32(len(answers)))
	for i := range answers {
		b = answers[i].append(b)
	}
	return b
}

func (a *Answer) append(b []byte) []byte {
	b = binary.BigEndian.AppendUint64(b, a.ID)
	b = binary.BigEndian.AppendUint32(b, a.Ordinal)
	appendOp := func(code outcomeCode, op int, seq uint64, flag bool) []byte {
		b = append(b, byte(code))
		b = binary.BigEndian.AppendUint32(b, uint32(op))
		b = binary.BigEndian.AppendUint64(b, seq)
		return wire.AppendBool(b, flag)
	}
	unavailable := func(u *nodeapi.Unavailable) []byte {
		b = wire.AppendText(append(b, byte(codeUnavailable)), string(u.Reason), maxReasonBytes)
		return wire.AppendText(b, u.Detail, MaxDetailBytes)
	}
	err := a.Err
	if err == nil {
		err = a.Result.Err
	}
	var absent *ledger.NotFoundError
	var failed *ledger.PreconditionError
	var refusal *nodeapi.Unavailable
	switch {
	case err == nil:
		rec := &a.Result.Receipt
		b = append(b, byte(codeCommitted))
		for _, v := range [...]uint64{rec.FirstSeq, rec.Count, uint64(rec.Time)} {
			b = binary.BigEndian.AppendUint64(b, v)
		}
		b = append(b, rec.LeafHash[:]...)
		return wire.AppendBool(b, rec.Replayed)
	case errors.Is(err, ErrElsewhere):
		return append(b, byte(codeElsewhere))
	case errors.As(err, &absent):
		return appendOp(codeNotFound, absent.OpIndex, absent.Seq, absent.Tombstone)
	case errors.As(err, &failed):
		return appendOp(codePrecondition, failed.OpIndex, failed.Seq, failed.Exists)
	case errors.As(err, &refusal):
		return unavailable(refusal)
	}
	for code, plain := range plainOutcomes {
		if errors.Is(err, plain) {
			return append(b, byte(code))
		}
	}
	// It was applied, and nothing more can be said of it here.
	return unavailable(&nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown, Detail: err.Error()})
}

// ParseAnswers reads what EncodeAnswers made, kind included.
func ParseAnswers(b []byte) (life uint64, answers []Answer, err error) {
	r := wire.NewDecoder(b)
	kind := r.U8()
	life = r.BE64()
	answers = make([]Answer, r.Items(answerHeader, MaxAnswers))
	for i := range answers {
		answers[i].take(&r)
	}
	r.FailIf(kind != KindAnswers)
	return life, answers, end(&r, KindAnswers)
}

func (a *Answer) take(r *wire.Decoder) {
	a.ID, a.Ordinal = r.BE64(), r.BE32()
	switch code := outcomeCode(r.U8()); code {
	case codeCommitted:
		rec := &a.Result.Receipt
		rec.FirstSeq, rec.Count, rec.Time = r.BE64(), r.BE64(), int64(r.BE64())
		copy(rec.LeafHash[:], r.Take(merkle.HashSize))
		rec.Replayed = r.Bool()
	case codeNotFound:
		e := &ledger.NotFoundError{OpIndex: int(r.BE32()), Seq: r.BE64()}
		e.Tombstone = r.Bool()
		a.Result.Err = e
	case codePrecondition:
		e := &ledger.PreconditionError{OpIndex: int(r.BE32()), Seq: r.BE64()}
		e.Exists = r.Bool()
		a.Result.Err = e
	case codeMismatch, codeAnonymous, codeReserved, codeKeysChanged, codeSignersNewer:
		a.Result.Err = plainOutcomes[code]
	case codeUnavailable:
		a.Err = takeUnavailable(r)
	case codeElsewhere:
		a.Err = ErrElsewhere
	default:
		r.Fail()
	}
}

// takeUnavailable takes a reason and a detail.
func takeUnavailable(r *wire.Decoder) *nodeapi.Unavailable {
	u := &nodeapi.Unavailable{Reason: nodeapi.Reason(r.Text(maxReasonBytes)), Detail: r.Text(MaxDetailBytes)}
	switch u.Reason {
	case nodeapi.Overloaded, nodeapi.NoLeader, nodeapi.NotReady, nodeapi.OutcomeUnknown, nodeapi.DiskFull:
		return u
	}
	return &nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown, Detail: fmt.Sprintf("%s: %s", u.Reason, u.Detail)} // of a later version
}
