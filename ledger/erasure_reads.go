package ledger

import (
	"context"
	"slices"

	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/storage/system"
)

// An erasure appends no version of the keys whose values it erases, so their conditions still hold.
// The member that receives a write therefore compares the conditions with the erasures, and the
// write's Guard makes it stale if another erasure is applied first.

// A versionRead is a condition that stands for an earlier read of a key.
type versionRead struct {
	index     int
	isCheck   bool
	condition *Condition
}

// CheckErasures returns an *ErasedError if a condition of w refers to a value that was erased after
// the caller may have read it. It examines the first size entries, which the ledger must have, and
// reports whether a later erasure could change the result. Other errors are those of Check.
func (l *Ledger) CheckErasures(ctx context.Context, w *Command, size uint64) (canChange bool, _ error) {
	if w.IsReconciled {
		return false, nil
	}
	keys, reads := versionReadsOf(w)
	canChange = slices.ContainsFunc(w.Checks, func(c Check) bool { return c.IsRange })
	if l.Erasure().Revision == 0 {
		return canChange || len(reads) > 0, nil
	}
	found, err := l.FindSubjects(ctx, keys, size)
	if err != nil {
		return false, err
	}
	for i, r := range reads {
		s, c := &found[i], r.condition
		// The caller may have read from a member that is ahead of this one.
		canChange = canChange || s.HasSubject() || slices.Max(c.Seqs) >= size
		if !s.HasSubject() || !s.Newest.Live || !c.Holds(s.Newest) {
			continue
		}
		readSize := w.ReadSize
		if c.Kind == IfUnchanged {
			readSize = c.Seqs[0]
		}
		if isErased, err := l.isErasedSince(s.Key, readSize); err != nil {
			return false, err
		} else if isErased {
			return false, &ErasedError{OpIndex: r.index, IsCheck: r.isCheck, Seq: s.Newest.Seq}
		}
	}
	return canChange, l.checkErasedRanges(ctx, w.Checks, size)
}

// versionReadsOf returns the conditions of w that an erasure can fail, and their keys. IfMatch does
// not state when the caller read. Without a ReadSize it is therefore exempt in a write that only
// deletes, which cannot bring a value back.
func versionReadsOf(w *Command) (keys [][]byte, reads []versionRead) {
	isExempt := w.ReadSize == 0 && len(w.Ops) > 0 && !slices.ContainsFunc(w.Ops, func(op WriteOp) bool { return op.IsPut() })
	add := func(key []byte, r versionRead) {
		if c := r.condition; c.Kind == IfUnchanged || (c.Kind == IfMatch && len(c.Seqs) > 0 && !c.KnowsErasure && !isExempt) {
			keys, reads = append(keys, key), append(reads, r)
		}
	}
	for i := range w.Checks {
		if c := &w.Checks[i]; !c.IsRange {
			add(c.Key, versionRead{i, true, &c.Condition})
		}
	}
	for i := range w.Ops {
		for j := range w.Ops[i].Conditions {
			add(w.Ops[i].Key, versionRead{i, false, &w.Ops[i].Conditions[j]})
		}
	}
	return keys, reads
}

// checkErasedRanges is CheckErasures for range checks. It scans a range only if the status of some
// subject has changed since the check's seq.
func (l *Ledger) checkErasedRanges(ctx context.Context, checks []Check, size uint64) error {
	if !l.Erasure().HasStatuses() {
		return nil
	}
	unchangedFrom := size // no status has a seq from here on
	for i := range checks {
		c := &checks[i]
		if !c.IsRange || !c.Contains(c.Key) || c.Condition.Seqs[0] >= unchangedFrom {
			continue
		}
		since := c.Condition.Seqs[0]
		status, err := l.findInScan(ctx, ScanOptions{Prefix: []byte(system.StatusPrefix), Since: since, AsOf: size - 1},
			func(*Entry) (bool, error) { return true, nil })
		if err != nil {
			return err
		}
		if !status.Exists {
			unchangedFrom = since
			continue
		}
		span := ScanOptions{Start: c.Key, End: []byte(system.Root), AsOf: size - 1}
		if len(c.End) > 0 && !system.IsKey(c.End) {
			span.End = c.End
		}
		erased, err := l.findInScan(ctx, span, func(e *Entry) (bool, error) {
			if key := encryptionKeyOf(e.ContentType); key.Generation > 0 && e.Seq < since {
				return l.isErasedSince(key, since)
			}
			return false, ctx.Err()
		})
		if err != nil {
			return err
		}
		if erased.Exists {
			return &ErasedError{OpIndex: i, IsCheck: true, Seq: erased.Seq}
		}
	}
	return nil
}

// findInScan returns the first live version in a scan that matches.
func (l *Ledger) findInScan(ctx context.Context, opts ScanOptions, matches func(*Entry) (bool, error)) (Lookup, error) {
	opts.KeysOnly, opts.Yield = true, ctx.Err
	it, err := l.Scan(opts)
	if err != nil {
		return Lookup{}, err
	}
	defer it.Close()
	for it.Next() {
		if ok, err := matches(it.Entry()); ok || err != nil {
			return Lookup{Exists: ok, Live: ok, Seq: it.Entry().Seq}, err
		}
	}
	return Lookup{}, it.Err()
}

// isErasedSince reports whether key is erased, but was not when the ledger had size entries.
func (l *Ledger) isErasedSince(key erasure.KeyID, size uint64) (bool, error) {
	status, err := l.SubjectStatus(key.Subject)
	if err != nil || !status.IsErased(key) || size == 0 {
		return err == nil && status.IsErased(key), err
	}
	status, err = l.selectStatus(key.Subject, Selector{Kind: AsOfSeq, Seq: size - 1})
	return err == nil && !status.IsErased(key), err
}
