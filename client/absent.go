package client

import (
	"context"
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/tlog"
)

// ErrUnprovable ends a read of a client with Options.Verifiers for which the ledger has no proof, or gives none to this caller. It does
// not say that the server has lied. A client without Verifiers reads the same unchecked.
var ErrUnprovable = errors.New("client: this read cannot be proven")

func isNotFound(err error) bool { return IsCode(err, CodeKeyNotFound, CodeVersionNotFound) }

// unproven wraps the error of a request that was made for a proof. A "not found" there contradicts an earlier answer, and must not reach
// the caller, who would take it for a proven one.
func unproven(what string, err error) error {
	switch {
	case isNotFound(err):
		return refuse("document", "%s: %v", what, err)
	case IsCode(err, CodeForbidden) && !Refused(err):
		return fmt.Errorf("%w: %s: %w", ErrUnprovable, what, err)
	}
	return err
}

// checkNotFound has a "not found" of Get proven, and then returns it as the error. If the proof shows a value, which may have been
// written in between, it returns that version's seq.
func (c *Client) checkNotFound(ctx context.Context, key string, o GetOptions, notFound error) (uint64, error) {
	r, err := c.picked(ctx, key, o)
	if err != nil {
		return 0, unproven("the server says that there is no such version", err)
	}
	if r != nil && r.Op == tlog.OpPut {
		return r.Seq, nil
	}
	var answer *Error
	if errors.As(notFound, &answer) { // the tombstone that it names is the proven one
		if answer.Seq, answer.HasSeq = 0, r != nil; r != nil {
			answer.Seq = r.Seq
		}
	}
	return 0, notFound
}

// picked proves which version a read picks, a delete too; nil for none.
func (c *Client) picked(ctx context.Context, key string, o GetOptions) (*tlog.Record, error) {
	if o.Version.exact() {
		return c.versionAt(ctx, key, o.Version.seq)
	}
	l, err := c.VerifyLatest(ctx, key, LatestOptions{Consistency: o.Consistency})
	if err != nil {
		return nil, err
	}
	if l.Newest != nil && !o.Version.allows(l.Newest) {
		return nil, fmt.Errorf("%w: the server says that the key had no value then, and proofs show only its newest version, entry %d",
			ErrUnprovable, l.Newest.Seq)
	}
	return l.Newest, nil
}

// versionAt proves the entry at a seq, and returns it if it is a version of the key.
func (c *Client) versionAt(ctx context.Context, key string, seq uint64) (*tlog.Record, error) {
	pin, err := c.awaitCheckpoint(ctx, 0)
	if err != nil {
		return nil, err
	}
	if seq >= pin.Size {
		return nil, c.fresh(ctx, pin)
	}
	records, err := c.provenRecords(ctx, pin, seq, seq+1)
	if err != nil || !isVersionIn(&records[0], key, key+"\x00") {
		return nil, err
	}
	return &records[0], nil
}

// awaitCheckpoint accepts the ledger's published checkpoint once that has size entries or more, and returns the pin.
func (c *Client) awaitCheckpoint(ctx context.Context, size uint64) (tlog.Checkpoint, error) {
	uncovered := fmt.Errorf("%w: the ledger shows no signed checkpoint that covers it", ErrUnprovable)
	err := c.awaitPublished(ctx, size, uncovered)
	pin := c.Pin()
	if err == nil && pin.Size < size { // the caller has replaced it meanwhile
		err = uncovered
	}
	return pin, err
}
