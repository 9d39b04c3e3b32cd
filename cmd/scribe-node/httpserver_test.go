package main

import (
	"net"
	"testing"

	"golang.org/x/sys/unix"
)

// stopListening must not stop while a connection is waiting to be accepted.
func TestStopListening(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	must(err)
	defer l.Close()
	client, err := net.Dial("tcp", l.Addr().String())
	must(err)
	defer client.Close()
	raw, err := l.SyscallConn()
	must(err)
	must(raw.Control(func(fd uintptr) { // the handshake may complete slightly later on this side
		for n := 0; n <= 0; {
			n, _ = unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, -1)
		}
	}))
	if stopListening(l) {
		t.Fatal("stopped though a connection waits")
	}
	accepted, err := l.Accept()
	must(err)
	defer accepted.Close()
	if !stopListening(l) {
		t.Error("not stopped though none waits")
	}
	_, err = client.Write([]byte{1})
	must(err)
	_, err = accepted.Read(make([]byte, 1))
	must(err)
}
