package certs

import (
	"encoding/binary"
	"errors"
	"io"
	"strings"
)

// An authFrame is sent by a member after the TLS handshake (docs/reference/format/transport.md). It
// carries proofs, or the reason for rejecting the peer.
type authFrame struct {
	proofs []proof
	reason string // empty unless the peer is rejected
}

// maxReason limits the length of the reason.
const maxReason = 512

// A frame has this layout (offset, size, content):
//
//	0  1  number of proofs, at most 4
//	1  1  zero
//	2  2  length of the reason, at most 512
//	4     proofs of 32 bytes each, then the reason
const authFrameHeader = 4

func (c authFrame) writeTo(w io.Writer) error {
	c.reason = c.reason[:min(len(c.reason), maxReason)]
	b := binary.BigEndian.AppendUint16([]byte{byte(len(c.proofs)), 0}, uint16(len(c.reason)))
	for _, p := range c.proofs {
		b = append(b, p[:]...)
	}
	_, err := w.Write(append(b, c.reason...))
	return err
}

// readAuthFrame reads one frame and nothing after it.
func readAuthFrame(r io.Reader) (c authFrame, err error) {
	var head [authFrameHeader]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return c, err
	}
	n := int(binary.BigEndian.Uint16(head[2:]))
	if head[0] > maxSecrets || head[1] != 0 || n > maxReason {
		return c, errors.New("the peer does not speak the member protocol")
	}
	c.proofs = make([]proof, head[0])
	for i := range c.proofs {
		if _, err := io.ReadFull(r, c.proofs[i][:]); err != nil {
			return c, err
		}
	}
	reason := make([]byte, n)
	_, err = io.ReadFull(r, reason)
	c.reason = sanitizeLine(string(reason))
	return c, err
}

// sanitizeLine replaces control characters in a peer's text with spaces.
func sanitizeLine(s string) string {
	return strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f {
			return ' '
		}
		return r
	}, s)
}
