package audit

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/scribe-ledger/scribe/internal/base/userfile"
	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/security/trust"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/vfs"
)

// AnswerCounts counts the lines of answer logs that one step has read.
type AnswerCounts struct {
	Checked    uint64 `json:"checked"`
	Pending    uint64 `json:"pending"`    // a later step reads them again
	Unreadable uint64 `json:"unreadable"` // torn, or not an answer
	Unsigned   uint64 `json:"unsigned"`   // by any known key of the ledger
	Lost       uint64 `json:"lost"`       // about entries that a restore or a failover has lost
}

// Skipped returns the number of lines that no step checks.
func (n AnswerCounts) Skipped() uint64 { return n.Unreadable + n.Unsigned + n.Lost }

// A lineOutcome is what one step concludes about a line of an answer log.
type lineOutcome int

const (
	lineEmpty lineOutcome = iota
	lineChecked
	linePending
	lineNeedsValues // like linePending, but only an audit with values can decide it
	lineUnreadable
	lineUnsigned
	lineLost
)

func (n *AnswerCounts) count(outcome lineOutcome) {
	switch outcome {
	case lineChecked:
		n.Checked++
	case linePending, lineNeedsValues:
		n.Pending++
	case lineUnreadable:
		n.Unreadable++
	case lineUnsigned:
		n.Unsigned++
	case lineLost:
		n.Lost++
	}
}

// answerAudit is the state of one step's check of kept answers.
type answerAudit struct {
	*catalogLoader
	a     *Auditor
	r     *Report
	keys  []string
	roots map[uint64]merkle.Hash // proven, by size
	// logProblem is the first reason why the current log needs the operator's attention.
	logProblem error
}

// checkAnswers checks the lines of logs that no earlier step has settled. Logs come from tenants, so a
// problem with one is noted in r, and affects neither the other logs nor the confirmation.
func (a *Auditor) checkAnswers(ctx context.Context, l *catalogLoader, logs []answerLog, r *Report) error {
	if len(logs) == 0 {
		return nil
	}
	changes, err := l.source.KeyChanges(ctx)
	if err != nil {
		return err
	}
	s := &answerAudit{catalogLoader: l, a: a, r: r, keys: allKeys(a.state.Keys, changes), roots: make(map[uint64]merkle.Hash)}
	known := decodeRuns(a.state.answers)
	var settled []settledRun
	var firstSkipped string
	for _, log := range logs {
		before := r.Answers
		s.logProblem = nil
		runs, err := s.checkLog(ctx, log, known[log.id()])
		if err != nil {
			return err
		}
		settled = append(settled, runs...)
		if s.logProblem != nil {
			r.addLogProblem(fmt.Errorf("the answer log %s is not fully checked: %w", log.Name(), s.logProblem))
		}
		if firstSkipped == "" && r.Answers.Skipped() > 0 {
			firstSkipped = log.Name()
		}
		if log.Name() == a.opts.Lies {
			r.hasUndecidedLies = s.logProblem != nil || r.Answers.Pending > before.Pending || r.Answers.Unsigned > before.Unsigned
		}
	}
	if n := r.Answers; firstSkipped != "" {
		r.skip(fmt.Sprintf("lines of answer logs: %d unreadable, %d not signed by this ledger, %d about lost entries (the first is in %q)",
			n.Unreadable, n.Unsigned, n.Lost, firstSkipped))
	}
	a.state.answers = encodeRuns(settled)
	return a.saveFindings(r)
}

// allKeys returns the keys that were ever trusted, and those that changes list. The changes need no
// endorsement, because a further key can only make the ledger answerable for more statements.
func allKeys(trusted trust.Keys, changes []string) []string {
	return trust.Keys{Given: append(trusted.Known(), sign.VerifiersOf(trusted.Current)...), Changes: changes}.Known()
}

