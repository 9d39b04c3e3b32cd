package main

import (
	"crypto/tls"
	"io"
	"net"

	"golang.org/x/sys/unix"
)

// A tlsSocket runs crypto/tls over a socket of the event loop, with as many system calls as a plain
// connection makes. The socket blocks during the handshake.
type tlsSocket struct {
	net.Conn // nil; crypto/tls calls only Read and Write

	fd        int
	session   *tls.Conn
	connected bool   // the handshake is complete
	readable  bool   // epoll has reported data, which has not been read yet
	records   []byte // encrypted output that the loop has yet to write
}

// handshake starts TLS on a blocking socket.
func handshake(fd int, config *tls.Config, alpn string) (*tlsSocket, error) {
	config = config.Clone()
	config.NextProtos, config.DynamicRecordSizingDisabled = []string{alpn}, true
	s := &tlsSocket{fd: fd}
	s.session = tls.Client(s, config)
	timeout := unix.NsecToTimeval(int64(callTime))
	if err := unix.SetsockoptTimeval(fd, unix.SOL_SOCKET, unix.SO_RCVTIMEO, &timeout); err != nil {
		return nil, err
	}
	err := s.session.Handshake()
	s.connected = true
	return s, err
}

// Read reads the socket once per event, and then returns EAGAIN. That error is temporary, so
// crypto/tls keeps a partial record and resumes later.
func (s *tlsSocket) Read(p []byte) (int, error) {
	if s.readable {
		s.readable = false
		return orEOF(transfer(unix.SYS_RECVFROM, s.fd, p))
	}
	for !s.connected {
		if n, err := unix.Read(s.fd, p); err != unix.EINTR {
			return orEOF(n, err)
		}
	}
	return 0, unix.EAGAIN
}

func orEOF(n int, err error) (int, error) {
	if n == 0 && err == nil {
		return 0, io.EOF
	}
	return max(n, 0), err
}

// Write leaves the records of an established session to the loop.
func (s *tlsSocket) Write(p []byte) (int, error) {
	if !s.connected {
		return unix.Write(s.fd, p)
	}
	s.records = append(s.records, p...)
	return len(p), nil
}
