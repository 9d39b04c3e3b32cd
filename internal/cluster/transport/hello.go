package transport

import (
	"encoding/binary"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/scribe-ledger/scribe/raft"
)

// Handshake layout, big-endian (see docs/reference/format/transport.md). The first 16 bytes of the
// hello and the whole reply are the same in every protocol version, so any two nodes can identify
// each other.
//
// The hello:
//
//	 +0  8  "SCRIBETP"                +32  8  from
//	 +8  2  version = 1               +40  8  to
//	+10  1  class                     +48  8  sender's instance
//	+11  1  address length            +56  8  nonce
//	+12  1  flags: 1 = reply only     +64     sender's listen address
//	+13  3  zero
//	+16 16  cluster ID                        xxhash64 of the preceding bytes
//
// The reply:
//
//	 +0  8  "SCRIBETP"                +32  8  from: the responder
//	 +8  2  version                   +40  8  to: the hello's from
//	+10  1  verdict, 0 = accepted     +48  8  responder's instance
//	+11  1  zero                      +56  8  nonce
//	+12  2  reason length             +64     reason text
//	+14  2  feature level                     xxhash64 of the hello's nonce
//	+16 16  cluster ID                        and the preceding bytes
const (
	helloMagic   = "SCRIBETP"
	version      = 1
	helloHeader  = 64
	maxReason    = 512
	maxAddr      = raft.MaxAddrBytes
	maxHello     = helloHeader + maxAddr + 8
	maxReply     = helloHeader + maxReason + 8
	tlsHandshake = 0x16 // first byte of a TLS client hello
	tlsAlert     = 0x15 // first byte of a TLS server's response to a non-TLS client
)

// A hello is the first message from the dialing side.
type hello struct {
	class     Class
	cluster   raft.ClusterID
	from      uint64
	to        uint64
	instance  uint64
	nonce     uint64
	addr      string
	replyOnly bool // the receiver is not in the sender's membership, so the sender only replies to it
}

const flagReplyOnly = 1 << 0

func (h hello) append(b []byte) []byte {
	start := len(b)
	b = append(b, helloMagic...)
	b = binary.BigEndian.AppendUint16(b, version)
	var flags byte
	if h.replyOnly {
		flags |= flagReplyOnly
	}
	b = append(b, byte(h.class), byte(len(h.addr)), flags, 0, 0, 0)
	b = append(b, h.cluster[:]...)
	for _, v := range [...]uint64{h.from, h.to, h.instance, h.nonce} {
		b = binary.BigEndian.AppendUint64(b, v)
	}
	b = append(b, h.addr...)
	return binary.BigEndian.AppendUint64(b, xxhash.Sum64(b[start:]))
}

// readHello reads exactly one hello. It returns an error from r or a *rejectedError. With
// rejectedVersion, the peer can still read a reply.
func readHello(r io.Reader) (hello, error) {
	var b [maxHello]byte
	if _, err := io.ReadFull(r, b[:16]); err != nil {
		return hello{}, fmt.Errorf("no hello: %w", err)
	}
	if string(b[:8]) != helloMagic {
		if b[0] == tlsHandshake {
			return hello{}, newRejection(rejectedTLS, "the peer uses TLS, but this node does not")
		}
		return hello{}, newRejection(rejectedMagic, "the peer does not speak the Scribe protocol")
	}
	if v := binary.BigEndian.Uint16(b[8:]); v != version {
		return hello{}, newRejection(rejectedVersion, "the peer speaks version %d of the protocol, but this node speaks %d", v, version)
	}
	n := helloHeader + int(b[11])
	if _, err := io.ReadFull(r, b[16:n+8]); err != nil {
		return hello{}, fmt.Errorf("truncated hello: %w", err)
	}
	if xxhash.Sum64(b[:n]) != binary.BigEndian.Uint64(b[n:]) {
		return hello{}, newRejection(rejectedMagic, "hello checksum mismatch")
	}
	h := hello{
		class:     Class(b[10]),
		cluster:   raft.ClusterID(b[16:32]),
		from:      binary.BigEndian.Uint64(b[32:]),
		to:        binary.BigEndian.Uint64(b[40:]),
		instance:  binary.BigEndian.Uint64(b[48:]),
		nonce:     binary.BigEndian.Uint64(b[56:]),
		addr:      string(b[helloHeader:n]),
		replyOnly: b[12]&flagReplyOnly != 0,
	}
	if (!slices.Contains(classes[:], h.class) && h.class != classCall) || h.from == 0 || b[12]&^flagReplyOnly|b[13]|b[14]|b[15] != 0 {
		return hello{}, newRejection(rejectedMagic, "invalid hello: class %d, node %d", h.class, h.from)
	}
	return h, nil
}

