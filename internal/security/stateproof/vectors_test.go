package stateproof

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/tlog"
)

// A vector is a test case of stateproof.json. sdk/testdata/README.md defines its fields.
type vector struct {
	Name, Reason string
	Proof        []byte
	Reject       bool
	Request      struct {
		Key     []byte `json:"key_b64"`
		Start   []byte `json:"start_b64"`
		End     []byte `json:"end_b64"`
		Reverse bool
		Earlier []byte
	}
	Want result
}

type result struct {
	AsOf    uint64 `json:"as_of,string"`
	All     bool
	Start   []byte `json:"start_b64"`
	End     []byte `json:"end_b64"`
	Value   []byte `json:"value_b64"`
	Records []seqOnly
}

type seqOnly struct {
	Seq uint64 `json:",string"`
}

func loadVectors(t testing.TB) (vectors []vector) {
	text, err := os.ReadFile("../../../sdk/testdata/stateproof.json")
	if err := errors.Join(err, json.Unmarshal(text, &vectors)); err != nil || len(vectors) == 0 {
		t.Fatalf("%d vectors: %v", len(vectors), err)
	}
	return vectors
}

func verify(v View, proof []byte) (*Proof, *State, View, error) {
	p, err := Decode(proof)
	if err != nil {
		return nil, nil, v, err
	}
	c, _, err := tlog.ParseCheckpoint(p.Checkpoint)
	if err != nil {
		return nil, nil, v, err
	}
	s, v, err := v.Verify(p, c)
	return p, s, v, err
}

// answer verifies a proof, and answers the vector's request from it.
func (v *vector) answer(proof []byte) (got result, err error) {
	var view View
	if v.Request.Earlier != nil {
		if _, _, view, err = verify(view, v.Request.Earlier); err != nil {
			panic(err)
		}
	}
	p, s, _, err := verify(view, proof)
	if err != nil {
		return got, err
	}
	var records []tlog.Record
	switch r := &v.Request; {
	case r.Key != nil:
		records, got.All, err = s.Versions(r.Key)
		newest, newestErr := s.Newest(r.Key)
		if (err == nil) != (newestErr == nil) || newest != nil && newest.Seq != records[0].Seq {
			panic("Newest contradicts Versions")
		}
		if newest != nil && s.ClaimedValue(newest.Seq) != nil {
			if got.Value = s.ClaimedValue(newest.Seq).Data; sha256.Sum256(got.Value) != newest.ValueHash {
				err = errors.New("wrong value")
			}
		}
	case len(p.Spans) != 1:
		err = errors.New("no span")
	default:
		got.Start, got.End = p.Spans[0].Start, p.Spans[0].End
		if _, _, err = (Range{Span: Span{r.Start, r.End}, Reverse: r.Reverse}).After(p.Spans[0]); err == nil {
			records, err = s.Range(p.Spans[0])
		}
	}
	got.AsOf, got.Records = s.Size, []seqOnly{}
	for _, r := range records {
		got.Records = append(got.Records, seqOnly{r.Seq})
	}
	return got, err
}

func TestVectors(t *testing.T) {
	for _, v := range loadVectors(t) {
		switch got, err := v.answer(v.Proof); {
		case v.Reject && (err == nil || !strings.Contains(err.Error(), v.Reason)):
			t.Errorf("%s: got %v, want an error with %q", v.Name, err, v.Reason)
		case !v.Reject && (err != nil || !reflect.DeepEqual(got, v.Want)):
			t.Errorf("%s: got %+v, %v, want %+v", v.Name, got, err, v.Want)
		}
	}
}

// TestNoChangedByteChangesAnAnswer allows another answer only for another question: a different size
// or span, which a client compares with its request.
func TestNoChangedByteChangesAnAnswer(t *testing.T) {
	for _, v := range slices.DeleteFunc(loadVectors(t), func(v vector) bool { return v.Reject }) {
		for i := range v.Proof {
			changed := bytes.Clone(v.Proof)
			changed[i] ^= 1
			got, err := v.answer(changed)
			isSameQuestion := got.AsOf == v.Want.AsOf && bytes.Equal(got.Start, v.Want.Start) && bytes.Equal(got.End, v.Want.End)
			if err == nil && isSameQuestion && !slices.Equal(got.Records, v.Want.Records) && !isPrefix(got, v.Want) {
				t.Errorf("%s: byte %d changes the answer to %+v", v.Name, i, got)
			}
		}
	}
}

