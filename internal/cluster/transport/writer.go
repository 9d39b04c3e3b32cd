package transport

import (
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/raft"
)

const (
	flushBytes  = 128 << 10 // frames gather in the buffer up to here
	keepBytes   = 1 << 20   // a larger buffer is given back after use
	directBytes = 32 << 10  // a payload from here on is written from where it lies
	pieceBytes  = 256 << 10 // written at once, and then counted
)

// writer writes the frames of one way of a connection. One goroutine uses it.
type writer struct {
	conn    net.Conn
	salt    salt
	timeout time.Duration // 0: whoever reads the other way ends the connection when nothing moves
	number  uint64
	buf     []byte
	bytes   *atomic.Uint64
	far     *farWriter // takes the place of conn and bytes, unless it is nil
}

// message gathers a message, which it encodes straight into the buffer.
func (w *writer) message(m raft.Message) error {
	at := len(w.buf)
	if need := at + frameHeader + messageBytes(m); need > cap(w.buf) {
		w.buf = raft.AppendData(make([]byte, 0, need), w.buf) // slices.Grow would clear a large buffer in one piece
	}
	w.buf = w.buf[:at+frameHeader]
	w.buf = raft.AppendMessage(w.buf, m)
	putHeader(w.buf[at:], w.salt, kindMessage, w.number, w.buf[at+frameHeader:])
	w.number++
	return w.flushFrom(flushBytes)
}

// payload gathers any other frame. A large payload is not copied.
func (w *writer) payload(k kind, p []byte) error {
	at := len(w.buf)
	w.buf = slices.Grow(w.buf, frameHeader)[:at+frameHeader]
	putHeader(w.buf[at:], w.salt, k, w.number, p)
	w.number++
	if len(p) >= directBytes {
		return w.write(p)
	}
	w.buf = append(w.buf, p...)
	return w.flushFrom(flushBytes)
}

// flush writes what has gathered.
func (w *writer) flush() error { return w.flushFrom(1) }

func (w *writer) flushFrom(bytes int) error {
	if len(w.buf) < bytes {
		return nil
	}
	return w.write(nil)
}

// write writes what has gathered and p behind it, piece by piece.
func (w *writer) write(p []byte) error {
	defer w.reset()
	if w.far != nil {
		return w.far.write(w.buf, p)
	}
	for rest := (net.Buffers{w.buf, p}); len(rest) > 0; {
		if w.timeout > 0 {
			if err := w.conn.SetWriteDeadline(time.Now().Add(w.timeout)); err != nil {
				return err
			}
		}
		n, err := w.send(nextPiece(&rest))
		w.bytes.Add(uint64(n))
		if err != nil {
			return err
		}
	}
	return nil
}

func (w *writer) reset() {
	if w.buf = w.buf[:0]; cap(w.buf) > keepBytes {
		w.buf = nil
	}
}

// send writes a piece with one system call. Package socket makes that of a single buffer cheaper.
func (w *writer) send(piece net.Buffers) (int64, error) {
	if len(piece) != 1 {
		return piece.WriteTo(w.conn)
	}
	n, err := w.conn.Write(piece[0])
	return int64(n), err
}

// nextPiece cuts the first pieceBytes, or what there is, from the buffers.
func nextPiece(rest *net.Buffers) net.Buffers {
	var piece net.Buffers
	room := pieceBytes
	for len(*rest) > 0 && room > 0 {
		b := (*rest)[0]
		n := min(len(b), room)
		if n > 0 {
			piece = append(piece, b[:n])
		}
		if room -= n; n == len(b) {
			*rest = (*rest)[1:]
		} else {
			(*rest)[0] = b[n:]
		}
	}
	return piece
}

// messageBytes is at least what m takes when encoded.
func messageBytes(m raft.Message) int {
	n := 256
	for i := range m.Entries {
		n += 32 + len(m.Entries[i].Data)
	}
	if m.Snapshot != nil {
		// A membership: the most that its members and those that left can take.
		n += 4096 + len(m.Snapshot.Members.Members)*(64+2*raft.MaxAddrBytes)
	}
	return n
}
