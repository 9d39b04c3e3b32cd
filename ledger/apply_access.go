package ledger

import (
	"cmp"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/tlog"
)

// Access returns the access key table as of the last applied command, or nil if the ledger is
// unprotected. A caller that has read an entry gets a table at least as new as that entry.
func (l *Ledger) Access() *access.Table { return l.access.Load() }

// RevokedSince reports whether the ledger now denies access that an earlier state allowed. keys is
// the Access field of that state.
func (l *Ledger) RevokedSince(keys []byte) bool {
	earlier, err := access.Decode(keys)
	return err != nil || l.Access().Revokes(earlier)
}

// authorizeWrite rejects a client write to a protected ledger if it has no principal or touches a
// reserved key. The check runs during apply so that protection starts at the same log entry on all
// members. A member that has not yet seen that entry therefore cannot let a write through.
func (a *applier) authorizeWrite(w *Command) error {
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

// applyReserved applies one of the ledger's own writes, which may change the access keys.
func (a *applier) applyReserved(c *command.Command, now int64, commandBytes int, res *Result) {
	keys := a.l.access.Load()
	res.Err = cmp.Or(a.admitToIndexes(c), validateReserved(keys, &c.Write, &c.Reserved))
	if res.Err != nil {
		return
	}
	a.appendRowsOfWrite(c, now)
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

// validateReserved returns the reason to reject a reserved write, or nil.
func validateReserved(keys *access.Table, w *Command, r *command.Reserved) error {
	changes := false
	for i := range w.Ops {
		changes = changes || access.IsKeyEntry(r.Prefix, w.Ops[i].Key)
	}
	switch {
	case keys.Protected() && w.Principal == "":
		return ErrAnonymous // only the first access key can be created anonymously
	case keys.Protected() && r.Prefix != keys.Prefix():
		return ErrKeysChanged // lost a race to enable protection
	case changes && r.Basis != keys.Revision():
		return ErrKeysChanged
	case !changes && !keys.Protected():
		return ErrReserved // an unprotected ledger has no audit trail
	}
	return nil
}
