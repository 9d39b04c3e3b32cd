package freshness

import (
	"encoding/binary"
	"errors"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/internal/cluster/clock"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
)

// The first byte of a message is its kind. The numbers are of one range with the other requests between members.
const (
	KindQuestion  byte = 27 // to the leader: how large is the ledger now?
	KindAnswer    byte = 28
	KindSignature byte = 29 // to a leader without the key: its answer, signed
)

var errMessage = errors.New("freshness: malformed message")

// Question says who has asked when. The answer repeats it.
type Question struct {
	Life  uint64 // tells the process from earlier ones, whose monotonic clocks began at other times
	Asked clock.Reading
}

// Message is any of the three. docs/reference/format/signed-time.md has the bytes.
type Message struct {
	Kind     byte
	Question // not of a signature

	// The leader had taken At, after the question came and before a quorum confirmed it. Then the ledger had Size and Root.
	At   time.Time
	Size uint64
	Root merkle.Hash

	Note string // the sender's newest signed time, which is of an earlier answer where the leader has no key; empty for none
}

// Encode returns the message's bytes.
func (m *Message) Encode() []byte {
	b := []byte{m.Kind}
	if m.Kind != KindSignature {
		b = binary.BigEndian.AppendUint64(b, m.Life)
		b = binary.BigEndian.AppendUint64(b, uint64(m.Asked.Elapsed))
		b = binary.BigEndian.AppendUint64(b, uint64(m.Asked.Wall.UnixMicro()))
	}
	if m.Kind == KindAnswer {
		b = binary.BigEndian.AppendUint64(b, uint64(m.At.UnixMicro()))
		b = binary.BigEndian.AppendUint64(b, m.Size)
		b = append(b, m.Root[:]...)
	}
	return append(b, m.Note...)
}

// IsKind says whether a request between members is of this package.
func IsKind(kind byte) bool { return kind >= KindQuestion && kind <= KindSignature }

// Parse reads what Encode returns.
func Parse(b []byte) (*Message, error) {
	r := wire.NewDecoder(b)
	m := &Message{Kind: r.U8()}
	if m.Kind != KindSignature {
		m.Life = r.BE64()
		m.Asked = clock.Reading{Elapsed: time.Duration(r.BE64()), Wall: time.UnixMicro(int64(r.BE64()))}
	}
	if m.Kind == KindAnswer {
		m.At, m.Size = time.UnixMicro(int64(r.BE64())), r.BE64()
		r.Copy(m.Root[:])
	}
	if m.Kind != KindQuestion && r.Left() <= sign.MaxTimeBytes {
		m.Note = string(r.Take(uint64(r.Left())))
	}
	if !r.Done() || !IsKind(m.Kind) {
		return nil, errMessage
	}
	return m, nil
}
