package ledger

import "github.com/scribe-ledger/scribe/internal/storage/memtable"

// maxUnsealedKeys limits the keys that Unsealed examines in each memtable.
const maxUnsealedKeys = 1_000

// Unsealed returns the number of entries that a proof must cover to include the newest version
// of every key in [start, end). It returns 0 if the segments contain those versions, and the
// ledger's size if there is neither a segment nor a tree. A nil end is unbounded.
func (l *Ledger) Unsealed(start, end []byte) (size uint64) {
	next := l.published.Load()
	if next == 0 || l.rebuilding.Load() {
		return 0
	}
	v := l.peekView()
	if v.oldestMemtable().TreesEnd() == 0 {
		return next
	}
	parts := []*memtable.Table{v.active}
	for _, s := range v.sealed {
		parts = append(parts, s.mem)
	}
	for _, m := range parts {
		c := m.Cursor(memtable.Bounds{Start: start, End: end, AsOf: next - 1})
		for examined := 0; c.Next(); examined++ {
			if examined == maxUnsealedKeys {
				return max(size, min(m.WritesEnd(), next)) // the remaining memtables are older
			}
			size = max(size, m.Seq(c.Ref())+1)
		}
	}
	return size
}
