package clock

import (
	"encoding/binary"
	"errors"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
)

// The first byte of a message is its kind. The numbers are of one range with the other requests between members.
const (
	KindFreshnessQuery    byte = 27 // to the leader: how large is the ledger now?
	KindFreshnessResponse byte = 28
	KindSignature         byte = 29 // to a leader without the key: its answer, signed
)

var errMessage = errors.New("freshness: malformed message")

// FreshnessQuery says who has asked when. The answer repeats it.
type FreshnessQuery struct {
	Life  uint64 // tells the process from earlier ones, whose monotonic clocks began at other times
	Asked Reading
}

// FreshnessMessage is any of the three. docs/reference/format/signed-time.md has the bytes.
type FreshnessMessage struct {
	Kind           byte
	FreshnessQuery // not of a signature

	// The leader had taken At, after the question came and before a quorum confirmed it. Then the ledger had Size and Root.
	At   time.Time
	Size uint64
	Root merkle.Hash

	Note string // the sender's newest signed time, which is of an earlier answer where the leader has no key; empty for none
}

// Encode returns the message's bytes.
func (m *FreshnessMessage) Encode() []byte {
	b := []byte{m.Kind}
	if m.Kind != KindSignature {
		b = binary.BigEndian.AppendUint64(b, m.Life)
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

// IsFreshnessKind says whether a request between members is of this package.
func IsFreshnessKind(kind byte) bool { return kind >= KindFreshnessQuery && kind <= KindSignature }

// ParseFreshnessMessage reads what Encode returns.
func ParseFreshnessMessage(b []byte) (*FreshnessMessage, error) {
	r := wire.NewDecoder(b)
	m := &FreshnessMessage{Kind: r.U8()}
	if m.Kind != KindSignature {
		m.Life = r.BE64()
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
