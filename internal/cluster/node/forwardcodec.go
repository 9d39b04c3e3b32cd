package node

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/sign"
)

// This file defines the wire format of forwarded writes and of the leader's responses to forwarded
// writes and cluster changes. It performs no I/O.

// A forwardBatch is a batch of writes for the leader of one term. Encoding:
//
//	kind u8 = 1 · term u64 · incarnation u64 · id u64 · count u32 · commands
//	command: remaining milliseconds u32 (0: no deadline) · length u32 · command.EncodeWrite output
//
// The length of a proven write also has provenBit.
type forwardBatch struct {
	term        uint64 // only the leader of this term may propose the batch
	incarnation uint64 // distinguishes the sender's process from its predecessors
	id          uint64 // numbers the batches of the incarnation, from 1
	commands    []forwardCommand
}

// A forwardCommand is one write and the time that its caller will still wait.
type forwardCommand struct {
	remainingMillis uint32
	isProven        bool // see provenGrouper
	data            []byte
}

// provenBit marks the length of a proven write. No command is long enough to need that bit.
const provenBit = 1 << 31

const batchHeaderBytes = 1 + 8 + 8 + 8 + 4

// size returns the length of the encoding.
func (f *forwardBatch) size() int {
	size := batchHeaderBytes
	for i := range f.commands {
		size += 8 + len(f.commands[i].data)
	}
	return size
}

// append appends the encoding to b, and reallocates b at most once.
func (f *forwardBatch) append(b []byte) []byte {
	if size := f.size(); cap(b)-len(b) < size {
		b = append(make([]byte, 0, len(b)+size), b...)
	}
	b = append(b, byte(requestForward))
	for _, v := range [...]uint64{f.term, f.incarnation, f.id} {
		b = binary.BigEndian.AppendUint64(b, v)
	}
	b = binary.BigEndian.AppendUint32(b, uint32(len(f.commands)))
	for i := range f.commands {
		c := &f.commands[i]
		b = binary.BigEndian.AppendUint32(b, c.remainingMillis)
		length := uint32(len(c.data))
		if c.isProven {
			length |= provenBit
		}
		b = binary.BigEndian.AppendUint32(b, length)
		b = raft.AppendData(b, c.data)
	}
	return b
}

// parseForwardBatch decodes a batch, including its kind. The commands alias b.
func parseForwardBatch(b []byte) (*forwardBatch, error) {
	r := newRequestReader(b)
	kind := requestKind(r.U8())
	f := &forwardBatch{term: r.BE64(), incarnation: r.BE64(), id: r.BE64()}
	f.commands = make([]forwardCommand, r.Items(8, maxBatchProposals))
	for i := range f.commands {
		c := &f.commands[i]
		c.remainingMillis = r.BE32()
		n := r.BE32()
		c.isProven = n&provenBit != 0
		n &^= provenBit
		r.FailIf(n > raft.MaxEntryBytes)
		c.data = r.Take(uint64(n))
	}
	r.FailIf(kind != requestForward)
	return f, r.end(requestForward)
}

// A forwardResponse is the outcome of one forwarded command. A request carries a list of responses
// for one incarnation of a node. Encoding:
//
//	kind u8 = 2 · incarnation u64 · count u32 · responses
//	response: batch id u64 · ordinal of the command u32 · code u8 · by code:
//	  committed:    first seq u64 · count u64 · time u64 · leaf hash 32 · replayed u8
//	  not found:    op u32 · seq u64 · tombstone u8
//	  precondition: op u32 · seq u64 · exists u8
//	  check failed: the same, with the index of the check
//	  add rejected: as for a precondition · length u16 · balance, as in a command
//	  mismatch:     nothing (the idempotency key was used for another request)
//	  unavailable:  reason and detail as text
//	  not leader:   nothing (not applied; another leader may propose it)
//	  anonymous, reserved, keys changed: nothing (errors of a protected ledger)
//	  signers newer, stale lookups, cancelled: nothing
//	  final:        rejections u64 · age u64 · the code and fields of the rejection
type forwardResponse struct {
	id      uint64
	ordinal uint32
	result  ledger.Result
	err     error // a *nodeapi.Unavailable or errNotLeader
}

type outcomeCode uint8

const (
	codeCommitted    outcomeCode = 1
	codeNotFound     outcomeCode = 2
	codePrecondition outcomeCode = 3
	codeMismatch     outcomeCode = 4
	codeUnavailable  outcomeCode = 5
	codeNotLeader    outcomeCode = 6
	codeAnonymous    outcomeCode = 7
	codeReserved     outcomeCode = 8
	codeKeysChanged  outcomeCode = 9
	codeSignersNewer outcomeCode = 10
	// Only a command with checks, or one that depends on the indexes or on erasures, has these outcomes.
	codeCheckFailed  outcomeCode = 11
	codeStaleLookups outcomeCode = 12
	codeAddRejected  outcomeCode = 13 // only for a command with an add
	// Only a command that counts rejections has these outcomes.
	codeFinal     outcomeCode = 14
	codeCancelled outcomeCode = 15
)

