package clock

import (
	"encoding/binary"
	"errors"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
)

// The first byte of a message is its kind. Kinds share a number space with the other peer requests.
const (
	KindFreshnessQuery    byte = 27 // asks the leader for the current tree size
	KindFreshnessResponse byte = 28
	KindSignature         byte = 29 // returns a signed response to a leader that has no signing key
)

var errMessage = errors.New("freshness: malformed message")

// A FreshnessQuery identifies the querying process and the time of the query. The response echoes
// it.
type FreshnessQuery struct {
	Incarnation uint64 // distinguishes the process from earlier ones, whose monotonic clocks differ
	Asked       Reading
}

// FreshnessMessage is the union of the three kinds. See docs/reference/format/signed-time.md for
// the encoding.
type FreshnessMessage struct {
	Kind           byte
	FreshnessQuery // unset for KindSignature

	// The leader read At after receiving the query and before a quorum confirmed its leadership.
	// Size and Root are from after the confirmation.
	At   time.Time
	Size uint64
	Root merkle.Hash

	Note string // the sender's newest signed timestamp, if any; from an earlier response if it has no key
}

// Encode returns the encoded message.
func (m *FreshnessMessage) Encode() []byte {
	b := []byte{m.Kind}
	if m.Kind != KindSignature {
		b = binary.BigEndian.AppendUint64(b, m.Incarnation)
		b = binary.BigEndian.AppendUint64(b, uint64(m.Asked.Elapsed))
		b = binary.BigEndian.AppendUint64(b, uint64(m.Asked.Wall.UnixMicro()))
	}
	if m.Kind == KindFreshnessResponse {
		b = binary.BigEndian.AppendUint64(b, uint64(m.At.UnixMicro()))
		b = binary.BigEndian.AppendUint64(b, m.Size)
		b = append(b, m.Root[:]...)
	}
	return append(b, m.Note...)
}

// IsFreshnessKind reports whether kind is a freshness message kind.
func IsFreshnessKind(kind byte) bool { return kind >= KindFreshnessQuery && kind <= KindSignature }

// ParseFreshnessMessage decodes the output of Encode.
func ParseFreshnessMessage(b []byte) (*FreshnessMessage, error) {
	r := wire.NewDecoder(b)
	m := &FreshnessMessage{Kind: r.U8()}
	if m.Kind != KindSignature {
		m.Incarnation = r.BE64()
		m.Asked = Reading{Elapsed: time.Duration(r.BE64()), Wall: time.UnixMicro(int64(r.BE64()))}
	}
	if m.Kind == KindFreshnessResponse {
		m.At, m.Size = time.UnixMicro(int64(r.BE64())), r.BE64()
		r.Copy(m.Root[:])
	}
	if m.Kind != KindFreshnessQuery && r.Left() <= sign.MaxTimeBytes {
		m.Note = string(r.Take(uint64(r.Left())))
	}
	if !r.Done() || !IsFreshnessKind(m.Kind) {
		return nil, errMessage
	}
	return m, nil
}
