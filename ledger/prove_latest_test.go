package ledger

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// cover draws a checkpoint that covers an entry, or none.
func (x *machine) cover(t *rapid.T) Cover {
	return func(seq uint64) (c sign.Signed, err error) {
		if seq >= x.m.size() {
			t.Fatalf("a checkpoint that covers entry %d is asked for, of %d", seq, x.m.size())
		}
		if rapid.Bool().Draw(t, "signed") {
			c.Size, c.Note = rapid.Uint64Range(seq+1, x.m.size()).Draw(t, "checkpoint"), "note"
			c.Root = x.m.roots[c.Size]
		}
		return c, nil
	}
}

// proveLatest checks that a proof contains the expected leaves.
func (x *machine) proveLatest(t *rapid.T) {
	key, _ := x.drawRead(t)
	p, err := x.l.ProveLatest(key, LatestOptions{}, x.cover(t))
	if err != nil {
		t.Fatalf("prove the newest version of %q: %v", key, err)
	}
	segments, sorted := x.sortedRanges()
	if p.AsOf != sorted {
		t.Fatalf("as of %d, and %d are sorted", p.AsOf, sorted)
	}
	newest := x.m.version(key, p.AsOf)
	if (newest == nil) != (p.Newest == nil) || newest != nil && compareEntry(p.Newest, newest, false, false) != nil {
		t.Fatalf("the newest version of %q is %+v, want %+v", key, p.Newest, newest)
	}
	i := len(segments) - 1
	for n, part := range p.Segments {
		g := segments[i]
		if err := x.recordedBy(&part.SegmentInclusion, g, &p.Checkpoint); err != nil {
			t.Fatalf("segment %d of the proof: %v", n, err)
		}
		order := inSegmentOrder(x.m.entries[g.FirstSeq : g.LastSeq+1])
		at := slices.IndexFunc(order, func(e Entry) bool { return e.Op != tlog.OpSegment && bytes.Compare(e.Key, key) >= 0 })
		if at < 0 {
			at = len(order)
		}
		want := order[max(at-1, 0):min(at+1, len(order))]
		if len(part.Leaves) != len(want) {
			t.Fatalf("%q in segment %s: %d leaves, want %d", key, g.ID, len(part.Leaves), len(want))
		}
		for j, leaf := range part.Leaves {
			if err := sameLeaf(leaf.Record, &want[j]); err != nil || leaf.Ordinal != uint64(max(at-1, 0)+j) {
				t.Fatalf("%q in segment %s: leaf %d: %v", key, g.ID, leaf.Ordinal, err)
			}
			if err := merkle.VerifyInclusion(want[j].Leaf, leaf.Ordinal, g.Entries, leaf.Inclusion, g.Root); err != nil {
				t.Fatal(err)
			}
		}
		if last := n == len(p.Segments)-1; last != (i == 0 || newest != nil && newest.Seq >= g.FirstSeq) {
			t.Fatalf("%q: the proof has %d segments, down to %s", key, len(p.Segments), g.ID)
		}
		i--
	}
}

func sameLeaf(record []byte, want *Entry) error {
	if r, err := tlog.ParseRecord(record); err != nil || r.Seq != want.Seq || merkle.LeafHash(record) != want.Leaf {
		return fmt.Errorf("the record is of %+v (%v), want entry %d", r, err, want.Seq)
	}
	return nil
}

// recordedBy checks the entry that records a segment.
func (x *machine) recordedBy(p *SegmentInclusion, g SegmentInfo, c *sign.Signed) error {
	d := tlog.Descriptor{FirstSeq: g.FirstSeq, LastSeq: g.LastSeq, Entries: g.Entries, Root: g.Root}
	e := &x.m.entries[p.Seq]
	if e.Op != tlog.OpSegment || string(e.Key) != g.ID || !bytes.Equal(p.Descriptor, d.Append(nil)) || !bytes.Equal(e.Value, p.Descriptor) {
		return fmt.Errorf("entry %d does not record %s", p.Seq, g.ID)
	}
	if err := sameLeaf(p.Record, e); err != nil {
		return err
	}
	return merkle.VerifyInclusion(e.Leaf, p.Seq, c.Size, p.Inclusion, c.Root)
}

