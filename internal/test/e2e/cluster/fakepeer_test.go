package cluster

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"net"
	"testing"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// A fakePeer implements the peer protocol of docs/reference/format/transport.md and can violate it
// at will.
type fakePeer struct {
	t    testing.TB
	conn net.Conn

	cluster  [16]byte
	from, to uint64
	instance uint64
	version  uint16
	class    byte
	salt     [16]byte
	number   uint64
}

const (
	classMessages, classBulk              = 1, 2
	frameMessage, frameRequest, frameBulk = 1, 2, 3
)

// newFakePeer returns a fakePeer that claims to be node 99 of p's cluster and addresses p.
func newFakePeer(p *e2e.Peer) *fakePeer {
	p.C.T.Helper()
	s := &fakePeer{t: p.C.T, from: 99, to: p.ID, instance: 4711, version: 1, class: classMessages}
	b, err := hex.DecodeString(p.Status().ClusterID)
	if err != nil || len(b) != len(s.cluster) {
		p.C.T.Fatalf("cluster id %q: %v", p.Status().ClusterID, err)
	}
	s.cluster = [16]byte(b)
	return s
}

// dial opens the connection without sending anything.
func (s *fakePeer) dial(p *e2e.Peer) {
	s.t.Helper()
	conn, err := net.DialTimeout("tcp", p.Raft, e2e.WaitTimeout)
	if err != nil {
		s.t.Fatal(err)
	}
	if err := conn.SetDeadline(time.Now().Add(e2e.WaitTimeout)); err != nil {
		s.t.Fatal(err)
	}
	s.conn, s.number = conn, 0
	s.t.Cleanup(func() { conn.Close() })
}

// hello encodes the first message of a connection.
func (s *fakePeer) hello() []byte {
	b := binary.BigEndian.AppendUint16([]byte("SCRIBETP"), s.version)
	b = append(b, s.class, 0, 0, 0, 0, 0)
	b = append(b, s.cluster[:]...)
	for _, v := range []uint64{s.from, s.to, s.instance, 17} {
		b = binary.BigEndian.AppendUint64(b, v)
	}
	return binary.BigEndian.AppendUint64(b, xxhash.Sum64(b))
}

// handshake dials and sends the hello. It returns the reason for a rejection, or "" if accepted.
func (s *fakePeer) handshake(p *e2e.Peer) (rejection string) {
	s.t.Helper()
	s.dial(p)
	s.send(s.hello())
	head := make([]byte, 64)
	if _, err := io.ReadFull(s.conn, head); err != nil {
		s.t.Fatalf("no response to the hello: %v", err)
	}
	reason := make([]byte, binary.BigEndian.Uint16(head[12:])+8)
	if _, err := io.ReadFull(s.conn, reason); err != nil {
		s.t.Fatal(err)
	}
	if string(head[:8]) != "SCRIBETP" {
		s.t.Fatalf("unexpected response %q", head)
	}
	binary.BigEndian.PutUint64(s.salt[:], 17)
	copy(s.salt[8:], head[56:])
	if head[10] == 0 {
		return ""
	}
	return string(reason[:len(reason)-8])
}

// send ignores errors, since the node may close the connection as soon as it sees invalid data.
func (s *fakePeer) send(b []byte) {
	_, _ = s.conn.Write(b)
}

// frame encodes a complete frame with the next number.
func (s *fakePeer) frame(kind byte, payload []byte) []byte {
	return s.frameWithLength(kind, uint32(len(payload)), payload)
}

// frameWithLength encodes a frame whose header claims the given length.
func (s *fakePeer) frameWithLength(kind byte, length uint32, payload []byte) []byte {
	b := binary.BigEndian.AppendUint32(nil, length)
	b = append(b, kind, 0, 0, 0)
	b = binary.BigEndian.AppendUint64(b, s.number)
	b = binary.BigEndian.AppendUint64(b, xxhash.Sum64(payload))
	b = binary.BigEndian.AppendUint64(b, xxhash.Sum64(append(append([]byte{}, s.salt[:]...), b...)))
	s.number++
	return append(b, payload...)
}

// awaitClose waits until the node closes the connection.
func (s *fakePeer) awaitClose() {
	s.t.Helper()
	_, err := io.Copy(io.Discard, s.conn)
	var timeout net.Error
	if errors.As(err, &timeout) && timeout.Timeout() {
		s.t.Errorf("the connection is still open after %v", e2e.WaitTimeout)
	}
}

// message encodes a Raft message without entries (docs/reference/format/raft-message.md).
func (s *fakePeer) message(kind byte, term uint64) []byte {
	b := append([]byte{2, kind, 0, 0}, s.cluster[:]...)
	for _, v := range []uint64{s.from, s.to, s.instance, term, 1 << 40, term, 1 << 40, 0, 0, 0} {
		b = binary.BigEndian.AppendUint64(b, v)
	}
	return binary.BigEndian.AppendUint32(b, 0)
}

func (s *fakePeer) String() string {
	return fmt.Sprintf("node %d of cluster %x to node %d, class %d", s.from, s.cluster, s.to, s.class)
}
