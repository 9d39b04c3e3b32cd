package ledger

import (
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/tlog"
)

// Access returns the keys of clients as of the last applied command; nil for a ledger that is open to everyone. Who reads an entry
// and asks then knows the keys as of that entry at least.
func (l *Ledger) Access() *access.Table { return l.access.Load() }

// judgeAccess says why a client's write is refused in a protected ledger: nobody stands behind it, or it touches what only the
// ledger itself writes. It is judged here, by the log, so that protection begins for all members at one entry: a member that does
// not know of it yet lets nothing past.
func (a *applier) judgeAccess(w *Command) error {
	keys := a.l.access.Load()
	if !keys.Protected() {
		return nil
	}
	if w.Principal == "" {
		return ErrAnonymous
	}
	for i := range w.Ops {
		if keys.Reserved(w.Ops[i].Key) {
			return ErrReserved
		}
	}
	return nil
}

// applyReserved applies a write of the ledger's own, which may change the keys of clients.
func (a *applier) applyReserved(c *command.Command, now int64, commandBytes int, res *Result) {
	keys := a.l.access.Load()
	if res.Err = judgeReserved(keys, &c.Write, &c.Reserved); res.Err != nil {
		return
	}
	for i := range c.Write.Ops {
		op := &c.Write.Ops[i]
		var value []byte // nil for a delete
		if op.Op == tlog.OpPut {
			value = append([]byte{}, op.Value...)
		}
		keys = keys.With(c.Reserved.Prefix, a.next+uint64(i), op.Key, value)
	}
	a.appendWrite(&c.Write, now, commandBytes, res)
	a.l.access.Store(keys) // before the entries are published
}

// judgeReserved says why a reserved write appends nothing.
func judgeReserved(keys *access.Table, w *Command, r *command.Reserved) error {
	changes := false
	for i := range w.Ops {
		changes = changes || access.Concerns(r.Prefix, w.Ops[i].Key)
	}
	switch {
	case keys.Protected() && w.Principal == "":
		return ErrAnonymous // only the first key is for anybody to make
	case keys.Protected() && r.Prefix != keys.Prefix():
		return ErrKeysChanged // two have begun the protection at once, and this one is the second
	case changes && r.Basis != keys.Basis():
		return ErrKeysChanged
	case !changes && !keys.Protected():
		return ErrReserved // there is no audit trail in an open ledger
	}
	return nil
}
