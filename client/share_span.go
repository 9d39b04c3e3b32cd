package client

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/tlog"
)

// Concurrent batches have nearby seqs, so they share their proofs: one checkpoint, one run of
// records, and the state of their keys before that run. Together, these determine the state that
// each batch has seen.

// A batchSpan is the entries [first, end) of a batch, and the keys on whose state it depends.
type batchSpan struct {
	first, end uint64
	keys       []string
}

// A provenSpan is the proofs of one or more batches, which must not modify it. Its checkpoint covers
// all of them, but the rest may not. A batch then fetches what is missing.
type provenSpan struct {
	under       tlog.Checkpoint
	first       uint64
	records     []tlog.Record // from first; without gaps, except for the entries that a tenant cannot see
	isForbidden bool          // the access key may not read entry bundles
	// versions has each key's newest version before first, or nil, and then its versions in records.
	versions map[string][]*tlog.Record
	err      error
}

// proveSpan returns the proofs for a batch.
func (wc *writeChecker) proveSpan(ctx context.Context, b batchSpan) (s *provenSpan, err error) {
	if len(b.keys) > maxSharedProofKeys || !wc.c.canShare(ctx) {
		s = wc.fetchSpan(ctx, []batchSpan{b})
		return s, s.err
	}
	s, err = wc.c.sharing.spans.do(ctx, b, len(b.keys)*sharedKeyBytes, func(ctx context.Context, batches []batchSpan) ([]*provenSpan, error) {
		s := wc.fetchSpan(ctx, batches)
		if s.err != nil && !isVerdict(s.err) {
			return nil, s.err
		}
		return slices.Repeat([]*provenSpan{s}, len(batches)), nil
	})
	if err != nil {
		return nil, err
	}
	return s, s.err
}

func (wc *writeChecker) fetchSpan(ctx context.Context, batches []batchSpan) *provenSpan {
	s, end := &provenSpan{first: batches[0].first}, uint64(0)
	for _, b := range batches {
		s.first, end = min(s.first, b.first), max(end, b.end)
	}
	count := min(end-s.first, maxRun, stateproof.MaxFollowing)
	var keys []string
	for _, b := range batches {
		if b.first-s.first < count {
			keys = append(keys, b.keys...)
		}
	}
	slices.Sort(keys)
	prove := s.proveState
	if wc.c.states.usesExtracts() {
		prove = s.proveFromExtracts
	}
	if keys = slices.Compact(keys); len(keys) > 0 && len(firstRequestOf(keys)) == len(keys) && s.first > 0 && !wc.c.opts.InclusionOnly {
		s.err = prove(ctx, wc.c, keys, count)
	}
	if s.err == nil && s.under.Size < end {
		s.under, s.err = wc.c.awaitCheckpoint(ctx, end)
	}
	if s.err == nil && s.records == nil {
		if s.records, s.err = wc.c.records.provenRecords(ctx, s.under, s.first, s.first+count); IsCode(s.err, CodeForbidden) {
			s.isForbidden, s.err = true, nil
		}
	}
	for i := range s.records {
		if r := &s.records[i]; r.Op != tlog.OpSegment && s.versions[string(r.Key)] != nil {
			s.versions[string(r.Key)] = append(s.versions[string(r.Key)], r)
		}
	}
	return s
}

// proveState sets the checkpoint and the first version of each key, if one state proof has them.
// Unless it is from an older node, that proof also has the count records.
func (s *provenSpan) proveState(ctx context.Context, c *Client, keys []string, count uint64) error {
	r := &stateproof.Request{AsOf: s.first}
	for _, key := range keys {
		r.Keys = append(r.Keys, []byte(key))
	}
	var q query
	q.addUint("following", count)
	state, err := c.states.proveFromSegments(ctx, r, &q)
	if errors.Is(err, errNoStateProof) || err == nil && state.Size != s.first {
		return nil
	} else if err != nil {
		return err
	}
	s.under, s.records, s.versions = state.proven.Checkpoint, state.Following(count), make(map[string][]*tlog.Record, len(keys))
	for _, key := range keys {
		found, err := state.selectKey(key)
		if err == nil {
			err = c.own.versionOf(key).checkNotLost(AsOfSeq(s.first-1), found.record)
		}
		if err != nil {
			return err
		}
		s.versions[key] = []*tlog.Record{found.record}
	}
	return nil
}

// proveFromExtracts is proveState for a tenant. Its two proofs are requested together, so that they
// can wait for the same checkpoint.
func (s *provenSpan) proveFromExtracts(ctx context.Context, c *Client, keys []string, count uint64) error {
	var records []tlog.Record
	var changesErr error
	var changes sync.WaitGroup
	changes.Go(func() { records, _, changesErr = c.states.proveChanges(ctx, "", s.first, s.first+count) })
	found, err := c.states.selectKeys(ctx, keys, stateproof.Request{AsOf: s.first}, Consistency{})
	changes.Wait()
	if isVerdict(changesErr) {
		return changesErr
	} else if isVerdict(err) {
		return err
	} else if err != nil || changesErr != nil || found.size != s.first {
		return nil // Each batch tries the proofs of its own entries.
	}
	s.records = slices.DeleteFunc(records, func(r tlog.Record) bool { return r.Seq >= s.first+count })
	s.versions = make(map[string][]*tlog.Record, len(keys))
	for i, key := range keys {
		s.versions[key] = []*tlog.Record{found.selections[i].record}
	}
	return nil
}

// recordsFrom returns the records from seq on, or none if the span lacks that entry.
func (s *provenSpan) recordsFrom(seq uint64) []tlog.Record {
	if i, ok := slices.BinarySearchFunc(s.records, seq, func(r tlog.Record, seq uint64) int { return cmp.Compare(r.Seq, seq) }); ok {
		return s.records[i:]
	}
	return nil
}

// selectBefore returns the newest version of each key before b, one of the span's batches. It
// returns nil if the span does not determine them.
func (s *provenSpan) selectBefore(b batchSpan) []selection {
	if s.versions == nil || len(s.recordsFrom(b.first)) == 0 {
		return nil
	}
	before := make([]selection, len(b.keys))
	for i, key := range b.keys {
		for _, r := range s.versions[key] {
			if r != nil && r.Seq < b.first {
				before[i].record = r
			}
		}
	}
	return before
}
