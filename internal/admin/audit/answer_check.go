package audit

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

// An answerCheck recomputes one signed answer, as docs/reference/format/answer.md defines it.
type answerCheck struct {
	*stateproof.Statement
	entries *catalog // has all audited entries
	audited uint64   // at least the size of the checkpoint
	indexes *indexState
	lie     *Finding // receives the first false statement; meaningless after an error

	isOnlyErased bool // the answer has the signature of that claim too
	markers      *examinedMarkers
}

func (c *answerCheck) reject(format string, args ...any) {
	kind := [...]string{"a read of keys", "a range", "a history", "a list of changes", "a query"}[c.Question.Kind-stateproof.AskKeys]
	c.lie.Problem = cmp.Or(c.lie.Problem, fmt.Sprintf("the signed answer to %s, as of %d entries, %s", kind, c.Size, fmt.Sprintf(format, args...)))
}

// rejectEntry is like reject for a statement about entry seq, which is the first argument of format.
func (c *answerCheck) rejectEntry(format string, seq uint64, args ...any) error {
	e, err := c.entries.entry(seq)
	if c.lie.Problem == "" {
		c.lie.Seq, c.lie.Key = &seq, slices.Clone(e.Key)
	}
	c.reject(format, append([]any{seq}, args...)...)
	return err
}

func (c *answerCheck) run(ctx context.Context) error {
	q := c.Question
	// Older clients accept some invalid statements. The checks below rely on a valid one.
	if err := c.Validate(); err != nil {
		c.reject("is invalid: %v", err)
		return nil
	}
	if err := c.checkTime(); err != nil || c.lie.Problem != "" {
		return err
	}
	got := seqsOf(c.Results)
	for i, seq := range got {
		e, err := c.entries.entry(seq)
		if err != nil {
			return err
		}
		if e.Leaf != c.Leaves[i] {
			return c.rejectEntry("returns a record or value that entry %d does not have", seq)
		}
	}
	switch q.Kind {
	case stateproof.AskKeys:
		return c.checkKeys()
	case stateproof.AskQuery:
		problem, err := c.asExtract().findQueryProblem(ctx, func(want []uint64) (string, error) { return "", c.compare(got, want) })
		if problem != "" {
			c.reject("%s", problem)
		}
		return err
	}
	var want []uint64
	err := c.visitListed(func(e *sstable.Entry) bool {
		if q.Kind == stateproof.AskHistory || !system.IsRecord(&e.Record) {
			want = append(want, e.Seq)
		}
		return len(want) <= len(got)
	})
	if c.More {
		want = want[:min(len(want), len(got))]
	}
	return cmp.Or(err, c.compare(got, want))
}

// seqsOf returns the seqs of the results that exist.
func seqsOf(results []uint64) (seqs []uint64) {
	for _, n := range results {
		if n > 0 {
			seqs = append(seqs, n-1)
		}
	}
	return seqs
}

// checkTime checks that the state of an answer as of a time ends at that time.
func (c *answerCheck) checkTime() error {
	q, all := c.Question, c.Checkpoint.Size
	for seq := max(c.Size, 1) - 1; q.ByTime && seq < min(c.Size+1, all); seq++ {
		switch e, err := c.entries.entry(seq); {
		case err != nil:
			return err
		case seq < c.Size && e.Time > q.Time:
			return c.rejectEntry("includes entry %d, which is after the requested time", seq)
		case seq == c.Size && e.Time <= q.Time:
			return c.rejectEntry("omits entry %d, which is not after the requested time", seq)
		}
	}
	return nil
}

func (c *answerCheck) checkKeys() error {
	for i, k := range c.Question.Keys {
		var want []uint64
		e, found, err := c.entries.newest([]byte(k.Key), 0, min(c.Size, cmp.Or(k.Before, c.Size)))
		if found {
			want = []uint64{e.Seq}
		}
		if err = cmp.Or(err, c.compare(seqsOf(c.Results[i:i+1]), want)); err != nil {
			return err
		}
	}
	return nil
}

// compare names the first difference between the claimed results and the true ones.
func (c *answerCheck) compare(got, want []uint64) error {
	if slices.Equal(got, want) {
		return nil
	}
	q := c.Question
	omitted := slices.IndexFunc(want, func(seq uint64) bool { return !slices.Contains(got, seq) })
	extra := slices.IndexFunc(got, func(seq uint64) bool { return !slices.Contains(want, seq) })
	if extra >= 0 && (q.Kind <= stateproof.AskRange || (q.Kind == stateproof.AskQuery && !q.Superseded)) {
		e, err := c.entries.entry(got[extra])
		newer, found, newerErr := c.entries.newest(e.Key, e.Seq+1, c.Size)
		if err = cmp.Or(err, newerErr); err != nil || found {
			return cmp.Or(err, c.rejectEntry("returns entry %d, which is superseded by entry %d", got[extra], newer.Seq))
		}
	}
	if omitted >= 0 {
		return c.rejectEntry("omits entry %d", want[omitted])
	} else if extra >= 0 {
		return c.rejectEntry("returns entry %d, which does not match the question", got[extra])
	}
	c.reject("repeats results, or has them in the wrong order")
	return nil
}

// asExtract returns the check of the extract that states the same as the answer to a query.
func (c *answerCheck) asExtract() *extractCheck {
	q := c.Question
	x := &stateproof.Extract{Kind: stateproof.ExtractQuery, History: q.Superseded, Reverse: q.Reverse, Exact: c.Exact, Scope: c.Scope,
		Span: stateproof.Span{Start: q.Cursor}, Size: c.Size, Count: uint64(len(c.Results)), Index: q.Index,
		Definition: sha256.Sum256(c.Definition), Eq: q.Eq, From: q.From, To: q.To, Supplement: c.Supplement, Uncovered: c.Uncovered,
		OnlyErased: c.isOnlyErased}
	if c.More {
		x.End = c.Cursor
	}
	if q.Reverse {
		x.Start, x.End = x.End, x.Start
	}
	return &extractCheck{x, c.audited, c.entries, c.indexes, c.Checkpoint.Size, c.markers}
}

// visitListed passes the entries of a range, a history or a list of changes to visit, until it returns false.
func (c *answerCheck) visitListed(visit func(*sstable.Entry) bool) error {
	q, only := c.Question, new(sstable.Selection)
	keys, tables := q.ListedSpan(), slices.Clone(c.entries.overlapping(q.First, c.Size))
	if c.indexes != nil && (len(keys.End) == 0 || system.IsKey(keys.End)) {
		keys.End = []byte(system.Root) // Do not step over all rows.
	}
	for _, part := range c.Scope.Spans(keys) {
		only.Spans = append(only.Spans, sstable.KeySpan(part))
	}
	if q.Kind == stateproof.AskRange {
		return c.entries.visitNewest(only.Spans, c.Size, q.Reverse, func(e *sstable.Entry) bool {
			return (e.Op != tlog.OpPut && !q.Superseded) || visit(e)
		})
	} else if q.Kind == stateproof.AskHistory {
		slices.Reverse(tables)
	}
	for _, t := range tables {
		var it interface {
			Next() bool
			Entry() *sstable.Entry
			Err() error
		}
		if q.Kind == stateproof.AskHistory {
			it = t.Versions(q.Key, c.Size-1, true)
		} else {
			it = t.BySeq(sstable.SeqOptions{From: q.First, End: c.Size, KeysOnly: true, Only: only})
		}
		for it.Next() {
			if !visit(it.Entry()) {
				return nil
			}
		}
		if it.Err() != nil {
			return it.Err()
		}
	}
	return nil
}
