package ledger_test

import (
	"errors"
	"math"
	"math/rand/v2"
	"reflect"
	"testing"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/ledger/prove"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

func init() {
	ledger.CheckProofs = checkProofs
	ledger.ProveEntry = proveEntry
}

// A proofChecker compares the proofs of a machine's ledger with its model.
type proofChecker struct {
	*ledger.Machine
	prover *prove.Prover
}

func checkProofs(m *ledger.Machine, t *rapid.T) {
	x := proofChecker{m, prove.New(m.Ledger())}
	x.prove(t)
	x.proveLatest(t)
	x.proveCurrent(t)
	x.proveRange(t)
	x.proveState(t)
}

func proveEntry(l *ledger.Ledger, key []byte, sel ledger.Selector) (ledger.CheckedProof, error) {
	p, err := prove.New(l).Prove(key, sel, nil)
	if err != nil {
		return ledger.CheckedProof{}, err
	}

	checked := ledger.CheckedProof{Proof: p, TreeSize: p.TreeSize, Root: p.Root}
	if err := merkle.VerifyInclusion(p.Leaf, p.Entry.Seq, p.TreeSize, p.Inclusion, p.Root); err != nil {
		return checked, err
	}
	if g := p.Segment; g != nil {
		return checked, merkle.VerifyInclusion(p.Leaf, g.Ordinal, g.Entries, g.Inclusion, g.Root)
	}
	return checked, nil
}

func (x proofChecker) prove(t *rapid.T) {
	key, sel := x.DrawRead(t)
	want, wantErr := x.Pick(key, sel)
	p, err := x.prover.Prove(key, sel, nil)
	if !reflect.DeepEqual(err, wantErr) {
		t.Fatalf("prove %q %+v: error %v, want %v", key, sel, err, wantErr)
	}
	if err != nil {
		return
	}
	if err := x.checkProof(p, want); err != nil {
		t.Fatalf("prove %q %+v: %v", key, sel, err)
	}
	under := sign.Signed{Note: "signed", Checkpoint: tlog.Checkpoint{Size: rapid.Uint64Range(want.Seq+1, x.Size()).Draw(t, "size")}}
	under.Root = x.RootAt(under.Size)
	p, err = x.prover.Prove(key, sel, func(seq uint64) (sign.Signed, error) {
		if seq != want.Seq {
			t.Errorf("a checkpoint for entry %d, not %d", seq, want.Seq)
		}
		return under, nil
	})
	if err != nil || p.TreeSize != under.Size || p.Root != under.Root || p.Checkpoint != "signed" {
		t.Fatalf("prove %q %+v under %+v: %v, %+v", key, sel, under, err, p)
	}
	if err := merkle.VerifyInclusion(p.Leaf, want.Seq, p.TreeSize, p.Inclusion, p.Root); err != nil {
		t.Fatalf("prove %q %+v under %+v: %v", key, sel, under, err)
	}
}

func (x proofChecker) checkProof(p *prove.Proof, want *ledger.Entry) error {
	if err := ledger.CompareEntry(p.Entry, want, true, false); err != nil {
		return err
	}
	if p.Leaf != want.Leaf || merkle.LeafHash(p.Record) != want.Leaf {
		return errors.New("leaf or record is not the entry's")
	}
	if p.TreeSize != x.Size() || p.Root != x.RootAt(p.TreeSize) {
		return errors.New("root is not that of all entries")
	}
	checkpoint := tlog.Checkpoint{Origin: "scribe/" + ledger.TestCluster, Size: p.TreeSize, Root: p.Root}
	if text, err := checkpoint.Text(); err != nil || text != p.Checkpoint {
		return errors.New("checkpoint is not that of all entries")
	}
	if err := merkle.VerifyInclusion(p.Leaf, want.Seq, p.TreeSize, p.Inclusion, p.Root); err != nil {
		return err
	}
	if sealed := want.Seq < x.Ledger().Manifest().TreeSize; sealed != (p.Segment != nil) {
		return errors.New("segment proof must be present exactly when the entry is in a segment")
	}
	if p.Segment == nil {
		return nil
	}
	for _, s := range x.Ledger().Manifest().Segments {
		if want.Seq < s.FirstSeq || want.Seq > s.LastSeq {
			continue
		}
		root := x.RootOf(manifest.Range{FirstSeq: s.FirstSeq, LastSeq: s.LastSeq})
		if p.Segment.ID != s.ID || p.Segment.Root != root || p.Segment.Entries != s.Entries {
			return errors.New("segment proof is for another segment")
		}
	}
	return merkle.VerifyInclusion(p.Leaf, p.Segment.Ordinal, p.Segment.Entries, p.Segment.Inclusion, p.Segment.Root)
}

// BenchmarkProve measures the proof of a random key in both trees.
func BenchmarkProve(b *testing.B) {
	prover := prove.New(ledger.FilledLedger(b, 1))
	rng := rand.New(rand.NewPCG(3, 4))
	for b.Loop() {
		if _, err := prover.Prove(ledger.BenchKey(rng.IntN(ledger.BenchEntries)), ledger.Selector{}, nil); err != nil {
			b.Fatal(err)
		}
	}
}

// TestProofReadsOnlyItsLeaves checks that a prover does not read a whole tile of the segment for each
// leaf of the ledger tree.
func TestProofReadsOnlyItsLeaves(t *testing.T) {
	s := ledger.NewScatteredLedger(t, -1, math.MaxUint64)
	entries, err := s.Ledger().Entries(ledger.EntriesOptions{From: 1_000})
	testkit.NoError(t, err)
	defer entries.Close()
	if !entries.Next() {
		t.Fatalf("the entry is missing: %v", entries.Err())
	}

	s.TakeBytesRead()
	_, err = prove.New(s.Ledger()).Prove(entries.Entry().Key, ledger.Selector{}, nil)
	if read := s.TakeBytesRead(); err != nil || read > 96<<10 {
		t.Errorf("read %d bytes: %v", read, err)
	}
}
