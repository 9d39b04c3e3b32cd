package books

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/scribe-ledger/scribe/client"
)

// A Period has the entries that were written at or after From, and before To. A zero time is unbounded.
type Period struct{ From, To time.Time }

// An End states how far a report can vouch for the end of its period. At most one field is set.
type End struct {
	// IsCurrent indicates that the period has not ended, and that the closing balances are the current ones.
	IsCurrent bool
	// MayLackEnd indicates that the period has ended, but that no proven entry follows it. The ledger may
	// have been idle, or a server or a proxy may withhold the period's last entries.
	MayLackEnd bool
	// LacksEntries indicates that the period has not ended, but that the report leaves out entries whose
	// times are after it. A clock that was once ahead gives its time to all later entries.
	LacksEntries bool
	// MayLackEntries is like LacksEntries for a period that has ended. All later entries have times in the
	// future, so nothing shows which of them were written in the period.
	MayLackEntries bool
}

// A periodEnd is where a period ends in the state that the client has last accepted. A report reads only
// the entries before it, so all its parts describe that state.
type periodEnd struct {
	size uint64 // the number of entries before Period.To
	// mayMove indicates that the period had ended when its report began, but that no proven entry follows
	// it. Either the ledger has been idle since, or the state is an old one that a proxy has replayed.
	mayMove bool
	isOpen  bool // the period ends in the future
	// precedesFuture indicates that entries follow the period, and that all have times in the future.
	precedesFuture bool
}

// describe returns the End of a report. hasLaterEntries indicates that entries of its keys follow the period.
func (e periodEnd) describe(hasLaterEntries bool) End {
	isCutOff := e.precedesFuture && hasLaterEntries
	return End{IsCurrent: e.isOpen && !isCutOff, MayLackEnd: e.mayMove,
		LacksEntries: e.isOpen && isCutOff, MayLackEntries: !e.isOpen && isCutOff}
}

// maxClockSkew is how far the ledger's clock may be ahead of this machine's without being wrong.
const maxClockSkew = time.Minute

// maxAttempts is how often a report is read before a moving end makes it inconclusive.
const maxAttempts = 2

// readPeriod calls read with the end of a period, and returns the end with which read's last result is
// valid. If that end may move, it proves the end again afterwards, under all checkpoints that read has
// accepted. If the end has moved, read must discard its result and start again.
//
// The start of the period needs no second proof. It can move only in a state that has no entry of the
// period, and the end then moves too.
func readPeriod(ctx context.Context, c *client.Client, p Period, read func(periodEnd) error) (periodEnd, error) {
	hasEnded := !p.To.IsZero() && !p.To.After(time.Now())
	end, err := proveEnd(ctx, c, p, hasEnded)
	if err != nil {
		return end, err
	}
	for range maxAttempts {
		if err := read(end); err != nil || !end.mayMove {
			return end, err
		}
		used := end
		end, err = proveEnd(ctx, c, p, hasEnded)
		if err != nil || end.size == used.size {
			return end, err
		}
	}
	return end, fmt.Errorf("%w: the end of the period has moved twice, so a server or a proxy has responded "+
		"from an older state; repeat the command, or ask another node", client.ErrInconclusive)
}

// proveEnd returns the end of a period in a state that covers the client's pin.
func proveEnd(ctx context.Context, c *client.Client, p Period, hasEnded bool) (end periodEnd, err error) {
	// The ledger's size comes first. A later one could count entries of the period as following it.
	var all uint64
	if !p.To.IsZero() {
		all, err = c.SizeBefore(ctx, time.Time{})
		if err != nil {
			return end, fmt.Errorf("find the end of the ledger: %w", err)
		}
	}
	end.size, err = c.SizeBefore(ctx, p.To)
	if err != nil {
		return end, fmt.Errorf("find the end of the period: %w", err)
	}
	if p.To.IsZero() {
		end.isOpen = p.From.After(time.Now())
		return end, nil
	}
	if isFollowed := end.size < all; !isFollowed {
		end.mayMove, end.isOpen = hasEnded, !hasEnded
		return end, rejectArchive(ctx, c)
	}

	// The clock is read again, because the period may have ended during the proofs.
	now := time.Now()
	if p.To.After(now) {
		end.isOpen, end.precedesFuture = true, true
		return end, nil
	}
	end.precedesFuture, err = isEntryAfter(ctx, c, end.size, now.Add(maxClockSkew))
	if err != nil {
		return end, fmt.Errorf("compare the ledger's time with the clock: %w", err)
	}
	return end, nil
}

// isEntryAfter reports whether the entry with a seq, which exists, has a time after t.
func isEntryAfter(ctx context.Context, c *client.Client, seq uint64, t time.Time) (bool, error) {
	prefixes, err := c.KeyPrefixes(ctx)
	if err != nil {
		return false, err
	}
	if len(prefixes) > 0 {
		// The entry may be another tenant's, but a signed answer gives the size at a time.
		size, err := c.SizeBefore(ctx, t)
		return size <= seq, err
	}

	// A search for that size would read the newest segments, which a past period does not need.
	for e, err := range c.Entries(ctx, client.EntriesOptions{From: seq, Limit: 1, KeysOnly: true}) {
		return err == nil && e.Time.After(t), err
	}
	return false, nil
}

// rejectArchive fails if the client reads an archive, which may lack the period's last entries. The next
// period would otherwise take their changes into its opening balances, unchecked.
func rejectArchive(ctx context.Context, c *client.Client) error {
	server, err := c.Health(ctx)
	if isAnsweredByProxy(err) {
		// The role is only a claim, which any proxy can alter. The report still warns of its open end.
		return nil
	}
	if err != nil || server.Role != "reader" {
		return err
	}
	return errors.New("the archive has no entry after the period, so it may lack the period's end; " +
		"wait for the next upload, choose an earlier --to-time, or ask a node")
}

// isAnsweredByProxy reports whether err shows that a proxy serves or blocks a path instead of forwarding
// it. A server error does not count, because a later request may get through.
func isAnsweredByProxy(err error) bool {
	if rejection, isResponse := errors.AsType[*client.Error](err); isResponse {
		return rejection.Code == "" && rejection.Status < http.StatusInternalServerError
	}
	return errors.As(err, new(*client.ProtocolError))
}
