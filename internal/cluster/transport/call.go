package transport

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"math/rand/v2"
	"net"

	"github.com/cespare/xxhash/v2"

	"github.com/scribe-ledger/scribe/internal/base/dial"
)

// A call is one request and its reply on a dedicated connection, between nodes that need not be in
// the same cluster. Certificates are checked as for any other connection. The payload immediately
// follows the hello, so it arrives half a round trip after the connection opens.

const (
	// classCall is the class in the hello of a call.
	classCall Class = 128
	// MaxCallBytes bounds the payload of a call, and that of its reply.
	MaxCallBytes = 128 << 10
	// maxCalls limits the calls in flight to one address.
	maxCalls = 48
)

// A CallHandler is a Handler that also serves calls. ReceiveCall may block briefly, and returns nil
// to send no reply.
type CallHandler interface {
	ReceiveCall(payload []byte) []byte
}

var errCall = errors.New("call is too large or has an invalid checksum")

// Call sends a payload to node to at addr without blocking. It calls done once, within
// HandshakeTimeout, with the reply or nil.
func (t *Transport) Call(to uint64, addr string, payload []byte, done func(reply []byte)) {
	t.mu.Lock()
	if t.closed || t.calls[addr] >= maxCalls {
		t.mu.Unlock()
		done(nil)
		return
	}
	defer t.mu.Unlock()
	if t.calls == nil {
		t.calls = map[string]int{}
	}
	t.calls[addr]++
	t.wg.Go(func() {
		reply, _ := t.doCall(to, addr, payload) // the target may be down; the caller counts failures
		t.mu.Lock()
		t.calls[addr]--
		if t.calls[addr] == 0 {
			delete(t.calls, addr)
		}
		t.mu.Unlock()
		done(reply)
	})
}

func (t *Transport) doCall(to uint64, addr string, payload []byte) ([]byte, error) {
	ctx, cancel := dial.WithTimeout(t.ctx, t.o.HandshakeTimeout)
	defer cancel()
	conn, err := t.o.Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	raw := conn
	if tc, ok := conn.(*tls.Conn); ok {
		raw = tc.NetConn()
	} else if t.o.TLS != nil {
		conn = tls.Client(conn, t.clientTLS(addr))
	}
	defer raw.Close()
	defer context.AfterFunc(ctx, func() { _ = raw.Close() })()
	if err := t.verifyDialed(ctx, conn, to); err != nil {
		return nil, err
	}
	h := hello{class: classCall, cluster: t.o.Cluster, from: t.o.ID, to: to, instance: t.o.Instance, nonce: rand.Uint64(),
		addr: t.o.Advertise}
	if _, err := conn.Write(appendCall(h.append(nil), payload)); err != nil {
		return nil, err
	}
	a, err := readReply(conn, h.nonce)
	if err != nil || a.verdict != accepted {
		return nil, err
	}
	return readCall(conn)
}

// serveCall serves a call whose hello was accepted.
func (t *Transport) serveCall(conn net.Conn, h hello) error {
	payload, err := readCall(conn)
	handler, ok := t.handler.(CallHandler)
	if err != nil || !ok {
		return err
	}
	if reply := handler.ReceiveCall(payload); reply != nil {
		_, err = conn.Write(appendCall(t.newReply(h, accepted, "").append(nil, h.nonce), reply))
	}
	return err
}

func appendCall(b, payload []byte) []byte {
	b = binary.BigEndian.AppendUint32(b, uint32(len(payload)))
	b = binary.BigEndian.AppendUint64(b, xxhash.Sum64(payload))
	return append(b, payload...)
}

func readCall(r io.Reader) ([]byte, error) {
	var head [12]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return nil, err
	}
	size := binary.BigEndian.Uint32(head[:])
	if size > MaxCallBytes {
		return nil, errCall
	}
	payload := make([]byte, size)
	if _, err := io.ReadFull(r, payload); err != nil {
		return nil, err
	}
	if xxhash.Sum64(payload) != binary.BigEndian.Uint64(head[4:]) {
		return nil, errCall
	}
	return payload, nil
}
