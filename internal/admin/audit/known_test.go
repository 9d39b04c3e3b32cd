package audit

import (
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
)

// answerFinding returns the finding that accuses a statement.
func answerFinding(s *stateproof.Statement) Finding {
	return Finding{Kind: KindAnswer, Subject: fmt.Sprintf("%.16x", sha256.Sum256(s.Append(nil))), Problem: "recorded earlier"}
}

func requireFindings(t *testing.T, r *Report, want ...Finding) {
	t.Helper()
	isMissing := func(f Finding) bool { return !slices.ContainsFunc(r.Findings, f.isAbout) }
	if len(r.Findings) != len(want) || slices.ContainsFunc(want, isMissing) {
		t.Fatalf("got the findings %v, want %v", r.Findings, want)
	}
}

// TestOnlyProvenStatementsClearFindings starts from a state in which an earlier version has accused both
// true and false statements.
func TestOnlyProvenStatementsClearFindings(t *testing.T) {
	l, dir := newLedger(t), t.TempDir()
	honest, forged := l.sampleExtracts()
	l.addIndex("tags")
	var extracts []Finding
	for _, seq := range l.recordExtracts(honest[0], honest[1], forged[0]) {
		extracts = append(extracts, Finding{Kind: KindExtract, Seq: &seq, Problem: "recorded earlier"})
	}
	trueVersions, trueQuery, falseVersions := extracts[0], extracts[1], extracts[2]
	f := l.feed(nil)
	kept, query, lie, lost := f.trueAnswer(0, 0), f.queryAnswer(l, 1), f.falseAnswer(0, 2), f.trueAnswer(0, 3)
	o := Options{Lies: filepath.Join(dir, "lies"), Answers: []string{filepath.Join(dir, "log")}}
	var state *State
	f.resume(&state, o)
	state.findings = append(extracts, answerFinding(kept), answerFinding(query), answerFinding(lie), answerFinding(lost))
	writeLog(t, o.Lies, f.kept(kept, query, lie))
	writeLog(t, o.Answers[0], f.kept(f.trueAnswer(0, 4))) // It asks the same as the lost answer, but is another statement.
	all := slices.Clone(state.findings)
	requireFindings(t, f.resume(&state, o), all...)

	o.All = true
	f.modify = editing(1) // Nothing is proven over entries that the source has modified.
	if r := f.resume(&state, o); r.Cleared != 0 || len(r.Findings) != len(all)+1 {
		t.Fatalf("a corrupt source: %+v", r)
	}
	f.modify, o.NoValues = withoutValue, true
	requireFindings(t, f.resume(&state, o), trueQuery, falseVersions, answerFinding(query), answerFinding(lie), answerFinding(lost))
	if slices.ContainsFunc(state.findings, trueVersions.isAbout) {
		t.Error("the state still has a cleared finding")
	}
	f.modify, o.NoValues = nil, false
	r := f.resume(&state, o)
	requireFindings(t, r, falseVersions, answerFinding(lie), answerFinding(lost))
	if r.Cleared != 2 {
		t.Errorf("cleared %d findings, want 2", r.Cleared)
	}
	writeLog(t, o.Answers[0], f.kept(lost))
	requireFindings(t, f.resume(&state, o), falseVersions, answerFinding(lie))
}

// TestFullStateHidesNoLie checks a state that had no space for a real finding among the false ones.
func TestFullStateHidesNoLie(t *testing.T) {
	f := filledFeed(t)
	o := Options{Lies: filepath.Join(t.TempDir(), "lies"), Confirm: true}
	var accused []*stateproof.Statement
	var full *State
	f.resume(&full, o)
	for nonce := range maxReported {
		accused = append(accused, f.trueAnswer(1, nonce))
		full.findings = append(full.findings, answerFinding(accused[nonce]))
	}
	o.All = true
	auditAll := func(lastLine []byte) (*Report, *State) {
		state, err := DecodeState(full.Encode())
		testkit.NoError(t, err)
		writeLog(t, o.Lies, f.kept(accused...), lastLine)
		return f.resume(&state, o), state
	}

	if r, _ := auditAll(nil); !r.Confirmable || r.More || r.Cleared != maxReported {
		t.Errorf("without a lie: %+v", r)
	}
	lie := f.falseAnswer(2, 0)
	_, state := auditAll(f.kept(lie))
	requireFindings(t, f.resume(&state, Options{}), answerFinding(lie))
	if r, _ := auditAll([]byte(`{"format":"scribe-answer-v2"}`)); r.Cleared != 0 {
		t.Errorf("cleared %d findings although a lie is undecided", r.Cleared)
	}
}
