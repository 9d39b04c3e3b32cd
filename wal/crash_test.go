package wal

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
)

// history runs a script against a log and tracks the states that are valid after a crash: the
// acknowledged state, or the result of the call in progress.
type history struct {
	opts    Options
	log     *Log
	acked   model
	pending model
	rand    *rand.Rand
	script  string // one letter per step: append, trim, prepare, reset, close; random once exhausted
}

func newHistory(fs vfs.FS, m AppendMethod, seed uint64) *history {
	return &history{
		opts: Options{FS: fs, Dir: testDir, FileBytes: 4096, Method: m},
		rand: rand.New(rand.NewPCG(seed, 1)),
	}
}

// step performs one operation and returns its error. It records the intended state in pending
// first.
func (h *history) step() error {
	h.pending = h.acked
	if h.log == nil {
		l, err := Open(h.opts)
		if err != nil {
			return err
		}
		h.log = l
		return h.acked.check(l)
	}
	if err := h.change(); err != nil {
		return err
	}
	h.acked = h.pending
	return nil
}

func (h *history) change() error {
	m := &h.pending
	if h.script == "" {
		h.script = "aaaaaaaaaaaaatttprcc"[h.rand.IntN(20):][:1]
	}
	do := h.script[0]
	h.script = h.script[1:]
	switch do {
	case 'a':
		var hs *raft.HardState
		if h.rand.IntN(3) == 0 {
			hs = &raft.HardState{Term: m.hard.Term + 1, Vote: 1, Commit: m.last()}
		}
		index := m.last() + 1
		if h.rand.IntN(5) == 0 && h.log.FirstIndex() < m.last() {
			index = max(h.log.FirstIndex(), m.last()-2)
		}
		term := max(m.term(m.last()), m.hard.Term) + uint64(h.rand.IntN(2))
		size := []int{5, 60, 300, 700, 1500, 9000}[h.rand.IntN(6)]
		entries := makeEntries(index, h.rand.IntN(4), term, size)
		m.append(hs, entries)
		return h.log.Append(hs, entries)
	case 't':
		to := max(m.last(), 3) - 3
		m.trimmed = max(m.trimmed, to)
		return h.log.Trim(to)
	case 'p':
		return h.log.Prepare()
	case 'r':
		index := m.last() + uint64(h.rand.IntN(3))
		m.hard.Term, m.hard.Vote = m.hard.Term+1, 0
		m.entries, m.base, m.trimmed = nil, index, 0
		return h.log.Reset(index, m.hard.Term, m.hard)
	default:
		l := h.log
		h.log = nil
		return l.Close()
	}
}

// recoverLog opens the log after a crash and checks that it is in a valid state.
func (h *history) recoverLog(fs vfs.FS) (*Log, *model, error) {
	opts := h.opts
	opts.FS = fs
	l, err := Open(opts)
	if err != nil {
		return nil, nil, fmt.Errorf("failed to open after a crash: %w", err)
	}
	// A trim in progress may already have removed acknowledged entries, as requested.
	acked := h.acked
	if h.pending.base == acked.base {
		acked.trimmed = h.pending.trimmed
	}
	errAcked := acked.check(l)
	if errAcked == nil {
		return l, &acked, nil
	}
	inwork := h.pending
	if err := inwork.check(l); err != nil {
		return nil, nil, fmt.Errorf("matches neither the acknowledged state (%v) nor the pending state (%v)", errAcked, err)
	}
	return l, &inwork, nil
}

// appendAndCrashAgain appends to a recovered log, crashes again and checks that the bytes of a torn
// batch do not reappear.
func (h *history) appendAndCrashAgain(l *Log, m *model, mem *vfs.Mem, seed uint64) error {
	entries := makeEntries(m.last()+1, 2, max(m.term(m.last()), m.hard.Term), 50+int(seed%400))
	if err := l.Append(nil, entries); err != nil {
		return fmt.Errorf("append after recovery: %w", err)
	}
	m.append(nil, entries)
	again := mem.CrashClone(vfs.CrashOptions{Keep: vfs.KeepRandom, Rand: rand.New(rand.NewPCG(seed, 2))})
	opts := h.opts
	opts.FS = again
	l, err := Open(opts)
	if err != nil {
		return fmt.Errorf("failed to open after a second crash: %w", err)
	}
	if err := m.check(l); err != nil {
		return fmt.Errorf("after a second crash: %w", err)
	}
	return nil
}

