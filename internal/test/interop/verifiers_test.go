package interop

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	"filippo.io/torchwood"
	"github.com/transparency-dev/merkle/proof"
	"github.com/transparency-dev/merkle/rfc6962"
	"golang.org/x/mod/sumdb/note"
	"golang.org/x/mod/sumdb/tlog"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// A verifierSet checks a /verify response with three implementations: sumdb/tlog,
// transparency-dev/merkle and the ledger's own client.
type verifierSet struct {
	key      *ledgerKey
	node     *node
	client   *client.Client
	segments []segment            // from the manifest
	opened   map[string]tlog.Tree // checkpoints with a valid signature, by note
}

func (l *ledger) newVerifierSet(t *testing.T, key *ledgerKey) *verifierSet {
	n := l.node(0)
	c, err := client.New([]string{n.url}, client.Options{Verifiers: []string{key.public}})
	testkit.NoError(t, err)
	return &verifierSet{key, n, c, n.segments(t), make(map[string]tlog.Tree)}
}

func (j *verifierSet) accepts(t *testing.T, a *verifyResponse) {
	if sumdb, merkle, ours := j.verdicts(t, a); sumdb != nil || merkle != nil || ours != nil {
		t.Fatalf("entry %d: sumdb/tlog = %v, merkle = %v, client = %v", a.Seq, sumdb, merkle, ours)
	}
}

func (j *verifierSet) rejects(t *testing.T, a *verifyResponse, what string) {
	if sumdb, merkle, ours := j.verdicts(t, a); sumdb == nil || merkle == nil || !client.Refused(ours) {
		t.Fatalf("entry %d, %s: sumdb/tlog = %v, merkle = %v, client = %v", a.Seq, what, sumdb, merkle, ours)
	}
}

func (j *verifierSet) verdicts(t *testing.T, a *verifyResponse) (sumdb, merkle, ours error) {
	ours = j.checkWithClient(t, a)
	tree, err := j.open(a.Ledger.Checkpoint)
	if err != nil {
		return err, err, ours
	}
	sumdb, merkle = included(a.Record, a.Ledger.Index, a.Ledger.Proof, tree)
	if a.Segment != nil && sumdb == nil && merkle == nil {
		sumdb, merkle = included(a.Record, a.Segment.Ordinal, a.Segment.Proof, j.segmentTree(t, a.Segment.ID))
	}
	return sumdb, merkle, ours
}

func included(record []byte, index int64, path []hexHash, tree tlog.Tree) (sumdb, merkle error) {
	forSumdb, forMerkle := convert(path)
	hasher := rfc6962.DefaultHasher
	return tlog.CheckRecord(forSumdb, tree.N, tree.Hash, index, tlog.RecordHash(record)),
		proof.VerifyInclusion(hasher, uint64(index), uint64(tree.N), hasher.HashLeaf(record), forMerkle, tree.Hash[:])
}

// open verifies the signature of a checkpoint with sumdb/note.
func (j *verifierSet) open(signed string) (tlog.Tree, error) {
	if tree, ok := j.opened[signed]; ok {
		return tree, nil
	}
	n, err := note.Open([]byte(signed), note.VerifierList(j.key.verifier))
	if err != nil {
		return tlog.Tree{}, err
	}
	c, err := torchwood.ParseCheckpoint(n.Text)
	if err != nil || c.Origin != origin {
		return tlog.Tree{}, fmt.Errorf("a checkpoint of %q: %v", c.Origin, err)
	}
	j.opened[signed] = c.Tree
	return c.Tree, nil
}

func (j *verifierSet) segmentTree(t *testing.T, id string) tlog.Tree {
	for range 2 {
		if i := slices.IndexFunc(j.segments, func(s segment) bool { return s.ID == id }); i >= 0 {
			return tlog.Tree{N: j.segments[i].Entries, Hash: tlog.Hash(j.segments[i].Root)}
		}
		j.segments = j.node.segments(t) // The memtable may have been sealed because of its age.
	}
	t.Fatalf("the manifest has no segment %s", id)
	return tlog.Tree{}
}

// checkWithClient performs the steps of Client.Verify on an existing response.
func (j *verifierSet) checkWithClient(t *testing.T, a *verifyResponse) error {
	text, err := json.Marshal(a)
	testkit.NoError(t, err)
	p, err := client.ParseProof(text)
	if err != nil {
		return err
	}
	if _, err := p.Check(client.Claim{Key: a.Key}); err != nil {
		return err
	}
	_, err = j.client.Accept(t.Context(), p.Ledger.Checkpoint)
	return err
}
