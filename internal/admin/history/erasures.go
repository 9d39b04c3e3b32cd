package history

import (
	"cmp"
	"context"
	"fmt"
	"math"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/storage/system"
)

// maxInterruptions is the number of consecutive failures that end a watch.
const maxInterruptions = 10

// A status is the state of a subject's erasure from Seq on. Without a SubjectID, it only shows how far
// the feed has read.
type status struct {
	client.Erasure
	isComplete bool
}

// An erasureFeed reads statuses in seq order. It lists their entries, or uses a watch for an access
// key with prefixes, which may not list them.
type erasureFeed struct {
	isWatch  bool
	statuses chan *status
	err      error // valid once statuses is closed
	cancel   context.CancelCauseFunc
	head     *status // received, but not yet returned
	covered  uint64  // all statuses below this seq have been received
}

func startErasureFeed(ctx context.Context, c *client.Client, from, end uint64, prefix string, isWatch bool) *erasureFeed {
	f := &erasureFeed{isWatch: isWatch, statuses: make(chan *status, 256), covered: from}
	ctx, f.cancel = context.WithCancelCause(ctx)
	go func() {
		defer close(f.statuses)
		if isWatch {
			f.err = f.watch(ctx, c, from, end, prefix)
		} else {
			f.err = f.list(ctx, c, from)
		}
	}()
	return f
}

func (f *erasureFeed) list(ctx context.Context, c *client.Client, from uint64) error {
	for e, err := range c.Entries(ctx, client.EntriesOptions{From: from, Prefix: system.StatusPrefix, IndexRows: true}) {
		if err != nil {
			return err
		}
		id, isStatus := erasure.ParseStatusKey([]byte(e.Key))
		if !isStatus || id.IsRetentionMarker() || e.Principal != system.ErasurePrincipal {
			continue
		}
		s, err := erasure.ParseStatus(e.Value)
		if err != nil {
			return fmt.Errorf("entry %d: %w", e.Seq, err)
		}
		event := client.Erasure{SubjectID: id.String(), ErasedThrough: s.Erased, Seq: e.Seq, Time: e.Time, Expired: s.IsExpiry()}
		f.statuses <- &status{event, !s.IsPending()}
	}
	return nil
}

func (f *erasureFeed) watch(ctx context.Context, c *client.Client, from, end uint64, prefix string) error {
	failures := 0
	o := client.WatchOptions{From: &from, Until: end, Prefix: prefix, KeysOnly: true}
	o.Erased = func(e client.Erasure) error {
		f.statuses <- &status{Erasure: e}
		return nil
	}
	o.Expired = o.Erased
	o.Interrupted = func(err error) {
		failures++
		if failures == maxInterruptions {
			f.cancel(err)
		}
	}
	for e, err := range c.Watch(ctx, o) {
		if err != nil {
			return cmp.Or(context.Cause(ctx), err)
		}
		failures = 0
		f.statuses <- &status{Erasure: client.Erasure{Seq: e.Seq}}
	}
	return context.Cause(ctx)
}

// nextBefore returns the next status below seq, or nil.
func (f *erasureFeed) nextBefore(seq uint64) (s *status, _ error) {
	if f.head == nil && f.covered < seq {
		f.head = <-f.statuses
		if f.head == nil {
			f.covered = math.MaxUint64
			return nil, f.err
		}
		f.covered = f.head.Seq + 1
	}
	if f.head != nil && f.head.Seq < seq {
		s, f.head = f.head, nil
	}
	return s, nil
}

// close stops the feed, which may be nil, and waits for its goroutine.
func (f *erasureFeed) close() {
	if f != nil {
		f.cancel(nil)
		for range f.statuses {
		}
	}
}
