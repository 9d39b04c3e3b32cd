package ledger

import (
	"bytes"
	"fmt"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/internal/storage/memtable"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/tlog"
)

// Indexes returns the index table as of the last applied command, or nil if the ledger never had
// an index or a subject. A caller that has read an entry gets a table at least as new as that entry.
func (l *Ledger) Indexes() *index.Table { return l.indexes.Load() }

// CheckAddIndex returns the reason why d cannot be added now: an error of Table.CheckAdd or
// an *index.RootInUseError. If there is no such reason, it reports whether the ledger already has
// the index.
func (l *Ledger) CheckAddIndex(d index.Definition) (exists bool, err error) {
	if inUse := l.checkRoot(); inUse != nil {
		return false, inUse
	}
	return l.Indexes().CheckAdd(d)
}

// lastReservedKey returns the greatest key with the prefix system.Root that was ever written, or
// nil. It performs no I/O.
func (v *view) lastReservedKey() (last []byte) {
	consider := func(key []byte) {
		if system.IsKey(key) && bytes.Compare(key, last) > 0 {
			last = bytes.Clone(key)
		}
	}
	for _, s := range v.state.Segments {
		consider(s.MaxKey)
	}
	memtables := []*memtable.Table{v.active}
	for _, s := range v.sealed {
		memtables = append(memtables, s.mem)
	}
	for _, m := range memtables {
		source := newMemtableSource(m, &ScanOptions{Start: []byte(system.Root), Reverse: true, AsOf: ^uint64(0), AllDeletes: true})
		if source.Next() {
			consider(source.Entry().Key)
		}
	}
	return last
}

// applyIndexChange adds, rebuilds or drops an index. If that is no longer possible or necessary, it
// returns ErrStaleLookups, and the proposer finds the reason in its own table.
func (a *applier) applyIndexChange(c *command.Command, now int64) error {
	d := c.IndexChange.Definition
	if a.l.access.Load().Protected() && c.IndexChange.Principal == "" {
		return ErrAnonymous
	}
	supplement := index.Supplement{Exists: c.Kind == command.KindSupplement, Clear: d.Clear}
	if d.ID == 0 {
		if exists, err := a.l.CheckAddIndex(*d); exists || err != nil {
			return ErrStaleLookups
		}
		x := a.indexes.edit().Add(*d, a.next)
		x.Pending = supplement
		a.appendDefinition(x, now)
		return nil
	}
	if supplement.Exists {
		if exists, err := a.indexes.table.CheckRebuild(d); exists || err != nil {
			return ErrStaleLookups
		}
		a.indexes.edit().BeginSupplement(d.ID, supplement, a.next)
		return nil
	}
	x := a.indexes.table.ByID(d.ID)
	if x == nil {
		return ErrStaleLookups
	}
	a.appendIndexEntry(tlog.OpDelete, index.DefinitionKey(x.Name), now)
	a.indexes.edit().Drop(d.ID)
	return nil
}

// applyBackfill appends the rows of earlier documents, and declares the index and its supplement
// complete after the last one. It returns ErrStaleLookups unless the command continues exactly where
// the previous backfill ended.
func (a *applier) applyBackfill(c *command.Command, now int64) error {
	f := c.Backfill
	if x := a.indexes.table.ByID(f.Index); x == nil || !x.IsBuilding() || f.Rebuild != rebuildOf(x) || x.Backfilled != f.From || f.To > x.Added {
		return ErrStaleLookups
	}
	a.appendRows(c, 0, now)
	x := a.indexes.edit().ByID(f.Index)
	x.Backfilled = f.To
	if f.To < x.Added {
		return nil
	}
	if x.Pending.Exists {
		a.appendFences(now)
		a.indexes.edit().CompleteSupplement(x.ID, a.next)
		a.append(&Entry{Record: tlog.Record{Op: tlog.OpPut, Seq: a.next, Time: now, Key: index.DeclarationKey(x.ID),
			ContentType: x.Supplement.ContentType(), Principal: system.IndexPrincipal}}, false)
	}
	if !x.Ready {
		x.Ready, x.Completed = true, a.next
		a.appendDefinition(x, now)
	}
	return nil
}

