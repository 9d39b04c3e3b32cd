package client

import (
	"fmt"
	"net/http"
	"strconv"

	"github.com/scribe-ledger/scribe/internal/security/position"
)

// Position returns the point after e, for WatchOptions.After and EntriesOptions.After. A caller
// that resumes later should store it in place of the seq: if a restore or a failover loses e, its
// seq is reused for another entry.
func (e *Entry) Position() string { return position.After(e.Seq, e.LeafHash).String() }

// seqAfter returns the seq of the entry that follows a position.
func seqAfter(text string) (uint64, error) {
	p, ok := position.Parse(text)
	if !ok {
		return 0, fmt.Errorf("client: invalid position %q: expected the result of Entry.Position", text)
	}
	return p.Size, nil
}

// reportBeyondEnd calls report, which may be nil, if the request started beyond the ledger's end.
func reportBeyondEnd(h http.Header, report func(size uint64)) {
	if size, err := strconv.ParseUint(h.Get("X-Scribe-Beyond-End"), 10, 64); err == nil && report != nil {
		report(size)
	}
}

func isPosition(cursor string) bool {
	_, ok := position.Parse(cursor)
	return ok
}
