package cores

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

const (
	members = 3
	// compactAt is the number of entries at which a log is truncated.
	compactAt = 4096
	// ballastBytes simulates a server's heap. Without it, the garbage collector would run hundreds
	// of times per second.
	ballastBytes = 32 << 20
)

// A Group has three members. The first is the leader.
type Group struct {
	batch, size int
	propose     func() error
	// step processes one Ready of a member, if it has one.
	step func(member int) (moved bool, err error)
	// compact truncates the log of a member that has applied all of it.
	compact             func(member int) error
	machines            [members]machine
	proposed, compacted int
	ballast             []byte
}

func newGroup(batch, size int) *Group {
	return &Group{batch: batch, size: size, ballast: make([]byte, ballastBytes)}
}

// machine is a state machine that only counts.
type machine struct {
	index uint64
	bytes int
	gap   bool
}

func (m *machine) apply(index uint64, command bool, data []byte) {
	m.gap = m.gap || index != m.index+1
	m.index = index
	if command {
		m.bytes += len(data)
	}
}

// Run commits batches for about d and returns the number of entries.
func (g *Group) Run(d time.Duration) (int, error) {
	before := g.proposed
	for began := time.Now(); time.Since(began) < d; {
		for range 16 {
			if err := g.commit(); err != nil {
				return 0, err
			}
		}
	}
	return g.proposed - before, nil
}

// commit replicates one batch to all state machines.
func (g *Group) commit() error {
	if err := cmp.Or(g.propose(), g.settle()); err != nil {
		return err
	}
	g.proposed += g.batch
	for i, m := range g.machines {
		if m.gap || m.bytes != g.proposed*g.size {
			return fmt.Errorf("member %d is at %+v after %d entries of %d bytes", i+1, m, g.proposed, g.size)
		}
	}
	if g.proposed-g.compacted < compactAt {
		return nil
	}
	g.compacted = g.proposed
	return cmp.Or(g.compact(0), g.compact(1), g.compact(2))
}

// settle steps the members until none has work.
func (g *Group) settle() error {
	for i, idle := 0, 0; idle < members; i = (i + 1) % members {
		moved, err := g.step(i)
		if err != nil {
			return err
		}
		idle++
		if moved {
			idle = 0
		}
	}
	return nil
}

// memoryLog is a member's log. Entries are never replaced, because the leader does not change.
type memoryLog[Entry any] struct {
	base, baseTerm uint64 // index and term of the entry before the first
	entries        []Entry
}

func (l *memoryLog[Entry]) last() uint64 { return l.base + uint64(len(l.entries)) }

func (l *memoryLog[Entry]) slice(lo, hi uint64) []Entry {
	return slices.Clip(l.entries[lo-l.base-1 : hi-l.base-1])
}

func (l *memoryLog[Entry]) empty(term uint64) {
	l.base, l.baseTerm, l.entries = l.last(), term, l.entries[:0]
}
