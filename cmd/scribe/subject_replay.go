package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/cluster/checklist"
)

// replayList implements scribe erase --replay.
func (ec *eraseCmd) replayList(ctx context.Context, c *client.Client) error {
	list, err := readInterruptibly(ec.env.interrupted, func() (*client.ErasureList, error) { return ec.env.loadErasureList(ec.replay) })
	if err != nil {
		return fmt.Errorf("nothing was changed: %s: %w", ec.replay, err)
	}

	subjects := humanize.Count(list.Subjects(), "subject", "subjects")
	var done atomic.Int64 // The status line reads it.
	confirm := func(change string) error {
		if err := ec.prompt.confirmChange(ec.yes, change); err != nil {
			return err
		}
		ec.out.status.describeWith(func(context.Context) string { return fmt.Sprintf("replayed %d of %s", done.Load(), subjects) })
		return nil
	}
	result, err := c.ReplayErasures(ctx, list, client.ReplayOptions{Confirm: confirm, Progress: func(n int) { done.Store(int64(n)) }})
	printReplayNotes(ec.env.stderr, &result)

	if errors.Is(err, client.ErrIncompleteList) {
		return fmt.Errorf("%w; replay the newest complete list, or once you have repeated by hand whatever is missing, run scribe disaster done %s",
			err, strings.Join(result.Awaited, " and scribe disaster done "))
	}
	if err != nil {
		return err
	}
	return ec.out.printResult(result, "%s replayed", humanize.Count(result.Subjects, "subject", "subjects"))
}

// printReplayNotes reports what a replay has done besides the subjects, even if it has failed.
func printReplayNotes(w io.Writer, r *client.ReplayResult) {
	for _, warning := range r.Warnings {
		fmt.Fprintln(w, "scribe: "+warning)
	}
	if len(r.Revoked) > 0 {
		fmt.Fprintln(w, "scribe: erase: revoked again: "+strings.Join(r.Revoked, ", "))
	}
	if len(r.Closed) > 0 {
		fmt.Fprintln(w, "scribe: erase: tenants closed again: "+strings.Join(r.Closed, ", "))
	}
	if len(r.NeedNewKey) > 0 {
		fmt.Fprintf(w, "scribe: erase: these applications need a new key, because their secrets are newer than the backup: %s; "+
			"use scribe key rotate, or scribe key add for those that scribe key list lacks\n", strings.Join(r.NeedNewKey, ", "))
	}

	if slices.Contains(r.Marked, checklist.ErasuresDone) {
		fmt.Fprintln(w, "scribe: erase: the ledger now serves the values that it has withheld since its restore")
	}
	if slices.Contains(r.Marked, checklist.AccessDone) {
		fmt.Fprintln(w, "scribe: erase: the step access is done, so applications no longer wait for a replay")
	}
}

// loadErasureList reads a saved list from a file, or from standard input for "-".
func (env *environment) loadErasureList(name string) (list *client.ErasureList, err error) {
	err = env.withTextStream(name, func(in io.Reader) (err error) {
		list, err = client.ReadErasureList(in)
		return err
	})
	return list, err
}
