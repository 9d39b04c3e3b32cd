package client

import (
	"context"
	"errors"
	"fmt"

	"github.com/scribe-ledger/scribe/tlog"
)

// ErrUnprovable indicates that the ledger cannot prove a read, or does not allow this caller to
// fetch the proof. Only a client with Options.Verifiers returns it. It does not imply that the
// server has lied. A client without Verifiers can perform the same read unverified.
var ErrUnprovable = errors.New("client: this read cannot be proven")

func isNotFound(err error) bool { return IsCode(err, CodeKeyNotFound, CodeVersionNotFound) }

// proofRequestError converts the error of a request for a proof. A "not found" response to such a
// request contradicts an earlier response. It must not reach the caller, who would mistake it for a
// proven absence.
func proofRequestError(what string, err error) error {
	switch {
	case isNotFound(err):
		return invalidProof("document", "%s: %v", what, err)
	case IsCode(err, CodeForbidden) && !Refused(err):
		return fmt.Errorf("%w: %s: %w", ErrUnprovable, what, err)
	}
	return err
}

// checkNotFound verifies a "not found" response to Get and returns notFound if the proof confirms
// the response. A value may have been written since the response. If the proof shows a value,
// checkNotFound returns that version's seq instead.
func (c *Client) checkNotFound(ctx context.Context, key string, o GetOptions, notFound error) (uint64, error) {
	r, err := c.proveSelected(ctx, key, o)
	if err != nil {
		return 0, proofRequestError("server reported that the version does not exist", err)
	}
	if r != nil && r.Op == tlog.OpPut {
		return r.Seq, nil
	}
	var answer *Error
	if errors.As(notFound, &answer) { // Report the proven tombstone, not the server's.
		if answer.Seq, answer.HasSeq = 0, r != nil; r != nil {
			answer.Seq = r.Seq
		}
	}
	return 0, notFound
}

// proveSelected returns the proven record of the version that a read selects. The record may be a
// delete. It returns nil if there is no such version.
func (c *Client) proveSelected(ctx context.Context, key string, o GetOptions) (*tlog.Record, error) {
	if o.Version.isExact() {
		return c.proveVersionAt(ctx, key, o.Version.seq)
	}
	l, err := c.VerifyLatest(ctx, key, LatestOptions{Consistency: o.Consistency})
	if err != nil {
		return nil, err
	}
	if l.Newest != nil && !o.Version.canSelect(l.Newest) {
		return nil, fmt.Errorf("%w: cannot prove that the key had no value at the requested point; only the newest version (entry %d) can be proven",
			ErrUnprovable, l.Newest.Seq)
	}
	return l.Newest, nil
}

// proveVersionAt proves the entry at seq and returns it if it is a version of key.
func (c *Client) proveVersionAt(ctx context.Context, key string, seq uint64) (*tlog.Record, error) {
	pin, err := c.awaitCheckpoint(ctx, 0)
	if err != nil {
		return nil, err
	}
	if seq >= pin.Size {
		return nil, c.checkAge(ctx, pin)
	}
	records, err := c.provenRecords(ctx, pin, seq, seq+1)
	if err != nil || !isVersionIn(&records[0], key, key+"\x00") {
		return nil, err
	}
	return &records[0], nil
}
