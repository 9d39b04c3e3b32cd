package main

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"math"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/security/readlog"
	"github.com/scribe-ledger/scribe/sign"
)

// maxSearchedVersions limits the versions that one pass over the files searches for.
const maxSearchedVersions = 1 << 20

// readersCmd implements scribe readers.
type readersCmd struct {
	env  *environment
	out  *printer
	exit *exitPolicy

	trust trustFlags

	rows    *bufio.Writer
	hasRows bool
}

func newReadersCommand(run *runner, env *environment, out *printer, exit *exitPolicy) *cobra.Command {
	rc := &readersCmd{env: env, out: out, exit: exit}
	cmd := &cobra.Command{
		Use:   "readers KEY FILE...",
		Short: "List who has read a key, from the nodes' read logs",
		Long: `Readers lists who was sent a value of KEY, and when. It gets the key's versions
from the ledger, and searches the files that the nodes write if access.read_log_file
is set. Each node logs only its own responses, so give the files of all members and
archive readers, including the rotated ones, which may stay compressed.

It prints one line for each read of a version, in the order of the files. Skipped
lines are reported on standard error. If a file cannot be read to its end, or is
another ledger's, the other files are still searched, and the exit status is 1.`,
		Example: `  scribe readers greeting reads.log
  scribe readers greeting reads*.log* --json`,
		Args: cobra.MinimumNArgs(2),
	}
	rc.trust.addFlags(cmd)
	return run.withClientOrArchive(cmd, rc.run)
}

func (rc *readersCmd) run(ctx context.Context, c *client.Client, args []string) error {
	key, files := args[0], args[1:]
	if err := rc.trust.apply(rc.env, rc.exit, c); err != nil {
		return err
	}
	origins, err := fetchOrigins(ctx, c)
	if err != nil {
		return fmt.Errorf("list the ledger's origins: %w", err)
	}
	if rc.exit.offline {
		fmt.Fprintln(rc.env.stderr, "scribe: warning: reads of versions that are newer than the archive are not listed; omit --bucket to include them")
	}
	rc.rows = bufio.NewWriter(rc.out.stdout)
	failures := make([]error, len(files))
	isFirstPass := true
	for versions, err := range groupPuts(c.History(ctx, key, client.HistoryOptions{}), maxSearchedVersions) {
		if err != nil {
			return fmt.Errorf("%s: %w", humanize.Key(key), err)
		}
		search := &readlog.Search{Versions: versions, Origins: origins, Found: rc.printRead}
		for i, name := range files {
			failures[i] = cmp.Or(failures[i], rc.searchFile(ctx, search, name, isFirstPass))
			if err := cmp.Or(rc.rows.Flush(), ctx.Err()); err != nil {
				return err
			}
		}
		isFirstPass = false
	}
	if err := errors.Join(failures...); err != nil {
		return fmt.Errorf("the list may be incomplete: %w", err)
	}
	if !rc.hasRows && !rc.out.json {
		fmt.Fprintf(rc.env.stderr, "scribe: these files record no read of %s\n", humanize.Key(key))
	}
	return nil
}

// fetchOrigins returns the origins that the ledger has had, as far as it lists them.
func fetchOrigins(ctx context.Context, c *client.Client) (readlog.Origins, error) {
	origins := readlog.Origins{Ends: make(map[string]uint64)}
	notes, err := c.FetchKeyChanges(ctx)
	if err != nil {
		return origins, err
	}
	for _, note := range sign.InOrder(notes) {
		change, _, err := sign.ParseChange(note)
		if err != nil {
			return origins, err
		}
		origins.Current = change.Origin
		origins.Ends[change.Origin] = math.MaxUint64
		if end, ok := change.End(); ok {
			origins.Ends[end.Origin] = end.Size
		} else if change.Former.Origin != "" {
			// Former.Size is then only what had been signed, and a restore can keep more.
			origins.Ends[change.Former.Origin] = math.MaxUint64
		}
	}
	if origins.Current != "" {
		return origins, nil
	}
	checkpoint, err := c.Checkpoint(ctx)
	if client.IsCode(err, client.CodeNoRoute) { // An unsigned ledger has no origin.
		return origins, nil
	}
	origins.Current = checkpoint.Origin
	return origins, err
}

// groupPuts yields the puts of a history, which is newest first, in ascending groups of up to limit.
func groupPuts(history iter.Seq2[*client.Entry, error], limit int) iter.Seq2[[]readlog.Version, error] {
	return func(yield func([]readlog.Version, error) bool) {
		var group []readlog.Version
		for e, err := range history {
			if err != nil {
				yield(nil, err)
				return
			}
			if e.Op != client.OpPut {
				continue
			}
			if len(group) == limit {
				slices.Reverse(group)
				if !yield(group, nil) {
					return
				}
				group = group[:0]
			}
			group = append(group, readlog.Version{Seq: e.Seq, Time: e.Time.UnixMicro()})
		}
		slices.Reverse(group)
		yield(group, nil)
	}
}

// searchFile prints the reads in one file. In the first pass, it also reports the lines that it skips.
func (rc *readersCmd) searchFile(ctx context.Context, search *readlog.Search, name string, isFirstPass bool) error {
	if info, err := os.Stat(name); err == nil && !isFirstPass && !info.Mode().IsRegular() {
		return fmt.Errorf("%s cannot be read again, which a key with so many versions requires; save it to a file", name)
	}
	file, err := os.Open(name)
	if err != nil {
		return err
	}
	defer file.Close()
	stop := context.AfterFunc(ctx, func() { file.Close() })
	defer stop()
	counts, err := search.Scan(file)
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	// A crash can leave a file with nothing but one torn line.
	if counts.Valid == 0 && counts.Malformed > 1 {
		return fmt.Errorf("%s is not a read log; give the files of access.read_log_file", name)
	}
	// Such a file would otherwise seem to show that the key was never read.
	isOfOtherLedger := counts.Valid > 0 && counts.Foreign == counts.Valid
	if isOfOtherLedger {
		return fmt.Errorf("%s has no line with an origin of this ledger; omit the file, or select its ledger with --endpoint", name)
	}
	warn := func(lines int, kind string) {
		if isFirstPass && lines > 0 {
			fmt.Fprintf(rc.env.stderr, "scribe: warning: %s: %s: %d\n", name, kind, lines)
		}
	}
	warn(counts.Malformed, "torn or malformed lines")
	warn(counts.Foreign, "lines skipped because this ledger never had their origin")
	return nil
}

// printRead prints that e has read the version seq. The table has a header only on a terminal.
func (rc *readersCmd) printRead(e readlog.Event, seq uint64) error {
	isFirst := !rc.hasRows
	rc.hasRows = true
	if rc.out.json {
		e.Seqs, e.LastWritten = nil, time.Time{}
		return json.NewEncoder(rc.rows).Encode(struct {
			Seq uint64 `json:"seq"`
			readlog.Event
		}{seq, e})
	}
	const layout = "%-27s  %10v  %-20s  %-15s  %s\n"
	if isFirst && rc.out.isTerminal(rc.out.stdout) {
		fmt.Fprintf(rc.rows, layout, "TIME", "SEQ", "PRINCIPAL", "ADDRESS", "ROUTE")
	}
	address := "-"
	if e.Address.IsValid() {
		address = e.Address.WithZone("").String()
	}
	_, err := fmt.Fprintf(rc.rows, layout, e.Time.UTC().Format(humanize.TimeLayout), seq,
		humanize.Key(cmp.Or(e.Principal, "-")), address, humanize.Key(e.Route))
	return err
}
