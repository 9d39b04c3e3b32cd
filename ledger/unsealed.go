package ledger

import "github.com/scribe-ledger/scribe/internal/storage/memtable"

// maxUnsealedLooks bounds the keys that Unsealed looks at in each memtable.
const maxUnsealedLooks = 1_000

// Unsealed returns how many entries have to be in segments before these have the newest versions of all keys in [start, end): 0 when
// nothing is missing, and all while there is no segment. A nil end is no bound. Proofs of absence need it: they know of segments only.
func (l *Ledger) Unsealed(start, end []byte) (size uint64) {
	next := l.published.Load()
	if next == 0 || l.absent.Load() {
		return 0
	}
	v := l.peek()
	if len(v.tables) == 0 {
		return next
	}
	parts := []*memtable.Table{v.active}
	for _, s := range v.sealed {
		parts = append(parts, s.mem)
	}
	for _, m := range parts {
		c := m.Cursor(memtable.Bounds{Start: start, End: end, AsOf: next - 1})
		for looks := 0; c.Next(); looks++ {
			if looks == maxUnsealedLooks {
				return next
			}
			size = max(size, m.Seq(c.Ref())+1)
		}
	}
	return size
}
