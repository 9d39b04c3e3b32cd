package sim

import (
	"cmp"
	"math"
	"slices"

	"github.com/anishathalye/porcupine"
)

// registerState encodes the newest version of a key as (seq+1)<<1, plus 1 if it is live. Zero means
// that there is none.
type registerState uint64

func stateOf(seq uint64, live bool) registerState {
	s := registerState(seq+1) << 1
	if live {
		s |= 1
	}
	return s
}

func (s registerState) live() bool { return s&1 == 1 }

// A registerOp is an operation on one key, with its result.
type registerOp struct {
	write     bool
	remove    bool
	condition condition
	expect    uint64
	met       bool
	after     registerState // applied writes: the resulting state
	before    registerState // applied writes: the preceding state, in seq order
	saw       registerState // reads and failed conditions: the observed state
}

// registerModel returns the sequential specification of a key.
func registerModel() porcupine.Model {
	return porcupine.Model{
		Init: func() any { return registerState(0) },
		Step: func(state, input, _ any) (bool, any) {
			s, o := state.(registerState), input.(*registerOp)
			if !o.write {
				return s == o.saw, s
			}
			if o.canApply(s) != o.met {
				return false, s
			}
			if !o.met {
				return s == o.saw, s
			}
			return s == o.before, o.after
		},
	}
}

// canApply reports whether the write's preconditions hold in state s.
func (o *registerOp) canApply(s registerState) bool {
	switch {
	case o.remove && !s.live():
		return false
	case o.condition == ifAbsent:
		return !s.live()
	case o.condition == ifSeq:
		return s == stateOf(o.expect, true)
	}
	return true
}

// checkLinear uses porcupine to find an order of the operations on a key that explains every
// response. The outcome of an operation without a response is taken from the ledger: it took effect
// at some time after it began, or never.
func (w *World) checkLinear(k int32, versions []version) {
	h := &w.history
	var ops []porcupine.Operation
	for _, i := range h.keys[k].ops {
		o := &h.ops[i]
		end := int64(o.end)
		x := registerOp{write: o.kind <= opDelete, remove: o.kind == opDelete, condition: o.condition, expect: o.expect}
		switch {
		case o.kind == opStale:
			continue
		case o.kind == opGet && o.state == opDone:
			if o.found || o.deleted {
				x.saw = stateOf(o.seq, o.found)
			}
		case x.write && o.effect:
			at := slices.Index(o.keys[:o.keyCount], k)
			x.met, x.after = true, stateOf(o.seq+uint64(at), o.kind != opDelete)
			if o.state != opDone {
				end = math.MaxInt64
			}
		case x.write && o.state == opNotMet:
			if !o.found {
				break
			}
			at, ok := slices.BinarySearchFunc(versions, o.seq, version.compare)
			if !ok {
				w.failf("entry %d conflicted with a %s of %s, but does not exist", o.seq, o.kind, h.keys[k].name)
				return
			}
			x.saw = stateOf(o.seq, !versions[at].deleted)
		default:
			continue // no effect and no informative response
		}
		ops = append(ops, porcupine.Operation{ClientId: len(ops), Input: &x, Call: int64(o.begin), Return: end})
	}
	w.stats.Checked += uint64(len(ops))
	if !narrowIntervals(ops) || !porcupine.CheckOperations(registerModel(), ops) {
		w.failf("the history of %s is not linearizable", h.keys[k].name)
	}
}

// rank orders the operations on a key by seq: each write, followed by the operations that observed
// its version.
func (o *registerOp) rank() uint64 {
	if o.met {
		return uint64(o.after>>1) << 1
	}
	return uint64(o.saw>>1)<<1 | 1
}

// narrowIntervals shrinks the interval of each operation to the times that the seq order permits.
// An operation cannot take effect before all lower-ranked operations have begun, or after a
// higher-ranked operation has ended. This does not weaken the check, and it avoids a long search
// when many operations had no response. It reports whether every interval is still non-empty.
func narrowIntervals(ops []porcupine.Operation) bool {
	place := func(op *porcupine.Operation) uint64 { return op.Input.(*registerOp).rank() }
	slices.SortStableFunc(ops, func(a, b porcupine.Operation) int { return cmp.Compare(place(&a), place(&b)) })
	// Process groups of equal rank, forwards for the start times and backwards for the end times.
	for from, begun := 0, int64(math.MinInt64); from < len(ops); {
		to, last := from, begun
		for ; to < len(ops) && place(&ops[to]) == place(&ops[from]); to++ {
			ops[to].Call = max(ops[to].Call, begun)
			last = max(last, ops[to].Call)
		}
		from, begun = to, last
	}
	for to, ended := len(ops), int64(math.MaxInt64); to > 0; {
		from, first := to, ended
		for ; from > 0 && place(&ops[from-1]) == place(&ops[to-1]); from-- {
			ops[from-1].Return = min(ops[from-1].Return, ended)
			first = min(first, ops[from-1].Return)
		}
		to, ended = from, first
	}
	var last registerState
	for i := range ops {
		if ops[i].Call > ops[i].Return {
			return false
		}
		if o := ops[i].Input.(*registerOp); o.met {
			o.before, last = last, o.after
		}
	}
	return true
}
