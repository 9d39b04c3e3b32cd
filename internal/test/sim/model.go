package sim

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// A Model is a reference implementation of the ledger. It holds all entries in a slice, and the
// root at every size.
type Model struct {
	entries    []ledger.Entry
	roots      []merkle.Hash   // roots[n] is the root of the first n entries
	boundaries map[uint64]bool // sizes at command boundaries; commands are atomic
	tree       tlog.Frontier

	newest   map[string]int // key to its newest version's seq
	time     int64
	active   uint64 // first seq that is not sealed
	recorded uint64 // first seq not covered by a segment record

	parts       [][2]uint64 // the recorded segments
	compactions [][2]uint64 // compactions decided but not yet recorded
	Compacted   int         // number of recorded compactions
}

// NewModel returns the model of an empty ledger.
func NewModel() *Model {
	return &Model{roots: []merkle.Hash{merkle.EmptyRoot()}, boundaries: map[uint64]bool{0: true}, newest: make(map[string]int)}
}

// commandHeader is the size of a command's header in the log: its kind and timestamp.
const commandHeader = 1 + 8

const commandCompact = 5

// An Outcome is the expected result of a command.
type Outcome struct {
	Size  uint64 // ledger size after the command
	First uint64
	Count uint64
	Time  int64
	Err   bool // a condition failed, or the deleted key is not live
}

// Size returns the number of entries.
func (m *Model) Size() uint64 { return uint64(len(m.entries)) }

// Root returns the root of the first n entries.
func (m *Model) Root(n uint64) merkle.Hash { return m.roots[n] }

// Apply applies a proposal and returns its expected outcome. With a single writer, commands are
// applied in proposal order.
func (m *Model) Apply(p Proposal) (Outcome, error) {
	m.time = max(m.time, p.Time)
	out := Outcome{First: m.Size(), Time: m.time}
	switch {
	case p.Write != nil:
		out.Err = !m.canApply(p.Write)
		if out.Err {
			break
		}
		for _, op := range p.Write.Ops {
			m.appendEntry(ledger.Entry{Record: tlog.Record{Op: op.Op, Key: op.Key, ContentType: op.ContentType,
				Principal: p.Write.Principal}, Value: op.Value})
		}
		out.Count = uint64(len(p.Write.Ops))
	case len(p.Data) == len(ledger.SealNow()):
		if first := binary.BigEndian.Uint64(p.Data[commandHeader:]); first == ^uint64(0) || first == m.active {
			m.active = m.Size()
		}
	case p.Data[0] == commandCompact:
		body := p.Data[commandHeader:]
		m.planCompaction([2]uint64{binary.BigEndian.Uint64(body), binary.BigEndian.Uint64(body[8:])})
	default:
		d, err := tlog.ParseDescriptor(p.Data[commandHeader:])
		if err != nil {
			return out, err
		}
		if m.recordSegment([2]uint64{d.FirstSeq, d.LastSeq}) {
			m.appendEntry(ledger.Entry{Record: tlog.Record{Op: tlog.OpSegment, Key: []byte(d.ID())}, Value: p.Data[commandHeader:]})
		}
	}
	out.Size = m.Size()
	m.boundaries[out.Size] = true
	return out, nil
}

// planCompaction records the decision to compact a range of recorded segments.
func (m *Model) planCompaction(r [2]uint64) {
	begins := slices.IndexFunc(m.parts, func(x [2]uint64) bool { return x[0] == r[0] })
	ends := slices.IndexFunc(m.parts, func(x [2]uint64) bool { return x[1] == r[1] })
	busy := slices.ContainsFunc(m.compactions, func(x [2]uint64) bool { return x[0] <= r[1] && x[1] >= r[0] })
	if begins >= 0 && ends > begins && !busy && len(m.compactions) < 4 {
		m.compactions = append(m.compactions, r)
	}
}

// recordSegment records a segment if it is the next flushed memtable or the output of a decided
// compaction, and reports whether it recorded the segment.
func (m *Model) recordSegment(r [2]uint64) bool {
	if r[0] == m.recorded && r[1] < m.active {
		m.recorded = r[1] + 1
		m.parts = append(m.parts, r)
		return true
	}
	i := slices.Index(m.compactions, r)
	if i < 0 {
		return false
	}
	m.compactions = slices.Delete(m.compactions, i, i+1)
	m.Compacted++
	begins := slices.IndexFunc(m.parts, func(x [2]uint64) bool { return x[0] == r[0] })
	ends := slices.IndexFunc(m.parts, func(x [2]uint64) bool { return x[1] == r[1] })
	m.parts = slices.Replace(m.parts, begins, ends+1, r)
	return true
}

func (m *Model) appendEntry(e ledger.Entry) {
	e.Seq, e.Time = m.Size(), m.time
	e.ValueSize, e.ValueHash = uint64(len(e.Value)), sha256.Sum256(e.Value)
	e.Leaf = e.LeafHash()
	m.tree.Append(e.Leaf)
	m.roots = append(m.roots, m.tree.Root())
	if e.Op != tlog.OpSegment {
		m.newest[string(e.Key)] = len(m.entries)
	}
	m.entries = append(m.entries, e)
}

