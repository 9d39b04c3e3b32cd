package client

import (
	"cmp"
	"encoding/json"
	"errors"
	"os"
	"strings"
	"testing"
)

// Every file gets the newest page, which verifies.
func TestEvidencePage(t *testing.T) {
	var rows []struct {
		Name, Proof string
		Keys        []string
	}
	known := strings.Fields(knownPages)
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
			html, err := f.HTML()
			if err != nil {
				t.Fatal(err)
			}
			head, rest, _ := strings.Cut(string(html), documentOpen)
			_, tail, _ := strings.Cut(rest, documentClose)
			if templateHash(head, tail) != known[len(known)-1] {
				t.Error("the page is not the newest one")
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
