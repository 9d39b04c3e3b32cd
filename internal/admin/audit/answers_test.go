package audit

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/tlog"
)

// statement returns a statement without results about the first size entries. nonce makes it unique.
func (f *memoryFeed) statement(q stateproof.Question, size uint64, nonce int) *stateproof.Statement {
	copy(q.Nonce[:], fmt.Sprint(nonce))
	at := tlog.Checkpoint{Origin: f.key.Origin(), Size: size, Root: merkle.RootOf(f.leafTree[:size])}
	return &stateproof.Statement{Checkpoint: at, Size: size, Question: &q}
}

// trueAnswer returns the answer to a read of the key of entry seq, as of that entry.
func (f *memoryFeed) trueAnswer(seq uint64, nonce int) *stateproof.Statement {
	s := f.statement(stateproof.Question{Kind: stateproof.AskKeys, Keys: []stateproof.KeyAt{{Key: string(f.entries[seq].Key)}}}, seq+1, nonce)
	s.Results, s.Leaves = []uint64{seq + 1}, []merkle.Hash{f.leafTree[seq]}
	return s
}

// falseAnswer is like trueAnswer, but denies that the key exists.
func (f *memoryFeed) falseAnswer(seq uint64, nonce int) *stateproof.Statement {
	s := f.trueAnswer(seq, nonce)
	s.Results, s.Leaves = []uint64{0}, nil
	return s
}

// queryAnswer returns the true answer to a query of the index by-tags that has no results.
func (f *memoryFeed) queryAnswer(l *testLedger, nonce int) *stateproof.Statement {
	q := stateproof.Question{Kind: stateproof.AskQuery, Index: "by-tags", Eq: []string{"none"}, Limit: 10}
	s := f.statement(q, uint64(len(f.entries)), nonce)
	s.Definition = l.Node.Ledger().Indexes().Find(q.Index).Encode(true)
	return s
}

func (f *memoryFeed) signatures(s *stateproof.Statement) string {
	signatures, err := sign.Answer(s.Append(nil), f.key)
	testkit.NoError(f.t, err)
	return signatures
}

// kept returns the lines of an answer log.
func (f *memoryFeed) kept(statements ...*stateproof.Statement) (lines []byte) {
	for _, s := range statements {
		lines = append(lines, s.KeptLine(f.signatures(s))...)
	}
	return lines
}

// keptTrue returns count true answers about entry seq, with the nonces from first on.
func (f *memoryFeed) keptTrue(seq uint64, first, count int) (lines []byte) {
	for nonce := range count {
		lines = append(lines, f.kept(f.trueAnswer(seq, first+nonce))...)
	}
	return lines
}

// resume runs one step in a new auditor, and replaces *state with what a state file would then hold.
func (f *memoryFeed) resume(state **State, o Options) *Report {
	f.t.Helper()
	return f.resumeWith(f, state, o)
}

// resumeWith is like resume, but reads from a feed that wraps f.
func (f *memoryFeed) resumeWith(feed Feed, state **State, o Options) *Report {
	f.t.Helper()
	a := f.auditor(*state, o)
	r, err := a.Feed(f.t.Context(), feed)
	testkit.NoError(f.t, err)
	*state, err = DecodeState(a.State().Encode())
	testkit.NoError(f.t, err)
	return r
}

func writeLog(t *testing.T, path string, parts ...[]byte) {
	t.Helper()
	testkit.NoError(t, os.WriteFile(path, slices.Concat(parts...), 0o600))
}

func gzipped(t *testing.T, text []byte) []byte {
	var b bytes.Buffer
	w, _ := gzip.NewWriterLevel(&b, gzip.NoCompression) // A test can then find its lines in the file.
	_, err := w.Write(text)
	testkit.NoError(t, err)
	testkit.NoError(t, w.Close())
	return b.Bytes()
}

func requireAnswers(t *testing.T, r *Report, want AnswerCounts, findings int) {
	t.Helper()
	if r.Answers != want || len(r.Findings) != findings {
		t.Fatalf("got %+v with the findings %v, want %+v and %d findings", r.Answers, r.Findings, want, findings)
	}
}

func filledFeed(t *testing.T) *memoryFeed {
	l := newLedger(t)
	l.Fill(20)
	return l.feed(nil)
}

