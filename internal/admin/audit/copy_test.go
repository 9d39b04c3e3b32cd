package audit

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

func checkpoint(origin string, size uint64, root merkle.Hash) tlog.Checkpoint {
	return tlog.Checkpoint{Origin: origin, Size: size, Root: root}
}

func segmentPart(g *manifest.Segment) ledger.SegmentPart {
	return ledger.SegmentPart{FirstSeq: g.FirstSeq, LastSeq: g.LastSeq, Bytes: g.Bytes, Root: g.Root}
}

func segmentName(g *manifest.Segment) string { return tlog.SegmentID(g.FirstSeq, g.LastSeq) + ".seg" }

// TestBucketStepByStep audits an archive across seals and a compaction. Each segment entry is
// checked once, and audited entries are not re-read needlessly.
func TestBucketStepByStep(t *testing.T) {
	l := newLedger(t)
	l.Fill(700)
	l.Put("large", l.Noise(70<<10))
	l.publish()
	r, state := l.audit(nil, Options{})
	requireClean(t, r)
	if r.Entries != 701 || r.Records != 0 || r.Before != 0 || state.Audited() != 701 || len(state.Sorted) != 1 {
		t.Errorf("%+v, %d entries audited, %v", r, state.Audited(), state.Sorted)
	}
	l.Fill(500)
	l.publish()
	r, state = l.audit(state, Options{})
	requireClean(t, r)
	if r.Entries != 501 || r.Records != 1 || r.Before != 701 {
		t.Errorf("%+v", r)
	}
	l.Compact()
	l.Fill(100)
	l.publish()
	r, state = l.audit(state, Options{})
	requireClean(t, r)
	t.Logf("%+v", r)
	if r.Records != 2 || state.Audited() != r.Checkpoint.Size {
		t.Errorf("%+v", r)
	}
	r, _ = l.audit(state, Options{})
	requireClean(t, r)
	if r.Entries != 0 {
		t.Errorf("nothing is new, and %d entries are read", r.Entries)
	}
	r, _ = l.audit(nil, Options{})
	requireClean(t, r)
	if r.Records != 3 || r.Entries != r.Checkpoint.Size {
		t.Errorf("%+v", r)
	}
}

// TestDirectory audits the files of a node. The checkpoint may end in the middle of a segment.
func TestDirectory(t *testing.T) {
	l := newLedger(t)
	l.Fill(700)
	l.Seal()
	l.Fill(600)
	l.Seal()
	for _, size := range []uint64{1, 255, 700, 702, 1100, 1301} {
		d, err := OpenDirectory(l.directory(size), "d")
		testkit.NoError(t, err)
		r, state := auditCopy(t, nil, Options{Keys: d.Keys()}, d)
		requireClean(t, r)
		if r.Checkpoint.Size != size || r.Uncovered != 1301-size || state.Audited() != size {
			t.Errorf("%d entries: %+v", size, r)
		}
		testkit.NoError(t, d.Close())
	}
}
