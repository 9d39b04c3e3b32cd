package signer

import (
	"encoding/binary"
	"errors"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// The first byte of a message is its kind. Kinds share a number space with the other peer requests.
const (
	KindAsk    byte = 14 // the leader requests a member's root
	KindRoot   byte = 15 // the response to KindAsk
	KindOrder  byte = 16 // requests a signature from a member that may hold keys
	KindNote   byte = 17 // the response to KindOrder
	KindDemand byte = 18 // notifies the leader that a caller is waiting for a signature
	// KindSecret carries a private key. It is accepted only if it was sent with Host.SendSecret.
	KindSecret byte = 19
)

var errMessage = errors.New("signer: malformed message")

// message is the union of the message kinds. The encodings are big-endian:
//
//	ask     14 · term u64 · size u64
//	root    15 · term u64 · size u64 · root 32 · flags u8
//	order   16 · term u64 · size u64 · root 32
//	note    17 · size u64 · root 32 · note, the rest
//	demand  18 · size u64
type message struct {
	kind  byte
	term  uint64 // the requesting leader's term
	size  uint64 // tree size
	root  merkle.Hash
	flags flags
	note  string
}

// flags describe the signing keys that a member holds.
type flags uint8

const (
	hasAllKeys    flags = 1 << iota // all active keys
	hasKey                          // at least one active key
	hasInitialKey                   // an initial key, which the member is about to propose
	hasLockedKey                    // a wrapped key on which the initial key depends
	allFlags      = hasAllKeys | hasKey | hasInitialKey | hasLockedKey
)

func (m *message) encode() []byte {
	b := []byte{m.kind}
	if m.kind == KindAsk || m.kind == KindRoot || m.kind == KindOrder {
		b = binary.BigEndian.AppendUint64(b, m.term)
	}
	b = binary.BigEndian.AppendUint64(b, m.size)
	if m.kind == KindRoot || m.kind == KindOrder || m.kind == KindNote {
		b = append(b, m.root[:]...)
	}
	if m.kind == KindRoot {
		b = append(b, byte(m.flags))
	}
	return append(b, m.note...)
}

func parseMessage(b []byte) (m message, err error) {
	r := wire.NewDecoder(b)
	m.kind = r.U8()
	if m.kind == KindAsk || m.kind == KindRoot || m.kind == KindOrder {
		m.term = r.BE64()
	}
	m.size = r.BE64()
	if m.kind == KindRoot || m.kind == KindOrder || m.kind == KindNote {
		r.Copy(m.root[:])
	}
	if m.kind == KindRoot {
		m.flags = flags(r.U8())
	}
	if m.kind == KindNote && r.Left() <= tlog.MaxIssuedCheckpointBytes {
		m.note = string(r.Take(uint64(r.Left())))
	}
	if !r.Done() || m.kind < KindAsk || m.kind > KindDemand || m.flags&^allFlags != 0 {
		return message{}, errMessage
	}
	return m, nil
}
