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

// Checkpoints have no timestamp, but each entry has one, and the entry's inclusion proof covers
// that timestamp. A checkpoint is signed after its newest entry was written, so the state that it
// describes is no older than that entry. A checkpoint cannot show whether later entries exist and
// are being withheld.

// A provenTime is the proven timestamp of an entry.
type provenTime struct {
	seq  uint64 // history.times is sorted by seq, and therefore by time
	time int64  // microseconds since the epoch
}

const (
	// maxProvenTimes limits the number of timestamps that a client remembers.
	maxProvenTimes = 32
	// maxTail is the number of entries at the end of a checkpoint that are searched for a
	// timestamp. The ledger's own entries are skipped, because they have no inclusion proof by key.
	maxTail = 32
	// maxRecentPages limits the search for a recent entry that the client can see.
	maxRecentPages = 64
)

// recordTime remembers the timestamp of a proven entry if it is the newest timestamp known. If
// useful is set, it remembers the timestamp regardless.
func (h *history) recordTime(r *tlog.Record, useful bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	at, known := slices.BinarySearchFunc(h.times, r.Seq, func(d provenTime, seq uint64) int { return cmp.Compare(d.seq, seq) })
	if known || (at < len(h.times) && !useful) {
		return
	}
	h.times = slices.Insert(h.times, at, provenTime{r.Seq, r.Time})
	if len(h.times) > maxProvenTimes {
		// Evict from the middle: new checkpoints need the newest timestamps, and the checkpoints of
		// lagging nodes need the oldest.
		middle := maxProvenTimes / 2
		if middle == at {
			middle++
		}
		h.times = slices.Delete(h.times, middle, middle+1)
	}
}

// newestIn returns the newest known timestamp among the first size entries, or the zero value.
func (h *history) newestIn(size uint64) (newest provenTime) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, d := range h.times {
		if d.seq < size {
			newest = d
		}
	}
	return newest
}

// checkAge checks that the state described by an accepted checkpoint is no older than
// Options.MaxAge. It returns a *StaleError, or the error of fetching the checkpoint's last entries.
func (c *Client) checkAge(ctx context.Context, seen tlog.Checkpoint) error {
	if c.opts.MaxAge <= 0 {
		return nil
	}
	newest := c.history.newestIn(seen.Size)
	if c.isRecent(newest) {
		return nil
	}
	stale := &StaleError{Checkpoint: seen, MaxAge: c.opts.MaxAge}
	if seen.Size > 0 {
		err := c.shared.do(ctx, fmt.Sprintf("last of %d", seen.Size), func() error { return c.proveLastTime(ctx, seen.Size) })
		if err != nil && !IsCode(err, CodeForbidden) {
			return fmt.Errorf("determining the age of the checkpoint: %w", proofRequestError("proving an entry", err))
		}
		stale.Err, newest = err, c.history.newestIn(seen.Size)
	}
	if c.isRecent(newest) {
		return nil
	}
	if newest.time != 0 {
		stale.Newest = time.UnixMicro(newest.time).UTC()
	}
	if stale.Newest.After(c.opts.Now()) {
		stale.Err = errors.New("the ledger's clock or the local clock is wrong")
	}
	return stale
}

// isRecent reports whether t is within MaxAge of the current time, in either direction.
func (d *dispatcher) isRecent(t provenTime) bool {
	return t.time != 0 && d.opts.Now().Sub(time.UnixMicro(t.time)).Abs() <= d.opts.MaxAge
}

// proveLastTime proves the timestamp of a client-written entry that this client can see. It first
// tries the last such entry among the first size entries. If that entry is missing or too old, it
// looks for a recent entry. That entry can be newer than size, in which case the pin advances.
func (c *Client) proveLastTime(ctx context.Context, size uint64) error {
	n := min(size, maxTail)
	w := &entriesWalk{o: EntriesOptions{From: size - n, KeysOnly: true}}
	entries, _, err := c.fetchPage(ctx, w, w.nextTarget(n, ""), "", n)
	if err != nil {
		return err
	}
	for _, e := range slices.Backward(entries) {
		if e.Op != OpSegment && e.Seq < size {
			if _, err = c.proveClaim(ctx, Claim{Key: e.Key, Seq: &e.Seq}, Consistency{}); err != nil || c.isRecent(c.history.newestIn(size)) {
				return err
			}
			break
		}
	}
	return c.proveRecentTime(ctx, size)
}

// proveRecentTime lists the first few recent entries that this client can see, and proves the
// timestamp of the newest of them. It prefers those among the ledger's first size entries.
func (c *Client) proveRecentTime(ctx context.Context, size uint64) error {
	since := c.opts.Now().Add(-c.opts.MaxAge)
	w := &entriesWalk{o: EntriesOptions{KeysOnly: true, Filter: &Filter{From: since}}}
	var found *Entry
	for page, cursor := 0, ""; page < maxRecentPages && found == nil && (page == 0 || cursor != ""); page++ {
		entries, next, err := c.fetchPage(ctx, w, w.nextTarget(defaultPageSize, cursor), cursor, defaultPageSize)
		if err != nil {
			return err
		}
		for _, e := range entries {
			if e.Op != OpSegment && c.isRecent(provenTime{time: e.Time.UnixMicro()}) && (found == nil || e.Seq < size) {
				found = e
			}
		}
		cursor = next
	}
	if found == nil {
		return nil
	}
	_, err := c.proveClaim(ctx, Claim{Key: found.Key, Seq: &found.Seq}, Consistency{})
	return err
}
