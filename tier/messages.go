package tier

import (
	"encoding/binary"
	"errors"
	"math"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/ledger/nodeapi"
)

// The first byte of a message is its kind. The values share one range with the other messages
// between members.
const (
	KindRequest   byte = 10 // a requestMessage, to the leader
	KindAnswer    byte = 11 // a responseMessage, from the leader
	KindPublished byte = 12 // the published state, from the leader
)

var errMessage = errors.New("tier: malformed message")

// checkDecoded returns errMessage unless the whole message was consumed and its values are valid.
func checkDecoded(r *wire.Decoder, valid bool) error {
	if !valid || !r.Done() {
		return errMessage
	}
	return nil
}

// requestMessage asks the leader to upload all segments and publish the archive. Encoding:
//
//	kind u8 = 10 · incarnation u64 · request number u64 · timeout u32, in milliseconds
type requestMessage struct {
	incarnation, number uint64
	wait                time.Duration
}

func (a *requestMessage) encode() []byte {
	b := binary.BigEndian.AppendUint64([]byte{KindRequest}, a.incarnation)
	b = binary.BigEndian.AppendUint64(b, a.number)
	return binary.BigEndian.AppendUint32(b, uint32(min(max(a.wait.Milliseconds(), 1), math.MaxUint32)))
}

func parseRequest(b []byte) (a requestMessage, err error) {
	r := wire.NewDecoder(b)
	kind := r.U8()
	a = requestMessage{incarnation: r.BE64(), number: r.BE64(), wait: time.Duration(r.BE32()) * time.Millisecond}
	return a, checkDecoded(&r, kind == KindRequest && a.wait > 0)
}

// responseMessage is the response to a requestMessage. Encoding:
//
//	kind u8 = 11 · incarnation u64 · request number u64 · leader's applied index u64
//	· published tree size u64 · problem length u16 · problem text, empty on success
type responseMessage struct {
	incarnation, number uint64
	applied, published  uint64
	problem             string
}

func (a *responseMessage) encode() []byte {
	b := binary.BigEndian.AppendUint64([]byte{KindAnswer}, a.incarnation)
	b = binary.BigEndian.AppendUint64(b, a.number)
	b = binary.BigEndian.AppendUint64(b, a.applied)
	b = binary.BigEndian.AppendUint64(b, a.published)
	problem := a.problem[:min(len(a.problem), nodeapi.MaxLineBytes)]
	b = binary.BigEndian.AppendUint16(b, uint16(len(problem)))
	return append(b, problem...)
}

func parseResponse(b []byte) (a responseMessage, err error) {
	r := wire.NewDecoder(b)
	kind := r.U8()
	a = responseMessage{incarnation: r.BE64(), number: r.BE64(), applied: r.BE64(), published: r.BE64(),
		problem: string(r.Take(uint64(r.BE16())))}
	return a, checkDecoded(&r, kind == KindAnswer && len(a.problem) <= nodeapi.MaxLineBytes)
}

// encodePublished encodes the published state. Encoding:
//
//	kind u8 = 12 · published tree size u64 · publication time u64, in Unix microseconds
func encodePublished(size uint64, at time.Time) []byte {
	b := binary.BigEndian.AppendUint64([]byte{KindPublished}, size)
	return binary.BigEndian.AppendUint64(b, uint64(max(0, at.UnixMicro())))
}

func parsePublished(b []byte) (size uint64, at time.Time, err error) {
	r := wire.NewDecoder(b)
	kind := r.U8()
	size = r.BE64()
	micros := r.BE64()
	return size, time.UnixMicro(int64(micros)), checkDecoded(&r, kind == KindPublished && micros <= math.MaxInt64)
}