func (h *history) checkCrashes(mem *vfs.Mem, seed uint64) error {
	for k := range uint64(6) {
		keep := vfs.CrashOptions{Keep: vfs.KeepRandom, Rand: rand.New(rand.NewPCG(seed, k))}
		switch k {
		case 0:
			keep.Keep = vfs.KeepNone
		case 1:
			keep.Keep = vfs.KeepAll
		}
		left := mem.CrashClone(keep)
		l, m, err := h.recoverLog(left)
		if err != nil {
			return fmt.Errorf("keeping %d: %w", k, err)
		}
		if err := h.appendAndCrashAgain(l, m, left, seed); err != nil {
			return fmt.Errorf("keeping %d: %w", k, err)
		}
	}
	return nil
}

func TestCrashAtEveryOperation(t *testing.T) {
	forEachMethod(t, func(t *testing.T, m AppendMethod) {
		for seed := range uint64(3) {
			mem := vfs.NewMem()
			var h *history
			n := uint64(0)
			fs := vfs.NewInject(mem, vfs.OnOp(func(op vfs.Op) {
				if n++; !op.Kind.Mutates() {
					return
				}
				if err := h.checkCrashes(mem, n); err != nil {
					t.Fatalf("seed %d, crash before %v: %v", seed, op, err)
				}
			}))
			h = newHistory(fs, m, seed)
			for i := range 60 {
				if err := h.step(); err != nil {
					t.Fatalf("seed %d, step %d: %v", seed, i, err)
				}
				if err := h.checkCrashes(mem, n<<32); err != nil {
					t.Fatalf("seed %d, crash after step %d: %v", seed, i, err)
				}
			}
		}
	})
}

// TestCrashInRecovery crashes at every operation inside Open.
func TestCrashInRecovery(t *testing.T) {
	forEachMethod(t, func(t *testing.T, m AppendMethod) {
		for seed := range uint64(20) {
			mem := vfs.NewMem()
			h := newHistory(mem, m, seed)
			for range 25 {
				if err := h.step(); err != nil {
					t.Fatal(err)
				}
			}
			left := mem.CrashClone(vfs.CrashOptions{Keep: vfs.KeepRandom, Rand: rand.New(rand.NewPCG(seed, 3))})
			n := seed << 16
			inject := vfs.NewInject(left, vfs.OnOp(func(op vfs.Op) {
				if n++; !op.Kind.Mutates() {
					return
				}
				if err := h.checkCrashes(left, n); err != nil {
					t.Fatalf("seed %d, crash in Open before %v: %v", seed, op, err)
				}
			}))
			if _, _, err := h.recoverLog(inject); err != nil {
				t.Fatalf("seed %d: %v", seed, err)
			}
		}
	})
}

// TestKillThenCrash kills the process at every operation, leaving unsynced bytes in the page cache.
// It then opens the log and cuts the power. Everything that Open returned must survive.
func TestKillThenCrash(t *testing.T) {
	forEachMethod(t, func(t *testing.T, m AppendMethod) {
		for n := int64(0); ; n++ {
			mem := vfs.NewMem()
			fault := vfs.FailFrom(n, nil)
			if n%3 == 1 {
				fault.Persisted()
			} else if n%3 == 2 {
				fault.ShortWrite(700)
			}
			h := newHistory(vfs.NewInject(mem, fault.Hook), m, 7)
			h.script = "aaapaaataacaraatpac"
			for h.script != "" && fault.Fired() == 0 {
				if err := h.step(); err != nil && fault.Fired() == 0 {
					t.Fatal(err)
				}
			}
			if fault.Fired() == 0 {
				return
			}
			_, served, err := h.recoverLog(mem)
			if err != nil {
				t.Fatalf("killed at call %d: %v", n, err)
			}
			h.acked, h.pending = *served, *served
			if err := h.checkCrashes(mem, uint64(n)); err != nil {
				t.Fatalf("killed at call %d, then a power cut: %v", n, err)
			}
		}
	})
}
