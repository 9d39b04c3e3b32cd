package ledger

import (
	"github.com/scribe-ledger/scribe/internal/storage/memtable"
	"github.com/scribe-ledger/scribe/ledger/command"
)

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
	if full, cause = l.Backlog(); full || rows == 0 || ahead+rows <= l.RowCapacity() {
		return full, cause
	}
	if v := l.peekView(); ahead == 0 && len(v.sealed) == 0 && v.active.Bytes() < l.opts.SealBytes {
		return false, nil
	}
	return true, l.flusher.lastError()
}
