package ledger_test

import (
	"bytes"
	"cmp"
	"errors"
	"maps"
	"slices"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/prove"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// largeProofValue is the size from which a proof omits a value.
const largeProofValue = 32 << 10

// proveState compares the answers of state proofs with the model. It follows each range to its end.
func (x proofChecker) proveState(t *rapid.T) {
	if x.Size() == 0 {
		return
	}
	o := prove.StateProofOptions{MaxTail: 1 << 20, Bytes: rapid.SampledFrom([]int{1, 2_000, 1 << 20}).Draw(t, "bytes")}
	o.Values, o.WholeLedger = rapid.Bool().Draw(t, "values"), rapid.Bool().Draw(t, "whole ledger")
	o.AsOf = rapid.SampledFrom([]uint64{0, min(x.DrawSeq(t), x.Size()+1)}).Draw(t, "as of")
	for range rapid.IntRange(0, 4).Draw(t, "keys") {
		key, _ := x.DrawRead(t)
		o.Keys = append(o.Keys, key)
	}
	for range rapid.IntRange(0, 2).Draw(t, "histories") {
		key, _ := x.DrawRead(t)
		o.Histories = append(o.Histories, stateproof.History{Key: key, Limit: rapid.Uint64Range(1, 9).Draw(t, "versions")})
	}
	for range rapid.IntRange(0, 2).Draw(t, "ranges") {
		r := stateproof.Range{Limit: rapid.Uint64Range(1, 9).Draw(t, "limit"), Reverse: rapid.Bool().Draw(t, "reverse")}
		if r.Start, r.End = x.DrawBounds(t); r.End == nil || bytes.Compare(r.Start, r.End) < 0 {
			o.Ranges = append(o.Ranges, r)
		}
	}
	for page := 0; page == 0 || len(o.Ranges) > 0; page++ {
		p, s := x.verifiedState(t, o)
		if p == nil {
			return
		}
		asOf := cmp.Or(o.AsOf, x.Size()) // a state without AsOf has the newest versions
		for _, key := range o.Keys {
			got, err := s.Newest(key)
			want := x.Version(key, asOf)
			if err != nil || (got == nil) != (want == nil) || got != nil && got.Seq != want.Seq {
				t.Fatalf("%q as of %d: got %+v, %v, want %+v", key, asOf, got, err, want)
			}
			x.checkProvenValue(t, &o, p, want)
		}
		for _, h := range o.Histories {
			x.checkProvenHistory(t, &o, p, s, h, asOf)
		}
		var rest []stateproof.Range
		for i, r := range o.Ranges {
			next, hasRest, err := r.After(p.Spans[i])
			if err != nil {
				t.Fatal(err)
			}
			if live := x.checkProvenSpan(t, &o, p, s, p.Spans[i], asOf); live > r.Limit || hasRest && live < r.Limit && o.Bytes == 1<<20 {
				t.Fatalf("%+v: the span %q has %d live keys", r, p.Spans[i], live)
			}
			if hasRest {
				rest = append(rest, next)
			}
		}
		o.AsOf, o.Keys, o.Histories, o.Ranges = p.Size, nil, nil, rest
	}
}

// verifiedState returns a proof and the state that the client derives from its encoding, or nil if
// the ledger has unrecorded segments.
func (x proofChecker) verifiedState(t *rapid.T, o prove.StateProofOptions) (*prove.StateProof, *stateproof.State) {
	c := x.StateClient()
	if c.Pin > x.Size() || rapid.IntRange(0, 9).Draw(t, "new client") == 0 {
		*c = ledger.StateClient{}
	}
	o.Held = c.View.Held(c.Pin)
	var signed sign.Signed
	p, err := x.prover.ProveState(o, func(seq uint64) (sign.Signed, error) {
		signed.Size, signed.Note = rapid.Uint64Range(seq+1, x.Size()).Draw(t, "checkpoint"), "note"
		signed.Root = x.RootAt(signed.Size)
		return signed, nil
	})
	if _, sorted := x.SortedRanges(); errors.Is(err, ledger.ErrUnrecorded) && sorted < x.SegmentedSize() {
		return nil, nil
	}
	if err != nil {
		t.Fatalf("prove %+v: %v", o.Request, err)
	}
	if p.Size != min(signed.Size, cmp.Or(o.AsOf, signed.Size)) || o.WholeLedger && signed.Size != x.Size() || p.LastLeaf != x.Entries()[p.Size-1].Leaf {
		t.Fatalf("%+v: a state of %d entries under a checkpoint of %d", o.Request, p.Size, signed.Size)
	}
	if c.Pin > 0 {
		if err := merkle.VerifyConsistency(c.Pin, signed.Size, x.RootAt(c.Pin), signed.Root, p.Consistency); err != nil {
			t.Fatal(err)
		}
	}
	for _, e := range p.Entries {
		if r, err := tlog.ParseRecord(e.Record); err != nil || o.Held.Has(r.Seq) {
			t.Fatalf("entry %d was sent again, or is malformed: %v", r.Seq, err)
		}
	}
	decoded, err := stateproof.Decode(p.Append(nil))
	if err != nil {
		t.Fatal(err)
	}
	s, view, err := c.View.Verify(decoded, signed.Checkpoint)
	if err != nil {
		t.Fatalf("verify %+v: %v", o.Request, err)
	}
	*c = ledger.StateClient{View: view, Pin: signed.Size}
	return p, s
}

func (x proofChecker) checkProvenValue(t *rapid.T, o *prove.StateProofOptions, p *prove.StateProof, want *ledger.Entry) {
	if want == nil {
		return
	}
	i := slices.IndexFunc(p.Puts, func(e ledger.Entry) bool { return e.Seq == want.Seq })
	if isSent := o.Values && want.Op == tlog.OpPut && want.ValueSize < largeProofValue; isSent != (i >= 0) || isSent && !bytes.Equal(p.Puts[i].Value, want.Value) {
		t.Fatalf("the value of entry %d, of %d bytes, is put %d of the proof", want.Seq, want.ValueSize, i)
	}
}

func (x proofChecker) checkProvenHistory(t *rapid.T, o *prove.StateProofOptions, p *prove.StateProof, s *stateproof.State, h stateproof.History, asOf uint64) {
	got, isAll, err := s.Versions(h.Key)
	if err != nil || !isAll && uint64(len(got)) < h.Limit && o.Bytes == 1<<20 {
		t.Fatalf("%q: %d of %d versions, %v", h.Key, len(got), h.Limit, err)
	}
	for i, r := range got {
		want := x.Version(h.Key, asOf)
		if want == nil || want.Seq != r.Seq {
			t.Fatalf("%q before %d: got entry %d, want %+v", h.Key, asOf, r.Seq, want)
		}
		if asOf = r.Seq; i == 0 || uint64(i) < h.Limit && o.Bytes == 1<<20 {
			x.checkProvenValue(t, o, p, want)
		}
	}
	if isAll && x.Version(h.Key, asOf) != nil {
		t.Fatalf("%q: the versions before %d are missing", h.Key, asOf)
	}
}

// checkProvenSpan returns the number of live keys in the span.
func (x proofChecker) checkProvenSpan(t *rapid.T, o *prove.StateProofOptions, p *prove.StateProof, s *stateproof.State, span stateproof.Span, asOf uint64) (live uint64) {
	want := make(map[string]*ledger.Entry)
	for i := range min(asOf, x.Size()) {
		if e := &x.Entries()[i]; e.Op != tlog.OpSegment && bytes.Compare(e.Key, span.Start) >= 0 && (len(span.End) == 0 || bytes.Compare(e.Key, span.End) < 0) {
			want[string(e.Key)] = e
		}
	}
	got, err := s.Range(span)
	if err != nil || len(got) != len(want) {
		t.Fatalf("%q as of %d: %d keys, %v, want %d", span, asOf, len(got), err, len(want))
	}
	for i, key := range slices.Sorted(maps.Keys(want)) {
		if got[i].Seq != want[key].Seq {
			t.Fatalf("%q as of %d: got entry %d, want %d", key, asOf, got[i].Seq, want[key].Seq)
		}
		if x.checkProvenValue(t, o, p, want[key]); got[i].Op == tlog.OpPut {
			if batch := want[key].Batch; o.Values && s.ClaimedBatch(got[i].Seq) != (stateproof.Run{First: batch.FirstSeq, End: batch.End()}) {
				t.Fatalf("entry %d is in the batch %v, want %v", got[i].Seq, s.ClaimedBatch(got[i].Seq), batch)
			}
			live++
		}
	}
	return live
}
