package ledger

import (
	"errors"
	"testing"

	"github.com/scribe-ledger/scribe/tlog"
)

// A skippingSource has moved past a key. It either skipped a tombstone there or fails to find out.
type skippingSource struct {
	keySource
	err error
}

func (s skippingSource) HasSkippedDelete([]byte) bool { return s.err == nil }

func (s skippingSource) Err() error { return s.err }

// TestKeyMergerStopsAtFailedLookup checks that a merger without a head is never on a deleted key.
func TestKeyMergerStopsAtFailedLookup(t *testing.T) {
	failure := errors.New("unreadable")
	m := keyMerger{started: true, best: 2,
		sources: []keySource{skippingSource{err: failure}, skippingSource{}, nil},
		heads:   []*Entry{nil, nil, {Record: tlog.Record{Op: tlog.OpPut, Key: []byte("k")}}}}
	if isOnDeleted := m.isOnDeleted(); isOnDeleted || !errors.Is(m.err, failure) {
		t.Errorf("isOnDeleted is %v with the error %v", isOnDeleted, m.err)
	}
}