// proveRange proves a range page by page while the ledger changes and merges segments, and compares
// the result with the model.
func (x *machine) proveRange(t *rapid.T) {
	o := RangeProofOptions{Keys: rapid.IntRange(1, 9).Draw(t, "keys"), Bytes: rapid.SampledFrom([]int{1, 300, 5_000}).Draw(t, "bytes")}
	o.Start, o.End = x.drawBounds(t)
	if o.End != nil && bytes.Compare(o.Start, o.End) >= 0 {
		return
	}
	start, end, got := o.Start, o.End, map[string]uint64{}
	for range 6 {
		p, err := x.l.ProveRange(o, x.cover(t))
		if err != nil {
			t.Fatalf("prove the range from %q to %q: %v", o.Start, o.End, err)
		}
		if o.AsOf == 0 {
			o.AsOf = p.AsOf
		}
		if p.AsOf < o.AsOf || !bytes.Equal(p.Start, o.Start) || !p.More && !bytes.Equal(p.End, o.End) {
			t.Fatalf("a proof as of %d from %q to %q, for one of %d from %q to %q", p.AsOf, p.Start, p.End, o.AsOf, o.Start, o.End)
		}
		x.checkRuns(t, p, o.AsOf, got)
		if end = p.End; !p.More {
			break
		}
		if bytes.Compare(p.End, o.Start) <= 0 {
			t.Fatalf("the proof from %q on ends at %q", o.Start, p.End)
		}
		o.Start = p.End
		if rapid.IntRange(0, 9).Draw(t, "advance") == 0 {
			x.write(t)
			x.settle(t)
			if len(x.m.parts) > 1 {
				x.mergeAny(t)
			}
		}
	}
	if o.AsOf == 0 {
		return
	}
	want := 0
	for _, e := range x.m.scan(ScanOptions{Start: start, End: end, AsOf: o.AsOf - 1}) {
		want++
		if seq, ok := got[string(e.Key)]; !ok || seq != e.Seq {
			t.Fatalf("the newest version of %q as of %d is %d, the proof shows %d (%v)", e.Key, o.AsOf, e.Seq, seq, ok)
		}
	}
	for key, seq := range got {
		if x.m.entries[seq].Op == tlog.OpPut {
			want--
		}
		if newest := x.m.version([]byte(key), o.AsOf); newest == nil || newest.Seq != seq {
			t.Fatalf("the proof shows version %d of %q as the newest as of %d", seq, key, o.AsOf)
		}
	}
	if want != 0 {
		t.Fatalf("the proof lacks %d live keys", want)
	}
}

// checkRuns checks that each segment's leaves are consecutive and that no relevant entry is
// omitted. It adds the newest versions among the first asOf entries to newest.
func (x *machine) checkRuns(t *rapid.T, p *RangeProof, asOf uint64, newest map[string]uint64) {
	within := func(e *Entry) bool {
		return e.Op != tlog.OpSegment && e.Seq < asOf && bytes.Compare(e.Key, p.Start) >= 0 && (p.End == nil || bytes.Compare(e.Key, p.End) < 0)
	}
	next := p.AsOf
	for _, part := range p.Segments {
		d, err := tlog.ParseDescriptor(part.Descriptor)
		if err != nil || d.LastSeq+1 != next {
			t.Fatalf("segment ending at %d precedes entry %d (%v)", d.LastSeq, next, err)
		}
		next = d.FirstSeq
		g := SegmentInfo{ID: d.ID(), FirstSeq: d.FirstSeq, LastSeq: d.LastSeq, Entries: d.Entries, Root: d.Root}
		if err := x.recordedBy(&part.SegmentInclusion, g, &p.Checkpoint); err != nil {
			t.Fatal(err)
		}
		shown := map[string]bool{}
		for i, e := range inSegmentOrder(x.m.entries[d.FirstSeq : d.LastSeq+1]) {
			at := i - int(part.First)
			if at < 0 || at >= len(part.Records) {
				if within(&e) && !shown[string(e.Key)] {
					t.Fatalf("the proof from %q to %q as of %d leaves entry %d of %q out", p.Start, p.End, asOf, e.Seq, e.Key)
				}
				continue
			}
			if err := sameLeaf(part.Records[at], &e); err != nil {
				t.Fatal(err)
			}
			if within(&e) {
				shown[string(e.Key)] = true
				newest[string(e.Key)] = max(newest[string(e.Key)], e.Seq)
			}
		}
	}
	if next != 0 {
		t.Fatalf("the proof ends at entry %d", next)
	}
}

