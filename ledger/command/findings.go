package command

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/internal/base/wire"
)

// Finding is the newest version of a key: its seq, and what it does.
type Finding struct {
	Exists bool // there is one
	Live   bool // and it is a put, no tombstone
	Seq    uint64
}

// Findings are the newest versions of the keys that a write's outcome depends on, among the first Size entries of the ledger.
// They are looked up before the write is proposed, and travel in it. So a replica that applies it looks only at entries from
// Size on: older ones may be in the object store only, which is slow, and may be away.
//
// The entries below Size were applied where the keys were looked up, hence committed, hence are the same on every member. So
// it does not matter which member looked, nor how long ago.
//
// Findings are believed. They come from a member of the cluster: raft tolerates members that stop, not members that lie, and a
// member whose state has diverged unnoticed would mislead all alike.
type Findings struct {
	Size   uint64
	Newest []Finding // one for each op that depends on its key, in their order; none: there are no findings
}

// findingsVersion is that of the encoding below. A command without findings has none of it.
const findingsVersion = 1

// States of a finding, as they are encoded.
const (
	foundNothing byte = iota
	foundTombstone
	foundLive
)

var errFindings = errors.New("ledger: findings of another command")

// Dependent is how many ops depend on their keys.
func Dependent(ops []Op) (n int) {
	for i := range ops {
		if ops[i].DependsOnKey() {
			n++
		}
	}
	return n
}

// check says why f cannot be the findings of a command with these ops.
func (f *Findings) check(ops []Op) error {
	if len(f.Newest) == 0 {
		return nil
	}
	if n := Dependent(ops); n != len(f.Newest) {
		return fmt.Errorf("%w: %d, and %d ops ask for one", errFindings, len(f.Newest), n)
	}
	if f.Size == 0 {
		return fmt.Errorf("%w: of no entries", errFindings)
	}
	for _, x := range f.Newest {
		if x.Exists && x.Seq >= f.Size {
			return fmt.Errorf("%w: version %d among %d entries", errFindings, x.Seq, f.Size)
		}
	}
	return nil
}

// maxBytes is how many bytes append adds at most.
func (f *Findings) maxBytes() int {
	if len(f.Newest) == 0 {
		return 0
	}
	return 1 + binary.MaxVarintLen64 + len(f.Newest)*(1+binary.MaxVarintLen64)
}

func (f *Findings) append(b []byte) []byte {
	if len(f.Newest) == 0 {
		return b
	}
	b = append(b, findingsVersion)
	b = binary.AppendUvarint(b, f.Size)
	for _, x := range f.Newest {
		switch {
		case !x.Exists:
			b = append(b, foundNothing)
			continue
		case x.Live:
			b = append(b, foundLive)
		default:
			b = append(b, foundTombstone)
		}
		b = binary.AppendUvarint(b, x.Seq)
	}
	return b
}

// decodeFindings reads the findings of a command with these ops: all that is left, which may be nothing.
func decodeFindings(d *wire.Decoder, ops []Op) (f Findings) {
	if d.Left() == 0 {
		return f
	}
	version, n := d.U8(), Dependent(ops)
	f.Size = d.Uvarint()
	if n = d.Count(uint64(n), 1); version != findingsVersion || f.Size == 0 || n == 0 {
		d.Fail()
		return Findings{}
	}
	f.Newest = make([]Finding, n)
	for i := range f.Newest {
		f.Newest[i] = decodeFinding(d, f.Size)
	}
	return f
}

func decodeFinding(d *wire.Decoder, size uint64) (x Finding) {
	state := d.U8()
	if state == foundNothing {
		return x
	}
	x = Finding{Exists: true, Live: state == foundLive, Seq: d.Uvarint()}
	if state > foundLive || x.Seq >= size {
		d.Fail()
	}
	return x
}