// checkLog checks the lines outside the known runs, and returns the runs that are now settled. An error
// comes from the source or the auditor's own files, and never from the log.
func (s *answerAudit) checkLog(ctx context.Context, log answerLog, known []settledRun) ([]settledRun, error) {
	if whole := log.wholeRun(); slices.Contains(known, whole) {
		return []settledRun{whole}, nil
	}
	scan, err := log.scan(known, s.thresholds.LineBytes)
	if err != nil {
		s.noteLogProblem(err)
		return nil, nil
	}
	for scan.next() {
		line, offset := scan.line, scan.lineStart
		start := bytes.LastIndex(line, []byte(`{"format"`))
		if start > 0 && !json.Valid(line) { // A client has appended the answer to a torn line.
			line, offset = line[start:], offset+int64(start)
			s.r.Answers.count(lineUnreadable)
		}
		outcome, err := s.checkLine(ctx, line, Finding{Kind: KindAnswer, File: log.Name(), Offset: new(uint64(offset))})
		if err != nil {
			return nil, err
		}
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		s.r.Answers.count(outcome)
		switch {
		case outcome == lineNeedsValues && s.r.Answers.Pending > s.thresholds.PendingQueries:
			// Each step would read all of these lines in vain. The first audit with values now starts again,
			// which makes it read every log from its start.
			s.a.state.NoValues = true
			scan.settle()
		case outcome != linePending && outcome != lineNeedsValues:
			scan.settle()
		}
	}
	s.noteLogProblem(scan.problem)
	return scan.runs(), nil
}

func (s *answerAudit) noteLogProblem(err error) {
	if s.logProblem == nil {
		s.logProblem = err
	}
}

// checkLine checks one line. If it is a false answer, checkLine completes and reports f.
func (s *answerAudit) checkLine(ctx context.Context, line []byte, f Finding) (lineOutcome, error) {
	if len(line) == 0 {
		return lineEmpty, nil
	}
	answer, signatures, err := stateproof.ParseKeptAnswer(line)
	if errors.Is(err, stateproof.ErrLaterVersion) {
		s.noteLogProblem(fmt.Errorf("at offset %d: %w", *f.Offset, err))
		return linePending, nil
	}
	if err != nil {
		return lineUnreadable, nil
	}
	isSigned, unknownKey := s.checkSigner(answer, signatures)
	if !isSigned && unknownKey == "" {
		return lineUnsigned, nil
	}
	f.Subject = fmt.Sprintf("%.16x", sha256.Sum256(answer.Append(nil)))
	c := &answerCheck{Statement: answer, entries: s.catalog, indexes: s.a.state.indexes, audited: s.to.Size, lie: &f, markers: &s.markers}
	if lines := answer.SelectOnlyErased(signatures); lines != "" && answer.Uncovered > 0 {
		// The keeper of the log could have added the lines, so they need a check of their own.
		c.isOnlyErased = !isSigned || s.isSignedByKnownKey(answer.AppendOnlyErased(nil), lines, answer.Checkpoint.Origin)
	}
	if c.isOnlyErased { // The same answer without the claim must not clear its finding.
		f.Subject = fmt.Sprintf("%.16x", sha256.Sum256(answer.AppendOnlyErased(nil)))
	}
	outcome, err := s.checkAnswer(ctx, c, isSigned)
	switch {
	case err != nil || outcome != lineChecked:
		return outcome, err
	case f.Problem == "":
		s.a.noteProvenTrue(s.r, f)
		return lineChecked, nil
	case !isSigned:
		// Anyone could have written this line, but so could the ledger, with a key that it has retired.
		s.noteLogProblem(fmt.Errorf("at offset %d: %s, but its key %.100q is unknown; if that was a key of the ledger, "+
			"add it with --verifier-key, and otherwise remove the line", *f.Offset, f.Problem, unknownKey))
		return linePending, nil
	}
	return lineChecked, s.reportLie(f, line)
}

// checkSigner reports whether a known key has signed an answer. Otherwise it returns the ID of an unknown signer, if
// any. That can be the ledger's first key, which no change lists, so such an answer must be true as well.
func (s *answerAudit) checkSigner(answer *stateproof.Statement, signatures string) (isSigned bool, unknownKey string) {
	if s.isSignedByKnownKey(answer.Append(nil), signatures, answer.Checkpoint.Origin) {
		return true, ""
	}
	checkpoint, _ := answer.Checkpoint.Text() // An invalid one has no signers.
	ids, _ := trust.Signers(checkpoint + "\n" + signatures)
	trusted := allKeys(s.a.state.Keys, nil)
	for _, id := range ids {
		if !slices.ContainsFunc(trusted, func(key string) bool { return strings.HasPrefix(key, id+"+") }) {
			return false, id
		}
	}
	return false, ""
}

