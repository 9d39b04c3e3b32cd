package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/schollz/progressbar/v3"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

var errNoKeys = errors.New("no live key has this prefix")

// prefixDelete deletes the keys under a prefix. It deletes only the versions that it counted
// beforehand, so later writes are kept. It holds one batch in memory.
type prefixDelete struct {
	c         *client.Client
	scan      client.RangeOptions
	newest    uint64 // highest seq that was counted; all later writes have higher ones
	batchSize int    // operations per request
	Counted   int    `json:"counted"`
	Deleted   int    `json:"deleted"`
}

func (dc *deleteCmd) deletePrefix(ctx context.Context, c *client.Client) error {
	prefix := dc.prefix
	if err := checkListedPrefix(prefix, dc.partialPrefix); err != nil {
		return err
	}

	d := prefixDelete{c: c, scan: client.RangeOptions{Prefix: prefix, KeysOnly: true}, batchSize: 1000}
	for e, err := range c.Range(ctx, d.scan) {
		if err != nil {
			return err
		}
		d.Counted, d.newest = d.Counted+1, max(d.newest, e.Seq)
	}
	if d.Counted == 0 {
		return fmt.Errorf("%s: %w", humanize.Key(prefix), errNoKeys)
	}
	keys := humanize.Count(d.Counted, "key", "keys")
	if err := dc.prompt.confirmChange(dc.yes, fmt.Sprintf("deletes %s with the prefix %s", keys, humanize.Key(prefix))); err != nil {
		return err
	}
	move, end := dc.out.startProgressWith("deleting", progressbar.OptionShowCount())
	err := d.run(ctx, move)
	end()
	if err != nil {
		return fmt.Errorf("stopped after %d of %s: %w", d.Deleted, keys, withoutRetryKey(err))
	}
	if d.Deleted < d.Counted {
		return dc.out.printResult(d, "%d of %s deleted; the others changed after they were counted", d.Deleted, keys)
	}
	return dc.out.printResult(d, "%s deleted", keys)
}

// withoutRetryKey removes the idempotency key from err, for commands that have no flag to retry
// with it.
func withoutRetryKey(err error) error {
	if unknown, ok := errors.AsType[*client.OutcomeUnknownError](err); ok {
		return &client.OutcomeUnknownError{Err: unknown.Err}
	}
	if response, ok := errors.AsType[*client.Error](err); ok {
		response.IdempotencyKey = ""
	}
	return err
}

func (d *prefixDelete) run(ctx context.Context, move func(done, total int64)) error {
	var ops []client.BatchOp
	for e, err := range d.c.Range(ctx, d.scan) {
		if err != nil {
			return err
		}
		if e.Seq <= d.newest {
			ops = append(ops, client.BatchOp{Op: client.OpDelete, Key: e.Key, If: client.IfSeq(e.Seq)})
		}
		if len(ops) < d.batchSize {
			continue
		}
		if err := d.sendBatches(ctx, ops); err != nil {
			return err
		}
		ops = ops[:0]
		if move != nil {
			move(int64(d.Deleted), int64(d.Counted))
		}
	}
	return d.sendBatches(ctx, ops)
}

// sendBatches deletes ops, skipping keys that have changed and halving the batch size until the
// ledger accepts it.
func (d *prefixDelete) sendBatches(ctx context.Context, ops []client.BatchOp) error {
	for len(ops) > 0 {
		n := min(len(ops), d.batchSize)
		_, err := d.c.Batch(ctx, ops[:n], "")
		rejection, _ := errors.AsType[*client.Error](err)
		switch {
		case err == nil:
			d.Deleted, ops = d.Deleted+n, ops[n:]
		case client.IsCode(err, "batch_too_large") && n > 1:
			d.batchSize = n / 2
		case client.IsCode(err, client.CodePreconditionFailed, client.CodeKeyNotFound) && rejection.HasOpIndex && uint(rejection.OpIndex) < uint(n):
			ops = slices.Delete(ops, rejection.OpIndex, rejection.OpIndex+1)
		default:
			return err
		}
	}
	return nil
}
