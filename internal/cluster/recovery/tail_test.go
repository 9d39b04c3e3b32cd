package recovery

import (
	"bytes"
	"context"
	"crypto/sha256"
	"io"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/tlog"
)

func entryOf(seq int, value string) *TailEntry {
	return &TailEntry{Value: []byte(value), Record: tlog.Record{Op: tlog.OpPut, Seq: uint64(seq), Key: []byte("k"), ValueSize: uint64(len(value)),
		ValueHash: sha256.Sum256([]byte(value))}}
}

func treeOf(values []string) *tlog.Frontier {
	tree := new(tlog.Frontier)
	for seq, value := range values {
		tree.Append(entryOf(seq, value).LeafHash())
	}
	return tree
}

func threeVoters() []byte {
	members, _ := raft.NewMembership(raft.Member{ID: 1, Role: raft.Voter, RaftAddr: "a:1"}, raft.Member{ID: 2, Role: raft.Voter, RaftAddr: "b:1"},
		raft.Member{ID: 3, Role: raft.Voter, RaftAddr: "c:1"}, raft.Member{ID: 4, Role: raft.Learner, RaftAddr: "d:1"})
	return raft.AppendMembership(nil, members)
}

func fileOf(values []string, from int) []byte {
	var b bytes.Buffer
	before := treeOf(values[:from])
	_ = WriteTailHeader(&b, &TailHeader{LedgerID: "l", ClusterID: strings.Repeat("a", 32), Members: threeVoters(), From: uint64(from),
		FromRoot: before.Root().String(), Frontier: before.Marshal(), Size: uint64(len(values)), Root: treeOf(values).Root().String()})
	for seq := from; seq < len(values); seq++ {
		_ = WriteTailEntry(&b, entryOf(seq, values[seq]))
	}
	return b.Bytes()
}

func TestRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		values := rapid.SliceOf(rapid.String()).Draw(t, "values")
		from := rapid.IntRange(0, len(values)).Draw(t, "from")
		r, err := NewTailReader(bytes.NewReader(fileOf(values, from)))
		if err != nil {
			t.Fatal(err)
		}
		for _, want := range values[from:] {
			if e, err := r.Next(); err != nil || string(e.Value) != want {
				t.Fatalf("%v, %v; want %q", e, err, want)
			}
		}
		if _, err := r.Next(); err != io.EOF {
			t.Fatal(err)
		}
	})
}

func TestTailCorruptionIsDetected(t *testing.T) {
	good := fileOf(strings.Fields("a b c d e f"), 3)
	for i := range good {
		flipped := slices.Clone(good)
		flipped[i] ^= 1
		for what, b := range map[string][]byte{"flipped": flipped, "cut": good[:i], "added": slices.Insert(slices.Clone(good), i+1, 0)} {
			if _, err := CheckTail(bytes.NewReader(b)); err == nil {
				t.Errorf("%s at byte %d, and taken", what, i)
			}
		}
	}
}

func FuzzCheck(f *testing.F) {
	f.Add(fileOf(strings.Fields("a b c"), 1))
	f.Fuzz(func(_ *testing.T, b []byte) { _, _ = CheckTail(bytes.NewReader(b)) })
}

func TestSeekGoesBackToACommonRoot(t *testing.T) {
	lost, ours := make([]string, 200), make([]string, 300)
	lost[100] = "replaced"
	l := TailLedger{ID: "l", Size: 300, RootAt: func(_ context.Context, size uint64) (merkle.Hash, error) { return treeOf(ours[:size]).Root(), nil }}
	source := func(least int) TailSource {
		return func(_ context.Context, from uint64) (io.ReadCloser, error) {
			return io.NopCloser(bytes.NewReader(fileOf(lost, max(least, min(int(from), len(lost)))))), nil
		}
	}
	if found, err := SeekTails(t.Context(), source(0), l, 250); err != nil || found.From != 100 {
		t.Errorf("%+v, %v", found.TailHeader, err)
	}
	if _, err := SeekTails(t.Context(), source(101), l, 250); err == nil {
		t.Error("a tail that begins too late is taken")
	}
	l.ID = "another"
	if _, err := SeekTails(t.Context(), source(0), l, 0); err == nil {
		t.Error("another ledger's tail is taken")
	}
}

func TestTailSelection(t *testing.T) {
	of := func(id, term, index uint64) FoundTail {
		return FoundTail{TailHeader: &TailHeader{NodeID: id, LastTerm: term, LastIndex: index, Size: index, Members: threeVoters()}}
	}
	deposed, lagging, newest, learner := of(1, 2, 90), of(2, 3, 40), of(3, 3, 50), of(4, 3, 45)
	if got := NewestTail([]FoundTail{deposed, lagging, newest, learner}); got.NodeID != 3 {
		t.Errorf("that of node %d", got.NodeID)
	}
	if got := UnreachedMembers([]FoundTail{lagging, learner}, nil); !slices.Equal(got, []uint64{1, 3}) {
		t.Errorf("with one voter of three: %v", got)
	}
	if a, b := UnreachedMembers([]FoundTail{deposed, lagging}, nil), UnreachedMembers([]FoundTail{lagging}, []uint64{3}); a != nil || b != nil {
		t.Errorf("with two voters of three: %v, %v", a, b)
	}
}
