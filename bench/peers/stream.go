package main

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"strconv"
)

// chunkHead is a placeholder for the size of a chunk, which is filled in once it is known.
const chunkHead = "00000000\r\n"

// A writeStream is one POST /v1/stream of binary operations. Each pipeline is one chunk of its
// body.
type writeStream struct {
	credentials
	addr  string
	queue queue
	chunk int    // size of the chunk being built
	begun bool   // the response headers have arrived
	left  int    // remaining bytes of the current response chunk
	lines []byte // response body bytes that have not been checked yet
}

func (s *writeStream) open(out []byte) []byte {
	out = s.appendHost(append(out, "POST /v1/stream"...), s.addr)
	return append(out, "\r\nContent-Type: application/x-scribe-batch\r\nTransfer-Encoding: chunked\r\n\r\n"...)
}

func (s *writeStream) ready() bool { return true }

// request appends one operation to the current chunk. It relies on the loop to append a whole
// pipeline before writing any of it.
func (s *writeStream) request(out []byte, slot, key int, w *work) []byte {
	s.queue.push(slot, key)
	if len(s.queue.all) == 1 {
		out, s.chunk = append(out, chunkHead...), 0
	} else {
		out = out[:len(out)-len(crlf)]
	}
	from := len(out) - s.chunk
	out = appendKey(append(out, 1, keyBytes), key) // 1 is a put
	out = w.appendValue(binary.AppendUvarint(out, uint64(w.size)), key)
	s.chunk = len(out) - from
	var size [4]byte
	binary.BigEndian.PutUint32(size[:], uint32(s.chunk))
	hex.Encode(out[from-len(chunkHead):], size[:])
	return append(out, crlf...)
}

func (s *writeStream) consume(in, out []byte, done func(int, string)) (int, []byte, error) {
	rest, err := s.unframe(in)
	if err != nil {
		return 0, out, err
	}
	whole := bytes.LastIndexByte(s.lines, '\n') + 1
	for line := range bytes.Lines(s.lines[:whole]) {
		switch p, ok := s.queue.pop(); {
		case !ok:
			return 0, out, fmt.Errorf("unexpected response to a write: %.200q", line)
		case isReceipt(line, p.key):
			done(p.slot, "")
		default:
			done(p.slot, fmt.Sprintf("%.200q", line))
		}
	}
	s.lines = s.lines[:copy(s.lines, s.lines[whole:])]
	return len(in) - len(rest), out, nil
}

// unframe moves body bytes from in to s.lines, and returns the bytes that it cannot parse yet.
func (s *writeStream) unframe(in []byte) ([]byte, error) {
	if !s.begun {
		head, rest, whole := bytes.Cut(in, headEnd)
		if !whole {
			return in, nil
		}
		if !bytes.HasPrefix(head, []byte("HTTP/1.1 200")) {
			return nil, fmt.Errorf("the stream was refused: %.500q", in)
		}
		in, s.begun = rest, true
	}
	for {
		n := min(s.left, len(in))
		s.lines, s.left, in = append(s.lines, in[:n]...), s.left-n, in[n:]
		line, rest, whole := bytes.Cut(bytes.TrimPrefix(in, []byte(crlf)), []byte(crlf))
		if !whole {
			return in, nil
		}
		size, err := strconv.ParseUint(string(line), 16, 31)
		if err != nil || size == 0 {
			return nil, fmt.Errorf("the stream ends with %q and a chunk of size %.20q", s.lines[max(0, len(s.lines)-300):], line)
		}
		in, s.left = rest, int(size)
	}
}
