package ledger_test

import (
	"fmt"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/storage/index"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/prove"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// verifyState returns the state that a new client derives from p.
func verifyState(t *testing.T, p *prove.StateProof, err error) *stateproof.State {
	t.Helper()
	testkit.NoError(t, err)
	c, _, err := tlog.ParseCheckpoint(p.Checkpoint)
	testkit.NoError(t, err)
	decoded, err := stateproof.Decode(p.Append(nil))
	testkit.NoError(t, err)
	s, _, err := stateproof.View{}.Verify(decoded, c)
	testkit.NoError(t, err)
	return s
}

func wantNewest(t *testing.T, s *stateproof.State, key string, exists bool) {
	t.Helper()
	if r, err := s.Newest([]byte(key)); err != nil || (r != nil) != exists {
		t.Errorf("%q: got %+v, %v", key, r, err)
	}
}

// TestStateProofsOfEvictedSegments counts the store reads of proofs, with empty caches.
func TestStateProofsOfEvictedSegments(t *testing.T) {
	const segments, results = 40, 20
	store := ledger.NewMemStore()
	c, r := ledger.NewCluster(t), ledger.NewReplica(t, func(o *ledger.Options) { o.Cold, o.BlockBytes, o.SealBytes = store, 0, 1<<30 })
	apply := func(data []byte, err error) {
		testkit.NoError(t, err)
		c.Add(data)
		c.Feed(r.Ledger())
	}
	field, _ := index.NewField("a", index.Text)
	apply(command.EncodeAddIndex("", index.Definition{Name: "i", Fields: []index.Field{field}}))
	for x := r.Ledger().Indexes().Building(); x != nil; x = r.Ledger().Indexes().Building() {
		apply(r.Ledger().NextBackfill(x, 10))
	}
	for segment := range segments {
		var w command.Write
		for i := range ledger.MinFilterEntries / 2 {
			value := fmt.Appendf(nil, `{"a":"%d/%d"}`, i, segment/results)
			w.Ops = append(w.Ops, ledger.WriteOp{Op: tlog.OpPut, Key: fmt.Appendf(nil, "%d/%d", i, segment), Value: value})
		}
		apply(command.EncodeIndexed(&w, command.Lookups{}, r.Ledger().Indexes()))
		c.Seal(r.Ledger())
	}
	c.RecordFilters(r.Ledger())
	c.Tier(store, r)
	ledger.EvictAll(t, r.Ledger())
	countReads := func(read func(l *ledger.Ledger)) int {
		l := r.Restart(t).Ledger()
		defer l.Close()
		c.Feed(l)
		c.RecordFilters(l)
		v, err := l.ReadHandle().Acquire()
		testkit.NoError(t, err)
		defer v.Release()
		_, err = v.RecordedTrees() // the records are read once
		testkit.NoError(t, err)
		before := store.Reads()
		read(l)
		return store.Reads() - before
	}

	// Only the segment that has the key is read: at most two data blocks, and their leaves.
	for key, want := range map[string]int{"250/0": 4, "none": 0} {
		if reads := countReads(func(l *ledger.Ledger) {
			o := prove.StateProofOptions{MaxTail: 100, Bytes: 1 << 20}
			o.Keys, o.Histories = [][]byte{[]byte(key)}, []stateproof.History{{Key: []byte(key), Limit: 5}}
			p, err := prove.New(l).ProveState(o, nil)
			wantNewest(t, verifyState(t, p, err), key, want > 0)
		}); reads > want {
			t.Errorf("the proof of %q took %d store reads, want at most %d", key, reads, want)
		}
	}

	x := r.Ledger().Indexes().Find("i")
	span, _ := x.Span(index.Query{Eq: []string{"250/0"}})
	plain := countReads(func(l *ledger.Ledger) {
		it, err := l.QueryIndex(ledger.IndexQuery{Index: x.Definition, Span: span, Size: l.NextSeq(), AsOf: l.NextSeq()})
		testkit.NoError(t, err)
		defer it.Close()
		for it.Next() {
		}
		testkit.NoError(t, it.Err())
	})
	proven := countReads(func(l *ledger.Ledger) {
		p, err := prove.New(l).ProveIndexState(prove.IndexProofOptions{Definition: x.Definition, Span: span, Values: true, Limit: 100, Bytes: 1 << 20}, stateproof.Held{}, nil)
		s := verifyState(t, p, err)
		if len(p.Puts) != results+1 || p.Size != p.Sorted {
			t.Errorf("%d puts as of %d entries, of which %d are sorted", len(p.Puts), p.Size, p.Sorted)
		}
		for _, e := range p.Puts { // the definition and the results
			wantNewest(t, s, string(e.Key), true)
		}
	})
	if t.Logf("store reads: %d plain, %d proven", plain, proven); proven > 2*plain {
		t.Error("the proof of a query takes more than twice the store reads of the query")
	}
}

// TestQueryProofOfManyTiles has a result in each of enough leaf tiles to be proven in shares.
func TestQueryProofOfManyTiles(t *testing.T) {
	const results, perResult = 4 * ledger.MinShare, 300
	c, l := ledger.NewCluster(t), ledger.NewReplica(t, func(o *ledger.Options) { o.BlockBytes, o.SealBytes = 0, 1<<30 }).Ledger()
	apply := func(data []byte, err error) {
		testkit.NoError(t, err)
		c.Add(data)
		c.Feed(l)
	}
	field, _ := index.NewField("a", index.Text)
	apply(command.EncodeAddIndex("", index.Definition{Name: "i", Fields: []index.Field{field}}))
	for x := l.Indexes().Building(); x != nil; x = l.Indexes().Building() {
		apply(l.NextBackfill(x, 10))
	}
	for result := range results {
		var w command.Write
		for i := range perResult {
			w.Ops = append(w.Ops, ledger.WriteOp{Op: tlog.OpPut, Key: fmt.Appendf(nil, "%d/%d", result, i), Value: fmt.Appendf(nil, `{"a":"%d"}`, i)})
		}
		apply(command.EncodeIndexed(&w, command.Lookups{}, l.Indexes()))
	}
	c.Seal(l)
	c.RecordFilters(l)

	x := l.Indexes().Find("i")
	span, _ := x.Span(index.Query{Eq: []string{"7"}})
	for _, isHistory := range []bool{false, true} {
		o := prove.IndexProofOptions{Definition: x.Definition, Span: span, History: isHistory, Values: true}
		p, err := prove.New(l).ProveIndexState(o, stateproof.Held{}, nil)
		s := verifyState(t, p, err)
		if len(p.Puts) != results+1 { // and the definition
			t.Errorf("with history %t: %d puts, want %d", isHistory, len(p.Puts), results+1)
		}
		for result := 0; result < results && !isHistory; result++ {
			wantNewest(t, s, fmt.Sprint(result, "/7"), true)
		}
	}
}

// BenchmarkProveState proves and verifies keys of the oldest segment, for a client that holds a view.
// The proofs have no values.
func BenchmarkProveState(b *testing.B) {
	for _, segments := range []int{4, 40, 400} {
		c, r := ledger.NewCluster(b), ledger.NewReplica(b, func(o *ledger.Options) { o.BlockBytes, o.SealBytes, o.BlockCacheBytes = 0, 1<<30, 0 })
		for segment := range segments {
			var cmd ledger.Command
			for i := range ledger.MinFilterEntries {
				cmd.Ops = append(cmd.Ops, ledger.PutOp(fmt.Sprintf("%d/%d", i, segment)))
			}
			c.Add(ledger.MustEncode(b, &cmd))
			c.Seal(r.Ledger())
		}
		c.RecordFilters(r.Ledger())
		c.Add(command.EncodeTree(r.Ledger().NextSeq()))
		c.Feed(r.Ledger())
		for _, keys := range []int{1, 100} {
			b.Run(fmt.Sprintf("segments=%d/keys=%d", segments, keys), func(b *testing.B) { benchmarkProveState(b, r.Ledger(), keys) })
		}
	}
}

func benchmarkProveState(b *testing.B, l *ledger.Ledger, keys int) {
	checkpoint := tlog.Checkpoint{Origin: l.Origin()}
	checkpoint.Size, checkpoint.Root = l.Root()
	note, err := checkpoint.Text()
	testkit.NoError(b, err)
	signed, prover := sign.Signed{Checkpoint: checkpoint, Note: note}, prove.New(l)
	o, at := prove.StateProofOptions{MaxTail: 64}, 0
	o.Keys = make([][]byte, keys)
	var view stateproof.View
	read := func() (bytes int) {
		for i := range o.Keys {
			at += 7919
			o.Keys[i] = fmt.Appendf(o.Keys[i][:0], "%d/0", at%ledger.MinFilterEntries)
		}
		o.Held = view.Held(0)
		p, err := prover.ProveState(o, func(uint64) (sign.Signed, error) { return signed, nil })
		testkit.NoError(b, err)
		encoded := p.Append(nil)
		decoded, err := stateproof.Decode(encoded)
		testkit.NoError(b, err)
		var s *stateproof.State
		s, view, err = view.Verify(decoded, checkpoint)
		testkit.NoError(b, err)
		for _, key := range o.Keys {
			if r, err := s.Newest(key); r == nil {
				b.Fatalf("%q is not proven: %v", key, err)
			}
		}
		return len(encoded)
	}
	first, total := read(), 0
	for b.Loop() {
		total += read()
	}
	b.ReportMetric(float64(first), "first-bytes")
	b.ReportMetric(float64(total/b.N), "bytes/op")
}

func TestStateProofSurvivesCorruptFilter(t *testing.T) {
	c, _, r := ledger.NewFilterLedger(t)
	c.RecordFilters(r.Ledger())
	o := prove.StateProofOptions{Request: stateproof.Request{Keys: [][]byte{[]byte("0/5"), []byte("none")}}, MaxTail: 100}
	for _, hasBlocks := range []bool{true, false} {
		p, err := prove.New(r.Ledger()).ProveState(o, nil)
		s := verifyState(t, p, err)
		wantNewest(t, s, "0/5", true)
		wantNewest(t, s, "none", false)
		if part := p.Parts[1]; len(part.Blocks) > 0 != hasBlocks || len(part.Records) > 0 == hasBlocks {
			t.Errorf("the second segment has %d blocks and %d leaves", len(part.Blocks), len(part.Records))
		}
		r.CorruptFilter(t, 1)
	}
}
