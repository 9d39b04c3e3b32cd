package vfs

import (
	"slices"
	"sync/atomic"
)

// A Fault is a hook that fails one operation, or all operations from some point on. It counts only
// operations that pass its filters, starting at 0; without filters the count equals Op.N. Configure
// it before first use.
type Fault struct {
	n       int64
	forever bool
	err     error
	done    bool
	short   int64
	kinds   []OpKind
	named   func(name string) bool

	seen  int64        // number of operations that passed the filters; guarded by the Inject's lock
	fired atomic.Int64 // number of operations failed
}

// FailOnce returns a Fault that fails the n'th operation with err, or with ErrInjected if err is
// nil.
func FailOnce(n int64, err error) *Fault {
	if err == nil {
		err = ErrInjected
	}
	return &Fault{n: n, err: err}
}

// FailFrom is like FailOnce but also fails all later operations.
func FailFrom(n int64, err error) *Fault {
	f := FailOnce(n, err)
	f.forever = true
	return f
}

// Kinds restricts the fault to the given kinds of operation.
func (f *Fault) Kinds(kinds ...OpKind) *Fault {
	f.kinds = kinds
	return f
}

// Named restricts the fault to names for which match returns true. For a rename, either name may
// match.
func (f *Fault) Named(match func(name string) bool) *Fault {
	f.named = match
	return f
}

// Persisted makes the fault perform each operation before reporting its failure.
func (f *Fault) Persisted() *Fault {
	f.done = true
	return f
}

// ShortWrite makes a failing write store its first n bytes.
func (f *Fault) ShortWrite(n int64) *Fault {
	f.short = n
	return f
}

// Fired returns the number of operations that the fault has failed. A test that iterates over n =
// 0, 1, 2, ... is done when Fired stays 0.
func (f *Fault) Fired() int64 { return f.fired.Load() }

// Hook implements the fault. Use it as NewInject(inner, fault.Hook).
func (f *Fault) Hook(op Op) Decision {
	if len(f.kinds) > 0 && !slices.Contains(f.kinds, op.Kind) {
		return Decision{}
	}
	if f.named != nil && !f.named(op.Name) && !(op.Kind == OpRename && f.named(op.NewName)) {
		return Decision{}
	}
	n := f.seen
	f.seen++
	if n < f.n || (n > f.n && !f.forever) {
		return Decision{}
	}
	f.fired.Add(1)
	return Decision{Err: f.err, Done: f.done, Short: f.short}
}

// OnOp returns a hook that calls observe for every operation and lets it proceed. A crash test can
// call Mem.CrashClone there to get the state before each operation.
func OnOp(observe func(Op)) Hook {
	return func(op Op) Decision {
		observe(op)
		return Decision{}
	}
}

// Hooks combines several hooks. All are called, and the first failure takes effect.
func Hooks(hooks ...Hook) Hook {
	return func(op Op) Decision {
		var decision Decision
		for _, h := range hooks {
			if d := h(op); decision.Err == nil {
				decision = d
			}
		}
		return decision
	}
}
