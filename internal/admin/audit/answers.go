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

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/security/trust"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
)

// AnswerCounts counts the lines of answer logs that one step has read.
type AnswerCounts struct {
	Checked    uint64 `json:"checked"`
	Pending    uint64 `json:"pending"`    // a later step reads them again
	Unreadable uint64 `json:"unreadable"` // torn, or not an answer
	Unsigned   uint64 `json:"unsigned"`   // by any known key of the ledger
	Lost       uint64 `json:"lost"`       // about entries that a restore or a failover has lost
}

// answerAudit is the state of one step's check of kept answers.
type answerAudit struct {
	*catalogLoader
	a       *Auditor
	r       *Report
	keys    []string
	roots   map[uint64]merkle.Hash // proven, by size
	stopped error                  // about the first line that prevents a verdict
}

// checkAnswers checks the lines of logs that no earlier step has settled.
func (a *Auditor) checkAnswers(ctx context.Context, l *catalogLoader, logs answerLogs, r *Report) error {
	if len(logs) == 0 {
		return nil
	}
	changes, err := l.source.KeyChanges(ctx)
	if err != nil {
		return err
	}
	s := &answerAudit{catalogLoader: l, a: a, r: r, keys: allKeys(a.state.Keys, changes), roots: make(map[uint64]merkle.Hash)}
	marks := make(map[string]logMark)
	var firstSkipped string
	for _, log := range logs {
		id := log.markAt(markBytes).Hash
		mark, err := log.readFrom(a.state.answers[id], func(line []byte, offset int64) (bool, error) {
			if i := bytes.LastIndex(line, []byte(`{"format"`)); i > 0 && !json.Valid(line) { // appended to a torn line
				line, offset = line[i:], offset+int64(i)
				r.Answers.Unreadable++
			}
			pending := r.Answers.Pending
			err := s.checkLine(ctx, line, Finding{Kind: KindAnswer, File: log.Name(), Offset: new(uint64(offset))})
			return r.Answers.Pending == pending, cmp.Or(err, ctx.Err())
		})
		if err != nil {
			return err
		} else if len(marks) < maxLogMarks {
			marks[id] = mark
		}
		if n := r.Answers; n.Unreadable+n.Unsigned+n.Lost > 0 {
			firstSkipped = cmp.Or(firstSkipped, log.Name())
		}
	}
	if n := r.Answers; firstSkipped != "" {
		r.skip(fmt.Sprintf("lines of answer logs: %d unreadable, %d not signed by this ledger, %d about lost entries (the first is in %q)",
			n.Unreadable, n.Unsigned, n.Lost, firstSkipped))
	}
	a.state.answers = marks
	return cmp.Or(a.saveFindings(r), s.stopped)
}

// allKeys returns the keys that were ever trusted, and those that changes list. The changes need no
// endorsement, because a further key can only make the ledger answerable for more statements.
func allKeys(trusted trust.Keys, changes []string) []string {
	return trust.Keys{Given: append(trusted.Known(), sign.VerifiersOf(trusted.Current)...), Changes: changes}.Known()
}

// checkLine counts a line. If it is a false answer, checkLine completes and reports f.
func (s *answerAudit) checkLine(ctx context.Context, line []byte, f Finding) error {
	counts := &s.r.Answers
	answer, signatures, err := stateproof.ParseKeptAnswer(line)
	switch {
	case len(line) == 0:
	case errors.Is(err, stateproof.ErrLaterVersion):
		s.stopped = cmp.Or(s.stopped, fmt.Errorf("%s at offset %d: %w", f.File, *f.Offset, err))
		counts.Pending++
	case err != nil:
		counts.Unreadable++
	default:
		isSigned, unknownKey := s.checkSigner(answer, signatures)
		if !isSigned && unknownKey == "" {
			counts.Unsigned++
			return nil
		}
		c := &answerCheck{Statement: answer, entries: s.catalog, indexes: s.a.state.indexes, audited: s.to.Size, lie: &f}
		count, err := s.checkAnswer(ctx, c, isSigned)
		if err == nil && f.Problem != "" && !isSigned {
			s.stopped = cmp.Or(s.stopped, fmt.Errorf("%s at offset %d: %s, but its key %.100q is unknown; if that was a key of the ledger, add it with --verifier-key, "+
				"and otherwise remove the line", f.File, *f.Offset, f.Problem, unknownKey))
			count, f.Problem = &counts.Pending, ""
		}
		if *count++; err != nil || f.Problem == "" {
			return err
		}
		f.Subject = fmt.Sprintf("%.16x", sha256.Sum256(answer.Append(nil)))
		return s.reportLie(f, line)
	}
	return nil
}

// checkSigner reports whether a known key has signed an answer. Otherwise it returns the ID of an unknown signer, if
// any. That can be the ledger's first key, which no change lists, so such an answer must be true as well.
func (s *answerAudit) checkSigner(answer *stateproof.Statement, signatures string) (isSigned bool, unknownKey string) {
	text := answer.Append(nil)
	for _, key := range s.keys { // one at a time, so that an invalid key from the source cannot hide a signature
		if sign.CheckAnswer(text, signatures, answer.Checkpoint.Origin, key) == nil {
			return true, ""
		}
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

// checkAnswer runs c if the audited entries can decide it. It returns the count to increment.
func (s *answerAudit) checkAnswer(ctx context.Context, c *answerCheck, isSigned bool) (*uint64, error) {
	counts, at, isQuery := &s.r.Answers, c.Checkpoint, c.Question.Kind == stateproof.AskQuery
	isOwn, undecided := at.Origin == s.to.Origin, &counts.Lost
	if isOwn || sign.Descends(s.to.Origin, at.Origin) {
		undecided = &counts.Pending
	} else if !isSigned {
		undecided = &counts.Unsigned
	}
	if at.Size > s.to.Size {
		return undecided, nil
	}
	root, err := s.rootAt(ctx, at.Size)
	switch {
	case err != nil, root != at.Root && !isOwn:
		return undecided, err
	case root != at.Root && !isSigned:
		return &counts.Unsigned, nil
	case root != at.Root:
		c.reject("has a checkpoint of %d entries with root %s, but the audited history has root %s", at.Size, at.Root, root)
		return &counts.Checked, nil
	case isQuery && !s.a.canCheckQueries():
		return &counts.Pending, nil
	}
	if err := s.load(ctx, 0, s.to.Size); err != nil {
		return undecided, err
	}
	return &counts.Checked, c.run(ctx)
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
	file, err := os.OpenFile(s.a.opts.Lies, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(file, "%s\n", line)
	if err = errors.Join(err, file.Sync(), file.Close()); err == nil {
		f.File, f.Offset = s.a.opts.Lies, nil
	}
	return err
}