func TestPendingLineCostsOnlyItself(t *testing.T) {
	f := filledFeed(t)
	text := slices.Concat(f.keptTrue(3, 0, 5), f.kept(f.falseAnswer(15, 5)), f.keptTrue(4, 6, 300), f.keptTrue(12, 400, 1), f.keptTrue(5, 500, 7))
	wide, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().Bytes(text)
	testkit.NoError(t, err)
	for name, file := range map[string][]byte{"plain": text, "gzip": gzipped(t, text), "UTF-16": wide} {
		t.Run(name, func(t *testing.T) {
			var state *State
			log := filepath.Join(t.TempDir(), "log")
			o := Options{Answers: []string{log}}
			writeLog(t, log, file)
			f.size = 10
			requireAnswers(t, f.resume(&state, o), AnswerCounts{Checked: 312, Pending: 2}, 0)
			requireAnswers(t, f.resume(&state, o), AnswerCounts{Pending: 2}, 0)
			f.size = 13
			requireAnswers(t, f.resume(&state, o), AnswerCounts{Checked: 1, Pending: 1}, 0)
			f.size = 0
			requireAnswers(t, f.resume(&state, o), AnswerCounts{Checked: 1}, 1)
			requireAnswers(t, f.resume(&state, o), AnswerCounts{}, 1)
			if len(state.answers) != 1 {
				t.Errorf("a settled log has the marks %v", state.answers)
			}
		})
	}
}

// TestSettledRunsFollowTheirFile checks that runs survive growth and copies, but do not apply to other lines.
func TestSettledRunsFollowTheirFile(t *testing.T) {
	f, dir := filledFeed(t), t.TempDir()
	var state *State
	log, o := filepath.Join(dir, "log"), Options{Answers: []string{dir}}
	start := slices.Concat(f.keptTrue(1, 0, 2), f.keptTrue(15, 2, 1))
	f.size = 10
	writeLog(t, log, start, f.keptTrue(2, 10, 3))
	writeLog(t, log+".copy", f.keptTrue(1, 0, 1))
	requireAnswers(t, f.resume(&state, o), AnswerCounts{Checked: 6, Pending: 1}, 0)

	last := f.keptTrue(3, 20, 1)
	writeLog(t, log, start, f.keptTrue(2, 10, 3), last[:50])
	requireAnswers(t, f.resume(&state, o), AnswerCounts{Pending: 1, Unreadable: 1}, 0)
	writeLog(t, log, start, f.keptTrue(2, 10, 3), last)
	requireAnswers(t, f.resume(&state, o), AnswerCounts{Checked: 1, Pending: 1}, 0)

	writeLog(t, log, start, f.kept(f.falseAnswer(2, 30)), f.keptTrue(2, 40, 5))
	requireAnswers(t, f.resume(&state, o), AnswerCounts{Checked: 6, Pending: 1}, 1)
}

func TestStateKeepsTheLongestRuns(t *testing.T) {
	var runs []settledRun
	for i := range int64(maxSettledRuns + 1) {
		runs = append(runs, settledRun{"log", i << 20, logMark{i<<20 + 1 + i, "hash"}})
	}
	if got := decodeRuns(encodeRuns(slices.Clone(runs)))["log"]; !slices.Equal(got, runs[1:]) {
		t.Errorf("kept %d of %d runs, starting with %v", len(got), len(runs), got[0])
	}
}

func TestQueriesWaitForAnAuditWithValues(t *testing.T) {
	l, log := newLedger(t), filepath.Join(t.TempDir(), "log")
	l.addIndex("tags")
	seq := l.putDocuments()
	f := l.feed(nil)
	var state *State
	requireClean(t, f.resume(&state, Options{}))
	lie := f.queryAnswer(l, 100)
	lie.Question.Eq = []string{"a"}
	var text []byte
	for i := range 4 {
		text = append(text, f.kept(f.queryAnswer(l, i), f.trueAnswer(seq, i))...)
	}
	writeLog(t, log, text, f.kept(lie))

	o := Options{Answers: []string{log}, NoValues: true, Thresholds: Thresholds{PendingQueries: 2}}
	requireAnswers(t, f.resume(&state, o), AnswerCounts{Checked: 4, Pending: 5}, 0)
	requireAnswers(t, f.resume(&state, o), AnswerCounts{Pending: 2}, 0)
	o.NoValues = false
	requireAnswers(t, f.resume(&state, o), AnswerCounts{Checked: 9}, 1)
}

