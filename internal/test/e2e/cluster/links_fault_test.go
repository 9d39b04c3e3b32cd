package cluster

import (
	"encoding/binary"
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// TestLinkFaults checks that the proxies can stall, cut and heal each direction independently.
// Otherwise the partition tests would pass vacuously.
func TestLinkFaults(t *testing.T) {
	l := e2e.NewLinks(t)
	a, b := &e2e.Peer{ID: 1}, &e2e.Peer{ID: 2}
	atA, atB := newEcho(t), newEcho(t)
	frontA, frontB := l.ProxyRaft(1, atA), l.ProxyRaft(2, atB)
	fromA, fromB := dialAs(t, 1, frontB), dialAs(t, 2, frontA)
	fromA.wantEcho(t, true)
	fromB.wantEcho(t, true)

	l.Set(a, b, e2e.Condition{Stalled: true})
	fromB.wantEcho(t, true)
	fromA.wantEcho(t, false)
	l.Heal()
	fromA.drain(t) // stalled bytes are not lost

	l.SetBetween([]*e2e.Peer{a}, []*e2e.Peer{b}, e2e.Condition{Delay: 50 * time.Millisecond})
	began := time.Now()
	fromA.wantEcho(t, true)
	if took := time.Since(began); took < 50*time.Millisecond {
		t.Errorf("a link with 50 ms of delay took %v", took)
	}

	l.SetBetween([]*e2e.Peer{a}, []*e2e.Peer{b}, e2e.Condition{Cut: true})
	fromA.wantClosed(t)
	fromB.wantClosed(t)
	dialAs(t, 1, frontB).wantClosed(t)
	l.Heal()
	dialAs(t, 1, frontB).wantEcho(t, true)
}

// newEcho starts an echo server.
func newEcho(t *testing.T) (addr string) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go func() {
				defer conn.Close()
				_, _ = io.Copy(conn, conn)
			}()
		}
	}()
	return listener.Addr().String()
}

// An echoConn is a connection to an echo server. It tracks the bytes not yet echoed, including the
// hello.
type echoConn struct {
	net.Conn
	pending int
}

// dialAs opens a connection that the proxy attributes to node id.
func dialAs(t *testing.T, id uint64, addr string) *echoConn {
	t.Helper()
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	hello := make([]byte, e2e.HelloHeader)
	copy(hello, "SCRIBETP")
	binary.BigEndian.PutUint64(hello[32:], id)
	if _, err := conn.Write(hello); err != nil {
		t.Fatal(err)
	}
	return &echoConn{conn, e2e.HelloHeader}
}

// wantEcho sends some bytes and checks that all outstanding bytes are echoed or, if want is false,
// that none arrive soon.
func (d *echoConn) wantEcho(t *testing.T, want bool) {
	t.Helper()
	if _, err := d.Write(make([]byte, e2e.HelloHeader)); err != nil {
		t.Fatal(err)
	}
	d.pending += e2e.HelloHeader
	if want {
		d.drain(t)
		return
	}
	_ = d.SetReadDeadline(time.Now().Add(200 * time.Millisecond))
	if n, err := d.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("%d bytes, %v over a stalled link", n, err)
	}
}

// drain reads all outstanding bytes.
func (d *echoConn) drain(t *testing.T) {
	t.Helper()
	_ = d.SetReadDeadline(time.Now().Add(e2e.WaitTimeout))
	if _, err := io.ReadFull(d, make([]byte, d.pending)); err != nil {
		t.Fatal(err)
	}
	d.pending = 0
}

func (d *echoConn) wantClosed(t *testing.T) {
	t.Helper()
	_ = d.SetReadDeadline(time.Now().Add(e2e.WaitTimeout))
	if _, err := io.Copy(io.Discard, d); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatal("the connection is still open")
	}
}
