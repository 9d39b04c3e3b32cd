package ledger

import (
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/internal/storage/memtable"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/tlog"
)

// indexState is the applier's state for indexes.
type indexState struct {
	table    *index.Table // includes the pending entries
	isEdited bool         // table is a copy that readers do not have yet
	fences   fencePlan
	key      []byte // buffer for the key of a row
}

// edit returns the table for modification. The table is copied once per batch, not once per write.
func (s *indexState) edit() *index.Table {
	if !s.isEdited {
		s.table, s.isEdited = s.table.Clone(), true
	}
	return s.table
}

// publishIndexes makes the table visible to readers. It must be called before the entries are
// published.
func (a *applier) publishIndexes() {
	if a.indexes.isEdited {
		a.indexes.isEdited = false
		a.l.indexes.Store(a.indexes.table)
	}
}

// A fencePlan places a fence in each segment and tree that has rows. A future tree can start at the
// end of the last tree, or at any multiple of memtable.MaxTreeEntries entries after that. The plan
// is reset by each seal and tree, so it depends only on the log since the seal point.
type fencePlan struct {
	start       uint64 // of the next tree
	fencedUntil uint64 // a row below this seq is in the same tree as a fence
}

// place reports whether the entry seq must be a fence instead of a row. If so, it updates the plan
// on the assumption that the caller appends that fence.
func (p *fencePlan) place(seq uint64) bool {
	if seq < p.fencedUntil {
		return false
	}
	p.fencedUntil = seq - (seq-p.start)%memtable.MaxTreeEntries + memtable.MaxTreeEntries
	return true
}

// endOfRows returns the seq that follows count rows and their fences, if they start at seq.
func (p fencePlan) endOfRows(seq uint64, count int) uint64 {
	for ; count > 0; seq++ {
		if !p.place(seq) {
			count--
		}
	}
	return seq
}

// admitToIndexes rejects a write whose rows were derived from outdated index definitions. It also
// rejects a write to a key that is reserved for index entries.
func (a *applier) admitToIndexes(c *command.Command) error {
	t := a.indexes.table
	if c.IndexRevision != t.Revision() {
		return ErrStaleLookups
	}
	for i := 0; t != nil && i < len(c.Write.Ops); i++ {
		if t.Hides(c.Write.Ops[i].Key) {
			return ErrReserved
		}
	}
	return nil
}

// appendRowsOfWrite appends the rows of a write, whose own entries must follow immediately.
func (a *applier) appendRowsOfWrite(c *command.Command, now int64) {
	if c.IndexRevision != 0 {
		a.appendRows(c, a.indexes.fences.endOfRows(a.next, c.Rows.Count), now)
	}
}

// appendRows appends the rows of a command and counts its documents. The seq of a document is its
// position plus base.
func (a *applier) appendRows(c *command.Command, base uint64, now int64) {
	s := &a.indexes
	for d := range c.Documents() {
		if x := s.edit().ByID(d.Index); x != nil && !d.Supplement.Exists {
			x.Rows += uint64(len(d.Tuples))
			x.Outcomes[d.Outcome]++
		}
		for _, t := range d.Tuples {
			a.appendRow(d.Row(t), base+d.Position, now)
		}
	}
}

// appendRow appends a row of the document seq.
func (a *applier) appendRow(row index.Row, seq uint64, now int64) {
	a.appendFences(now)
	row.Seq = seq
	a.indexes.key = row.AppendKey(a.indexes.key[:0])
	a.appendIndexEntry(tlog.OpPut, a.indexes.key, now)
}

// appendFences appends the fences that must precede a row or a status.
func (a *applier) appendFences(now int64) {
	for a.indexes.fences.place(a.next) {
		a.appendIndexEntry(tlog.OpPut, []byte(system.FenceKey), now)
	}
}

// appendIndexEntry appends an entry without a value.
func (a *applier) appendIndexEntry(op tlog.Op, key []byte, now int64) {
	a.append(&Entry{Record: tlog.Record{Op: op, Seq: a.next, Time: now, Key: key, Principal: system.IndexPrincipal}}, false)
}

// appendMarkers indexes a put that the ledger itself appends next, and whose value is not JSON.
func (a *applier) appendMarkers(key []byte, now int64) {
	var rows []index.Row
	for _, x := range a.indexes.table.All() {
		if !x.Covers(key) {
			continue
		}
		a.indexes.edit().ByID(x.ID).Outcomes[index.NotJSON]++
		for s := range x.Supplements {
			rows = append(rows, index.Row{Index: x.ID, Supplement: s, Key: key, Tuple: index.Marker()})
		}
	}
	seq := a.indexes.fences.endOfRows(a.next, len(rows))
	for _, row := range rows {
		a.appendRow(row, seq, now)
	}
}

// EntryOverheadBytes is the memory that an entry takes in a memtable, besides its key and value.
const EntryOverheadBytes = memtable.EntryBytes

// minRowCapacity keeps a very small SealBytes from making every indexed write wait for a flush.
const minRowCapacity = 32 << 20

// RowMemory returns the memory that index rows take in a memtable. It can be a hundred times their
// size in a command, so the limits on the size of commands do not bound it.
func RowMemory(rows *command.Rows) int64 {
	return int64(rows.Count)*EntryOverheadBytes + int64(rows.Bytes)
}

// RowMemoryOf returns the RowMemory of an encoded command, or 0 if the command is malformed.
func RowMemoryOf(data []byte) int64 {
	return RowMemory(new(command.RowTotalsOf(data)))
}

// RowCapacity returns how much RowMemory the memtables can take before they must be flushed. The
// result is negative if they are beyond their capacity.
func (l *Ledger) RowCapacity() int64 {
	return max(int64(l.opts.MaxSealed+1)*l.opts.SealBytes, minRowCapacity) - l.memoryBytes()
}

// RowBacklog is Backlog for a write with the given RowMemory, which follows unapplied writes with a
// RowMemory of ahead. The write also waits while the rows exceed RowCapacity, unless waiting would
// free no memory. Rows that exceed the whole capacity are therefore admitted one write at a time.
func (l *Ledger) RowBacklog(ahead, rows int64) (full bool, cause error) {
	full, cause = l.Backlog()
	if full || rows == 0 || ahead+rows <= l.RowCapacity() {
		return full, cause
	}
	if v := l.peekView(); ahead == 0 && len(v.sealed) == 0 && v.active.Bytes() < l.opts.SealBytes {
		return false, nil
	}
	return true, l.flusher.lastError()
}