func TestBadLogDoesNotStopTheAudit(t *testing.T) {
	f := filledFeed(t)
	lines := f.keptTrue(1, 0, 3)
	compressed := gzipped(t, lines)
	stranger := *f
	var err error
	stranger.key, err = sign.NewKey("test", strings.NewReader(strings.Repeat("other key", 10)))
	testkit.NoError(t, err)
	for name, c := range map[string]struct {
		file    []byte
		counts  AnswerCounts // of the bad log's lines in the first step
		problem string
	}{
		"truncated":    {compressed[:len(compressed)-40], AnswerCounts{Checked: 2}, "unexpected EOF"},
		"only a start": {compressed[:5], AnswerCounts{}, "unexpected EOF"},
		"trailing":     {slices.Concat(compressed, []byte("not a gzip member")), AnswerCounts{Checked: 3}, "invalid header"},
		"long line":    {slices.Concat(bytes.Repeat([]byte("x"), 200<<10), []byte("\n"), lines), AnswerCounts{Checked: 3}, "too long"},
		"later format": {slices.Concat([]byte(`{"format":"scribe-answer-v2"}`+"\n"), lines), AnswerCounts{Checked: 3, Pending: 1}, "upgrade"},
		"unknown key":  {slices.Concat(stranger.kept(f.falseAnswer(1, 9)), lines), AnswerCounts{Checked: 3, Pending: 1}, "--verifier-key"},
		"gzip twice":   {gzipped(t, compressed), AnswerCounts{}, "compressed with gzip"},
		"xz":           {[]byte("\xfd7zXZ\x00\x00\x04\n"), AnswerCounts{}, "compressed with xz"},
		"link to self": {nil, AnswerCounts{}, "cannot be opened"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			bad, good := filepath.Join(dir, "a"), filepath.Join(dir, "b")
			if c.file == nil {
				testkit.NoError(t, os.Symlink(bad, bad))
			} else {
				writeLog(t, bad, c.file)
			}
			testkit.NoError(t, os.Symlink(dir, filepath.Join(dir, "loop")))
			var state *State
			step := func(want AnswerCounts, findings int) {
				t.Helper()
				r := f.resume(&state, Options{Answers: []string{dir}, Confirm: true, Thresholds: Thresholds{LineBytes: 100 << 10}})
				requireAnswers(t, r, want, findings)
				isReported := len(r.LogProblems) == 1 && strings.Contains(r.Skipped[0], bad) && strings.Contains(r.Skipped[0], c.problem)
				if !isReported || r.Confirmable != (findings == 0) {
					t.Fatalf("%+v", r)
				}
			}
			writeLog(t, good, f.keptTrue(2, 10, 1))
			step(AnswerCounts{Checked: c.counts.Checked + 1, Pending: c.counts.Pending}, 0)
			writeLog(t, good, f.keptTrue(2, 10, 1), f.kept(f.falseAnswer(2, 11)))
			step(AnswerCounts{Checked: 1, Pending: c.counts.Pending}, 1)
		})
	}
}

// TestIntactCopyOfDamagedLogIsChecked damages a lie in the middle of a gzipped log, so that both copies
// have the same size, start and end.
func TestIntactCopyOfDamagedLogIsChecked(t *testing.T) {
	f, log := filledFeed(t), filepath.Join(t.TempDir(), "log.gz")
	lie := f.kept(f.falseAnswer(2, 100))
	intact := gzipped(t, slices.Concat(f.keptTrue(1, 0, 3), lie, f.keptTrue(1, 3, 3)))
	damaged := bytes.Clone(intact)
	damaged[bytes.Index(intact, lie)] = '?'
	var state *State
	o := Options{Answers: []string{log}}
	writeLog(t, log, damaged)
	requireAnswers(t, f.resume(&state, o), AnswerCounts{Checked: 6, Unreadable: 1}, 0)
	writeLog(t, log, intact)
	requireAnswers(t, f.resume(&state, o), AnswerCounts{Checked: 7}, 1)
}

// TestLiesThatOlderClientsKeep checks the answers that current clients reject.
func TestLiesThatOlderClientsKeep(t *testing.T) {
	l, log := newLedger(t), filepath.Join(t.TempDir(), "log")
	l.addIndex("tags")
	seq := l.putDocuments()
	f := l.feed(nil)
	padded := func(s *stateproof.Statement) []byte {
		return s.KeptLine(f.signatures(s) + "— other " + strings.Repeat("A", stateproof.MaxKeptLineBytes) + "\n")
	}
	exact := f.queryAnswer(l, 0)
	exact.Exact = true
	for name, c := range map[string]struct {
		line     []byte
		findings int
	}{
		"inexact without a supplement": {f.kept(f.queryAnswer(l, 0)), 0},
		"exact without a supplement":   {f.kept(exact), 1},
		"padded and true":              {padded(f.trueAnswer(seq, 0)), 0},
		"padded and false":             {padded(f.falseAnswer(seq, 0)), 1},
	} {
		t.Run(name, func(t *testing.T) {
			writeLog(t, log, c.line)
			requireAnswers(t, f.runAudit(f.auditor(nil, Options{Answers: []string{log}})), AnswerCounts{Checked: 1}, c.findings)
		})
	}
}
