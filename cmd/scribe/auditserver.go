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

// auditedServer is a running ledger. It is an audit.Feed: the client brings the answers, and package audit judges them.
type auditedServer struct {
	c        *client.Client
	at       string // its endpoints
	noValues bool   // records are read from entry bundles
}

// errNoValues ends an audit. It does not go on without values by itself: a server could then hide an edited one by giving none.
var errNoValues = errors.New("the server gives no values, as is right for the role auditor")

func (s *auditedServer) name() string { return s.at }
func (s *auditedServer) close()       { s.c.CloseIdleConnections() }

func (s *auditedServer) keys(ctx context.Context) ([]string, error) { return s.c.FetchVerifiers(ctx) }

func (s *auditedServer) step(ctx context.Context, a *audit.Auditor) (*audit.Report, error) {
	r, err := a.Feed(ctx, s)
	switch {
	case errors.Is(err, errNoValues):
		err = fmt.Errorf("%w: use the access key of a reader, or audit all but the values with --no-values", err)
	case err != nil && r.Checkpoint.Size > 0 && !s.noValues && s.seesPart(ctx):
		err = fmt.Errorf("the access key is not for the whole ledger, as an audit needs it: %w", err)
	}
	return r, err
}

// seesPart says that the access key has prefixes. Lists then leave entries out in silence, and bundles are refused.
func (s *auditedServer) seesPart(ctx context.Context) bool {
	_, err := s.c.FetchBundle(ctx, 0, 1)
	return client.IsCode(err, client.CodeForbidden)
}

// Name implements audit.Source.
func (s *auditedServer) Name() string { return s.name() }

// Checkpoint implements audit.Source. The client checks nothing here.
func (s *auditedServer) Checkpoint(ctx context.Context) (string, error) {
	c, err := s.c.Checkpoint(ctx)
	return c.Note, err
}

// KeyChanges implements audit.Source.
func (s *auditedServer) KeyChanges(ctx context.Context) ([]string, error) {
	return s.c.FetchKeyChanges(ctx)
}

// Consistency implements audit.Tree.
func (s *auditedServer) Consistency(ctx context.Context, from, to uint64) (merkle.Hash, []merkle.Hash, error) {
	return s.c.ConsistencyProof(ctx, from, to)
}

// Entries implements audit.Feed.
func (s *auditedServer) Entries(ctx context.Context, from, to uint64) iter.Seq2[*sstable.Entry, error] {
	if s.noValues {
		return s.records(ctx, from, to)
	}
	return func(yield func(*sstable.Entry, error) bool) {
		if from >= to {
			return
		}
		for e, err := range s.c.Entries(ctx, client.EntriesOptions{From: from, Limit: to - from}) {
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

// records gives entries with the hashes of their values.
func (s *auditedServer) records(ctx context.Context, from, to uint64) iter.Seq2[*sstable.Entry, error] {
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

// awaitSigned gives the checkpoint, which lags by about a second, some time to cover what was just written. A ledger that is written to
// all the time is never covered. Errors are left to the requests that follow.
func (s *auditedServer) awaitSigned(ctx context.Context) {
	for range 30 {
		c, _ := s.c.Checkpoint(ctx) // of no entries while there is none
		lags := false
		for _, err := range s.c.Entries(ctx, client.EntriesOptions{From: c.Size, Limit: 1, KeysOnly: true}) {
			lags = err == nil
		}
		if !lags {
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
}
