package client

import (
	"fmt"

	"github.com/scribe-ledger/scribe/internal/base/position"
)

// Position returns the point after e, for WatchOptions.After and EntriesOptions.After. A follower
// should store it in place of the seq, which belongs to another entry if a restore or a failover
// has lost e.
func (e *Entry) Position() string { return position.After(e.Seq, e.LeafHash).String() }

// seqAfter returns the seq of the entry that follows a position.
func seqAfter(text string) (uint64, error) {
	p, ok := position.Parse(text)
	if !ok {
		return 0, fmt.Errorf("client: invalid position %q: expected the result of Entry.Position", text)
	}
	return p.Size, nil
}

func isPosition(cursor string) bool {
	_, ok := position.Parse(cursor)
	return ok
}
