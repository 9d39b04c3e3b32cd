package command

import (
	"encoding/binary"

	"github.com/scribe-ledger/scribe/internal/base/wire"
)

// guardBytes is the size of a Guard in a KindGuarded.
const guardBytes = 8 + 1

// noSubjectsBit is set in the first byte of a write whose Guard has AssumesNoSubjects.
const noSubjectsBit Kind = 0x80

// cutNoSubjects removes noSubjectsBit from the first byte of a write, and reports whether it was set.
func (k Kind) cutNoSubjects() (Kind, bool) {
	if cut := k &^ noSubjectsBit; cut != k && (cut.IsWrite() || cut == KindIndexed) {
		return cut, true
	}
	return k, false
}

// The flags of a Guard.
const (
	guardsSubjects byte = 1 << iota
	guardsErasures
)

// A Guard states what the proposer of a write assumed about subjects. The write is stale if an
// assumption no longer holds when it is applied. The zero Guard assumes nothing.
type Guard struct {
	// HasSubjects indicates that the subjects of the puts were chosen from the first Size entries.
	// The write is stale if the newest later put of one of their keys has another subject.
	HasSubjects bool
	Size        uint64
	// HasErasures indicates that a condition may depend on an encrypted value. The write is stale
	// if the ledger's erasure revision differs from the write's.
	HasErasures bool
	// AssumesNoSubjects makes the write stale unless the ledger's erasure revision is 0. It adds no
	// bytes to the command: the other fields, and the write's revision and Follows, are not encoded.
	AssumesNoSubjects bool
}

// IsSet reports whether g assumes anything.
func (g Guard) IsSet() bool { return g.HasSubjects || g.HasErasures || g.AssumesNoSubjects }

func (g Guard) append(b []byte) []byte {
	var flags byte
	if g.HasSubjects {
		flags |= guardsSubjects
	}
	if g.HasErasures {
		flags |= guardsErasures
	}
	return append(binary.BigEndian.AppendUint64(b, g.Size), flags)
}

func decodeGuard(d *wire.Decoder) Guard {
	size, flags := d.BE64(), d.U8()
	d.FailIf(flags == 0 || flags > guardsSubjects|guardsErasures)
	return Guard{Size: size, HasSubjects: flags&guardsSubjects != 0, HasErasures: flags&guardsErasures != 0}
}
