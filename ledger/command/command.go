package command

import (
	"encoding/binary"
	"errors"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// Kind says what a command does. It is its first byte.
type Kind uint8

const (
	KindWrite  Kind = 1
	KindSeal   Kind = 2
	KindRecord Kind = 3
	KindCheck  Kind = 4
	KindMerge  Kind = 5
	KindTiered Kind = 6
	// KindReserved is a write of the ledger's own, below its reserved prefix. Members understand it from level 2 on.
	KindReserved Kind = 7
	// KindSigned is a signed checkpoint, and KindSigners a change of the keys that sign. Members understand both from level 3 on.
	KindSigned  Kind = 8
	KindSigners Kind = 9
)

// Command is a decoded command. Which field counts besides Time depends on the kind. Slices alias the encoded command.
type Command struct {
	Kind     Kind
	Time     int64           // microseconds since the epoch; 0 before a leader stamped it
	Write    Write           // KindWrite, KindReserved
	Findings Findings        // KindWrite
	First    uint64          // KindSeal: first seq of the memtable, or SealAny
	Record   tlog.Descriptor // KindRecord
	Check    RootCheck       // KindCheck
	Merge    manifest.Range  // KindMerge
	Tiered   Tiered          // KindTiered
	Reserved Reserved        // KindReserved
	Signed   Signed          // KindSigned
	Signers  Signers         // KindSigners
}

// RootCheck is a root that the members agree on: of the ledger's first Size entries.
type RootCheck struct {
	Size uint64
	Root merkle.Hash
}

// Tiered says that the recorded segment of a range has a verified object.
type Tiered struct {
	manifest.Range
	Root   merkle.Hash
	Object manifest.Object
}

const (
	// HeaderBytes is where the body of a command begins, behind its kind and its time.
	HeaderBytes = 1 + 8
	// SealAny seals the active memtable whatever its first seq.
	SealAny = ^uint64(0)
)

// ErrMalformed says that data is no command.
var ErrMalformed = errors.New("ledger: malformed command")

// StampTime sets the time of an encoded command, in microseconds since the epoch. The leader does so when it proposes.
func StampTime(data []byte, micros int64) {
	binary.BigEndian.PutUint64(data[1:], uint64(micros))
}
