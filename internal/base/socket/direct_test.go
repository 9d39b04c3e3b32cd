package socket

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"regexp"
	"slices"
	"testing"
	"time"
)

// pair returns both ends of a connection.
func pair(t *testing.T) (near, far *net.TCPConn) {
	t.Helper()
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	addr, _ := l.Addr().(*net.TCPAddr)
	if near, err = net.DialTCP("tcp", nil, addr); err != nil {
		t.Fatal(err)
	}
	if far, err = l.AcceptTCP(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { near.Close(); far.Close() })
	return near, far
}

// TestAllBytesArrive includes writes that the kernel accepts only partly or not at all.
func TestAllBytesArrive(t *testing.T) {
	sent := make([]byte, 1<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(sent)
	for _, size := range []int{100, 60_000, 200_000} {
		near, far := pair(t)
		_ = near.SetWriteBuffer(16 << 10)
		go func() {
			c := Direct(near)
			defer c.Close()
			for piece := range slices.Chunk(sent, size) {
				if n, err := c.Write(piece); n != len(piece) || err != nil {
					t.Errorf("%d of %d bytes written: %v", n, len(piece), err)
				}
			}
		}()
		if got, err := io.ReadAll(Direct(far)); err != nil || !bytes.Equal(got, sent) {
			t.Errorf("in chunks of %d, received different bytes: %d, %v", size, len(got), err)
		}
	}
}

// TestErrorsMatchNet checks the errors from which net/http and the transport determine why a
// connection ended.
func TestErrorsMatchNet(t *testing.T) {
	for name, end := range map[string]func(near, far *net.TCPConn){
		"closed here":  func(near, _ *net.TCPConn) { near.Close() },
		"closed there": func(_, far *net.TCPConn) { far.Close() },
		"reset":        func(_, far *net.TCPConn) { _ = far.SetLinger(0); far.Close() },
		"too late":     func(near, _ *net.TCPConn) { _ = near.SetDeadline(time.Unix(1, 0)) },
	} {
		outcome := func(wrap func(net.Conn) net.Conn) string {
			near, far := pair(t)
			c := wrap(near)
			end(near, far)
			read, readErr := c.Read(make([]byte, 1))
			wrote, writeErr := c.Write(make([]byte, 1))
			return regexp.MustCompile(`:\d+`).ReplaceAllString(fmt.Sprintf("%d %T %[2]v, %d %T %[4]v", read, readErr, wrote, writeErr), "")
		}
		if got, want := outcome(Direct), outcome(func(c net.Conn) net.Conn { return c }); got != want {
			t.Errorf("%s: %s, want %s", name, got, want)
		}
	}
}
