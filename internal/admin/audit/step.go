package audit

import (
	"cmp"
	"context"
	"errors"
	"math"
	"os"
	"slices"
)

// runStep runs the passes over the entries of source, and then the checks that need the catalog.
func (a *Auditor) runStep(ctx context.Context, source Source, pass func() (*Report, error)) (*Report, error) {
	// A current checkpoint covers the answers that were kept before it was requested.
	logs := openAnswerLogs(a.answerPaths())
	defer logs.close()
	attempt := func() (*Report, error) {
		startsOver := a.startsOver()
		r, err := a.withIndexes(ctx, source, pass)
		if s, ok := source.(liveSource); ok && r.isAccepted {
			r.Newer = max(s.LedgerSize(), r.Checkpoint.Size) - r.Checkpoint.Size
		}
		if err == nil && r.isAccepted {
			err = a.checkWithCatalog(ctx, source, logs.files, r)
		}
		if err == nil && startsOver {
			err = a.clearFalseFindings(r)
		}
		if slices.ContainsFunc(r.Findings, Finding.isSigned) {
			err = errors.Join(err, a.saveFindings(r))
		}
		return r, cmp.Or(err, r.Stopped)
	}
	r, err := attempt()
	if isCatalogCorruption(err) {
		a.catalog.remove(0, math.MaxUint64)
		first := r
		r, err = attempt()
		r.addAttempt(first)
	}
	if f, ok := errors.AsType[*Finding](err); ok {
		r.add(*f)
		r.More, r.Stopped, err = true, nil, nil
	}
	for _, name := range logs.missing {
		r.skip("the answer log " + name + ", which does not exist")
	}
	for _, problem := range logs.problems {
		r.addLogProblem(problem)
	}
	a.addKnownFindings(r)
	r.Audited, r.AuditedTime = a.state.Audited(), a.state.LastTime
	r, err = r.finishWithError(err)
	r.Confirmable = canConfirm(stepOutcome{
		hasFailed:        err != nil,
		isAccepted:       r.isAccepted,
		isBehind:         r.Behind,
		hasFindings:      !r.Clean(),
		hasSkippedValues: r.NoValues,
		isStateComplete:  a.state.isComplete,
		audited:          r.Audited,

		hasPendingTransfer: r.hasPendingTransfer,
	})
	return r, err
}

// answerPaths returns the answer logs of a step. They include the file of false answers, unless the state
// has their findings already: an accepted loss resets the state, and Options.All checks them again.
func (a *Auditor) answerPaths() []string {
	_, err := os.Stat(a.opts.Lies)
	hasCheckedLies := a.state.answers != nil && slices.ContainsFunc(a.state.findings, Finding.isSigned)
	if errors.Is(err, os.ErrNotExist) || hasCheckedLies {
		return a.opts.Answers
	}
	return append([]string{a.opts.Lies}, a.opts.Answers...)
}

// A liveSource is a Source that knows how far its checkpoint lags.
type liveSource interface {
	// LedgerSize returns the least number of entries that the ledger had when Checkpoint was last called.
	LedgerSize() uint64
}

// checkWithCatalog checks account rules, extracts, statuses and kept answers. Queries are recomputed from rows, so the
// indexes must have been checked first.
func (a *Auditor) checkWithCatalog(ctx context.Context, source Source, logs []answerLog, r *Report) error {
	if a.opts.NoValues {
		r.skip("values, indexes, subjects' statuses, and the extracts and answers of queries")
	}
	if !a.hasVerifiedAll(r) {
		r.skip("indexes, subjects' statuses, extracts, kept answers, and the segments of entries that are not verified")
		a.skipRules(r, "because some entries are not verified")
		return nil
	}
	if !a.opts.NoValues && !a.canCheckQueries() {
		r.skip("indexes, and the extracts and answers of queries")
	}
	l := &catalogLoader{catalog: &a.catalog, source: source, to: r.Checkpoint}
	if err := a.checkRules(ctx, l, r); err != nil {
		return err
	}
	if err := a.checkExtracts(ctx, l, r); err != nil {
		return err
	}
	if err := a.checkAnswers(ctx, l, logs, r); err != nil {
		return err
	}
	return l.compact(ctx)
}

// hasVerifiedAll reports whether all entries of r's checkpoint were read, and were the signed ones.
func (a *Auditor) hasVerifiedAll(r *Report) bool {
	return r.isAccepted && r.Stopped == nil && a.state.Audited() == r.Checkpoint.Size && !hasDamage(r.Findings) && !hasDamage(a.state.findings)
}

// canCheckQueries reports whether the definitions of all indexes are known.
func (a *Auditor) canCheckQueries() bool {
	return !a.opts.NoValues && (a.state.indexes == nil || a.state.indexes.Invalid == nil)
}
