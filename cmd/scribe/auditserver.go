package main

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/audit"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

// serverSource audits a running ledger. It implements audit.Feed: the client fetches the data, and
// package audit verifies it.
type serverSource struct {
	c         *client.Client
	endpoints string // the server's endpoints
	noValues  bool   // read records from entry bundles
}

// errNoValues ends an audit. The audit does not fall back to skipping values, because a server
// could then hide a modified value by withholding it.
var errNoValues = errors.New("the server returns no values, as expected for the auditor role")

func (s *serverSource) name() string { return s.endpoints }
func (s *serverSource) close()       { s.c.CloseIdleConnections() }

func (s *serverSource) verifierKeys(ctx context.Context) ([]string, error) {
	return s.c.FetchVerifiers(ctx)
}

func (s *serverSource) auditStep(ctx context.Context, a *audit.Auditor) (*audit.Report, error) {
	r, err := a.Feed(ctx, s)
	switch {
	case errors.Is(err, errNoValues):
		err = fmt.Errorf("%w: use an access key with the reader role, or skip the values with --no-values", err)
	case err != nil && r.Checkpoint.Size > 0 && !s.noValues && s.isPrefixRestricted(ctx):
		err = fmt.Errorf("an audit requires an access key that covers the whole ledger: %w", err)
	case err == nil && r.Clean():
		err = s.checkSigning(ctx, r.Checkpoint.Size)
	}
	return r, err
}

// checkSigning returns an error if the ledger has entries after the audited ones and cannot sign
// them. Audits would otherwise keep succeeding without ever reaching those entries.
func (s *serverSource) checkSigning(ctx context.Context, audited uint64) error {
	if !s.hasEntryFrom(ctx, audited) {
		return nil
	}
	if _, err := s.c.Document(ctx, "/checkpoint?current=1"); client.IsCode(err, client.CodeNoSigner) {
		return fmt.Errorf("the first %d entries pass the audit, but later ones cannot be audited: %w", audited, err)
	}
	return nil
}

func (s *serverSource) hasEntryFrom(ctx context.Context, seq uint64) bool {
	for _, err := range s.c.Entries(ctx, client.EntriesOptions{From: seq, Limit: 1, KeysOnly: true, Stored: true}) {
		return err == nil
	}
	return false
}

// isPrefixRestricted reports whether the access key has prefixes. For such a key, lists silently
// omit entries and bundles are forbidden.
func (s *serverSource) isPrefixRestricted(ctx context.Context) bool {
	_, err := s.c.FetchBundle(ctx, 0, 1)
	return client.IsCode(err, client.CodeForbidden)
}

// Name implements audit.Source.
func (s *serverSource) Name() string { return s.name() }

// Checkpoint implements audit.Source. The client does not verify the checkpoint.
func (s *serverSource) Checkpoint(ctx context.Context) (string, error) {
	c, err := s.c.Checkpoint(ctx)
	return c.Note, err
}

// KeyChanges implements audit.Source.
func (s *serverSource) KeyChanges(ctx context.Context) ([]string, error) {
	return s.c.FetchKeyChanges(ctx)
}

// Consistency implements audit.Tree.
func (s *serverSource) Consistency(ctx context.Context, from, to uint64) (merkle.Hash, []merkle.Hash, error) {
	return s.c.ConsistencyProof(ctx, from, to)
}

// Entries implements audit.Feed.
func (s *serverSource) Entries(ctx context.Context, from, to uint64) iter.Seq2[*sstable.Entry, error] {
	if s.noValues {
		return s.readRecords(ctx, from, to)
	}
	return func(yield func(*sstable.Entry, error) bool) {
		if from >= to {
			return
		}
		for e, err := range s.c.Entries(ctx, client.EntriesOptions{From: from, Limit: to - from, Stored: true}) {
			if err == nil && !e.HasValue && e.Size > 0 {
				err = errNoValues
			}
			if err != nil {
				yield(nil, err)
				return
			}
			out := sstable.Entry{Value: e.Value, Record: tlog.Record{Seq: e.Seq, Time: e.Time.UnixMicro(), Key: []byte(e.Key),
				ContentType: e.ContentType, Principal: e.Principal}}
			switch e.Op {
			case client.OpPut:
				out.Op = tlog.OpPut
			case client.OpDelete:
				out.Op = tlog.OpDelete
			case client.OpSegment:
				out.Op = tlog.OpSegment
			}
			if !yield(&out, nil) {
				return
			}
		}
	}
}

// readRecords returns entries with value hashes instead of values.
func (s *serverSource) readRecords(ctx context.Context, from, to uint64) iter.Seq2[*sstable.Entry, error] {
	return func(yield func(*sstable.Entry, error) bool) {
		for next := from; next < to; {
			index := next / merkle.TileWidth
			records, err := s.c.FetchBundle(ctx, index, merkle.TileWidthAt(0, index, to))
			if err != nil {
				yield(nil, err)
				return
			}
			for _, r := range records[next%merkle.TileWidth:] {
				if next++; !yield(&sstable.Entry{Record: r}, nil) {
					return
				}
			}
		}
	}
}

// awaitSigned waits briefly for the checkpoint, which lags by about a second, to cover recent
// writes. A ledger that is written to continuously is never fully covered. Errors are left for
// later requests to report.
func (s *serverSource) awaitSigned(ctx context.Context) {
	for range 30 {
		c, _ := s.c.Checkpoint(ctx) // has size 0 if there is no checkpoint yet
		if !s.hasEntryFrom(ctx, c.Size) {
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
}
