package certs

import (
	"encoding/binary"
	"errors"
	"io"
	"strings"
)

// card is what a member shows after the handshake (docs/reference/format/transport.md): proofs, or why it refuses the other side.
type card struct {
	proofs []proof
	reason string // empty: not refused
}

// maxReason bounds the reason on a card.
const maxReason = 512

// 0  1  number of proofs, at most 4
// 1  1  zero
// 2  2  length of the reason, at most 512
// 4     proofs of 32 bytes, then the reason
const cardHeader = 4

func (c card) write(w io.Writer) error {
	c.reason = c.reason[:min(len(c.reason), maxReason)]
	b := binary.BigEndian.AppendUint16([]byte{byte(len(c.proofs)), 0}, uint16(len(c.reason)))
	for _, p := range c.proofs {
		b = append(b, p[:]...)
	}
	_, err := w.Write(append(b, c.reason...))
	return err
}

// readCard reads a card and no byte more.
func readCard(r io.Reader) (c card, err error) {
	var head [cardHeader]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return c, err
	}
	n := int(binary.BigEndian.Uint16(head[2:]))
	if head[0] > maxSecrets || head[1] != 0 || n > maxReason {
		return c, errors.New("it does not speak the protocol of members")
	}
	c.proofs = make([]proof, head[0])
	for i := range c.proofs {
		if _, err := io.ReadFull(r, c.proofs[i][:]); err != nil {
			return c, err
		}
	}
	reason := make([]byte, n)
	_, err = io.ReadFull(r, reason)
	c.reason = printable(string(reason))
	return c, err
}

// printable keeps a text of the other side to one line.
func printable(s string) string {
	return strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f {
			return ' '
		}
		return r
	}, s)
}
