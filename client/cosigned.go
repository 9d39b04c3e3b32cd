package client

import (
	"context"
	"errors"
	"time"

	"github.com/scribe-ledger/scribe/tlog"
)

const (
	// cosignWait bounds the wait for a cosigned checkpoint. A ledger asks its witnesses once a second, and by default gives them 5 s.
	cosignWait = 10 * time.Second
	cosignPoll = 250 * time.Millisecond
)

// proveCosigned replaces evidence whose checkpoint does not meet the policy by evidence under the published checkpoint. A ledger proves a
// new entry before its witnesses have answered, and that is no fault. unmet is the policy's error, which stands if nothing is published.
func (c *Client) proveCosigned(ctx context.Context, e *Evidence, unmet error) error {
	seq := e.Record.Seq
	if err := c.awaitPublished(ctx, seq+1, unmet); err != nil {
		return err
	}
	p, err := c.FetchProof(ctx, e.proof.Key, &seq)
	if err != nil {
		return err
	}
	again, err := p.Check(Claim{Key: e.proof.Key, Seq: &seq, Value: e.Value, HasValue: e.ValueChecked})
	if err != nil {
		return err
	}
	if again.Leaf != e.Leaf {
		return refuse("record", "two proofs of entry %d have different records", seq)
	}
	*e = *again
	_, err = c.Accept(ctx, p.Ledger.Checkpoint)
	return err
}

// acceptCosigned is Accept for the checkpoint of a proof for which the ledger may just have sealed. If that does not meet the policy, it
// must be a prefix of a published one that does, which is returned in its place.
func (c *Client) acceptCosigned(ctx context.Context, note string) (tlog.Checkpoint, error) {
	seen, err := c.Accept(ctx, note)
	if !errors.As(err, new(*UnwitnessedError)) {
		return seen, err
	}
	if err := c.awaitPublished(ctx, seen.Size, err); err != nil {
		return seen, err
	}
	cosigned := c.history.newestSigned()
	if cosigned.Size < seen.Size { // the caller has replaced the pin meanwhile
		return seen, err
	}
	return cosigned, c.withNotes(c.consistent(ctx, cosigned, seen), note)
}

// awaitPublished waits until the published checkpoint has size entries, and returns what is wrong with that checkpoint.
func (c *Client) awaitPublished(ctx context.Context, size uint64, unmet error) error {
	for range cosignWait / cosignPoll {
		s, err := c.Checkpoint(ctx)
		if s.Note != "" && s.Size >= size || err != nil && !IsCode(err, CodeNoRoute) && !errors.As(err, new(*UnwitnessedError)) {
			return err
		}
		if err := c.opts.Sleep(ctx, cosignPoll); err != nil {
			return err
		}
	}
	return unmet
}