// isSignedByKnownKey tries one key at a time, so that an invalid key from the source cannot hide a signature.
func (s *answerAudit) isSignedByKnownKey(text []byte, signatures, origin string) bool {
	return slices.ContainsFunc(s.keys, func(key string) bool { return sign.CheckAnswer(text, signatures, origin, key) == nil })
}

// checkAnswer runs c if the audited entries can decide it, and then returns lineChecked.
func (s *answerAudit) checkAnswer(ctx context.Context, c *answerCheck, isSigned bool) (lineOutcome, error) {
	at := c.Checkpoint
	isOwnOrigin := at.Origin == s.to.Origin

	// The audit may yet reach a checkpoint of its own or a later origin. A checkpoint of a former
	// origin that is not in the audited history was lost in a restore or a failover. Only a
	// signature by a known key shows that such a checkpoint has ever existed.
	undecided := lineLost
	if isOwnOrigin || sign.Descends(s.to.Origin, at.Origin) {
		undecided = linePending
	} else if !isSigned {
		undecided = lineUnsigned
	}
	if at.Size > s.to.Size {
		return undecided, nil
	}

	// The entries decide only an answer that is about the audited history.
	root, err := s.rootAt(ctx, at.Size)
	if err != nil {
		return undecided, err
	}
	isQuery := c.Question.Kind == stateproof.AskQuery
	switch {
	case root != at.Root && !isOwnOrigin:
		// A restore or a failover may have replaced the entries of another origin.
		return undecided, nil
	case root != at.Root && !isSigned:
		// Anyone could have written this line, so it must not accuse the ledger of a fork.
		return lineUnsigned, nil
	case root != at.Root:
		c.reject("has a checkpoint of %d entries with root %s, but the audited history has root %s", at.Size, at.Root, root)
		return lineChecked, nil
	case isQuery && s.a.opts.NoValues:
		return lineNeedsValues, nil
	case isQuery && !s.a.canCheckQueries():
		// An invalid system entry leaves the definitions of the indexes uncertain.
		return linePending, nil
	}

	if err := s.load(ctx, 0, s.to.Size); err != nil {
		return undecided, err
	}
	return lineChecked, c.run(ctx)
}

// rootAt returns the root of the first size audited entries.
func (s *answerAudit) rootAt(ctx context.Context, size uint64) (merkle.Hash, error) {
	if root, ok := s.roots[size]; ok || size == 0 {
		return cmp.Or(root, merkle.EmptyRoot()), nil
	}
	root, _, err := (&treeCursor{tree: s.source, to: s.to}).proveRoot(ctx, size)
	if isUnproven(err) {
		err = new(badProofFinding(s.source))
	}
	if len(s.roots) == bucketEntries {
		clear(s.roots)
	}
	s.roots[size] = root // An error ends the step.
	return root, err
}

// reportLie reports a false answer, and keeps its line unless an earlier step has done so.
func (s *answerAudit) reportLie(f Finding, line []byte) error {
	if slices.ContainsFunc(s.r.Findings, f.isAbout) || slices.ContainsFunc(s.a.state.findings, f.isAbout) {
		return nil
	}
	defer func() { s.r.addBounded(f) }()
	if s.a.opts.Lies == "" || s.a.opts.Lies == f.File {
		return nil
	}
	file, err := s.a.openLies()
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(file, "%s\n", line)
	if err = errors.Join(err, vfs.SyncFile(file), file.Close()); err == nil {
		f.File, f.Offset = s.a.opts.Lies, nil
	}
	return err
}

// LiesSuffix follows the path of a state file in that of its Options.Lies.
const LiesSuffix = ".lies"

// openLies opens Options.Lies for appending.
func (a *Auditor) openLies() (*os.File, error) {
	if a.opts.StateFile.IsForeign() {
		return a.opts.StateFile.OpenSibling(LiesSuffix, os.O_WRONLY|os.O_APPEND|os.O_CREATE)
	}
	return userfile.OpenForAppend(a.opts.Lies)
}
