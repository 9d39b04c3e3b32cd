package ledger_test

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/prove"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// cover draws a checkpoint that covers an entry, or none.
func (x proofChecker) cover(t *rapid.T) prove.Cover {
	return func(seq uint64) (c sign.Signed, err error) {
		if seq >= x.Size() {
			t.Fatalf("a checkpoint that covers entry %d is asked for, of %d", seq, x.Size())
		}
		if rapid.Bool().Draw(t, "signed") {
			c.Size, c.Note = rapid.Uint64Range(seq+1, x.Size()).Draw(t, "checkpoint"), "note"
			c.Root = x.RootAt(c.Size)
		}
		return c, nil
	}
}

// proveLatest checks that a proof contains the expected leaves.
func (x proofChecker) proveLatest(t *rapid.T) {
	key, _ := x.DrawRead(t)
	p, err := x.prover.ProveLatest(key, prove.LatestOptions{}, x.cover(t))
	if err != nil {
		t.Fatalf("prove the newest version of %q: %v", key, err)
	}
	segments, sorted := x.SortedRanges()
	if p.AsOf != sorted {
		t.Fatalf("as of %d, and %d are sorted", p.AsOf, sorted)
	}
	newest := x.Version(key, p.AsOf)
	if (newest == nil) != (p.Newest == nil) || newest != nil && ledger.CompareEntry(p.Newest, newest, false, false) != nil {
		t.Fatalf("the newest version of %q is %+v, want %+v", key, p.Newest, newest)
	}
	i := len(segments) - 1
	for n, part := range p.Segments {
		g := segments[i]
		if err := x.recordedBy(&part.SegmentInclusion, g, &p.Checkpoint); err != nil {
			t.Fatalf("segment %d of the proof: %v", n, err)
		}
		order := ledger.InSegmentOrder(x.Entries()[g.FirstSeq : g.LastSeq+1])
		at := slices.IndexFunc(order, func(e ledger.Entry) bool { return e.Op != tlog.OpSegment && bytes.Compare(e.Key, key) >= 0 })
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

// proveCurrent checks that a proof with a tail covers its whole checkpoint.
func (x proofChecker) proveCurrent(t *rapid.T) {
	key, _ := x.DrawRead(t)
	o := prove.LatestOptions{MinCheckpoint: min(x.DrawSeq(t), x.Size()), MaxTail: rapid.SampledFrom([]int{1, 9, 9999}).Draw(t, "max tail"),
		Lagging: rapid.Bool().Draw(t, "lagging")}
	_, sorted := x.SortedRanges()
	p, err := x.prover.ProveLatest(key, o, x.cover(t))
	if errors.Is(err, prove.ErrLongTail) && x.Size()-sorted > uint64(o.MaxTail) {
		return
	}
	if err != nil || p.Checkpoint.Size < o.MinCheckpoint {
		t.Fatalf("prove %q with %+v: %+v, %v", key, o, p, err)
	}
	size := p.Checkpoint.Size
	want := x.Version(key, size)
	if !o.Lagging && want != x.Version(key, x.Size()) {
		t.Fatalf("the checkpoint of %d entries lacks the newest version of %q", size, key)
	}
	if (want == nil) != (p.Newest == nil) || want != nil && p.Newest.Seq != want.Seq {
		t.Fatalf("the newest version of %q is %+v, want %+v", key, p.Newest, want)
	}
	if inTail := want != nil && want.Seq >= sorted; inTail && (p.AsOf != want.Seq || len(p.Segments) > 0) || !inTail && p.AsOf != sorted {
		t.Fatalf("the tail starts at %d, after %d segments; %d entries are sorted", p.AsOf, len(p.Segments), sorted)
	}
	if size == 0 {
		return
	}
	var leaves []merkle.Hash
	for _, record := range p.Tail.Records {
		leaves = append(leaves, merkle.LeafHash(record))
	}
	err = merkle.VerifyRun(leaves, p.AsOf, size, p.Tail.FirstProof, p.Tail.LastProof, x.RootAt(size))
	if err != nil || len(leaves) > o.MaxTail || p.AsOf+uint64(len(leaves)) != size {
		t.Fatalf("a tail of %d entries from %d under a checkpoint of %d: %v", len(leaves), p.AsOf, size, err)
	}
}

func sameLeaf(record []byte, want *ledger.Entry) error {
	if r, err := tlog.ParseRecord(record); err != nil || r.Seq != want.Seq || merkle.LeafHash(record) != want.Leaf {
		return fmt.Errorf("the record is of %+v (%v), want entry %d", r, err, want.Seq)
	}
	return nil
}

// recordedBy checks the entry that records a segment.
func (x proofChecker) recordedBy(p *prove.SegmentInclusion, g ledger.SegmentInfo, c *sign.Signed) error {
	d := tlog.Descriptor{FirstSeq: g.FirstSeq, LastSeq: g.LastSeq, Entries: g.Entries, Root: g.Root}
	e := &x.Entries()[p.Seq]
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
func (x proofChecker) proveRange(t *rapid.T) {
	o := prove.RangeProofOptions{Keys: rapid.IntRange(1, 9).Draw(t, "keys"), Bytes: rapid.SampledFrom([]int{1, 300, 5_000}).Draw(t, "bytes")}
	o.Start, o.End = x.DrawBounds(t)
	if o.End != nil && bytes.Compare(o.Start, o.End) >= 0 {
		return
	}
	start, end, got := o.Start, o.End, map[string]uint64{}
	for range 6 {
		p, err := x.prover.ProveRange(o, x.cover(t))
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
			x.Advance(t)
		}
	}
	if o.AsOf == 0 {
		return
	}
	want := 0
	for _, e := range x.Scan(ledger.ScanOptions{Start: start, End: end, AsOf: o.AsOf - 1}) {
		want++
		if seq, ok := got[string(e.Key)]; !ok || seq != e.Seq {
			t.Fatalf("the newest version of %q as of %d is %d, the proof shows %d (%v)", e.Key, o.AsOf, e.Seq, seq, ok)
		}
	}
	for key, seq := range got {
		if x.Entries()[seq].Op == tlog.OpPut {
			want--
		}
		if newest := x.Version([]byte(key), o.AsOf); newest == nil || newest.Seq != seq {
			t.Fatalf("the proof shows version %d of %q as the newest as of %d", seq, key, o.AsOf)
		}
	}
	if want != 0 {
		t.Fatalf("the proof lacks %d live keys", want)
	}
}

// checkRuns checks that each segment's leaves are consecutive and that no relevant entry is
// omitted. It adds the newest versions among the first asOf entries to newest.
func (x proofChecker) checkRuns(t *rapid.T, p *prove.RangeProof, asOf uint64, newest map[string]uint64) {
	within := func(e *ledger.Entry) bool {
		return e.Op != tlog.OpSegment && e.Seq < asOf && bytes.Compare(e.Key, p.Start) >= 0 && (p.End == nil || bytes.Compare(e.Key, p.End) < 0)
	}
	next := p.AsOf
	for _, part := range p.Segments {
		d, err := tlog.ParseDescriptor(part.Descriptor)
		if err != nil || d.LastSeq+1 != next {
			t.Fatalf("segment ending at %d precedes entry %d (%v)", d.LastSeq, next, err)
		}
		next = d.FirstSeq
		g := ledger.SegmentInfo{ID: d.ID(), FirstSeq: d.FirstSeq, LastSeq: d.LastSeq, Entries: d.Entries, Root: d.Root}
		if err := x.recordedBy(&part.SegmentInclusion, g, &p.Checkpoint); err != nil {
			t.Fatal(err)
		}
		shown := map[string]bool{}
		for i, e := range ledger.InSegmentOrder(x.Entries()[d.FirstSeq : d.LastSeq+1]) {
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
	c, store, r := ledger.NewTiered(t, 3)
	candidate := r.Ledger().Candidate()
	c.Merge(r.Ledger())
	c.Tier(store, r)
	state, _, err := r.Ledger().Archive(candidate)
	if err != nil || state == nil || len(state.Segments) != 1 {
		t.Fatalf("published: %+v, %v", state, err)
	}
	c, r = ledger.OpenRestored(t, state, store)
	if _, err := prove.New(r.Ledger()).ProveLatest([]byte("k"), prove.LatestOptions{}, nil); !errors.Is(err, ledger.ErrUnrecorded) {
		t.Fatalf("before the segment is recorded: %v", err)
	}
	if _, err := prove.New(r.Ledger()).ProveRange(prove.RangeProofOptions{Keys: 9, Bytes: 999}, nil); !errors.Is(err, ledger.ErrUnrecorded) {
		t.Fatalf("before the segment is recorded: %v", err)
	}
	c.RecordRestored(r.Ledger())
	p, err := prove.New(r.Ledger()).ProveLatest([]byte("k"), prove.LatestOptions{}, nil)
	if err != nil || p.AsOf != state.TreeSize || len(p.Segments) != 1 {
		t.Fatalf("once it is recorded: %+v, %v", p, err)
	}
}

// TestColdProofs checks that proofs read evicted segments from the store, and that an outage is not
// reported as absence.
func TestColdProofs(t *testing.T) {
	_, store, r := ledger.NewTiered(t, 3)
	ledger.EvictAll(t, r.Ledger())
	store.SetUnavailable(true)
	if _, err := prove.New(r.Ledger()).ProveLatest([]byte("none"), prove.LatestOptions{}, nil); !errors.As(err, new(*ledger.ColdError)) {
		t.Fatalf("with the store unavailable: %v", err)
	}
	if _, err := prove.New(r.Ledger()).ProveRange(prove.RangeProofOptions{Keys: 9, Bytes: 999}, nil); !errors.As(err, new(*ledger.ColdError)) {
		t.Fatalf("with the store unavailable: %v", err)
	}
	store.SetUnavailable(false)
	for _, isManual := range []bool{true, false} { // sequentially and concurrently
		r.SetManual(isManual)
		p, err := prove.New(r.Ledger()).ProveLatest([]byte("none"), prove.LatestOptions{}, nil)
		if err != nil || p.Newest != nil || len(p.Segments) != 3 {
			t.Fatalf("%+v, %v", p, err)
		}
	}
}

// TestCheckpointOfProofs checks that an empty ledger proves absence under its signed checkpoint,
// and that an unsigned checkpoint has the ledger's origin even on a member started without it.
func TestCheckpointOfProofs(t *testing.T) {
	l, k := ledger.NewReplica(t, nil).Ledger(), ledger.SigningKey(t, 1)
	ledger.MustApply(t, l, 1, ledger.SignersCommand(t, nil, sign.Founded, k))
	size, root := l.Root()
	ledger.MustApply(t, l, 2, ledger.SignedCommand(t, k, size, root))
	if p, err := prove.New(l).ProveLatest([]byte("a"), prove.LatestOptions{}, nil); err != nil || p.Checkpoint.Note != l.Signing().Shown.Note {
		t.Errorf("%+v, %v", p, err)
	}
	ledger.MustApply(t, l, 3, ledger.PutCommand(t, "a", nil))
	if p, err := prove.New(l).Prove([]byte("a"), ledger.Selector{}, nil); err != nil || !strings.HasPrefix(p.Checkpoint, k.Origin()+"\n") {
		t.Errorf("%+v, %v", p, err)
	}
}
