package client

import (
	"encoding/json"
	"os"
	"slices"
	"testing"
)

var (
	readsByName = map[string]readKind{
		"key": readKey, "history": readHistory, "range": readRange, "query": readQuery, "query_page": readQueryPage,
		"changes": readChanges, "records": readRecords, "stored_entries": readStoredEntries,
		"size_at_time": readSizeAtTime, "report": readReport, "comparison": readComparison,
	}
	pointsByName = map[string]readPoint{"": atNewest, "seq": atSeq, "time": atTime, "version": atVersion}
	scopesByName = map[string]accessScope{
		"unlimited":              {},
		"prefixes":               {hasPrefixes: true},
		"prefixes_and_neighbors": {hasPrefixes: true, hasNeighborProofs: true},
	}
	proofNames = map[proofKind]string{
		inclusionProof: "inclusion", signedAnswer: "answer", stateProof: "state", segmentProof: "segments",
		entryBundles: "bundles",
	}
)

func lookUpName[T any](t *testing.T, byName map[string]T, name string) T {
	t.Helper()
	value, ok := byName[name]
	if !ok {
		t.Fatalf("unknown name %q", name)
	}
	return value
}

// declineAll returns the choices for a read whose server declines every proof.
func declineAll(t *testing.T, r proofRequest, scope accessScope, o proofOptions) (choices []proofChoice) {
	t.Helper()
	for declined := noProof; ; {
		choice := chooseProof(r, scope, o, declined)
		if choice.proof == noProof {
			return choices
		}
		if declined.has(choice.proof) {
			t.Fatalf("%+v, %+v, %+v: the %s proof is chosen again", r, scope, o, proofNames[choice.proof])
		}
		choices = append(choices, choice)
		declined |= choice.proof
	}
}

// describeChoice returns a choice in the notation of the shared table.
func describeChoice(choice proofChoice) string {
	guarantees := map[Proven]string{
		{Guarantee: Included}:              "included",
		{Guarantee: Current}:               "proven",
		{Guarantee: Current, Signed: true}: "signed",
	}
	return proofNames[choice.proof] + ": " + guarantees[Proven{Guarantee: choice.guarantee, Signed: choice.isSigned}]
}

func TestChoiceOfProof(t *testing.T) {
	var rows []struct {
		Name    string
		Request struct {
			Read, At      string
			HasSignedTime bool `json:"has_signed_time"`
		}
		AccessKey     string `json:"access_key"`
		Options, Want []string
	}
	text, err := os.ReadFile("../sdk/testdata/proof_choice.json")
	if err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(text, &rows); err != nil || len(rows) == 0 {
		t.Fatalf("the table has %d rows: %v", len(rows), err)
	}
	for _, row := range rows {
		request := proofRequest{
			read:          lookUpName(t, readsByName, row.Request.Read),
			at:            lookUpName(t, pointsByName, row.Request.At),
			hasSignedTime: row.Request.HasSignedTime,
		}
		options := proofOptions{
			inclusionOnly: slices.Contains(row.Options, "inclusion_only"),
			signedAnswers: slices.Contains(row.Options, "signed_answers"),
		}
		var got []string
		for _, choice := range declineAll(t, request, lookUpName(t, scopesByName, row.AccessKey), options) {
			got = append(got, describeChoice(choice))
		}
		if !slices.Equal(got, row.Want) {
			t.Errorf("%s: got %q, want %q", row.Name, got, row.Want)
		}
	}
}

// TestDecliningGainsNothing checks the rule behind the table for every input.
func TestDecliningGainsNothing(t *testing.T) {
	var requests []proofRequest
	for _, read := range readsByName {
		for _, at := range pointsByName {
			requests = append(requests, proofRequest{read: read, at: at}, proofRequest{read: read, at: at, hasSignedTime: true})
		}
	}
	allOptions := []proofOptions{{}, {inclusionOnly: true}, {signedAnswers: true}, {inclusionOnly: true, signedAnswers: true}}
	for _, r := range requests {
		for _, scope := range scopesByName {
			for _, o := range allOptions {
				checkChoices(t, r, scope, o)
			}
		}
	}
}

func checkChoices(t *testing.T, r proofRequest, scope accessScope, o proofOptions) {
	choices := declineAll(t, r, scope, o)
	fail := func(problem string) { t.Errorf("%+v, %+v, %+v: %s: %+v", r, scope, o, problem, choices) }
	if len(choices) == 0 {
		fail("the read fails although the server has declined nothing")
		return
	}
	strength := func(c proofChoice) int {
		switch {
		case c.guarantee == Included:
			return 0
		case c.isSigned:
			return 1
		default:
			return 2
		}
	}
	if !slices.IsSortedFunc(choices, func(a, b proofChoice) int { return strength(a) - strength(b) }) {
		fail("a fallback is weaker than the proof that was declined")
	}
	hasConsent := o.signedAnswers || r.read == readComparison
	for _, choice := range choices {
		if choice.guarantee == Included && r.at != atVersion && !o.inclusionOnly {
			fail("inclusion is chosen without the caller's option")
		}
		if choice.isSigned && !scope.hasPrefixes && !hasConsent {
			fail("a signed answer is chosen without prefixes or consent")
		}
		if choice.isByConsent && !hasConsent {
			fail("an answer for any access key is accepted without consent")
		}
	}
	// proofPlan.settlesForInclusion relies on this.
	if (choices[0].proof == inclusionProof) != (chooseProof(r, accessScope{}, o, noProof).proof == inclusionProof) {
		fail("the choice of inclusion depends on the access key")
	}
}
