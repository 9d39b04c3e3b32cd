package audit

import (
	"path/filepath"
	"testing"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sstable"
)

// TestFalseAnswers signs one answer for each kind of lie. A client accepts most of them, because it
// cannot see what is missing.
func TestFalseAnswers(t *testing.T) {
	l := newLedger(t)
	oldA, b, a, c := l.Put("a", nil), l.Put("b", nil), l.Put("a", nil), l.Put("c", nil)
	l.addIndex("tags")
	f := l.feed(func(e *sstable.Entry) { e.Time = int64(e.Seq) })
	size := uint64(len(f.entries))

	answer := func(q stateproof.Question, seqs ...uint64) *stateproof.Statement {
		s := f.statement(q, size, 0)
		for _, seq := range seqs {
			s.Results, s.Leaves = append(s.Results, seq+1), append(s.Leaves, f.leafTree[seq])
		}
		return s
	}
	edited := func(s *stateproof.Statement, edit func(*stateproof.Statement)) *stateproof.Statement {
		edit(s)
		return s
	}
	aAndB := stateproof.Question{Kind: stateproof.AskRange, Limit: 10, Span: stateproof.Span{Start: []byte("a"), End: []byte("c")}}
	// The question is as of the time of entry b, and the answer as of entry last.
	upToB := func(last uint64, seqs ...uint64) *stateproof.Statement {
		s := answer(aAndB, seqs...)
		s.Question.ByTime, s.Question.Time, s.Size = true, int64(b), last+1
		return s
	}

	for name, tt := range map[string]struct {
		answer  *stateproof.Statement
		problem string
	}{
		"true":              {answer(aAndB, a, b), ""},
		"true as of a time": {upToB(b, oldA, b), ""},
		"omitted":           {answer(aAndB, a), "omits entry"},
		"superseded":        {answer(aAndB, oldA, b), "which is superseded by entry"},
		"outside the range": {answer(aAndB, a, b, c), "does not match the question"},
		"reordered":         {answer(aAndB, b, a), "in the wrong order"},
		"later state":       {upToB(a, a, b), "which is after the requested time"},
		"earlier state":     {upToB(oldA, oldA), "which is not after the requested time"},
		"other value": {edited(answer(aAndB, a, b), func(s *stateproof.Statement) { s.Leaves[1] = merkle.Hash{1} }),
			"a record or value that entry"},
		"other history": {edited(answer(aAndB, a, b), func(s *stateproof.Statement) { s.Checkpoint.Root = merkle.Hash{1} }),
			"but the audited history has root"},
		"undeclared supplement": {edited(f.queryAnswer(l, 0), func(s *stateproof.Statement) { s.Supplement = 2 }),
			"names a supplement that index by-tags did not have"},
	} {
		t.Run(name, func(t *testing.T) {
			log := filepath.Join(t.TempDir(), "log")
			writeLog(t, log, f.kept(tt.answer))

			r := f.runAudit(f.auditor(nil, Options{Answers: []string{log}}))

			if tt.problem == "" {
				requireAnswers(t, r, AnswerCounts{Checked: 1}, 0)
				return
			}
			wantFinding(t, r, KindAnswer, tt.problem)
		})
	}
}

// TestAnswerNeedsAProofOfItsCheckpoint checks that a source cannot save a false answer from its check
// by withholding a proof.
func TestAnswerNeedsAProofOfItsCheckpoint(t *testing.T) {
	f, log := filledFeed(t), filepath.Join(t.TempDir(), "log")
	writeLog(t, log, f.kept(f.falseAnswer(6, 0)))
	f.unproven = 7
	wantFinding(t, f.runAudit(f.auditor(nil, Options{Answers: []string{log}})), KindTree, "proof")
}
