package signer

import (
	"encoding/binary"
	"errors"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// The first byte of a message is its kind. The numbers are of one range with the other requests between members.
const (
	KindAsk    byte = 14 // from the leader: what is your root?
	KindRoot   byte = 15 // the answer
	KindOrder  byte = 16 // sign this, to a member that may have the ledger's keys
	KindNote   byte = 17 // the signatures
	KindDemand byte = 18 // to the leader: somebody here waits for a signed checkpoint
	// KindSecret is a private key. It is taken only from where Host.SendSecret has sent it (Daemon.TakeSecret).
	KindSecret byte = 19
)

var errMessage = errors.New("signer: malformed message")

// message is any of them. Encoding, big-endian, by kind:
//
//	ask     14 · term u64 · size u64
//	root    15 · term u64 · size u64 · root 32 · flags u8
//	order   16 · term u64 · size u64 · root 32
//	note    17 · size u64 · root 32 · note, the rest
//	demand  18 · size u64
type message struct {
	kind  byte
	term  uint64 // of the leader that asks
	size  uint64 // of the ledger tree
	root  merkle.Hash
	flags flags
	note  string
}

// flags say what a member has to sign with.
type flags uint8

const (
	hasKeys  flags = 1 << iota // all keys of the ledger that sign now
	hasKey                     // at least one of them
	begins                     // a key with which the ledger's signatures can begin, or go on, and which it is about to propose
	allFlags = hasKeys | hasKey | begins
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
	if m.kind == KindNote && r.Left() <= tlog.MaxCheckpointBytes {
		m.note = string(r.Take(uint64(r.Left())))
	}
	if !r.Done() || m.kind < KindAsk || m.kind > KindDemand || m.flags&^allFlags != 0 {
		return message{}, errMessage
	}
	return m, nil
}
