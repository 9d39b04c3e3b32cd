package transport

import (
	"encoding/binary"
	"fmt"

	"github.com/cespare/xxhash/v2"
)

// Frame layout, big-endian (see docs/reference/format/transport.md):
//
//	 +0  4  payload length
//	 +4  1  kind
//	 +5  3  zero
//	 +8  8  frame number, from 0 per connection and direction
//	+16  8  xxhash64 of the payload
//	+24  8  xxhash64 of the salt (16) and bytes 0-23
//	+32     payload
const frameHeader = 32

// kind is the type of a frame.
type kind uint8

const (
	kindMessage kind = 1 // a Raft message
	kindRequest kind = 2 // a payload of SendRequest
	kindBulk    kind = 3 // a payload of SendBulk
	kindPing    kind = 4 // empty; requests a pong
	kindPong    kind = 5 // empty; sent in the reverse direction
	// Like kindPing, from a sender that does not list the receiver as a member and is connected
	// only to send replies.
	kindReplyOnlyPing kind = 6
	kindSecret        kind = 7  // a payload of SendSecret; only over mutual TLS
	kindProbe         kind = 8  // requests an echo of its payload
	kindEcho          kind = 9  // a probe's payload; sent in the reverse direction
	kindCompress      kind = 10 // empty; the rest of the stream is chunked
)

// A Class is the type of traffic that a connection carries.
type Class uint8

const (
	// Messages carries Raft messages and requests.
	Messages Class = 1
	// Bulk carries segment data and other large, low-priority payloads.
	Bulk Class = 2
	// Entries carries large, urgent frames: large requests, and log appends of every size so that
	// they stay in order.
	Entries Class = 3
)

var classes = [...]Class{Messages, Bulk, Entries}

// String returns the class name used in logs and metrics.
func (c Class) String() string {
	switch c {
	case Messages:
		return "messages"
	case Bulk:
		return "bulk"
	case Entries:
		return "entries"
	}
	return fmt.Sprintf("class(%d)", uint8(c))
}

// MaxBulkBytes bounds the payload of a bulk frame.
const MaxBulkBytes = 1 << 20

// limits maps each kind that a reader accepts to its maximum payload size.
type limits map[kind]uint32

func (c Class) limits(maxFrame int) limits {
	if c == Bulk {
		return limits{kindBulk: MaxBulkBytes, kindPing: 0, kindReplyOnlyPing: 0}
	}
	most := uint32(maxFrame)
	return limits{kindMessage: most, kindRequest: most, kindPing: 0, kindReplyOnlyPing: 0, kindProbe: probeBytes}
}

var pongLimits = limits{kindPong: 0, kindEcho: probeBytes}

// A salt binds frames to their connection and direction. Each side contributes half of it.
type salt [16]byte

func newSalt(from, to uint64) salt {
	var s salt
	binary.BigEndian.PutUint64(s[:], from)
	binary.BigEndian.PutUint64(s[8:], to)
	return s
}

// putHeader writes the header of a frame.
func putHeader(h []byte, s salt, k kind, number uint64, payload []byte) {
	_ = h[frameHeader-1]
	binary.BigEndian.PutUint32(h, uint32(len(payload)))
	h[4], h[5], h[6], h[7] = byte(k), 0, 0, 0
	binary.BigEndian.PutUint64(h[8:], number)
	binary.BigEndian.PutUint64(h[16:], xxhash.Sum64(payload))
	binary.BigEndian.PutUint64(h[24:], headerSum(s, h))
}

func headerSum(s salt, h []byte) uint64 {
	var b [len(s) + 24]byte
	copy(b[:], s[:])
	copy(b[len(s):], h[:24])
	return xxhash.Sum64(b[:])
}

// A header is a validated frame header.
type header struct {
	kind   kind
	length uint32
	sum    uint64
}

// parseHeader validates a header, including the length limit of its kind, before any payload is
// read. It returns a *frameError on failure.
func parseHeader(h []byte, s salt, number uint64, lim limits) (header, error) {
	if headerSum(s, h) != binary.BigEndian.Uint64(h[24:]) {
		return header{}, badFrame(badHeader, "header checksum mismatch in frame %d", number)
	}
	f := header{kind: kind(h[4]), length: binary.BigEndian.Uint32(h), sum: binary.BigEndian.Uint64(h[16:])}
	if n := binary.BigEndian.Uint64(h[8:]); n != number {
		return header{}, badFrame(badNumber, "got frame %d, expected %d", n, number)
	}
	most, ok := lim[f.kind]
	if !ok || h[5]|h[6]|h[7] != 0 {
		return header{}, badFrame(badKind, "frame %d has unexpected kind %d", number, f.kind)
	}
	if f.length > most {
		return header{}, badFrame(badLength, "frame %d of kind %d declares %d bytes, limit is %d",
			number, f.kind, f.length, most)
	}
	return f, nil
}
