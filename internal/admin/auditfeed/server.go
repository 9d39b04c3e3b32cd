package auditfeed

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"math/rand/v2"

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
	// Published selects the published checkpoint, because a current one may lack cosignatures.
	Published bool

	size      uint64
	isCurrent bool
}

// ErrNoValues ends an audit. The audit does not fall back to skipping values, because a server
// could then hide a modified value by withholding it.
var ErrNoValues = errors.New("the server returns no values, as expected for the auditor role")

// Name implements audit.Source.
func (s *Server) Name() string { return s.Endpoints }

// Checkpoint implements audit.Source. The client does not verify the checkpoint.
func (s *Server) Checkpoint(ctx context.Context) (string, error) {
	s.size, s.isCurrent = 0, false
	c, err := s.Client.Checkpoint(ctx)
	if err != nil {
		return "", err
	}
	// The seq is random, so that no cache has the response.
	beyond := client.EntriesOptions{From: 1<<52 + rand.Uint64N(1<<52), Limit: 1, KeysOnly: true, BeyondEnd: func(size uint64) { s.size = size }}
	for range s.Client.Entries(ctx, beyond) { // After an error, the size stays unknown.
	}
	if c.Size != s.size && !s.Published { // If this fails, c still covers the earlier entries.
		note, err := s.Client.Document(ctx, "/checkpoint?current=1")
		if current, _, invalid := tlog.ParseCheckpoint(string(note)); err == nil && invalid == nil && current.Size > c.Size {
			c = client.SignedCheckpoint{Checkpoint: current, Note: string(note)}
		}
	}
	s.isCurrent = c.Size >= s.size && s.size > 0
	return c.Note, nil
}

// LedgerSize returns the size that the server stated during the last call of Checkpoint, or 0.
func (s *Server) LedgerSize() uint64 { return s.size }

// IsCurrent reports whether the last checkpoint covers all that was committed when it was requested.
func (s *Server) IsCurrent() bool { return s.isCurrent }

// HasBooks reports whether the server lists a current or a dropped book. After an error, the next step asks again.
func (s *Server) HasBooks(ctx context.Context) bool {
	list, _ := s.Client.Books(ctx)
	return len(list.Rules)+len(list.Dropped) > 0
}

// KeyChanges implements audit.Source.
func (s *Server) KeyChanges(ctx context.Context) ([]string, error) {
	return s.Client.FetchKeyChanges(ctx)
}

// Consistency implements audit.Tree.
func (s *Server) Consistency(ctx context.Context, from, to uint64) (merkle.Hash, []merkle.Hash, error) {
	root, proof, err := s.Client.ConsistencyProof(ctx, from, to)
	if client.Refused(err) { // A response that cannot be parsed, such as a proxy's page, says nothing about the ledger.
		err = &client.ProtocolError{Path: "/v1/proof/consistency", Problem: err.Error()}
	}
	if client.IsCode(err, client.CodeBadRequest) { // The sizes are in order, so the server lacks the larger one.
		err = fmt.Errorf("%w: %w", merkle.ErrRange, err)
	}
	return root, proof, err
}

// Entries implements audit.Feed.
func (s *Server) Entries(ctx context.Context, from, to uint64) iter.Seq2[*sstable.Entry, error] {
	if s.NoValues || from >= to {
		return s.records(ctx, from, to)
	}
	return s.list(ctx, client.EntriesOptions{From: from, Limit: to - from, Stored: true})
}

// SystemEntries returns the first system entries whose keys have a prefix.
func (s *Server) SystemEntries(ctx context.Context, prefix string, limit uint64) iter.Seq2[*sstable.Entry, error] {
	return s.list(ctx, client.EntriesOptions{Prefix: prefix, Limit: limit, IndexRows: true, Stored: true})
}

// EntriesWithPrefix returns the entries from a seq on whose keys have a prefix.
func (s *Server) EntriesWithPrefix(ctx context.Context, prefix string, from uint64) iter.Seq2[*sstable.Entry, error] {
	return s.list(ctx, client.EntriesOptions{Prefix: prefix, From: from, Stored: true})
}

func (s *Server) list(ctx context.Context, o client.EntriesOptions) iter.Seq2[*sstable.Entry, error] {
	return func(yield func(*sstable.Entry, error) bool) {
		for e, err := range s.Client.Entries(ctx, o) {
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

// records returns entries with value hashes instead of values.
func (s *Server) records(ctx context.Context, from, to uint64) iter.Seq2[*sstable.Entry, error] {
	return func(yield func(*sstable.Entry, error) bool) {
		for next := from; next < to; {
			index := next / merkle.TileWidth
			records, err := s.Client.FetchBundle(ctx, index, merkle.TileWidthAt(0, index, to))
			if err != nil {
				yield(nil, err)
				return
			}
			for _, r := range records[next%merkle.TileWidth:] {
				next++
				if !yield(&sstable.Entry{Record: r}, nil) {
					return
				}
			}
		}
	}
}
