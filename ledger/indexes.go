package ledger

import "github.com/scribe-ledger/scribe/internal/storage/index"

// Indexes returns the index table as of the last applied command, or nil if the ledger never had
// an index. A caller that has read an entry gets a table at least as new as that entry.
func (l *Ledger) Indexes() *index.Table { return l.indexes.Load() }
