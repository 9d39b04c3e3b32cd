package vectors

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"os"
	"path/filepath"
	"strconv"
	"testing"
)

func TestVectorsAreCurrent(t *testing.T) {
	for kind, generate := range map[string]func(*suite){
		"checkpoint": checkpointVectors, "inclusion": inclusionVectors, "portable": portableVectors,
		"consistency": consistencyVectors, "latest": latestVectors, "history": historyVectors,
		"range": rangeVectors, "trust": trustVectors, "evidence": evidenceVectors, "index": indexVectors,
		"encrypted": encryptedVectors, "erasure": receiptVectors, "stateproof": stateProofVectors, "evidence_v2": extractFileVectors,
		"answer": signedAnswerVectors, "evidence_page": evidencePageVectors, "index_state": stateQueryVectors,
	} {
		var s suite
		generate(&s)
		names := make(map[string]bool)
		for _, v := range s.vectors {
			if names[v.Name] {
				t.Errorf("%s has two vectors named %q", kind, v.Name)
			}
			names[v.Name] = true
		}
		checkFile(t, kind, s.vectors)
	}
	checkFile(t, "index_spans", spanVectors())
	checkFile(t, "hints", hintVectors())
}

func checkFile(t *testing.T, kind string, vectors any) {
	checkText(t, kind, encodeJSON(vectors, " "))
}

func checkText(t *testing.T, kind, want string) {
	name := filepath.Join("../../../sdk/testdata", kind+".json")
	if os.Getenv("UPDATE_VECTORS") != "" {
		if err := os.WriteFile(name, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(name)
	if err != nil || string(bytes.ReplaceAll(got, []byte("\r\n"), []byte("\n"))) != want {
		t.Errorf("%s is not current (%v): run UPDATE_VECTORS=1 go test ./internal/test/vectors", name, err)
	}
}

// A vector is one test case. sdk/testdata/README.md defines its fields.
type vector struct {
	Name    string   `json:"name"`
	Rule    string   `json:"rule"`
	Keys    []string `json:"keys"`
	Request object   `json:"request"`
	Proof   string   `json:"proof"`
	Want    object   `json:"want,omitempty"`
	Reject  bool     `json:"reject,omitempty"`
	Reason  string   `json:"reason,omitempty"`
	TooOld  bool     `json:"too_old,omitempty"`

	Inconclusive bool `json:"inconclusive,omitempty"`
}

// A suite collects the vectors of one file.
type suite struct {
	vectors []*vector
	rule    string // of the vectors that are added next
}

// accept adds a valid proof, which is text or an object. The vector trusts ledgerKey.
func (s *suite) accept(name string, request object, proof any, want object) *vector {
	text, ok := proof.(string)
	if !ok {
		text = encodeJSON(proof, "")
	}
	v := &vector{Name: name, Rule: s.rule, Keys: []string{ledgerKey.verifier}, Request: request.clone(), Proof: text, Want: want}
	s.vectors = append(s.vectors, v)
	return v
}

// reject adds a forgery. The Go client's error must contain reason.
func (s *suite) reject(name string, request object, proof any, reason string) *vector {
	v := s.accept(name, request, proof, nil)
	v.Reject, v.Reason = true, reason
	return v
}

func (v *vector) trusting(keys ...*signer) {
	v.Keys = []string{}
	for _, k := range keys {
		v.Keys = append(v.Keys, k.verifier)
	}
}

func encodeJSON(v any, indent string) string {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	e.SetIndent("", indent)
	if err := e.Encode(v); err != nil {
		panic(err)
	}
	return b.String()
}

func b64[T string | []byte](b T) string { return base64.StdEncoding.EncodeToString([]byte(b)) }

func decimal(n uint64) string { return strconv.FormatUint(n, 10) }

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
