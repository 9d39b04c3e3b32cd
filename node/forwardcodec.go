package node

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/member"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/wire"
)

// forward is a batch of writes on its way to the leader of a term. Its encoding:
//
//	kind u8 = 1 · term u64 · life u64 · id u64 · count u32 · commands
//	command: remaining milliseconds u32 (0: no deadline) · length u32 · command as command.EncodeWrite made it
type forward struct {
	term     uint64 // of the leader that is to propose it; no other may
	life     uint64 // tells the sender's process from its earlier ones
	id       uint64 // counts the sender's forwards in this life, from 1
	commands []forwardedCommand
}

type forwardedCommand struct {
	remaining uint32
	data      []byte
}

const forwardHeader = 1 + 8 + 8 + 8 + 4

// size is how many bytes encode makes.
func (f *forward) size() int {
	size := forwardHeader
	for i := range f.commands {
		size += 8 + len(f.commands[i].data)
	}
	return size
}

func (f *forward) encode() []byte { return f.append(nil) }

// append appends the encoding to b, or to new memory when b has no room for it.
func (f *forward) append(b []byte) []byte {
	if size := f.size(); cap(b)-len(b) < size {
		b = append(make([]byte, 0, len(b)+size), b...)
	}
	b = append(b, byte(requestForward))
	for _, v := range [...]uint64{f.term, f.life, f.id} {
		b = binary.BigEndian.AppendUint64(b, v)
	}
	b = binary.BigEndian.AppendUint32(b, uint32(len(f.commands)))
	for i := range f.commands {
		c := &f.commands[i]
		b = binary.BigEndian.AppendUint32(b, c.remaining)
		b = binary.BigEndian.AppendUint32(b, uint32(len(c.data)))
		b = raft.AppendData(b, c.data)
	}
	return b
}

// parseForward reads what encode made, kind included. Commands are slices of b.
func parseForward(b []byte) (*forward, error) {
	r := newReader(b)
	kind := requestKind(r.U8())
	f := &forward{term: r.BE64(), life: r.BE64(), id: r.BE64()}
	f.commands = make([]forwardedCommand, r.count(8, maxBatchProposals))
	for i := range f.commands {
		c := &f.commands[i]
		c.remaining = r.BE32()
		n := r.BE32()
		r.failIf(n > raft.MaxEntryBytes)
		c.data = r.Take(uint64(n))
	}
	r.failIf(kind != requestForward)
	return f, r.end(requestForward)
}

// An answer says what became of one forwarded command. Encoding of a batch of them, all for one life of a node:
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
type answer struct {
	id      uint64
	ordinal uint32
	outcome outcome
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
	answerHeader   = 8 + 4 + 1
	maxDetailBytes = 512
	maxReasonBytes = 32
	// maxAnswers bounds the answers in one request.
	maxAnswers = 4096
)

// errElsewhere is the outcome of a write that was not applied and that another leader may take.
var errElsewhere = errors.New("node: not applied, and another leader may take it")

func encodeAnswers(life uint64, answers []answer) []byte {
	b := append(make([]byte, 0, 13+len(answers)*(answerHeader+57)), byte(requestAnswers))
	b = binary.BigEndian.AppendUint64(b, life)
	b = binary.BigEndian.AppendUint32(b, uint32(len(answers)))
	for i := range answers {
		b = answers[i].append(b)
	}
	return b
}

func (a *answer) append(b []byte) []byte {
	b = binary.BigEndian.AppendUint64(b, a.id)
	b = binary.BigEndian.AppendUint32(b, a.ordinal)
	appendOp := func(code outcomeCode, op int, seq uint64, flag bool) []byte {
		b = append(b, byte(code))
		b = binary.BigEndian.AppendUint32(b, uint32(op))
		b = binary.BigEndian.AppendUint64(b, seq)
		return wire.AppendBool(b, flag)
	}
	unavailable := func(u *member.Unavailable) []byte {
		b = wire.AppendText(append(b, byte(codeUnavailable)), string(u.Reason), maxReasonBytes)
		return wire.AppendText(b, u.Detail, maxDetailBytes)
	}
	err := a.outcome.err
	if err == nil {
		err = a.outcome.result.Err
	}
	var absent *ledger.NotFoundError
	var failed *ledger.PreconditionError
	var refusal *member.Unavailable
	switch {
	case err == nil:
		rec := &a.outcome.result.Receipt
		b = append(b, byte(codeCommitted))
		for _, v := range [...]uint64{rec.FirstSeq, rec.Count, uint64(rec.Time)} {
			b = binary.BigEndian.AppendUint64(b, v)
		}
		b = append(b, rec.LeafHash[:]...)
		return wire.AppendBool(b, rec.Replayed)
	case errors.Is(err, errElsewhere):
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
	return unavailable(&member.Unavailable{Reason: member.OutcomeUnknown, Detail: err.Error()})
}

// parseAnswers reads what encodeAnswers made, kind included.
func parseAnswers(b []byte) (life uint64, answers []answer, err error) {
	r := newReader(b)
	kind := requestKind(r.U8())
	life = r.BE64()
	answers = make([]answer, r.count(answerHeader, maxAnswers))
	for i := range answers {
		answers[i].take(&r)
	}
	r.failIf(kind != requestAnswers)
	return life, answers, r.end(requestAnswers)
}

func (a *answer) take(r *reader) {
	a.id, a.ordinal = r.BE64(), r.BE32()
	switch code := outcomeCode(r.U8()); code {
	case codeCommitted:
		rec := &a.outcome.result.Receipt
		rec.FirstSeq, rec.Count, rec.Time = r.BE64(), r.BE64(), int64(r.BE64())
		copy(rec.LeafHash[:], r.Take(merkle.HashSize))
		rec.Replayed = r.Bool()
	case codeNotFound:
		e := &ledger.NotFoundError{OpIndex: int(r.BE32()), Seq: r.BE64()}
		e.Tombstone = r.Bool()
		a.outcome.result.Err = e
	case codePrecondition:
		e := &ledger.PreconditionError{OpIndex: int(r.BE32()), Seq: r.BE64()}
		e.Exists = r.Bool()
		a.outcome.result.Err = e
	case codeMismatch, codeAnonymous, codeReserved, codeKeysChanged, codeSignersNewer:
		a.outcome.result.Err = plainOutcomes[code]
	case codeUnavailable:
		a.outcome.err = takeUnavailable(r)
	case codeElsewhere:
		a.outcome.err = errElsewhere
	default:
		r.Fail()
	}
}

// takeUnavailable takes a reason and a detail.
func takeUnavailable(r *reader) *member.Unavailable {
	u := &member.Unavailable{Reason: member.Reason(r.Text(maxReasonBytes)), Detail: r.Text(maxDetailBytes)}
	switch u.Reason {
	case member.Overloaded, member.NoLeader, member.NotReady, member.OutcomeUnknown, member.DiskFull:
		return u
	}
	return &member.Unavailable{Reason: member.OutcomeUnknown, Detail: fmt.Sprintf("%s: %s", u.Reason, u.Detail)} // of a later version
}
