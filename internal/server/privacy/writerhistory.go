package privacy

import (
	"maps"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/internal/server/feed"
)

// maxPastWriters limits the names that are remembered for a prefix. Short-lived access keys can each have
// a new name.
const maxPastWriters = 32

// A WriterHistory remembers each prefix that a writer's access key has ever had. The key table forgets
// a revoked access key, but that writer's values remain. A WriterHistory reads each change of an access
// key once, so it needs the archive only the first time. It is safe for concurrent use.
type WriterHistory struct {
	known atomic.Pointer[pastWriters]
}

// pastWriters is immutable once it is stored in a WriterHistory.
type pastWriters struct {
	revision uint64              // of the key table
	byPrefix map[string][]string // the sorted names of the first writers that were given the prefix
}

// readPastWriters returns the past writers of each prefix, as of the caller's key table. After an error,
// it returns those that it has found. The caller must not modify the result.
func (s *Service) readPastWriters() (map[string][]string, error) {
	table := s.Caller.Table()
	known := s.WriterHistory.known.Load()
	if known != nil && known.revision == table.Revision() {
		return known.byPrefix, nil
	}

	byPrefix, from := make(map[string][]string), uint64(0)
	if known != nil && known.revision < table.Revision() {
		byPrefix, from = maps.Clone(known.byPrefix), known.revision
	}

	// A revision is the seq that follows the table's last change.
	changes := feed.Selected(s.Ledger, SelectPrefixes(string(table.EntryKey(""))), from, table.Revision(), false)
	defer changes.Close()
	for changes.Next() {
		if err := changes.Load(); err != nil {
			return byPrefix, err
		}
		k, isKey := access.ParseKey(changes.Entry().Value)
		if !isKey || k.Role != access.Writer {
			continue
		}
		for _, prefix := range k.Prefixes {
			if len(byPrefix[prefix]) < maxPastWriters {
				byPrefix[prefix] = withName(byPrefix[prefix], writerName(k))
			}
		}
	}
	if err := changes.Err(); err != nil {
		return byPrefix, err
	}

	s.WriterHistory.known.Store(&pastWriters{table.Revision(), byPrefix})
	return byPrefix, nil
}
