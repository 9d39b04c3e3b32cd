package raft

import (
	"encoding/binary"
	"errors"
	"fmt"
	"runtime"
)

// Message encoding. All integers are big-endian. See docs/reference/format/raft-message.md.
//
//	+0   1  version = 2        +52   8  index
//	+1   1  kind               +60   8  log term
//	+2   1  flags              +68   8  commit
//	+3   1  zero               +76   8  hint
//	+4  16  cluster id         +84   8  hint term
//	+20  8  from               +92   8  context
//	+28  8  to                 +100  4  number of entries
//	+36  8  instance           +104     entries
//	+44  8  term                        snapshot, when flagged
//
//	entry:    term 8, kind 1, length 4, data; the n-th entry has index index+n
//	snapshot: index 8, term 8, length 4, membership
const (
	messageVersion = 2
	messageHeader  = 104
	entryHeader    = 13
	snapshotHeader = 20

	flagReject   = 1 << 0
	flagSnapshot = 1 << 1
	flagTransfer = 1 << 2
	knownFlags   = flagReject | flagSnapshot | flagTransfer

	// MaxMessageEntries limits the number of entries in a message, and MaxMessageBytes its encoded
	// size. Together they bound the decoder's allocations, because entries alias the input.
	MaxMessageEntries = 8192
	MaxMessageBytes   = 160 << 20
	// LargeBytes is the size at which a message or request between nodes is considered large. Large
	// messages must not delay small ones.
	LargeBytes = 64 << 10
)

var errMessage = errors.New("raft: malformed message")

func malformedError(format string, args ...any) error {
	return fmt.Errorf("%w: %s", errMessage, fmt.Sprintf(format, args...))
}

// AppendMessage appends the encoding of m to b. m must have been produced by a Core.
func AppendMessage(b []byte, m Message) []byte {
	var flags byte
	if m.Reject {
		flags |= flagReject
	}
	if m.Snapshot != nil {
		flags |= flagSnapshot
	}
	if m.Transfer {
		flags |= flagTransfer
	}
	b = append(b, messageVersion, byte(m.Kind), flags, 0)
	b = append(b, m.ClusterID[:]...)
	for _, v := range [...]uint64{
		m.From, m.To, m.Instance, m.Term, m.Index, m.LogTerm, m.Commit, m.Hint, m.HintTerm, m.Context,
	} {
		b = binary.BigEndian.AppendUint64(b, v)
	}
	b = binary.BigEndian.AppendUint32(b, uint32(len(m.Entries)))
	for _, e := range m.Entries {
		b = binary.BigEndian.AppendUint64(b, e.Term)
		b = append(b, byte(e.Kind))
		b = binary.BigEndian.AppendUint32(b, uint32(len(e.Data)))
		b = AppendData(b, e.Data)
	}
	if s := m.Snapshot; s != nil {
		b = binary.BigEndian.AppendUint64(b, s.Index)
		b = binary.BigEndian.AppendUint64(b, s.Term)
		at := len(b)
		b = AppendMembership(append(b, 0, 0, 0, 0), s.Members)
		binary.BigEndian.PutUint32(b[at:], uint32(len(b)-at-4))
	}
	return b
}

// copyChunkBytes is the number of bytes that AppendData copies between yields.
const copyChunkBytes = 1 << 20

// AppendData appends data to b in chunks, yielding the processor between them. b should have enough
// capacity. A single copy cannot be preempted, and the garbage collector stops all other goroutines
// while it waits for the copy to finish. Copying a 32 MiB value into fresh memory in one step can
// therefore delay heartbeats for longer than an election timeout.
func AppendData(b, data []byte) []byte {
	for len(data) > copyChunkBytes {
		b = append(b, data[:copyChunkBytes]...)
		data = data[copyChunkBytes:]
		runtime.Gosched()
	}
	return append(b, data...)
}

// ParseMessage decodes the message that occupies all of b and checks that its fields are in range.
// Entry Data aliases b, so the caller must not reuse b. Step checks that the message is addressed
// to this node.
func ParseMessage(b []byte) (Message, error) {
	if len(b) < messageHeader || len(b) > MaxMessageBytes {
		return Message{}, malformedError("%d bytes", len(b))
	}
	flags := b[2]
	if b[0] != messageVersion || flags&^knownFlags != 0 || b[3] != 0 {
		return Message{}, malformedError("unsupported header: version %d, flags %#x, reserved byte %#x", b[0], flags, b[3])
	}
	m := Message{
		Kind: MessageKind(b[1]), Reject: flags&flagReject != 0, Transfer: flags&flagTransfer != 0,
		ClusterID: ClusterID(b[4:20]),
	}
	for i, f := range [...]*uint64{
		&m.From, &m.To, &m.Instance, &m.Term, &m.Index, &m.LogTerm, &m.Commit, &m.Hint, &m.HintTerm, &m.Context,
	} {
		*f = binary.BigEndian.Uint64(b[20+8*i:])
	}
	rest, err := m.parseEntries(b[messageHeader:], uint64(binary.BigEndian.Uint32(b[messageHeader-4:])))
	if err != nil {
		return Message{}, err
	}
	if flags&flagSnapshot != 0 {
		if m.Snapshot, err = parseSnapshot(rest); err != nil {
			return Message{}, err
		}
	} else if len(rest) > 0 {
		return Message{}, malformedError("%d trailing bytes", len(rest))
	}
	return m, m.validate()
}

func (m *Message) parseEntries(b []byte, n uint64) (rest []byte, err error) {
	if n > MaxMessageEntries || n*entryHeader > uint64(len(b)) || m.Index > MaxIndex {
		return nil, malformedError("%d entries after index %d exceed a limit or do not fit in %d bytes", n, m.Index, len(b))
	}
	if n > 0 {
		m.Entries = make([]Entry, n)
	}
	for i := range m.Entries {
		if len(b) < entryHeader {
			return nil, malformedError("entry %d of %d is truncated", i+1, n)
		}
		size := uint64(binary.BigEndian.Uint32(b[9:]))
		if size > uint64(len(b)-entryHeader) {
			return nil, malformedError("entry %d of %d has %d bytes, but only %d remain", i+1, n, size, len(b)-entryHeader)
		}
		end := entryHeader + size
		m.Entries[i] = Entry{
			Index: m.Index + 1 + uint64(i),
			Term:  binary.BigEndian.Uint64(b),
			Kind:  EntryKind(b[8]),
		}
		if size > 0 {
			m.Entries[i].Data = b[entryHeader:end:end]
		}
		b = b[end:]
	}
	return b, nil
}

func parseSnapshot(b []byte) (*Snapshot, error) {
	if len(b) < snapshotHeader || uint64(binary.BigEndian.Uint32(b[16:])) != uint64(len(b)-snapshotHeader) {
		return nil, malformedError("snapshot of %d bytes does not match its declared length", len(b))
	}
	members, err := ParseMembership(b[snapshotHeader:])
	if err != nil {
		return nil, err
	}
	return &Snapshot{Index: binary.BigEndian.Uint64(b), Term: binary.BigEndian.Uint64(b[8:]), Members: members}, nil
}
