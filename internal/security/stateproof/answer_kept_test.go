package stateproof

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// answerAboutKeys returns a valid statement about MaxLimit keys of that length, in which every other field
// is as long as it can be.
func answerAboutKeys(keyBytes int) *Statement {
	s := &Statement{
		Checkpoint: tlog.Checkpoint{Origin: strings.Repeat("o", tlog.MaxCheckpointBytes), Size: maxUint},
		Size:       maxUint,
		Question:   &Question{Kind: AskKeys},
		Claim:      Claim{Scope: Scope{"k"}},
		Leaves:     make([]merkle.Hash, MaxLimit),
	}
	for i := 1; i < maxPrefixes; i++ {
		s.Scope = append(s.Scope, fmt.Sprintf("p%0*d", maxClaimPrefixBytes-1, i))
	}
	for i := range MaxLimit {
		s.Question.Keys = append(s.Question.Keys, KeyAt{Key: fmt.Sprintf("k%0*d", keyBytes-1, i)})
		s.Results = append(s.Results, maxUint-uint64(i))
	}
	return s
}

func TestLongestKeepableAnswerFitsInALine(t *testing.T) {
	const framingPerKey = 3
	s := answerAboutKeys(MaxRequestBytes/MaxLimit - framingPerKey)
	signatures := strings.Repeat("<", maxSignaturesBytes) // JSON takes six bytes for each.
	if err := s.Validate(); err != nil {
		t.Fatal(err)
	}
	if err := s.CheckKeepable(signatures); err != nil {
		t.Fatal(err)
	}
	if n := len(s.KeptLine(signatures)); n > MaxKeptLineBytes {
		t.Errorf("the line has %d bytes", n)
	}
}

// An honest node signs these statements, so only a client may reject them.
func TestUnusualQuestionsDoNotInvalidateAnAnswer(t *testing.T) {
	largeWrite := answerAboutKeys(1000)
	if err := largeWrite.Validate(); err != nil {
		t.Errorf("the proof of a large write is invalid: %v", err)
	}
	if largeWrite.CheckKeepable("") == nil {
		t.Error("the proof of a large write is keepable")
	}

	beyondEnd := &Statement{Checkpoint: tlog.Checkpoint{Size: 5}, Size: 5, Claim: Claim{Results: []uint64{0}},
		Question: &Question{Kind: AskKeys, Keys: []KeyAt{{Key: "a", Before: 9}}}}
	if err := beyondEnd.Validate(); err != nil {
		t.Errorf("the answer about a seq beyond the ledger is invalid: %v", err)
	}
	if _, _, err := new(Entries).Results(beyondEnd); err == nil {
		t.Error("a client accepts the answer about a seq beyond the ledger")
	}
}

func TestUnparsableStatementsAreNotKeepable(t *testing.T) {
	for name, s := range map[string]*Statement{
		"checkpoint of 2^53 entries": {Checkpoint: tlog.Checkpoint{Size: maxUint + 1}, Question: &Question{Kind: AskKeys}},
		"nine values of eq":          {Question: &Question{Kind: AskQuery, Limit: 1, Eq: make([]string, 9)}},
		"seq and time":               {Question: &Question{Kind: AskKeys, AsOf: 1, ByTime: true}},
	} {
		_, _, parseErr := ParseKeptAnswer(s.KeptLine(""))
		if err := s.CheckKeepable(""); err == nil || parseErr == nil {
			t.Errorf("%s: CheckKeepable returns %v and ParseKeptAnswer %v, want two errors", name, err, parseErr)
		}
	}
}

func TestUnreadableLinesAreRejected(t *testing.T) {
	for line, want := range map[string]string{
		`{"format":"scribe-answer-v2","statement":{}}`: ErrLaterVersion.Error(),
		`{"format":"scribe-answer-v1","statement":{}}`: "malformed line",
		`{"format":"scribe-evidence-v1"}`:              "malformed line",
		`{"format":"scribe-answer-v1","sta`:            "malformed line",
		`{"format":"scribe-answer-v1"}`:                "malformed statement",
	} {
		if _, _, err := ParseKeptAnswer([]byte(line)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want an error with %q", line, err, want)
		}
	}
}

// ParseClaim rejects these prefixes too, but Validate also gets statements that were never encoded.
func TestStatementWithInvalidPrefixesIsInvalid(t *testing.T) {
	for _, scope := range []Scope{{"b", "a"}, strings.Split("0123456789abcdefghijklmnopqrstuvw", "")} {
		s := &Statement{Question: &Question{Kind: AskKeys}, Claim: Claim{Scope: scope}}
		if err := s.Validate(); err == nil || !strings.Contains(err.Error(), "invalid list of prefixes") {
			t.Errorf("%q: got %v, want an invalid list of prefixes", scope, err)
		}
	}
}

// Released clients have kept such answers, and an audit must be able to report them.
func TestInvalidAnswersCanBeParsed(t *testing.T) {
	s := &Statement{Checkpoint: tlog.Checkpoint{Origin: "o", Size: 5}, Size: 5, Question: &Question{Kind: AskQuery, Limit: 1},
		Claim: Claim{Exact: true, More: true, Cursor: make([]byte, maxCursorBytes+1), Scope: Scope{strings.Repeat("p", maxClaimPrefixBytes+1)}}}
	signatures := strings.Repeat("x", MaxKeptLineBytes)
	got, gotSignatures, err := ParseKeptAnswer(s.KeptLine(signatures))
	if err != nil || gotSignatures != signatures || !bytes.Equal(got.Append(nil), s.Append(nil)) {
		t.Fatalf("the parsed answer differs: %v", err)
	}
	if got.Validate() == nil {
		t.Error("the statement is valid")
	}
}
