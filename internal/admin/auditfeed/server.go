package auditfeed

import (
	"context"
	"errors"
	"iter"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
)

// A Server implements audit.Feed: the client fetches the data, and package audit verifies it.
type Server struct {
	Client    *client.Client
	Endpoints string // names the server in reports
	NoValues  bool   // read records from entry bundles
}

// ErrNoValues ends an audit. The audit does not fall back to skipping values, because a server
// could then hide a modified value by withholding it.
var ErrNoValues = errors.New("the server returns no values, as expected for the auditor role")

// Name implements audit.Source.
func (s *Server) Name() string { return s.Endpoints }

// Checkpoint implements audit.Source. The client does not verify the checkpoint.
func (s *Server) Checkpoint(ctx context.Context) (string, error) {
	c, err := s.Client.Checkpoint(ctx)
	return c.Note, err
}

// KeyChanges implements audit.Source.
func (s *Server) KeyChanges(ctx context.Context) ([]string, error) {
	return s.Client.FetchKeyChanges(ctx)
}

// Consistency implements audit.Tree.
func (s *Server) Consistency(ctx context.Context, from, to uint64) (merkle.Hash, []merkle.Hash, error) {
	return s.Client.ConsistencyProof(ctx, from, to)
}

// Entries implements audit.Feed.
func (s *Server) Entries(ctx context.Context, from, to uint64) iter.Seq2[*sstable.Entry, error] {
	if s.NoValues {
		return s.Records(ctx, from, to)
	}
	return func(yield func(*sstable.Entry, error) bool) {
		if from >= to {
			return
		}
		for e, err := range s.Client.Entries(ctx, client.EntriesOptions{From: from, Limit: to - from, Stored: true}) {
			if err == nil && !e.HasValue && e.Size > 0 {
				err = ErrNoValues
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

// Records returns entries with value hashes instead of values.
func (s *Server) Records(ctx context.Context, from, to uint64) iter.Seq2[*sstable.Entry, error] {
	return func(yield func(*sstable.Entry, error) bool) {
		for next := from; next < to; {
			index := next / merkle.TileWidth
			records, err := s.Client.FetchBundle(ctx, index, merkle.TileWidthAt(0, index, to))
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
