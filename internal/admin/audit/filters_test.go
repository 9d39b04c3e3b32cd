package audit

import (
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/tlog"
)

// sealFiltered adds a segment, and returns the record of the filter that the node has built for it.
func (l *testLedger) sealFiltered() stateproof.FilterRecord {
	l.t.Helper()
	l.Fill(1500)
	segments := l.Seal().Segments
	g := segments[len(segments)-1]
	f := stateproof.FilterRecord{Segment: tlog.Descriptor{FirstSeq: g.FirstSeq, LastSeq: g.LastSeq, Entries: g.Entries, Root: g.Root}}
	testkit.Await(l.t, "the filter is built", func() (isReady bool) {
		f.Root, isReady = l.Node.Ledger().FilterRoots()[f.Segment.ID()]
		return isReady
	})
	return f
}

// recordFilter appends a delete of f's key by the given principal, and returns its seq.
func (l *testLedger) recordFilter(f stateproof.FilterRecord, principal string) uint64 {
	l.t.Helper()
	l.Put(f.Key(), nil)
	r, err := l.Node.Write(l.t.Context(), &ledger.Command{Principal: principal,
		Ops: []ledger.WriteOp{{Op: tlog.OpDelete, Key: []byte(f.Key())}}})
	testkit.NoError(l.t, err)
	return r.FirstSeq
}

// TestFilterRecords audits true, false and void filter records from every source, from scratch and
// after their segments were audited.
func TestFilterRecords(t *testing.T) {
	for name, c := range map[string]struct{ isCompacted, isForged bool }{
		"true": {}, "forged": {false, true}, "true after compaction": {true, false}, "forged after compaction": {true, true},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLedger(t)
			first, second := l.sealFiltered(), l.sealFiltered()
			if c.isCompacted {
				l.Compact()
			}
			l.publish()
			_, archiveState := l.audit(nil, Options{})
			before := l.feed(nil)
			feedAuditor := before.auditor(nil, Options{})
			requireClean(t, before.runAudit(feedAuditor))

			imitation, void := first, first
			imitation.Root[0]++
			void.Segment.Root[0]++
			void.Root[0]++
			l.recordFilter(imitation, "app")
			l.recordFilter(void, stateproof.FilterPrincipal)
			l.recordFilter(first, stateproof.FilterPrincipal)
			if c.isForged {
				second.Root[0]++
			}
			seq := l.recordFilter(second, stateproof.FilterPrincipal)
			l.publish()

			feed, reports := l.feed(nil), map[string]*Report{}
			reports["archive"], _ = l.audit(nil, Options{})
			reports["resumed archive"], _ = l.audit(archiveState, Options{})
			reports["server"] = feed.runAudit(feed.auditor(nil, Options{Thresholds: Thresholds{BatchEntries: 700}, Confirm: true}))
			if reports["server"].Confirmable == c.isForged {
				t.Errorf("confirmable: %t", c.isForged)
			}
			reports["server without values"] = feed.runAudit(feed.auditor(nil, Options{NoValues: true}))
			reports["resumed server"] = feed.runAudit(feed.auditor(feedAuditor.State(), Options{}))
			d, err := OpenDirectory(l.directory(seq+1), "d")
			testkit.NoError(t, err)
			defer d.Close()
			reports["directory"], _ = auditCopy(t, nil, Options{Keys: []string{l.key.Verifier()}}, d)
			for source, r := range reports {
				isFound := len(r.Findings) == 1 && r.Findings[0].Kind == KindSegment && *r.Findings[0].Seq == seq &&
					strings.Contains(r.Findings[0].Problem, "key filter")
				if r.Filters != 2 || c.isForged && !isFound || !c.isForged && !r.Clean() {
					t.Errorf("%s: %d filters, findings %v", source, r.Filters, r.Findings)
				}
			}
			if r := reports["archive"]; r.Entries != r.Checkpoint.Size {
				t.Errorf("read %d of %d entries", r.Entries, r.Checkpoint.Size)
			}
		})
	}
}

// TestFilterAcrossFiles audits the filter of a compacted segment in a copy that still has the inputs.
func TestFilterAcrossFiles(t *testing.T) {
	twin := newLedger(t)
	twin.sealFiltered()
	twin.sealFiltered()
	l := newLedger(t)
	l.sealFiltered()
	last := l.sealFiltered().Segment.LastSeq
	twin.Compact()
	var whole stateproof.FilterRecord
	testkit.Await(t, "the filter is built", func() bool {
		twin.Node.Ledger().WantFilters()
		if ready, _, _ := twin.Node.Ledger().UnrecordedFilters(); len(ready) > 0 {
			whole = ready[0]
		}
		return whole.Segment.Entries > last
	})
	l.recordFilter(whole, stateproof.FilterPrincipal)
	whole.Root[0]++
	seq := l.recordFilter(whole, stateproof.FilterPrincipal)
	l.publish()
	if r, _ := l.audit(nil, Options{}); r.Filters != 2 || len(r.Findings) != 1 || *r.Findings[0].Seq != seq {
		t.Fatalf("%d filters, findings %v", r.Filters, r.Findings)
	}
}
