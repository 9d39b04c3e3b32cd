package main

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/security/position"
)

// watchCmd implements scribe watch.
type watchCmd struct {
	env  *environment
	out  *printer
	exit *exitPolicy

	opts       client.WatchOptions
	from       string
	limit      uint64
	whole      bool
	erasures   bool
	expiries   bool
	conditions filterFlags
	trust      trustFlags
}

func newWatchCommand(run *runner, env *environment, out *printer, exit *exitPolicy) *cobra.Command {
	wc := &watchCmd{env: env, out: out, exit: exit}
	cmd := &cobra.Command{
		Use:   "watch [PREFIX]",
		Short: "Stream new entries as they are committed",
		Long: `Watch prints entries as they are committed, exactly once and in seq order, until
it is interrupted. With --from or --from-time, it starts with existing entries.
If the node becomes unavailable, it resumes at the next endpoint, or waits for
one. It fails if a restore or failover has lost an entry that it has passed.
With --verifier-key, every entry is proven before it is printed, and so is that no
earlier one is omitted.

With --whole-batches, a batch is printed only once all of it has arrived. A
--from inside a batch starts with its first entry, and --limit stops only at the
end of a batch. With --json, each line is {"entries":[…],"position":"…"}.

With --erasures, it also prints the id of each subject that is erased, so that
a follower can drop its values. With --json, that line is {"erasure":{…}}.

With --expiries, it prints the id of each subject whose older values expire. A
follower reads that subject's values again, and drops those that have expired.
With --json, the line is that of an erasure, with "expired":true.`,
		Example: `  scribe watch --from 0 --limit 1
  scribe watch orders/ --json
  scribe watch --from-time 2026-03-01 --where user.id:42`,
		Args:        cobra.MaximumNArgs(1),
		Annotations: map[string]string{logFormatKey: logAsText},
	}
	cmd.Flags().StringVar(&wc.opts.Prefix, "prefix", "", "include only keys with this prefix")
	cmd.Flags().StringVar(&wc.from, "from", "", "start at this `SEQ` (default the next new entry)")
	addAfterFlag(cmd, &wc.opts.After)
	cmd.Flags().Uint64Var(&wc.limit, "limit", 0, "stop after this many entries; 0 means never")
	cmd.Flags().BoolVar(&wc.opts.KeysOnly, "keys-only", false, "with --json, omit the values")
	cmd.Flags().BoolVar(&wc.whole, "whole-batches", false, "print the entries of a batch together; with --json, on one line")
	cmd.Flags().BoolVar(&wc.erasures, "erasures", false, "also print the erasures of subjects")
	cmd.Flags().BoolVar(&wc.expiries, "expiries", false, "also print the subjects whose older values expire")
	addIndexRowsFlag(cmd, &wc.opts.IndexRows)
	cmd.MarkFlagsMutuallyExclusive("erasures", "index-rows")
	cmd.MarkFlagsMutuallyExclusive("expiries", "index-rows")
	wc.conditions.addFlags(cmd)
	wc.trust.addFlags(cmd)
	return run.withClient(cmd, wc.run)
}

func (e *environment) warnBeyondEnd(size uint64) {
	fmt.Fprintf(e.stderr, "scribe: --from is beyond the end of the ledger, which has %d entries; "+
		"if it was restored, a follower would skip the entries in between\n", size)
}

// positionFlag is a flag whose value is a position.
type positionFlag struct{ text *string }

func (f positionFlag) String() string { return *f.text }
func (f positionFlag) Type() string   { return "position" }

func (f positionFlag) Set(text string) error {
	if _, ok := position.Parse(text); !ok {
		return errors.New("expected an entry's seq, a hyphen and the first 16 digits of its leaf_hash")
	}
	*f.text = text
	return nil
}

// addAfterFlag adds --after as an alternative to the command's --from.
func addAfterFlag(cmd *cobra.Command, text *string) {
	cmd.Flags().Var(positionFlag{text}, "after",
		"resume after this `POSITION` (SEQ-HASH, with 16 digits of leaf_hash), or fail if the ledger has lost it")
	cmd.MarkFlagsMutuallyExclusive("from", "after")
}

func (wc *watchCmd) run(ctx context.Context, c *client.Client, args []string) (err error) {
	if wc.opts.Prefix, err = resolvePrefix(wc.opts.Prefix, args); err != nil {
		return err
	}
	if wc.opts.From, err = optionalSeq("--from", wc.from); err != nil {
		return err
	}
	if wc.opts.Filter, err = wc.env.parseFilter(&wc.conditions); err != nil {
		return err
	}
	if err := wc.trust.apply(wc.env, wc.exit, c); err != nil {
		return err
	}
	wc.opts.KeysOnly = wc.opts.KeysOnly || !wc.out.json
	wc.out.status.end() // a silent watch is idle
	var said time.Time
	wc.opts.Interrupted = func(err error) {
		if time.Since(said) > 10*time.Second {
			said = time.Now()
			fmt.Fprintf(wc.env.stderr, "scribe: watch: %s; retrying\n", oneLine(err.Error()))
		}
	}
	wc.opts.BeyondEnd = wc.env.warnBeyondEnd
	if wc.erasures {
		wc.opts.Erased = func(e client.Erasure) error { return wc.printErasure("erasure", e) }
	}
	if wc.expiries {
		wc.opts.Expired = func(e client.Erasure) error { return wc.printErasure("expiry", e) }
	}
	if wc.whole {
		err = wc.printBatches(c.WatchBatches(ctx, wc.opts))
	} else {
		err = wc.out.printEntriesTo(wc.out.stdout, c.Watch(ctx, wc.opts), nil, wc.limit)
	}
	if ctx.Err() == nil {
		return err
	}
	return nil // an interrupt is the normal way to end a watch
}

func (wc *watchCmd) printErasure(op string, e client.Erasure) error {
	if wc.out.json {
		return json.NewEncoder(wc.out.stdout).Encode(map[string]client.Erasure{"erasure": e})
	}
	_, err := fmt.Fprintf(wc.out.stdout, "%10d  %s  %-7s  %12s  subject %s\n", e.Seq, e.Time.Format(humanize.TimeLayout), op, "-",
		humanize.Line(e.SubjectID))
	return err
}

// listedBatch is the JSON form of the entries of a batch.
type listedBatch struct {
	Entries  []listedEntry `json:"entries"`
	Position string        `json:"position"`
}

func newListedBatch(entries []*client.Entry) listedBatch {
	batch := listedBatch{Position: entries[len(entries)-1].Position()}
	for _, e := range entries {
		batch.Entries = append(batch.Entries, listedEntry{Entry: e})
	}
	return batch
}

// printBatches prints batches until one reaches the limit.
func (wc *watchCmd) printBatches(batches iter.Seq2[[]*client.Entry, error]) error {
	encode := json.NewEncoder(wc.out.stdout)
	encode.SetEscapeHTML(false)
	listed, missing := uint64(0), missingValues(0)
	for entries, err := range batches {
		if err != nil {
			return err
		}
		if wc.out.json {
			err = encode.Encode(newListedBatch(entries))
		} else {
			var text bytes.Buffer
			for _, e := range entries {
				text.WriteString(entryRow(e))
			}
			_, err = fmt.Fprintf(wc.out.stdout, "%s\n", &text) // an empty line ends a batch
		}
		for _, e := range entries {
			missing.add(e.KeyMissing, e.Lost)
		}
		listed += uint64(len(entries))
		if err != nil || (wc.limit > 0 && listed >= wc.limit) {
			return cmp.Or(err, missing.check())
		}
	}
	return nil
}
