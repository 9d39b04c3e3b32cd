package interop

import (
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"

	"filippo.io/torchwood"
	"github.com/transparency-dev/merkle/proof"
	"github.com/transparency-dev/merkle/rfc6962"
	"golang.org/x/mod/sumdb/tlog"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// scaled returns n, or a tenth of it with -short.
func scaled(n int) int {
	if testing.Short() {
		return n / 10
	}
	return n
}

// hexHash is a hash in the ledger's JSON.
type hexHash tlog.Hash

func (h hexHash) MarshalText() ([]byte, error) { return hex.AppendEncode(nil, h[:]), nil }

func (h *hexHash) UnmarshalText(text []byte) error {
	if len(text) != 2*len(h) {
		return fmt.Errorf("%q is not a hash", text)
	}
	_, err := hex.Decode(h[:], text)
	return err
}

// convert returns hashes in the forms of sumdb/tlog and of transparency-dev/merkle.
func convert(hashes []hexHash) (sumdb []tlog.Hash, merkle [][]byte) {
	for i := range hashes {
		sumdb, merkle = append(sumdb, tlog.Hash(hashes[i])), append(merkle, hashes[i][:])
	}
	return sumdb, merkle
}

// A verifyResponse is the response to GET /verify.
type verifyResponse struct {
	Key       string  `json:"key"`
	Seq       int64   `json:"seq"`
	Record    []byte  `json:"record"`
	Leaf      hexHash `json:"leaf_hash"`
	ValueHash hexHash `json:"value_sha256"`
	Ledger    struct {
		Index      int64     `json:"index"`
		Size       int64     `json:"tree_size"`
		Root       hexHash   `json:"root"`
		Proof      []hexHash `json:"proof"`
		Checkpoint string    `json:"checkpoint"`
	} `json:"ledger"`
	Segment *struct {
		ID      string    `json:"id"`
		Ordinal int64     `json:"ordinal"`
		Entries int64     `json:"entries"`
		Root    hexHash   `json:"root"`
		Proof   []hexHash `json:"proof"`
	} `json:"segment"`
}

func (n *node) prove(t *testing.T, e entry) *verifyResponse {
	a := new(verifyResponse)
	n.get(t, a, fmt.Sprintf("/verify/%s?seq=%d", e.Key, e.seq))
	return a
}

func (l *ledger) testInclusion(t *testing.T) {
	random, j := rand.New(rand.NewPCG(2, 2)), l.newVerifierSet(t, l.key)
	for i := range scaled(10_000) {
		e := l.written[random.IntN(len(l.written))]
		a := l.node(i).prove(t, e)
		e.checkRecord(t, a.Record)
		if sealed := slices.ContainsFunc(j.segments, func(s segment) bool { return e.seq <= s.Last }); sealed && a.Segment == nil {
			t.Fatalf("entry %d is sealed, and its proof has no segment", e.seq)
		}
		j.accepts(t, a)
	}
}

func (l *ledger) testConsistency(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 3))
	pairs := [][2]int64{{1, 1}, {1, l.tree.N}, {255, 256}, {256, 257}, {1 << 16, l.tree.N}, {l.tree.N, l.tree.N}}
	for range scaled(1000) {
		a, b := 1+random.Int64N(l.tree.N), 1+random.Int64N(l.tree.N)
		pairs = append(pairs, [2]int64{min(a, b), max(a, b)})
	}
	for i, pair := range pairs {
		var a struct {
			From  hexHash `json:"from_root"`
			To    hexHash `json:"to_root"`
			Proof []hexHash
		}
		from, to := pair[0], pair[1]
		l.node(i).get(t, &a, fmt.Sprintf("/v1/proof/consistency?from=%d&to=%d", from, to))
		fromRoot, toRoot := l.root(t, from), l.root(t, to)
		sumdb, merkle := convert(a.Proof)
		err1 := tlog.CheckTree(sumdb, to, toRoot, from, fromRoot)
		err2 := proof.VerifyConsistency(rfc6962.DefaultHasher, uint64(from), uint64(to), merkle, fromRoot[:], toRoot[:])
		if err1 != nil || err2 != nil || a.From != hexHash(fromRoot) || a.To != hexHash(toRoot) {
			t.Fatalf("from %d to %d: %v, %v: %x", from, to, err1, err2, a)
		}
	}
}

// verifyPortable verifies a tlog-proof with torchwood, and returns the record in its extra data.
func verifyPortable(policy torchwood.Policy, text string) ([]byte, error) {
	record, err := torchwood.ProofExtraData([]byte(text))
	if err != nil {
		return nil, err
	}
	return record, torchwood.VerifyProof(policy, tlog.RecordHash(record), []byte(text))
}

// save returns the proof that scribe verify --save writes.
func (n *node) save(t *testing.T, args ...string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "saved.tlog-proof")
	run(t, 0, "scribe", append([]string{"verify", "--endpoint", n.url, "--save", file}, args...)...)
	return readFile(t, file)
}

// testPortable exchanges tlog-proofs with torchwood, in both directions.
func (l *ledger) testPortable(t *testing.T) {
	other := newKey(t)
	verifyAll := func(e entry, text string) {
		record, err := verifyPortable(l.key.signed, text)
		testkit.NoError(t, err)
		e.checkRecord(t, record)
		_, theirs := verifyPortable(other.signed, text)
		if _, ours := client.CheckPortable(text, other.public); theirs == nil || !isUnknownKey(ours) {
			t.Errorf("with another ledger's verifier key: torchwood error = %v, client error = %v", theirs, ours)
		}
	}
	for _, n := range l.nodes {
		r := n.putProven(t, "portable", n.url)
		verifyAll(entry{"put", "portable", n.url, r.Seq}, r.Proof)
	}
	// the longest key, a delete, a local entry, one in memory
	for i, at := range []int{0, 10_099, 70_001, 99_998} {
		e, n := l.written[at], l.node(i)
		verifyAll(e, n.save(t, e.Key, "--seq", fmt.Sprint(e.seq), "--verifier-key", l.key.public))

		signed := n.get(t, nil, "/checkpoint")
		checkpoint, _, err := torchwood.VerifyCheckpoint(signed, l.key.signed)
		testkit.NoError(t, err)
		tiles, err := torchwood.NewTileFetcher(n.url)
		testkit.NoError(t, err)
		path, err := tlog.ProveRecord(checkpoint.N, e.seq, torchwood.TileHashReaderWithContext(t.Context(), checkpoint.Tree, tiles))
		testkit.NoError(t, err)
		file := writeFile(t, string(torchwood.FormatProofWithExtraData(e.seq, l.records[e.seq], path, signed)))
		run(t, 0, "scribe", "verify", e.Key, "--proof", file, "--verifier-key", l.key.public)
		run(t, 1, "scribe", "verify", e.Key, "--proof", file, "--verifier-key", other.public)
	}
}