// TestProofsAfterRestore checks that a ledger restored from an archive does not use its segments in
// proofs until they are recorded again.
func TestProofsAfterRestore(t *testing.T) {
	c, store, r := newTiered(t, 3)
	candidate := r.l.Candidate()
	c.merge(r.l)
	c.tier(store, r)
	state, _, err := r.l.Archive(candidate)
	if err != nil || state == nil || len(state.Segments) != 1 {
		t.Fatalf("published: %+v, %v", state, err)
	}
	c, r = openRestored(t, state, store)
	if _, err := r.l.ProveLatest([]byte("k"), LatestOptions{}, nil); !errors.Is(err, ErrUnrecorded) {
		t.Fatalf("before the segment is recorded: %v", err)
	}
	if _, err := r.l.ProveRange(RangeProofOptions{Keys: 9, Bytes: 999}, nil); !errors.Is(err, ErrUnrecorded) {
		t.Fatalf("before the segment is recorded: %v", err)
	}
	c.recordRestored(r.l)
	p, err := r.l.ProveLatest([]byte("k"), LatestOptions{}, nil)
	if err != nil || p.AsOf != state.TreeSize || len(p.Segments) != 1 {
		t.Fatalf("once it is recorded: %+v, %v", p, err)
	}
}

// TestColdProofs checks that proofs read evicted segments from the store, and that an outage is not
// reported as absence.
func TestColdProofs(t *testing.T) {
	_, store, r := newTiered(t, 3)
	evictAll(t, r.l)
	store.setUnavailable(true)
	if _, err := r.l.ProveLatest([]byte("none"), LatestOptions{}, nil); !errors.As(err, new(*ColdError)) {
		t.Fatalf("with the store unavailable: %v", err)
	}
	if _, err := r.l.ProveRange(RangeProofOptions{Keys: 9, Bytes: 999}, nil); !errors.As(err, new(*ColdError)) {
		t.Fatalf("with the store unavailable: %v", err)
	}
	store.setUnavailable(false)
	for _, r.l.opts.Manual = range []bool{true, false} { // sequentially and concurrently
		p, err := r.l.ProveLatest([]byte("none"), LatestOptions{}, nil)
		if err != nil || p.Newest != nil || len(p.Segments) != 3 {
			t.Fatalf("%+v, %v", p, err)
		}
	}
}

// TestCheckpointOfProofs checks that an empty ledger proves absence under its signed checkpoint,
// and that an unsigned checkpoint has the ledger's origin even on a member started without it.
func TestCheckpointOfProofs(t *testing.T) {
	l, k := newReplica(t, nil).l, signingKey(t, 1)
	mustApply(t, l, 1, signersCommand(t, nil, sign.Founded, k))
	size, root := l.Root()
	mustApply(t, l, 2, signedCommand(t, k, size, root))
	if p, err := l.ProveLatest([]byte("a"), LatestOptions{}, nil); err != nil || p.Checkpoint.Note != l.Signing().Shown.Note {
		t.Errorf("%+v, %v", p, err)
	}
	mustApply(t, l, 3, putCommand(t, "a", nil))
	if p, err := l.Prove([]byte("a"), Selector{}, nil); err != nil || !strings.HasPrefix(p.Checkpoint, k.Origin()+"\n") {
		t.Errorf("%+v, %v", p, err)
	}
}
