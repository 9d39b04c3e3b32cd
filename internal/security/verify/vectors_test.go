package verify

import (
	"cmp"
	"encoding/json"
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/trust"
	"github.com/scribe-ledger/scribe/tlog"
)

// A vector is a test case that all SDKs share. sdk/testdata/README.md defines its fields.
type vector struct {
	Name, Proof string
	Keys        []string
	Reject      bool
	Request     struct {
		Key       []byte  `json:"key_b64"`
		Start     []byte  `json:"start_b64"`
		End       []byte  `json:"end_b64"`
		Value     []byte  `json:"value_b64"`
		Record    []byte  `json:"record_b64"`
		Seq       *uint64 `json:"seq,string"`
		MinAsOf   uint64  `json:"min_as_of,string"`
		FirstAsOf uint64  `json:"first_as_of,string"`
		AsOfSeq   *uint64 `json:"as_of_seq,string"`
		Since     string
		Page      bool
	}
}

// TestVectors checks that this package alone reaches the verdicts of the shared vectors. Package
// client compares the results and the error texts, and runs the vectors that need a pin.
func TestVectors(t *testing.T) {
	for kind, check := range map[string]func(*vector) error{
		"inclusion": (*vector).inclusion, "latest": (*vector).latest, "range": (*vector).keyRange,
		"evidence": (*vector).evidence, "index": (*vector).index, "erasure": (*vector).erasure, "evidence_v2": (*vector).eitherFormat,
	} {
		var vectors []*vector
		text, err := os.ReadFile("../../../sdk/testdata/" + kind + ".json")
		if err := cmp.Or(err, json.Unmarshal(text, &vectors)); err != nil || len(vectors) == 0 {
			t.Fatalf("%s has %d vectors: %v", kind, len(vectors), err)
		}
		for _, v := range vectors {
			if err := check(v); v.Request.Since == "" && (err != nil) != v.Reject {
				t.Errorf("%s: %s: got %v, but reject is %t", kind, v.Name, err, v.Reject)
			}
		}
	}
}

func (v *vector) checkSigner(note string, c tlog.Checkpoint) error {
	return CheckSignature(note, c, trust.FollowChain(note, strings.Fields(strings.Join(v.Keys, " "))))
}

func (v *vector) inclusion() error {
	p, err := ParseProof([]byte(v.Proof))
	if err != nil {
		return err
	}
	r := &v.Request
	e, err := p.Check(Claim{Key: string(r.Key), Seq: r.Seq, Value: r.Value, HasValue: r.Value != nil})
	return cmp.Or(err, CheckSignature(p.Ledger.Checkpoint, e.Checkpoint, v.Keys))
}

func (v *vector) latest() error {
	_, err := CheckLatest([]byte(v.Proof), LatestClaim{string(v.Request.Key), v.Keys, v.Request.MinAsOf}, false)
	return err
}

func (v *vector) keyRange() error {
	r := &v.Request
	claim := CompleteClaim{Start: string(r.Start), End: string(r.End), Verifiers: v.Keys, AsOf: r.FirstAsOf}
	if r.AsOfSeq != nil {
		claim.AtMost = *r.AsOfSeq + 1
	}
	_, err := CheckComplete([]byte(v.Proof), claim)
	return err
}

func (v *vector) evidence() error {
	s, err := CheckStatement(v.Proof)
	if err != nil {
		return err
	}
	return v.checkSigner(s.Note, s.Checkpoint)
}

func (v *vector) index() error {
	s, err := CheckIndexStatement(v.Proof)
	if err != nil {
		return err
	}
	if !v.Request.Page {
		err = s.CheckWhole()
	}
	return cmp.Or(err, v.checkSigner(s.Note, s.Checkpoint))
}

func (v *vector) eitherFormat() error {
	if err := v.index(); !errors.Is(err, ErrOtherFormat) {
		return err
	}
	return v.evidence()
}

func (v *vector) erasure() error {
	r, err := CheckReceipt(v.Proof)
	if err != nil {
		return err
	}
	if value, noRecord := tlog.ParseRecord(v.Request.Record); noRecord == nil {
		err = CheckErased(&value, r.SubjectID, r.Status.Erased)
	}
	return cmp.Or(err, v.checkSigner(r.Note, r.Checkpoint))
}
