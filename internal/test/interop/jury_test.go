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
)

// jury checks an answer of GET /verify three times: with sumdb/tlog, with transparency-dev/merkle, and with the ledger's own client.
type jury struct {
	key      *ledgerKey
	node     *node
	client   *client.Client
	segments []segment            // as the manifest has them
	opened   map[string]tlog.Tree // checkpoints whose signature holds, by their notes
}

func (l *ledger) newJury(t *testing.T, key *ledgerKey) *jury {
	n := l.node(0)
	c, err := client.New([]string{n.url}, client.Options{Verifiers: []string{key.public}})
	check(t, err)
	return &jury{key, n, c, n.segments(t), make(map[string]tlog.Tree)}
}

func (j *jury) accepts(t *testing.T, a *answer) {
	if sumdb, merkle, ours := j.verdicts(t, a); sumdb != nil || merkle != nil || ours != nil {
		t.Fatalf("entry %d: sumdb/tlog says %v, merkle %v, the client %v", a.Seq, sumdb, merkle, ours)
	}
}

func (j *jury) refuses(t *testing.T, a *answer, what string) {
	if sumdb, merkle, ours := j.verdicts(t, a); sumdb == nil || merkle == nil || !client.Refused(ours) {
		t.Fatalf("entry %d, %s: sumdb/tlog says %v, merkle %v, the client %v", a.Seq, what, sumdb, merkle, ours)
	}
}

func (j *jury) verdicts(t *testing.T, a *answer) (sumdb, merkle, ours error) {
	ours = j.askClient(t, a)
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

// open has sumdb/note check the signature of a checkpoint.
func (j *jury) open(signed string) (tlog.Tree, error) {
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

func (j *jury) segmentTree(t *testing.T, id string) tlog.Tree {
	for range 2 {
		if i := slices.IndexFunc(j.segments, func(s segment) bool { return s.ID == id }); i >= 0 {
			return tlog.Tree{N: j.segments[i].Entries, Hash: tlog.Hash(j.segments[i].Root)}
		}
		j.segments = j.node.segments(t) // the memtable may have been sealed for its age
	}
	t.Fatalf("the manifest has no segment %s", id)
	return tlog.Tree{}
}

// askClient takes the steps of Client.Verify for an answer that is at hand.
func (j *jury) askClient(t *testing.T, a *answer) error {
	text, err := json.Marshal(a)
	check(t, err)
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