// sentinelOutcomes lists the errors that a response encodes with a code alone.
var sentinelOutcomes = map[outcomeCode]error{
	codeMismatch:    ledger.ErrIdempotencyMismatch,
	codeAnonymous:   ledger.ErrAnonymous,
	codeReserved:    ledger.ErrReserved,
	codeKeysChanged: ledger.ErrKeysChanged,

	codeSignersNewer: sign.ErrChanged,
	codeStaleLookups: ledger.ErrStaleLookups,
	codeCancelled:    ledger.ErrCancelled,
}

const (
	responseHeaderBytes = 8 + 4 + 1
	// maxDetailBytes limits the text of a rejection.
	maxDetailBytes = 512
	maxReasonBytes = 32
	// maxResponses limits the responses in one request.
	maxResponses = 4096
)

// errNotLeader is the outcome of a forwarded request that was not applied and that another leader
// may accept.
var errNotLeader = errors.New("node: not the leader; the request was not applied")

// encodeForwardResponses encodes at most maxResponses responses for one incarnation of a node.
func encodeForwardResponses(incarnation uint64, responses []forwardResponse) []byte {
	b := append(make([]byte, 0, 13+len(responses)*(responseHeaderBytes+57)), byte(requestForwardResponses))
	b = binary.BigEndian.AppendUint64(b, incarnation)
	b = binary.BigEndian.AppendUint32(b, uint32(len(responses)))
	for i := range responses {
		b = responses[i].append(b)
	}
	return b
}

func (fr *forwardResponse) append(b []byte) []byte {
	b = binary.BigEndian.AppendUint64(b, fr.id)
	b = binary.BigEndian.AppendUint32(b, fr.ordinal)
	appendOp := func(code outcomeCode, op int, seq uint64, flag bool) []byte {
		b = append(b, byte(code))
		b = binary.BigEndian.AppendUint32(b, uint32(op))
		b = binary.BigEndian.AppendUint64(b, seq)
		return wire.AppendBool(b, flag)
	}
	unavailable := func(u *nodeapi.Unavailable) []byte {
		b = wire.AppendText(append(b, byte(codeUnavailable)), string(u.Reason), maxReasonBytes)
		return wire.AppendText(b, u.Detail, maxDetailBytes)
	}
	err := fr.err
	if err == nil {
		err = fr.result.Err
	}
	if final, ok := errors.AsType[*ledger.FinalError](err); ok {
		b = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(append(b, byte(codeFinal)), final.Rejections), final.AgeMicros)
	}
	var absent *ledger.NotFoundError
	var failed *ledger.PreconditionError
	var add *ledger.AddError
	var rejection *nodeapi.Unavailable
	switch {
	case err == nil:
		rec := &fr.result.Receipt
		b = append(b, byte(codeCommitted))
		for _, v := range [...]uint64{rec.FirstSeq, rec.Count, uint64(rec.Time)} {
			b = binary.BigEndian.AppendUint64(b, v)
		}
		b = append(b, rec.LeafHash[:]...)
		return wire.AppendBool(b, rec.Replayed)
	case errors.Is(err, errNotLeader):
		return append(b, byte(codeNotLeader))
	case errors.As(err, &absent):
		return appendOp(codeNotFound, absent.OpIndex, absent.Seq, absent.Tombstone)
	case errors.As(err, &failed) && failed.IsCheck:
		return appendOp(codeCheckFailed, failed.OpIndex, failed.Seq, failed.Exists)
	case failed != nil:
		return appendOp(codePrecondition, failed.OpIndex, failed.Seq, failed.Exists)
	case errors.As(err, &add):
		return wire.AppendText(appendOp(codeAddRejected, add.OpIndex, add.Seq, add.Exists), string(add.Balance.Append(nil)), maxDetailBytes)
	case errors.As(err, &rejection):
		return unavailable(rejection)
	}
	for code, sentinel := range sentinelOutcomes {
		if errors.Is(err, sentinel) {
			return append(b, byte(code))
		}
	}
	// The command was applied, but its error has no encoding.
	return unavailable(&nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown, Detail: err.Error()})
}

// parseForwardResponses decodes the output of encodeForwardResponses.
func parseForwardResponses(b []byte) (incarnation uint64, responses []forwardResponse, err error) {
	r := newRequestReader(b)
	kind := requestKind(r.U8())
	incarnation = r.BE64()
	responses = make([]forwardResponse, r.Items(responseHeaderBytes, maxResponses))
	for i := range responses {
		responses[i].decode(&r)
	}
	r.FailIf(kind != requestForwardResponses)
	return incarnation, responses, r.end(requestForwardResponses)
}

