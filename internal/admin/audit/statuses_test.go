package audit

import (
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

func TestStatusRules(t *testing.T) {
	l := newLedger(t)
	first := l.Put("spare", nil)
	for range 6 {
		l.Put("spare", nil)
	}
	type change func(*sstable.Entry)
	own := func(key, value string) change {
		return func(e *sstable.Entry) {
			e.Key, e.Value, e.ValueSize = []byte(key), []byte(value), uint64(len(value))
			e.Principal, e.ContentType = system.ErasurePrincipal, erasure.ContentType
		}
	}
	key := string(erasure.StatusKey(erasure.SubjectID{1}))
	status := func(erased, destroyed uint32, hold bool) change {
		return own(key, string(erasure.Status{Erased: erased, Destroyed: destroyed, Hold: hold}.Encode()))
	}
	fence := func(e *sstable.Entry) { e.Key, e.Principal = []byte(system.FenceKey), system.IndexPrincipal }
	hidden := func(e *sstable.Entry) { e.Key = []byte(system.Root + "z") }
	deleted := func(e *sstable.Entry) { own(key, "")(e); e.Op, e.ContentType = tlog.OpDelete, "" }
	store := own(erasure.StoreKey, `{"key_store":"`+strings.Repeat("0f", 16)+`"}`)
	for name, c := range map[string]struct {
		entries []change
		kind    Kind
		at      uint64
	}{
		"honest":             {entries: []change{fence, store, status(1, 0, false), status(1, 1, true), status(1, 1, false), status(2, 2, false)}},
		"no key store":       {[]change{status(1, 1, false)}, KindIndex, 0},
		"late key store":     {[]change{status(1, 1, false), store}, KindIndex, 0},
		"two key stores":     {[]change{fence, store, store}, KindIndex, 2},
		"malformed store":    {[]change{own(erasure.StoreKey, "{}")}, KindIndex, 0},
		"malformed status":   {[]change{fence, store, status(1, 2, false)}, KindIndex, 2},
		"deleted status":     {[]change{fence, store, deleted}, KindIndex, 2},
		"earlier hidden key": {[]change{hidden, fence, store}, KindIndex, 0},
		"erasure undone":     {[]change{fence, store, status(2, 2, false), status(1, 1, false)}, KindInvariant, 3},
		"hold ignored":       {[]change{fence, store, status(0, 0, true), status(1, 0, false)}, KindInvariant, 3},
	} {
		f := l.feed(func(e *sstable.Entry) {
			if i := e.Seq - first; i < uint64(len(c.entries)) {
				c.entries[i](e)
			}
		})
		for _, batch := range []uint64{1, 100} {
			a := f.auditor(nil, Options{Thresholds: Thresholds{BatchEntries: batch}})
			f.size = first + 3 // The next status is read by another auditor.
			f.runAudit(a)
			a, f.size = f.auditor(a.State(), Options{Thresholds: Thresholds{BatchEntries: batch}}), 0
			for range 2 { // A finding persists in the state.
				got := f.runAudit(a).Findings
				if c.kind == "" && len(got) > 0 || c.kind != "" && (len(got) != 1 || got[0].Kind != c.kind || *got[0].Seq != first+c.at) {
					t.Errorf("%s, in batches of %d: %v", name, batch, got)
				}
				state, err := DecodeState(a.State().Encode())
				if err != nil {
					t.Fatal(err)
				}
				a = f.auditor(state, Options{Thresholds: Thresholds{BatchEntries: batch}})
			}
		}
	}
}
