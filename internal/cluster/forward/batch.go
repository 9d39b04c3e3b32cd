package forward

import (
	"encoding/binary"

	"github.com/scribe-ledger/scribe/internal/base/wire"
	"github.com/scribe-ledger/scribe/raft"
)

// Batch is a batch of writes on its way to the leader of a term. Its encoding:
//
//	kind u8 = 1 · term u64 · life u64 · id u64 · count u32 · commands
//	command: remaining milliseconds u32 (0: no deadline) · length u32 · command as command.EncodeWrite made it
type Batch struct {
	Term     uint64 // of the leader that is to propose it; no other may
	Life     uint64 // tells the sender's process from its earlier ones
	ID       uint64 // counts the sender's forwards in this life, from 1
	Commands []Command
}

// Command is one write, with the milliseconds that its caller still waits.
type Command struct {
	Remaining uint32
	Data      []byte
}

// MaxCommands bounds a Batch.
const MaxCommands = 1024

const batchHeader = 1 + 8 + 8 + 8 + 4

// Size is how many bytes Append makes.
func (f *Batch) Size() int {
	size := batchHeader
	for i := range f.Commands {
		size += 8 + len(f.Commands[i].Data)
	}
	return size
}

// Append appends the encoding to b, or to new memory when b has no room for it.
func (f *Batch) Append(b []byte) []byte {
	if size := f.Size(); cap(b)-len(b) < size {
		b = append(make([]byte, 0, len(b)+size), b...)
	}
	b = append(b, KindBatch)
	for _, v := range [...]uint64{f.Term, f.Life, f.ID} {
		b = binary.BigEndian.AppendUint64(b, v)
	}
	b = binary.BigEndian.AppendUint32(b, uint32(len(f.Commands)))
	for i := range f.Commands {
		c := &f.Commands[i]
		b = binary.BigEndian.AppendUint32(b, c.Remaining)
		b = binary.BigEndian.AppendUint32(b, uint32(len(c.Data)))
		b = raft.AppendData(b, c.Data)
	}
	return b
}

// ParseBatch reads what Append made, kind included. Commands are slices of b.
func ParseBatch(b []byte) (*Batch, error) {
	r := wire.NewDecoder(b)
	kind := r.U8()
	f := &Batch{Term: r.BE64(), Life: r.BE64(), ID: r.BE64()}
	f.Commands = make([]Command, r.Items(8, MaxCommands))
	for i := range f.Commands {
		c := &f.Commands[i]
		c.Remaining = r.BE32()
		n := r.BE32()
		r.FailIf(n > raft.MaxEntryBytes)
		c.Data = r.Take(uint64(n))
	}
	r.FailIf(kind != KindBatch)
	return f, end(&r, KindBatch)
}
