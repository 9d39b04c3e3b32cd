package transport

import (
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/scribe-ledger/scribe/raft"
)

const (
	flushBytes      = 128 << 10 // the buffer is flushed at this size
	keepBytes       = 1 << 20   // a larger buffer is released after use
	directBytes     = 32 << 10  // payloads of at least this size are written without copying
	writeChunkBytes = 256 << 10 // bytes per write; counters are updated after each
)

// A writer writes the frames of one direction of a connection. It is not safe for concurrent use.
type writer struct {
	conn    net.Conn
	salt    salt
	timeout time.Duration // if 0, the reader of the reverse direction detects stalls
	number  uint64
	buf     []byte
	bytes   *atomic.Uint64
	far     *farWriter // if set, replaces conn and bytes
}

// writeMessage encodes a message directly into the buffer.
func (w *writer) writeMessage(m raft.Message) error {
	at := len(w.buf)
	if need := at + frameHeader + messageBytes(m); need > cap(w.buf) {
		// slices.Grow would clear a large buffer without yielding
		w.buf = raft.AppendData(make([]byte, 0, need), w.buf)
	}
	w.buf = w.buf[:at+frameHeader]
	w.buf = raft.AppendMessage(w.buf, m)
	putHeader(w.buf[at:], w.salt, kindMessage, w.number, w.buf[at+frameHeader:])
	w.number++
	return w.flushFrom(flushBytes)
}

// writePayload buffers any other frame. A large payload is written without copying.
func (w *writer) writePayload(k kind, p []byte) error {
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

// flush writes the buffered frames.
func (w *writer) flush() error { return w.flushFrom(1) }

func (w *writer) flushFrom(bytes int) error {
	if len(w.buf) < bytes {
		return nil
	}
	return w.write(nil)
}

// write writes the buffer followed by p, in chunks.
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
		n, err := w.writeChunk(nextChunk(&rest))
		w.bytes.Add(uint64(n))
		if err != nil {
			return err
		}
	}
	return nil
}

func (w *writer) reset() {
	w.buf = w.buf[:0]
	if cap(w.buf) > keepBytes {
		w.buf = nil
	}
}

// writeChunk writes a chunk with one system call. Package socket has a faster path for a single
// buffer.
func (w *writer) writeChunk(piece net.Buffers) (int64, error) {
	if len(piece) != 1 {
		return piece.WriteTo(w.conn)
	}
	n, err := w.conn.Write(piece[0])
	return int64(n), err
}

// nextChunk removes and returns up to writeChunkBytes from the buffers.
func nextChunk(rest *net.Buffers) net.Buffers {
	var piece net.Buffers
	room := writeChunkBytes
	for len(*rest) > 0 && room > 0 {
		b := (*rest)[0]
		n := min(len(b), room)
		if n > 0 {
			piece = append(piece, b[:n])
		}
		room -= n
		if n == len(b) {
			*rest = (*rest)[1:]
		} else {
			(*rest)[0] = b[n:]
		}
	}
	return piece
}

// messageBytes returns an upper bound on the encoded size of m.
func messageBytes(m raft.Message) int {
	n := 256
	for i := range m.Entries {
		n += 32 + len(m.Entries[i].Data)
	}
	if m.Snapshot != nil {
		// An upper bound for a membership, including removed members.
		n += 4096 + len(m.Snapshot.Members.Members)*(64+2*raft.MaxAddrBytes)
	}
	return n
}