// A helloReply is the accepting side's response to a hello.
type helloReply struct {
	verdict  verdictCode
	level    uint16 // Options.Level; 0 from binaries that predate feature levels
	cluster  raft.ClusterID
	from     uint64
	to       uint64
	instance uint64
	nonce    uint64
	reason   string
	// agreement is set only with the verdict rejectedBootstrap. It is encoded in place of reason.
	agreement agreement
}

// An agreement is what a bootstrapping node reports about the cluster that it is forming.
type agreement struct {
	present bool
	text    string
}

// agreementPrefix precedes an agreement's text in the reason field of a reply. It is part of the
// wire format and must not be reworded, because released nodes strip exactly these bytes. Nodes
// that do not decode agreements log the whole field.
const agreementPrefix = "it belongs to no cluster yet, and founds one: "

// wireReason returns the content of the reply's reason field on the wire, before truncation.
func (a helloReply) wireReason() string {
	if a.agreement.present {
		return agreementPrefix + a.agreement.text
	}
	return a.reason
}

// setWireReason decodes the reason field into either agreement or reason, depending on a.verdict.
func (a *helloReply) setWireReason(field string) {
	if text, ok := strings.CutPrefix(field, agreementPrefix); ok && a.verdict == rejectedBootstrap {
		a.agreement = agreement{present: true, text: text}
		return
	}
	a.reason = field
}

func (a helloReply) append(b []byte, helloNonce uint64) []byte {
	reason := a.wireReason()
	reason = reason[:min(len(reason), maxReason)]
	start := len(b)
	b = append(b, helloMagic...)
	b = binary.BigEndian.AppendUint16(b, version)
	b = append(b, byte(a.verdict), 0)
	b = binary.BigEndian.AppendUint16(b, uint16(len(reason)))
	b = binary.BigEndian.AppendUint16(b, a.level)
	b = append(b, a.cluster[:]...)
	for _, v := range [...]uint64{a.from, a.to, a.instance, a.nonce} {
		b = binary.BigEndian.AppendUint64(b, v)
	}
	b = append(b, reason...)
	return binary.BigEndian.AppendUint64(b, replySum(helloNonce, b[start:]))
}

func replySum(nonce uint64, b []byte) uint64 {
	var d xxhash.Digest
	d.Reset()
	var n [8]byte
	binary.BigEndian.PutUint64(n[:], nonce)
	_, _ = d.Write(n[:]) // never fails
	_, _ = d.Write(b)
	return d.Sum64()
}

// readReply reads exactly one reply to the hello with the given nonce.
func readReply(r io.Reader, nonce uint64) (helloReply, error) {
	var b [maxReply]byte
	if n, err := io.ReadFull(r, b[:helloHeader]); err != nil {
		if n > 0 && b[0] == tlsAlert {
			return helloReply{}, newRejection(rejectedTLS, "the peer uses TLS, but this node does not")
		}
		return helloReply{}, fmt.Errorf("no reply to hello: %w", err)
	}
	n := int(binary.BigEndian.Uint16(b[12:]))
	if string(b[:8]) != helloMagic || n > maxReason {
		return helloReply{}, newRejection(rejectedMagic, "the peer does not speak the Scribe protocol")
	}
	n += helloHeader
	if _, err := io.ReadFull(r, b[helloHeader:n+8]); err != nil {
		return helloReply{}, fmt.Errorf("truncated reply to hello: %w", err)
	}
	a := helloReply{
		verdict:  verdictCode(b[10]),
		level:    binary.BigEndian.Uint16(b[14:]),
		cluster:  raft.ClusterID(b[16:32]),
		from:     binary.BigEndian.Uint64(b[32:]),
		to:       binary.BigEndian.Uint64(b[40:]),
		instance: binary.BigEndian.Uint64(b[48:]),
		nonce:    binary.BigEndian.Uint64(b[56:]),
	}
	a.setWireReason(string(b[helloHeader:n]))
	// A node of another version has not read the nonce, so its checksum uses a nonce of 0.
	v, sum := binary.BigEndian.Uint16(b[8:]), binary.BigEndian.Uint64(b[n:])
	if sum != replySum(nonce, b[:n]) && !(a.verdict == rejectedVersion && sum == replySum(0, b[:n])) {
		return helloReply{}, newRejection(rejectedMagic, "hello reply checksum mismatch")
	}
	if a.verdict == accepted && v != version {
		return helloReply{}, newRejection(rejectedVersion, "the peer speaks version %d of the protocol, but this node speaks %d", v, version)
	}
	return a, nil
}
