package client

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/internal/security/verify"
	"github.com/scribe-ledger/scribe/tlog"
)

// This file implements the lists for a client with verifier keys. Each entry is compared with a
// proven record before the caller sees it.

// listOf adapts a function that yields entries and returns a final error to an iterator.
func listOf(walk func(yield func(*Entry) bool) error) iter.Seq2[*Entry, error] {
	return func(yield func(*Entry, error) bool) {
		if err := walk(func(e *Entry) bool { return yield(e, nil) }); err != nil {
			yield(nil, err)
		}
	}
}

// entryOf converts a record to an Entry without its value.
func entryOf(r *tlog.Record) *Entry {
	contentType, subjectID := verify.DescribeValue(r)
	return &Entry{
		Seq:         r.Seq,
		Time:        time.UnixMicro(r.Time).UTC(),
		Op:          Op(r.Op.String()),
		Key:         string(r.Key),
		Size:        r.ValueSize,
		ContentType: contentType,
		Principal:   r.Principal,
		LeafHash:    r.LeafHash(),
		SubjectID:   subjectID,
	}
}

// needsList reports whether the entries of records must be listed by the server. A record has no
// value, and does not show whether its value is erased.
func needsList(records []tlog.Record, values bool) bool {
	return (values && len(records) > 0) || slices.ContainsFunc(records, func(r tlog.Record) bool { return verify.IsEncrypted(&r) })
}

// yieldRecords yields the entries of records, without their values.
func yieldRecords(records []tlog.Record, yield func(*Entry) bool) {
	for i := range records {
		if !yield(entryOf(&records[i])) {
			return
		}
	}
}

// checkedList yields the entries of proven records. If the records do not suffice, it reads list, which
// must be limited to that many entries.
func (vc *valueChecker) checkedList(
	ctx context.Context, via sender, records []tlog.Record, values bool, list iter.Seq2[*Entry, error],
) iter.Seq2[*Entry, error] {
	return listOf(func(yield func(*Entry) bool) error {
		if !needsList(records, values) {
			yieldRecords(records, yield)
			return nil
		}
		left := records
		erasures := vc.newErasureFinder(via)
		for e, err := range list {
			if err != nil {
				return err
			}
			if err := erasures.checkEntry(ctx, e, left, values); err != nil {
				return err
			}
			if !yield(e) {
				return nil
			}
			left = left[1:]
		}
		if len(left) > 0 {
			return invalidProof("record", "list omits key %.100q", left[0].Key)
		}
		return nil
	})
}

// checkEntry compares a listed entry with its proven record. wantValue indicates that values were
// requested. It replaces e.Expired with what is proven.
func (vc *valueChecker) checkEntry(ctx context.Context, via sender, e *Entry, r *tlog.Record, wantValue bool) error {
	if err := e.matchFields(entryOf(r), wantValue && !e.Erased && !e.KeyMissing); err != nil {
		return err
	}
	isExpired, err := vc.checkContent(ctx, via, e.toContent(), r)
	e.Expired = isExpired
	return err
}

// checkStoredEntry is like checkEntry for an entry as it is stored.
func checkStoredEntry(e *Entry, r *tlog.Record, wantValue bool) error {
	want, opaque := entryOf(r), *r
	want.ContentType, opaque.ContentType = r.ContentType, ""
	if err := e.matchFields(want, wantValue); err != nil {
		return err
	}
	e.SubjectID, e.Subject, e.Salt = want.SubjectID, "", nil
	e.Erased, e.Expired, e.KeyMissing, e.Lost = false, false, false, false
	return convertError((&content{Value: e.Value, HasValue: e.HasValue}).Check(&opaque))
}

// matchFields compares e with the entry of its record, except for the value's content.
func (e *Entry) matchFields(want *Entry, wantValue bool) error {
	switch {
	case e.Seq != want.Seq || !e.Time.Equal(want.Time) || e.Op != want.Op || e.Key != want.Key || e.Size != want.Size ||
		!sameInJSON(e.ContentType, want.ContentType) || e.Principal != want.Principal || e.LeafHash != want.LeafHash:
		return invalidProof("record", "listed entry %d does not match the record of entry %d", e.Seq, want.Seq)
	case wantValue && !e.HasValue && want.Size > 0:
		return fmt.Errorf("%w: entry %d was returned without its value; request keys only if the access key may not read values", ErrUnprovable, e.Seq)
	}
	e.ContentType = want.ContentType
	return nil
}

// sameInJSON compares strings, ignoring that JSON encoding replaces invalid UTF-8.
func sameInJSON(a, b string) bool { return a == b || slices.Equal([]rune(a), []rune(b)) }

// A prefetch is a read that runs in a goroutine until its result is needed.
type prefetch[T any] struct {
	cancel context.CancelFunc
	done   chan struct{}
	result T
	err    error
}

func startPrefetch[T any](ctx context.Context, read func(context.Context) (T, error)) *prefetch[T] {
	ctx, cancel := context.WithCancel(ctx)
	p := &prefetch[T]{cancel: cancel, done: make(chan struct{})}
	go func() {
		defer close(p.done)
		defer cancel()
		p.result, p.err = read(ctx)
	}()
	return p
}

func (p *prefetch[T]) wait() (T, error) {
	<-p.done
	return p.result, p.err
}

// stop cancels p, which may be nil, and waits for its goroutine.
func (p *prefetch[T]) stop() {
	if p != nil {
		p.cancel()
		<-p.done
	}
}
