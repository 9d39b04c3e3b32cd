package verify

import (
	"cmp"
	"encoding/json"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/evidence"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/tlog"
)

// A stateQueryVector is a test case of index_state.json. sdk/testdata/README.md defines its fields.
type stateQueryVector struct {
	Name, Reason string
	Proof        []byte
	Reject       bool
	Request      evidence.IndexClaim
	Want         struct{ Records []resultSeq }
}

type resultSeq struct {
	Seq uint64 `json:",string"`
}

// check returns the results of the query. The forgeries are valid state proofs.
func (v *stateQueryVector) check(t *testing.T) (results []resultSeq, _ error) {
	proof, err := stateproof.Decode(v.Proof)
	if err != nil {
		t.Fatalf("%s: %v", v.Name, err)
	}
	checkpoint, _, noteErr := tlog.ParseCheckpoint(proof.Checkpoint)
	state, _, err := stateproof.View{}.Verify(proof, checkpoint)
	if err := cmp.Or(noteErr, err); err != nil {
		t.Fatalf("%s: %v", v.Name, err)
	}

	s, err := CheckIndexState(state, proof, checkpoint, v.Request)
	if err != nil {
		return nil, err
	}
	for _, r := range s.Results() {
		results = append(results, resultSeq{r.Seq})
	}
	return results, nil
}

func TestStateQueryVectors(t *testing.T) {
	var vectors []stateQueryVector
	text, err := os.ReadFile("../../../sdk/testdata/index_state.json")
	if err := cmp.Or(err, json.Unmarshal(text, &vectors)); err != nil || len(vectors) == 0 {
		t.Fatalf("%d vectors: %v", len(vectors), err)
	}
	for _, v := range vectors {
		switch got, err := v.check(t); {
		case v.Reject && !isProofError(err, v.Reason):
			t.Errorf("%s: got %v, want an invalid proof with %q", v.Name, err, v.Reason)
		case !v.Reject && (err != nil || !slices.Equal(got, v.Want.Records)):
			t.Errorf("%s: got %v, %v, want %v", v.Name, got, err, v.Want.Records)
		}
	}
}

func TestMalformedStatusesAreRejected(t *testing.T) {
	_, err := CheckStatuses([]byte(`{"erasures":[],"erasures":[]}`), new(tlog.Checkpoint))
	if !isProofError(err, "duplicate") {
		t.Errorf("got %v, want an invalid proof with a duplicate field", err)
	}
}

func isProofError(err error, reason string) bool {
	var invalid *ProofError
	return errors.As(err, &invalid) && strings.Contains(err.Error(), reason)
}