// canApply reports whether a command's conditions hold and the keys that it deletes are live.
func (m *Model) canApply(w *ledger.Command) bool {
	for _, op := range w.Ops {
		seq, written := m.newest[string(op.Key)]
		live := written && m.entries[seq].Op == tlog.OpPut
		if op.Op == tlog.OpDelete && !live {
			return false
		}
		for _, c := range op.Conditions {
			named := live && c.Any
			for _, s := range c.Seqs {
				named = named || (live && s == uint64(seq))
			}
			if named != (c.Kind == ledger.IfMatch) {
				return false
			}
		}
	}
	return true
}

// Check verifies l against the model. l must hold at least the first acked entries and must not end
// inside a command. Its entries and roots must match the model's.
func (m *Model) Check(l *ledger.Ledger, acked uint64) error {
	size, root := l.Root()
	switch {
	case size < acked:
		return fmt.Errorf("%d entries were acknowledged, the ledger has %d", acked, size)
	case size > m.Size():
		return fmt.Errorf("%d entries were proposed, the ledger has %d", m.Size(), size)
	case !m.boundaries[size]:
		return fmt.Errorf("the ledger's %d entries end inside a batch", size)
	case root != m.roots[size]:
		return fmt.Errorf("root of %d entries is %v, not %v", size, root, m.roots[size])
	}
	if err := m.checkEntries(l, size); err != nil {
		return err
	}
	if err := m.checkKeys(l, size); err != nil {
		return err
	}
	return m.checkRoots(l, acked, size)
}

func (m *Model) checkEntries(l *ledger.Ledger, size uint64) error {
	it, err := l.Entries(ledger.EntriesOptions{})
	if err != nil {
		return err
	}
	defer it.Close()
	n := uint64(0)
	for ; it.Next(); n++ {
		if err := m.compareEntry(it.Entry(), n); err != nil {
			return err
		}
		if it.Entry().Leaf != m.entries[n].Leaf {
			return fmt.Errorf("entry %d has leaf %v, not %v", n, it.Entry().Leaf, m.entries[n].Leaf)
		}
	}
	if it.Err() == nil && n != size {
		return fmt.Errorf("walked %d entries of %d", n, size)
	}
	return it.Err()
}

// compareEntry compares e with the model's entry at seq.
func (m *Model) compareEntry(e *ledger.Entry, seq uint64) error {
	want := &m.entries[seq]
	if e.Seq != want.Seq || e.Op != want.Op || e.Time != want.Time || !bytes.Equal(e.Key, want.Key) ||
		e.ContentType != want.ContentType || e.Principal != want.Principal || !bytes.Equal(e.Value, want.Value) {
		return fmt.Errorf("entry %d is %d of %q at %d with %d bytes (seq %d), not %d of %q at %d with %d bytes", seq, e.Op,
			e.Key, e.Time, len(e.Value), e.Seq, want.Op, want.Key, want.Time, len(want.Value))
	}
	return nil
}

// checkKeys reads the newest version of each key written by the first size entries.
func (m *Model) checkKeys(l *ledger.Ledger, size uint64) error {
	seen := make(map[string]bool)
	for seq := int(size) - 1; seq >= 0; seq-- {
		want := &m.entries[seq]
		if want.Op == tlog.OpSegment || seen[string(want.Key)] {
			continue
		}
		seen[string(want.Key)] = true
		if err := m.checkGet(l, want.Key, uint64(seq)); err != nil {
			return err
		}
	}
	return nil
}

// checkGet reads a key whose newest version is seq.
func (m *Model) checkGet(l *ledger.Ledger, key []byte, seq uint64) error {
	e, err := l.Get(key, ledger.Selector{})
	if m.entries[seq].Op == tlog.OpPut {
		if err != nil {
			return fmt.Errorf("get %q: %w", key, err)
		}
		return m.compareEntry(e, seq)
	}
	if absent, ok := errors.AsType[*ledger.NotFoundError](err); ok && absent.Tombstone && absent.Seq == seq {
		return nil
	}
	return fmt.Errorf("get %q, which entry %d deleted: %w", key, seq, err)
}

// checkRoots verifies consistency proofs from several acknowledged sizes to the current size.
func (m *Model) checkRoots(l *ledger.Ledger, acked, size uint64) error {
	for _, from := range []uint64{0, acked / 3, acked - min(acked, 1), acked} {
		old, now, proof, err := l.Consistency(from, size)
		if err != nil {
			return err
		}
		if old != m.roots[from] || now != m.roots[size] {
			return fmt.Errorf("roots of %d and %d entries are %v and %v", from, size, old, now)
		}
		if err := merkle.VerifyConsistency(from, size, old, now, proof); err != nil {
			return err
		}
	}
	return nil
}