func (fr *forwardResponse) decode(r *requestReader) {
	fr.id, fr.ordinal = r.BE64(), r.BE32()
	code := outcomeCode(r.U8())
	var final *ledger.FinalError
	if code == codeFinal {
		final = &ledger.FinalError{Rejections: r.BE64(), AgeMicros: r.BE64()}
		code = outcomeCode(r.U8())
	}
	switch code {
	case codeCommitted:
		rec := &fr.result.Receipt
		rec.FirstSeq, rec.Count, rec.Time = r.BE64(), r.BE64(), int64(r.BE64())
		copy(rec.LeafHash[:], r.Take(merkle.HashSize))
		rec.Replayed = r.Bool()
	case codeNotFound:
		e := &ledger.NotFoundError{OpIndex: int(r.BE32()), Seq: r.BE64()}
		e.Tombstone = r.Bool()
		fr.result.Err = e
	case codePrecondition, codeCheckFailed:
		e := &ledger.PreconditionError{OpIndex: int(r.BE32()), IsCheck: code == codeCheckFailed, Seq: r.BE64()}
		e.Exists = r.Bool()
		fr.result.Err = e
	case codeAddRejected:
		e := &ledger.AddError{OpIndex: int(r.BE32()), Seq: r.BE64(), Exists: r.Bool()}
		balance, ok := command.ParseBalance([]byte(r.Text(maxDetailBytes)))
		r.FailIf(!ok)
		e.Balance, fr.result.Err = balance, e
	case codeMismatch, codeAnonymous, codeReserved, codeKeysChanged, codeSignersNewer, codeStaleLookups, codeCancelled:
		fr.result.Err = sentinelOutcomes[code]
	case codeUnavailable:
		fr.err = decodeUnavailable(r)
	case codeNotLeader:
		fr.err = errNotLeader
	default:
		r.Fail()
	}
	if final != nil {
		r.FailIf(fr.result.Err == nil)
		final.Err, fr.result.Err = fr.result.Err, final
	}
}

// decodeUnavailable decodes a reason and a detail.
func decodeUnavailable(r *requestReader) *nodeapi.Unavailable {
	u := &nodeapi.Unavailable{Reason: nodeapi.Reason(r.Text(maxReasonBytes)), Detail: r.Text(maxDetailBytes)}
	switch u.Reason {
	case nodeapi.Overloaded, nodeapi.NoLeader, nodeapi.NotReady, nodeapi.OutcomeUnknown, nodeapi.DiskFull:
		return u
	}
	// A reason from a newer version.
	return &nodeapi.Unavailable{Reason: nodeapi.OutcomeUnknown, Detail: fmt.Sprintf("%s: %s", u.Reason, u.Detail)}
}

// A changeResponse is the outcome of a forwarded cluster change. Encoding:
//
//	kind u8 = 6 · incarnation u64 and number u64 of the request · code u8 · by code:
//	  done:        length u32 · membership (raft.AppendMembership)
//	  rejected:    problem u8 · reason text
//	  unavailable: reason and detail as text
//	  not leader:  nothing (another leader may make the change)
type changeResponse struct {
	incarnation uint64
	number      uint64
	members     raft.Membership // set on success
	err         error           // a *nodeapi.ChangeError, a *nodeapi.Unavailable or errNotLeader
}

const (
	changeDone        = 1
	changeRejected    = 2
	changeUnavailable = 3
	changeNotLeader   = 4
)

func (c *changeResponse) encode() []byte {
	b := binary.BigEndian.AppendUint64([]byte{byte(requestChangeResponse)}, c.incarnation)
	b = binary.BigEndian.AppendUint64(b, c.number)
	var rejected *nodeapi.ChangeError
	var unavailable *nodeapi.Unavailable
	switch {
	case c.err == nil:
		members := raft.AppendMembership(nil, c.members)
		b = binary.BigEndian.AppendUint32(append(b, changeDone), uint32(len(members)))
		return append(b, members...)
	case errors.As(c.err, &rejected):
		return wire.AppendText(append(b, changeRejected, byte(rejected.Problem)), rejected.Reason, maxDetailBytes)
	case errors.As(c.err, &unavailable):
		b = wire.AppendText(append(b, changeUnavailable), string(unavailable.Reason), maxReasonBytes)
		return wire.AppendText(b, unavailable.Detail, maxDetailBytes)
	}
	return append(b, changeNotLeader)
}

func parseChangeResponse(b []byte) (*changeResponse, error) {
	r := newRequestReader(b)
	kind := requestKind(r.U8())
	c := &changeResponse{incarnation: r.BE64(), number: r.BE64()}
	switch r.U8() {
	case changeDone:
		members, err := raft.ParseMembership(r.Take(uint64(r.BE32())))
		r.FailIf(err != nil)
		c.members = members
	case changeRejected:
		e := &nodeapi.ChangeError{Problem: nodeapi.Problem(r.U8()), Reason: r.Text(maxDetailBytes)}
		r.FailIf(e.Problem < nodeapi.Invalid || e.Problem > nodeapi.Conflict)
		c.err = e
	case changeUnavailable:
		c.err = decodeUnavailable(&r)
	case changeNotLeader:
		c.err = errNotLeader
	default:
		r.Fail()
	}
	r.FailIf(kind != requestChangeResponse)
	return c, r.end(requestChangeResponse)
}
