package ledger

import "github.com/scribe-ledger/scribe/internal/storage/memtable"

// maxUnsealedKeys limits the keys that Unsealed examines in each memtable.
const maxUnsealedKeys = 1_000

// Unsealed returns the number of entries that must be sealed before the segments contain the newest
// version of every key in [start, end). It returns 0 if the segments already contain those
// versions, and the ledger's size if there is no segment. A nil end is unbounded. Proofs of absence
// need this because they cover only segments.
func (l *Ledger) Unsealed(start, end []byte) (size uint64) {
	next := l.published.Load()
	if next == 0 || l.rebuilding.Load() {
		return 0
	}
	v := l.peekView()
	if len(v.tables) == 0 {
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
				return next
			}
			size = max(size, m.Seq(c.Ref())+1)
		}
	}
	return size
}
