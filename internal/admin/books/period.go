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

// A periodEnd is where a period ends in the state that the client has last accepted. A report reads only
// the entries before it, so all its parts describe that state.
type periodEnd struct {
	size uint64 // the number of entries before Period.To
	// mayMove indicates that the period had ended when its report began, but that no proven entry follows
	// it. Either the ledger has been idle since, or the state is an old one that a proxy has replayed.
	mayMove bool
}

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
	if isFollowed := end.size < all; p.To.IsZero() || isFollowed {
		return end, nil
	}
	end.mayMove = hasEnded
	return end, rejectArchive(ctx, c)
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
