package httpapi

import (
	"fmt"
	"slices"
	"strconv"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/command"
	"github.com/scribe-ledger/scribe/ledger/prove"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

const versionedKeys = 5

// newVersionedFixture returns a ledger in which each of the keys k0 to k4 has the given number of
// versions, all in one segment or in-memory tree. Version v of key k has the seq 1 + 5v + k.
func newVersionedFixture(t *testing.T, versions int, inTree bool) *ledgerFixture {
	x := newLedgerFixture(t)
	x.sealBytes, x.recordsTrees = 1<<30, inTree
	x.restart()
	x.api = New(Options{Backend: serving(x)})
	var cmd ledger.Command
	for i := range versions * versionedKeys {
		cmd.Ops = append(cmd.Ops, ledger.WriteOp{Op: tlog.OpPut, Key: fmt.Appendf(nil, "k%d", i%versionedKeys)})
	}
	data, err := command.EncodeWrite(&cmd)
	if err != nil {
		t.Fatal(err)
	}
	x.applyCommand(data)
	x.get("/v1/proof/latest/k0")
	return x
}

// provenBytes verifies all pages of the proof of the versioned keys as of one of their versions,
// and returns their total size.
func (x *ledgerFixture) provenBytes(version int, query string) (size int) {
	asOf := uint64(1 + (version+1)*versionedKeys)
	claim := client.CompleteClaim{Start: "k", End: "l", AsOf: asOf, Verifiers: []string{x.key.Verifier()}}
	var got []uint64
	for cursor := ""; size == 0 || cursor != ""; {
		response := x.get(fmt.Sprintf("/v1/proof/range?prefix=k&as_of_seq=%d&cursor=%s%s", asOf-1, cursor, query))
		p, err := client.CheckComplete(response, claim)
		if _, _, _, _, refErr := refRange(response, claim.Start, claim.End, asOf, x.key.Verifier()); err != nil || refErr != nil {
			x.t.Fatalf("the client returned %v and the reference verifier %v for\n%s", err, refErr, response)
		}
		for _, r := range p.Newest {
			got = append(got, r.Seq)
		}
		size, cursor, claim.Start = size+len(response), p.Next, p.End
	}
	if want := []uint64{asOf - 5, asOf - 4, asOf - 3, asOf - 2, asOf - 1}; !slices.Equal(got, want) {
		x.t.Fatalf("the proof shows the entries %d, want %d", got, want)
	}
	return size
}

// TestProofSizeIsLogarithmicInVersions checks proofs of the oldest, a middle and the newest
// version.
func TestProofSizeIsLogarithmicInVersions(t *testing.T) {
	const few, many = 500, 2_000
	const limit = versionedKeys * 2 * 4 << 10 // the default form can take two pages per key
	for _, inTree := range []bool{false, true} {
		small, large := newVersionedFixture(t, few, inTree), newVersionedFixture(t, many, inTree)
		for name, size := range map[string]func(x *ledgerFixture, version int) int{
			"default range": func(x *ledgerFixture, v int) int { return x.provenBytes(v, "") },
			"compact range": func(x *ledgerFixture, v int) int { return x.provenBytes(v, "&compact=1") },
			"latest":        func(x *ledgerFixture, _ int) int { return len(x.get("/v1/proof/latest/k2")) },
			"history": func(x *ledgerFixture, v int) int {
				return len(x.get("/v1/proof/history/k2?limit=1&as_of_seq=" + strconv.Itoa((v+1)*versionedKeys)))
			},
		} {
			for half := range 3 {
				a, b := size(small, (few-1)*half/2), size(large, (many-1)*half/2)
				if b > a*3/2 || b > limit {
					t.Errorf("%s, tree %v, at %d/2 of the history: %d bytes at %d versions, %d at %d", name, inTree, half, a, few, b, many)
				}
			}
		}
	}
}

// TestTamperedCompactProof presents chosen leaves of a segment, with correct hashes unless stated.
func TestTamperedCompactProof(t *testing.T) {
	// Ordinal 0 is the key "first". k0 has the ordinals 1 to 10, k1 11 to 20, and k2 21 to 30. As
	// of 26 entries, the first five of each are too new.
	const asOf = 26
	x := newVersionedFixture(t, 10, false)
	whole, err := prove.New(x.l).ProveRange(prove.RangeProofOptions{Keys: 9, Bytes: 1 << 20}, func(uint64) (sign.Signed, error) { return x.Covering(t.Context(), 0) })
	if err != nil {
		t.Fatal(err)
	}
	all := whole.Segments[0]
	var leaves []merkle.Hash
	for _, record := range all.Records {
		leaves = append(leaves, merkle.LeafHash(record))
	}
	honest := []uint64{0, 1, 5, 6, 10, 11, 15, 16, 20, 21, 25, 26, 30, 31}
	without := func(hidden ...uint64) []uint64 {
		return slices.DeleteFunc(slices.Clone(honest), func(o uint64) bool { return slices.Contains(hidden, o) })
	}
	for name, c := range map[string]struct {
		shown  []uint64
		tamper func(*prove.RunOfSegment)
	}{
		"honest":                       {shown: honest},
		"a hidden key":                 {shown: without(11, 15, 16, 20)},
		"a hidden first key":           {shown: without(1, 5, 6, 10)},
		"a hidden last key":            {shown: without(21, 25, 26, 30)},
		"a hidden version":             {shown: without(16)},
		"an older version":             {shown: append(without(16), 17)},
		"no version that is too new":   {shown: without(11, 15)},
		"no last version that is new":  {shown: without(15)},
		"no oldest version":            {shown: without(20)},
		"no left neighbor":             {shown: without(0, 1, 5)},
		"no right neighbor":            {shown: without(31)},
		"an ordinal that closes a gap": {without(15), func(r *prove.RunOfSegment) { r.Ordinals[5] = 15 }},
		"a missing ordinal":            {honest, func(r *prove.RunOfSegment) { r.Ordinals = r.Ordinals[1:] }},
		"a missing hash":               {honest, func(r *prove.RunOfSegment) { r.Hashes = r.Hashes[1:] }},
		"an extra hash":                {honest, func(r *prove.RunOfSegment) { r.Hashes = append(r.Hashes, leaves[0]) }},
	} {
		run := prove.RunOfSegment{SegmentInclusion: all.SegmentInclusion, Ordinals: slices.Sorted(slices.Values(c.shown))}
		for _, ordinal := range run.Ordinals {
			run.Records = append(run.Records, all.Records[ordinal])
		}
		if run.Hashes = multiProofOf(t, leaves, run.Ordinals); c.tamper != nil {
			c.tamper(&run)
		}
		response := appendRangeProof(nil, &prove.RangeProof{AsOf: whole.AsOf, Start: []byte("k"), End: []byte("k3"),
			Checkpoint: whole.Checkpoint, Segments: []prove.RunOfSegment{run}}, "")
		_, err := client.CheckComplete(response, client.CompleteClaim{Start: "k", End: "k3", AsOf: asOf, Verifiers: []string{x.key.Verifier()}})
		_, _, _, _, refErr := refRange(response, "k", "k3", asOf, x.key.Verifier())
		if want := name != "honest"; client.Refused(err) != want || (err != nil) != want || (refErr != nil) != want {
			t.Errorf("%s: the client returned %v and the reference verifier %v", name, err, refErr)
		}
	}
}