// isPrefix reports whether got is the start of the versions in want, and does not claim to be all.
func isPrefix(got, want result) bool {
	n := len(got.Records)
	return got.Start == nil && !got.All && n > 0 && n < len(want.Records) && slices.Equal(got.Records, want.Records[:n])
}

// FuzzProof checks that a proof has one encoding, and that no input makes the verifier panic.
func FuzzProof(f *testing.F) {
	for _, v := range loadVectors(f) {
		f.Add(v.Proof)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if p, err := Decode(b); err == nil && !bytes.Equal(p.Append(nil), b) {
			t.Fatalf("%x is encoded as %x", b, p.Append(nil))
		}
		if _, s, _, err := verify(View{}, b); err == nil {
			_, _, _ = s.Versions([]byte("m"))
			_, _ = s.Range(Span{})
		}
	})
}

func FuzzRequest(f *testing.F) {
	want := Request{Values: true, WholeLedger: true, AtLeast: 300, AsOf: 7, Held: Held{Pin: 9, Runs: []Run{{3, 4}, {200, 500}}},
		Keys:      [][]byte{[]byte("a"), {0xff}},
		Ranges:    []Range{{Span{[]byte("a"), []byte("b")}, 10, true}},
		Histories: []History{{[]byte("c"), MaxLimit}}}
	if got, err := ParseRequest(want.Append(nil)); err != nil || !reflect.DeepEqual(got, want) {
		f.Fatalf("got %+v, %v", got, err)
	}
	f.Add(want.Append(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		r, err := ParseRequest(b)
		if again, againErr := ParseRequest(r.Append(nil)); err == nil && (againErr != nil || !reflect.DeepEqual(again, r)) {
			t.Fatalf("%+v becomes %+v, %v", r, again, againErr)
		}
	})
}

func FuzzParseExtract(f *testing.F) {
	f.Add((&Extract{Kind: ExtractQuery, Scope: Scope{"a"}, Size: 3, Index: "i", Eq: []string{"x"}}).Key())
	f.Fuzz(func(t *testing.T, key []byte) {
		x := ParseExtract(&tlog.Record{Op: tlog.OpDelete, Seq: 9, Key: key, Principal: FilterPrincipal})
		if x != nil && (x.Count > 9 || !bytes.Equal(x.Key(), key)) {
			t.Errorf("got %+v, which the key does not record", x)
		}
	})
}

// FuzzAnswer checks that whatever a signature covers has only one encoding.
func FuzzAnswer(f *testing.F) {
	for kind := AskKeys; kind <= AskQuery; kind++ {
		q := &Question{Kind: kind, ByTime: true, Keys: []KeyAt{{"a", 3}}, Limit: 2, Key: []byte("a"), Eq: []string{"1"}}
		claim := (&Claim{Scope: Scope{"a"}, Results: []uint64{0}}).Append(nil, kind)
		f.Add((&AnswerRequest{Held: Held{7, []Run{{1, 3}}}, Included: []Run{{4, 6}}, Question: q}).Append(nil))
		f.Add((&Answer{new(Proof), q, claim, "signature"}).Append(nil))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if r, err := ParseAnswerRequest(b); err == nil && !bytes.Equal(r.Append(nil), b) {
			t.Errorf("the request %+v has two encodings", r)
		}
		if a, err := DecodeAnswer(b); err == nil && a.Question != nil {
			if c, err := ParseClaim(a.Claim, a.Question.Kind); err == nil && !bytes.Equal(c.Append(nil, a.Question.Kind), a.Claim) || !bytes.Equal(a.Append(nil), b) {
				t.Errorf("the answer %+v has two encodings", a)
			}
		}
	})
}
