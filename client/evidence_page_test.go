package client

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
)

func TestChoiceOfEvidencePage(t *testing.T) {
	type page struct{ Version, SHA256 string }
	var rows []struct {
		Name, Proof string
		Keys        []string
		Want        struct {
			Page   page
			GoPage page `json:"go_page"`
		}
	}
	text, err := os.ReadFile("../sdk/testdata/evidence_page.json")
	if err := cmp.Or(err, json.Unmarshal(text, &rows)); err != nil {
		t.Fatal(err)
	}
	for _, row := range rows {
		t.Run(row.Name, func(t *testing.T) {
			f, err := checkAnyEvidence([]byte(row.Proof), row.Keys...)
			if err != nil {
				t.Fatal(err)
			}
			f.Records, f.Index = nil, nil // The fields only describe the file.
			html, err := f.HTML()
			if err != nil {
				t.Fatal(err)
			}
			want := cmp.Or(row.Want.GoPage, row.Want.Page)
			head, rest, _ := strings.Cut(string(html), documentOpen)
			template := head + documentOpen + rest[strings.Index(rest, documentClose):]
			if want.SHA256 != "" {
				// The hash identifies the version, which the oldest pages do not state.
				if got := fmt.Sprintf("%x", sha256.Sum256([]byte(template))); got != want.SHA256 {
					t.Errorf("the page differs from the released page %s", want.Version)
				}
			} else if !strings.Contains(head, `"scribe-page" content="`+want.Version+`"`) {
				t.Errorf("the page does not have version %s", want.Version)
			}
			if _, err := checkAnyEvidence(html, row.Keys...); err != nil {
				t.Error(err)
			}
		})
	}
}

// checkAnyEvidence is like CheckEvidence, but accepts the answer to a query that may omit documents.
func checkAnyEvidence(data []byte, verifiers ...string) (*EvidenceFile, error) {
	f, err := CheckEvidence(data, verifiers...)
	if errors.Is(err, ErrIncomplete) {
		return f, nil
	}
	return f, err
}
