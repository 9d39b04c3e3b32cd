package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/scribe-ledger/scribe/tlog"
)

// A checkpoint has no time. What it covers has: the leader has dated each entry, and a proof shows the date. A checkpoint was signed after
// the newest of them was written, so the ledger that it shows is no older than that. Whether nothing was written since, or is held back,
// no signature of the ledger's can tell.

// dated is an entry of the history whose time is proven.
type dated struct {
	seq  uint64 // ascending in history.dated, and with it the times
	time int64  // microseconds since the epoch
}

const (
	// maxDated bounds the entries that are remembered for their time.
	maxDated = 32
	// maxTail is how many of a checkpoint's last entries are looked at. Those of the ledger itself have no proof of their own.
	maxTail = 32
)

// date remembers the time of a proven entry, if it is the newest one or still says something. useful says that it does.
func (h *history) date(r *tlog.Record, useful bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	at, known := slices.BinarySearchFunc(h.dated, r.Seq, func(d dated, seq uint64) int { return cmp.Compare(d.seq, seq) })
	if known || at < len(h.dated) && !useful {
		return
	}
	h.dated = slices.Insert(h.dated, at, dated{r.Seq, r.Time})
	if len(h.dated) > maxDated {
		middle := maxDated / 2 // the newest ones serve new checkpoints, the oldest ones those of a node that lags
		if middle == at {
			middle++
		}
		h.dated = slices.Delete(h.dated, middle, middle+1)
	}
}

// newestIn returns the newest entry below a size whose time is known; the zero dated for none.
func (h *history) newestIn(size uint64) (newest dated) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, d := range h.dated {
		if d.seq < size {
			newest = d
		}
	}
	return newest
}

// fresh checks that the ledger that a checkpoint shows is no older than Options.MaxAge. The checkpoint is of the history. Errors:
// *StaleError, and those of asking for its last entries.
func (c *Client) fresh(ctx context.Context, seen tlog.Checkpoint) error {
	if c.opts.MaxAge <= 0 {
		return nil
	}
	newest := c.history.newestIn(seen.Size)
	if c.inTime(newest) {
		return nil
	}
	stale := &StaleError{Checkpoint: seen, MaxAge: c.opts.MaxAge}
	if seen.Size > 0 && (newest.time == 0 || newest.seq+1 < seen.Size) {
		err := c.shared.do(ctx, fmt.Sprintf("last of %d", seen.Size), func() error { return c.dateLast(ctx, seen.Size) })
		if err != nil && !IsCode(err, CodeForbidden) {
			return fmt.Errorf("finding out how old the answer is: %w", err)
		}
		stale.Err, newest = err, c.history.newestIn(seen.Size)
	}
	if c.inTime(newest) {
		return nil
	}
	if newest.time != 0 {
		stale.Newest = time.UnixMicro(newest.time).UTC()
	}
	if stale.Newest.After(c.opts.Now()) {
		stale.Err = errors.New("the ledger's clock or this one is wrong")
	}
	return stale
}

// inTime says whether an entry is at most MaxAge old. A time that lies further ahead than that says nothing.
func (c *Client) inTime(d dated) bool {
	return d.time != 0 && c.opts.Now().Sub(time.UnixMicro(d.time)).Abs() <= c.opts.MaxAge
}

// dateLast has the last entry below a size proven, for its time: the last one that a client has written and this one may see.
func (c *Client) dateLast(ctx context.Context, size uint64) error {
	n := min(size, maxTail)
	w := &entriesWalk{o: EntriesOptions{From: size - n, KeysOnly: true}}
	entries, _, err := c.page(ctx, w, w.target(n, ""), "", n)
	if err != nil {
		return err
	}
	var last *Entry
	for _, e := range entries {
		if e.Op != OpSegment && e.Seq < size {
			last = e
		}
	}
	if last == nil {
		return nil
	}
	_, err = c.prove(ctx, Claim{Key: last.Key, Seq: &last.Seq}, Consistency{})
	return err
}
