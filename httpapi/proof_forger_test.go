package httpapi

import (
	"bytes"
	"cmp"
	"math/rand/v2"
	"reflect"
	"slices"
	"sort"
	"testing"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/prove"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// forger is a malicious server. It has every entry and every segment that was ever recorded,
// computes all hashes correctly, and presents whatever it likes. It cannot sign.
type forger struct {
	t       *rapid.T
	x       *ledgerFixture
	leaves  []merkle.Hash // leaves of the ledger tree
	records []int         // seqs of the entries that record segments
	signed  sign.Signed
}

func newForger(t *rapid.T, x *ledgerFixture) *forger {
	f := &forger{t: t, x: x}
	for i := range x.all {
		f.leaves = append(f.leaves, x.all[i].Record.LeafHash())
		if x.all[i].Op == tlog.OpSegment {
			f.records = append(f.records, i)
		}
	}
	var err error
	if f.signed, err = x.Covering(t.Context(), 0); err != nil {
		t.Fatal(err)
	}
	return f
}

// shouldLie randomly decides whether to lie at this step.
func (f *forger) shouldLie() bool { return rapid.IntRange(0, 9).Draw(f.t, "lie") == 0 }

// shouldTruncate randomly decides whether to end the proof here, even if it is incomplete.
func (f *forger) shouldTruncate() bool { return rapid.IntRange(0, 99).Draw(f.t, "leave off") == 0 }

// forgedSegment is a segment that was recorded at some point.
type forgedSegment struct {
	prove.SegmentInclusion
	tlog.Descriptor
	order  []ledger.Entry // in leaf order
	leaves []merkle.Hash
}

func pathOf(t *rapid.T, leaves []merkle.Hash, index int) []merkle.Hash {
	proof, err := merkle.InclusionProof(uint64(index), uint64(len(leaves)), func(level uint, i uint64) (merkle.Hash, error) {
		return merkle.RootOf(leaves[i<<level : (i+1)<<level]), nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return proof
}

func recordOf(t *rapid.T, e *ledger.Entry) []byte {
	b, err := tlog.AppendRecord(nil, &e.Record)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// pickSegment picks a segment that ends just before next, or any segment. Every segment boundary
// has at least one.
func (f *forger) pickSegment(next uint64) *forgedSegment {
	fits := slices.DeleteFunc(slices.Clone(f.records), func(i int) bool {
		d, err := tlog.ParseDescriptor(f.x.all[i].Value)
		return err != nil || d.LastSeq+1 != next
	})
	if len(fits) == 0 || f.shouldLie() {
		fits = f.records
	}
	i := rapid.SampledFrom(fits).Draw(f.t, "record")
	s := &forgedSegment{SegmentInclusion: prove.SegmentInclusion{Seq: uint64(i), Record: recordOf(f.t, &f.x.all[i]), Descriptor: f.x.all[i].Value,
		Inclusion: pathOf(f.t, f.leaves, i)}}
	s.Descriptor, _ = tlog.ParseDescriptor(f.x.all[i].Value)
	s.order = slices.Clone(f.x.all[s.FirstSeq : s.LastSeq+1])
	sort.SliceStable(s.order, func(i, j int) bool {
		a, b := &s.order[i], &s.order[j]
		if a.Op == tlog.OpSegment || b.Op == tlog.OpSegment {
			return a.Op == tlog.OpSegment && b.Op != tlog.OpSegment
		}
		c := bytes.Compare(a.Key, b.Key)
		return c < 0 || c == 0 && a.Seq > b.Seq
	})
	for i := range s.order {
		s.leaves = append(s.leaves, s.order[i].Record.LeafHash())
	}
	return s
}

// findVersion returns the position of the first version of key with a seq below asOf, or where it
// would be.
func (s *forgedSegment) findVersion(key string, asOf uint64) int {
	return sort.Search(len(s.order), func(i int) bool {
		e := &s.order[i]
		return e.Op != tlog.OpSegment && (string(e.Key) > key || string(e.Key) == key && e.Seq < asOf)
	})
}

// anySize returns a random size at which a segment once ended.
func (f *forger) anySize() uint64 {
	d, _ := tlog.ParseDescriptor(f.x.all[rapid.SampledFrom(f.records).Draw(f.t, "as of")].Value)
	return d.LastSeq + 1
}

func (f *forger) forgeLatest(key string) []byte {
	p := &prove.LatestProof{AsOf: f.anySize(), Checkpoint: f.signed}
	for next := p.AsOf; next > 0 && len(p.Segments) < 50 && !f.shouldTruncate(); {
		s := f.pickSegment(next)
		at := s.findVersion(key, ^uint64(0))
		from, to := max(at-1, 0), min(at, len(s.order)-1)
		if f.shouldLie() {
			from = rapid.IntRange(0, len(s.order)-1).Draw(f.t, "first leaf")
			to = min(from+rapid.IntRange(0, 2).Draw(f.t, "further leaves"), len(s.order)-1)
		}
		part := prove.PlaceInSegment{SegmentInclusion: s.SegmentInclusion}
		for _, i := range slices.Compact([]int{from, to}) {
			part.Leaves = append(part.Leaves, prove.LeafOfSegment{Ordinal: uint64(i), Record: recordOf(f.t, &s.order[i]),
				Inclusion: pathOf(f.t, s.leaves, i)})
		}
		p.Segments = append(p.Segments, part)
		if e := &s.order[to]; e.Op != tlog.OpSegment && string(e.Key) == key {
			if p.Newest = e; !f.shouldLie() {
				break
			}
		}
		next = s.FirstSeq
	}
	if f.shouldLie() {
		p.Newest = f.x.newestVersion(key, rapid.Uint64Range(0, p.AsOf).Draw(f.t, "older"))
	}
	return append(appendLatestProof(nil, []byte(key), p), '}')
}

func newRandomForger(t *rapid.T) (*ledgerFixture, *forger) {
	x := newLedgerFixture(t)
	for range 3 {
		x.runRandomOps(t)
	}
	x.seal()
	x.runMaintenance(100)
	return x, newForger(t, x)
}

// TestForgedLatest checks that every proof that is accepted is true, and that the client and the
// reference verifier accept the same proofs.
func TestForgedLatest(t *testing.T) {
	believed, rejected := 0, 0
	rapid.Check(t, func(t *rapid.T) {
		x, f := newRandomForger(t)
		for range 30 {
			key := rapid.SampledFrom(append(fixtureKeys(), "hot", "none")).Draw(t, "key")
			response := f.forgeLatest(key)
			asOf, seq, ok, live, err := refLatest(response, key, x.key.Verifier())
			l, err2 := client.CheckLatest(response, client.LatestClaim{Key: key, Verifiers: []string{x.key.Verifier()}})
			if (err == nil) != (err2 == nil) {
				t.Fatalf("the reference verifier returned %v and the client %v for\n%s", err, err2, response)
			}
			if err != nil {
				rejected++
				continue
			}
			believed++
			want := x.newestVersion(key, asOf)
			if ok != (want != nil) || ok && (seq != want.Seq || live != (want.Op == tlog.OpPut)) || l.AsOf != asOf || (l.Newest != nil) != ok {
				t.Fatalf("as of %d, the newest version of %q was accepted as %d (%v, %v), but is %+v:\n%s", asOf, key, seq, ok, live, want, response)
			}
		}
	})
	if believed < 100 || rejected < 100 {
		t.Errorf("too few cases: %d proofs were accepted, %d rejected", believed, rejected)
	}
}

func (f *forger) forgeRange(start, end string, asOf uint64) []byte {
	p := &prove.RangeProof{AsOf: max(asOf, f.anySize()), Start: []byte(start), Checkpoint: f.signed}
	if end != "" {
		p.End = []byte(end)
	}
	for next := p.AsOf; next > 0 && len(p.Segments) < 50 && !f.shouldTruncate(); {
		s := f.pickSegment(next)
		from, to := max(s.findVersion(start, asOf)-1, 0), len(s.order)-1
		if end != "" {
			to = min(s.findVersion(end, ^uint64(0)), to)
		}
		if f.shouldLie() {
			from = rapid.IntRange(0, to).Draw(f.t, "first leaf")
		}
		if f.shouldLie() {
			to = rapid.IntRange(from, to).Draw(f.t, "last leaf")
		}
		part := prove.RunOfSegment{SegmentInclusion: s.SegmentInclusion, First: uint64(from), FirstProof: pathOf(f.t, s.leaves, from),
			LastProof: pathOf(f.t, s.leaves, to)}
		for i := from; i <= to; i++ {
			part.Records = append(part.Records, recordOf(f.t, &s.order[i]))
		}
		if rapid.Bool().Draw(f.t, "compact") {
			f.compact(&part, s, cmp.Or(asOf, p.AsOf))
		} else if len(part.Records) > 2 && f.shouldLie() {
			part.Records = slices.Delete(part.Records, 1, 2)
		}
		p.Segments = append(p.Segments, part)
		next = s.FirstSeq
	}
	return appendRangeProof(nil, p, "")
}

// compact converts part to the compact form. It omits the records that a verifier does not need,
// and sometimes others. The hashes are always correct.
func (f *forger) compact(part *prove.RunOfSegment, s *forgedSegment, asOf uint64) {
	first, last := int(part.First), int(part.First)+len(part.Records)-1
	hideFrom, hideTo := 0, 0
	if f.shouldLie() {
		hideFrom = rapid.IntRange(first+1, last+1).Draw(f.t, "first hidden leaf")
		hideTo = hideFrom + rapid.IntRange(1, 3).Draw(f.t, "hidden leaves")
	}
	part.Records = nil
	for i := first; i <= last; i++ {
		if i > first && i < last {
			a, b := &s.order[i-1], &s.order[i+1]
			if a.Op != tlog.OpSegment && bytes.Equal(a.Key, b.Key) && (a.Seq < asOf || b.Seq >= asOf) || hideFrom <= i && i < hideTo {
				continue
			}
		}
		part.Records, part.Ordinals = append(part.Records, recordOf(f.t, &s.order[i])), append(part.Ordinals, uint64(i))
	}
	part.Hashes = multiProofOf(f.t, s.leaves, part.Ordinals)
}

func multiProofOf(t rapid.TB, leaves []merkle.Hash, ordinals []uint64) []merkle.Hash {
	proof, err := merkle.MultiProof(ordinals, uint64(len(leaves)), func(level uint, i uint64) (merkle.Hash, error) {
		return merkle.RootOf(leaves[i<<level : (i+1)<<level]), nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return proof
}

// TestForgedRange is like TestForgedLatest for range proofs.
func TestForgedRange(t *testing.T) {
	believed, rejected := 0, 0
	rapid.Check(t, func(t *rapid.T) {
		x, f := newRandomForger(t)
		for range 30 {
			start := rapid.SampledFrom(append(fixtureKeys(), "", "hot")).Draw(t, "start")
			end := rapid.SampledFrom([]string{"", start + "\x00", start + "0", "\xff\xff\xff"}).Draw(t, "end")
			asOf := uint64(0)
			if rapid.Bool().Draw(t, "a later page") {
				asOf = f.anySize()
			}
			response := f.forgeRange(start, end, asOf)
			of, _, newest, _, err := refRange(response, start, end, asOf, x.key.Verifier())
			c, err2 := client.CheckComplete(response, client.CompleteClaim{Start: start, End: end, Verifiers: []string{x.key.Verifier()}, AsOf: asOf})
			if (err == nil) != (err2 == nil) {
				t.Fatalf("the reference verifier returned %v and the client %v for\n%s", err, err2, response)
			}
			if err != nil {
				rejected++
				continue
			}
			believed++
			if asOf == 0 {
				asOf = of
			}
			var want []uint64
			for _, key := range slices.Sorted(slices.Values(append(fixtureKeys(), "hot", "first"))) {
				if e := x.newestVersion(key, asOf); e != nil && key >= start && (end == "" || key < end) {
					want = append(want, e.Seq)
				}
			}
			var got, got2 []uint64
			for i := range newest {
				got = append(got, newest[i].seq)
			}
			for i := range c.Newest {
				got2 = append(got2, c.Newest[i].Seq)
			}
			if !slices.Equal(got, want) || !slices.Equal(got2, want) {
				t.Fatalf("from %q to %q as of %d, the entries are %d, but the reference verifier accepted %d and the client %d:\n%s", start, end, asOf, want,
					got, got2, response)
			}
		}
	})
	if believed < 100 || rejected < 100 {
		t.Errorf("too few cases: %d proofs were accepted, %d rejected", believed, rejected)
	}
}

// sampleProofs returns a ledger with several segments, and a checker for each of its proof targets.
func sampleProofs(t *testing.T) (x *ledgerFixture, checks map[string]func([]byte) error) {
	x = newLedgerFixture(t)
	for i := range 4 {
		for _, key := range fixtureKeys() {
			x.writeKey(key, tlog.OpPut, string(rune('a'+i)))
		}
		x.seal()
		x.runMaintenance(2) // installed, but not yet compacted
	}
	checks = map[string]func([]byte) error{}
	for _, key := range []string{"a", "none", "é"} {
		checks["/v1/proof/latest/"+escapeAll(key)] = func(b []byte) error {
			_, err := client.CheckLatest(b, client.LatestClaim{Key: key, Verifiers: []string{x.key.Verifier()}})
			_, _, _, _, err2 := refLatest(b, key, x.key.Verifier())
			if (err == nil) != (err2 == nil) {
				t.Errorf("the reference verifier returned %v and the client %v for\n%s", err, err2, b)
			}
			return err
		}
	}
	for _, start := range []string{"a", "a/"} {
		checks["/v1/proof/range?start="+start+"&end=b&limit=2"] = func(b []byte) error {
			_, err := client.CheckComplete(b, client.CompleteClaim{Start: start, End: "b", Verifiers: []string{x.key.Verifier()}})
			return err
		}
	}
	return x, checks
}

// TestEveryByteIsVerified checks that changing any byte of a proof gets it rejected, unless its
// meaning is unchanged.
func TestEveryByteIsVerified(t *testing.T) {
	x, checks := sampleProofs(t)
	r := rand.New(rand.NewPCG(1, 1))
	for target, every := range map[string]int{"/v1/proof/latest/%61": 1, "/v1/proof/latest/%6e%6f%6e%65": 4,
		"/v1/proof/range?start=a/&end=b&limit=2": 4} {
		response := x.get(target)
		if err := checks[target](response); err != nil {
			t.Fatalf("%s: %v", target, err)
		}
		want, same := readDocument(t, response), 0
		if want["next"] != nil {
			t.Fatalf("%s is not the whole range, whose end would be another claim", target)
		}
		for i := r.IntN(every); i < len(response); i += every {
			old := response[i]
			response[i] ^= byte(1 + r.IntN(255))
			if checks[target](response) == nil {
				if same++; !reflect.DeepEqual(readDocument(t, response), want) {
					t.Errorf("%s: %q in place of %q at %d is accepted", target, response[i], old, i)
				}
			}
			response[i] = old
		}
		t.Logf("%s: %d bytes, of which %d can change without changing the meaning", target, len(response), same)
	}
}
