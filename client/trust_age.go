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

// An ageLimit is Options.MaxAge with its clock.
type ageLimit struct {
	maxAge time.Duration // 0 if there is no limit
	now    func() time.Time
}

// isRecent reports whether a time in microseconds is within the limit, in either direction.
func (l ageLimit) isRecent(micros int64) bool {
	return micros != 0 && l.now().Sub(time.UnixMicro(micros)).Abs() <= l.maxAge
}

// An ageChecker enforces Options.MaxAge.
type ageChecker struct {
	ageLimit
	history   *history
	shared    *flightGroup
	inclusion *inclusionProver
}

// retryIfOutdated calls read, and calls it once more if a concurrent call has overtaken its response.
func (ac *ageChecker) retryIfOutdated(read func() error) error {
	err := read()
	if errors.Is(err, errRetiredSigner) {
		return read()
	}
	stale, isStale := errors.AsType[*StaleError](err)
	exceedsMaxAge := isStale && stale.Signed.IsZero() // and not MaxStaleness
	if exceedsMaxAge && ac.hasRecentEntry(ac.history.pinned().Size) {
		// The client has since learned of a recent checkpoint, which the next response must cover.
		return read()
	}
	return err
}

// hasRecentEntry reports whether one of the first size entries is proven to be recent.
func (ac *ageChecker) hasRecentEntry(size uint64) bool {
	return ac.isRecent(ac.history.newestIn(size).time)
}

// checkAge checks that the state described by an accepted checkpoint is no older than
// Options.MaxAge. It returns a *StaleError, or the error of fetching the checkpoint's last entries.
func (ac *ageChecker) checkAge(ctx context.Context, via sender, seen tlog.Checkpoint) error {
	if ac.maxAge <= 0 {
		return nil
	}
	newest := ac.history.newestIn(seen.Size)
	if ac.isRecent(newest.time) {
		return nil
	}
	stale := &StaleError{Checkpoint: seen, MaxAge: ac.maxAge}
	if seen.Size > 0 {
		err := ac.shared.do(ctx, fmt.Sprintf("last of %d", seen.Size), func() error { return ac.proveLastTime(ctx, via, seen.Size) })
		if err != nil && !IsCode(err, CodeForbidden) {
			return fmt.Errorf("determining the age of the checkpoint: %w", proofRequestError("proving an entry", err))
		}
		stale.Err, newest = err, ac.history.newestIn(seen.Size)
	}
	if ac.isRecent(newest.time) {
		return nil
	}
	if newest.time != 0 {
		stale.Newest = time.UnixMicro(newest.time).UTC()
	}
	if stale.Newest.After(ac.now()) {
		stale.Err = errors.New("the ledger's clock or the local clock is wrong")
	}
	return stale
}

// proveLastTime proves the timestamp of a client-written entry that this client can see. It first
// tries the last such entry among the first size entries. If that entry is missing or too old, it
// looks for a recent entry. That entry can be newer than size, in which case the pin advances.
func (ac *ageChecker) proveLastTime(ctx context.Context, via sender, size uint64) error {
	n := min(size, maxTail)
	w := &entriesWalk{o: EntriesOptions{From: size - n, KeysOnly: true}}
	entries, _, err := via.fetchPage(ctx, w, w.nextTarget(n, ""), "", n)
	if err != nil {
		return err
	}
	for _, e := range slices.Backward(entries) {
		if e.Op != OpSegment && e.Seq < size {
			_, err := ac.inclusion.proveClaim(ctx, via, Claim{Key: e.Key, Seq: &e.Seq}, Consistency{})
			if err != nil || ac.hasRecentEntry(size) {
				return err
			}
			break
		}
	}
	return ac.proveRecentTime(ctx, via, size)
}

// proveRecentTime lists the first few recent entries that this client can see, and proves the
// timestamp of the newest of them. It prefers those among the ledger's first size entries.
func (ac *ageChecker) proveRecentTime(ctx context.Context, via sender, size uint64) error {
	since := ac.now().Add(-ac.maxAge)
	w := &entriesWalk{o: EntriesOptions{KeysOnly: true, Filter: &Filter{From: since}}}
	var found *Entry
	for page, cursor := 0, ""; page < maxRecentPages && found == nil && (page == 0 || cursor != ""); page++ {
		entries, next, err := via.fetchPage(ctx, w, w.nextTarget(defaultPageSize, cursor), cursor, defaultPageSize)
		if err != nil {
			return err
		}
		for _, e := range entries {
			if e.Op != OpSegment && ac.isRecent(e.Time.UnixMicro()) && (found == nil || e.Seq < size) {
				found = e
			}
		}
		cursor = next
	}
	if found == nil {
		return nil
	}
	_, err := ac.inclusion.proveClaim(ctx, via, Claim{Key: found.Key, Seq: &found.Seq}, Consistency{})
	return err
}