// rebuildOf returns the supplement that is being built for x, if x itself is ready.
func rebuildOf(x *index.Index) index.Supplement {
	if !x.Ready {
		return index.Supplement{}
	}
	return x.Pending
}

func (a *applier) appendDefinition(x *index.Index, now int64) {
	value := x.Encode(x.Ready)
	a.append(&Entry{Value: value, Record: tlog.Record{Op: tlog.OpPut, Seq: a.next, Time: now, Key: index.DefinitionKey(x.Name),
		ContentType: index.DefinitionType, Principal: system.IndexPrincipal, ValueSize: uint64(len(value))}}, false)
}

// A backfill command ends with the document that reaches one of these limits. Client writes wait
// while the command is applied, which takes a few milliseconds.
const (
	backfillRows      = 4096
	backfillRowBytes  = 1 << 20
	backfillReadBytes = 16 << 20
)

// NextBackfill reads the next documents of an index that is being built, at most limit entries, and
// returns the command that appends their rows. It may wait for the object store. It fails at an
// encrypted document if the index has fields in clear; see NextDecryptedBackfill.
func (l *Ledger) NextBackfill(x *index.Index, limit int) ([]byte, error) {
	return l.NextDecryptedBackfill(x, limit, func(e *Entry) ([]byte, error) {
		if erasure.IsEnvelope(e.ContentType) {
			return nil, fmt.Errorf("ledger: cannot backfill index %s: entry %d is encrypted; use NextDecryptedBackfill", x.Name, e.Seq)
		}
		return nil, nil
	})
}

// NextDecryptedBackfill is NextBackfill for any index. It calls plaintextOf for each document if the
// index has fields in clear. plaintextOf returns nil if the value is not encrypted, or cannot ever
// be decrypted.
func (l *Ledger) NextDecryptedBackfill(x *index.Index, limit int, plaintextOf func(*Entry) ([]byte, error)) ([]byte, error) {
	f := command.Backfill{Index: x.ID, From: x.Backfilled, To: x.Added, Rebuild: rebuildOf(x)}
	var rows command.Rows
	if f.From == f.To {
		return command.EncodeBackfill(f, &rows), nil
	}
	span := KeySpan{Start: []byte(x.Prefix), End: access.After(x.Prefix)}
	if span.End == nil {
		span.End = []byte(system.Root)
	}
	it, err := l.Entries(EntriesOptions{From: f.From, End: f.To, Only: &Selection{Spans: []KeySpan{span}}})
	if err != nil {
		return nil, err
	}
	defer it.Close()
	for entries, bytes := 1, 0; it.Next(); entries++ {
		e := it.Entry()
		bytes += len(e.Value)
		if e.Op == tlog.OpPut {
			var plaintext []byte
			if x.Pending.Clear > 0 {
				if plaintext, err = plaintextOf(e); err != nil {
					return nil, err
				}
			}
			rows.AddPendingVersion(x, &e.Record, new(index.NewValue(erasure.IsEnvelope(e.ContentType), e.Value, plaintext)))
		}
		isFull := l.opts.thresholds.IsReached("ledger.backfillReadBytes", bytes, backfillReadBytes) ||
			l.opts.thresholds.IsReached("ledger.backfillRows", rows.Count, backfillRows) ||
			l.opts.thresholds.IsReached("ledger.backfillRowBytes", rows.Bytes, backfillRowBytes)
		if entries >= limit || isFull {
			f.To = e.Seq + 1
			break
		}
	}
	if err := it.Err(); err != nil {
		return nil, err
	}
	return command.EncodeBackfill(f, &rows), nil
}
