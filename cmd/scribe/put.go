package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

// maxValueBytes bounds what is read into memory for a put: no ledger takes more.
const maxValueBytes = 64 << 20

// putCmd implements scribe put.
type putCmd struct {
	env  *environment
	out  *printer
	exit *exitPolicy

	opts        client.PutOptions
	ifMatch     string
	ifNoneMatch string
}

func newPutCommand(run *runner, env *environment, out *printer, exit *exitPolicy) *cobra.Command {
	pc := &putCmd{env: env, out: out, exit: exit}
	cmd := &cobra.Command{
		Use:   "put KEY [VALUE | - | @FILE]",
		Short: "Append a version of a key",
		Long: `Put appends a version of KEY and prints its receipt once the write is durable.

The value is VALUE, the bytes of FILE for @FILE, or standard input for - and when none is given. A value that begins
with @, or is a single -, goes through standard input. One that looks like a flag goes behind --; -5 needs none.`,
		Example: `  scribe put greeting 'hello, world'
  scribe put docs/plan.pdf @plan.pdf --content-type application/pdf
  scribe put balance -5
  scribe put options -- --verbose
  date | scribe put now -
  scribe put config/a new --if-match 12
  scribe put config/b first --if-none-match '*'`,
		Args: cobra.RangeArgs(1, 2),
	}
	cmd.Flags().StringVar(&pc.opts.ContentType, "content-type", "", "stored with the value")
	cmd.Flags().StringVar(&pc.opts.IdempotencyKey, "idempotency-key", "", "to repeat a write whose outcome is unknown")
	addConditions(cmd, &pc.ifMatch, &pc.ifNoneMatch)
	return run.withClient(cmd, pc.run)
}

func (pc *putCmd) run(ctx context.Context, c *client.Client, args []string) (err error) {
	pc.exit.writes = true
	if pc.opts.If, err = condition(pc.ifMatch, pc.ifNoneMatch); err != nil {
		return err
	}
	value, err := pc.env.awaitValue(args[1:])
	if err != nil {
		return err
	}
	r, err := c.Put(ctx, args[0], value, pc.opts)
	if err != nil {
		return fmt.Errorf("%s: %w", humanize.Key(args[0]), err)
	}
	return pc.out.printReceipt(args[0], r)
}

// deleteCmd implements scribe del.
type deleteCmd struct {
	prompt *prompter
	out    *printer
	exit   *exitPolicy

	opts    client.DeleteOptions
	ifMatch string
	prefix  string
	yes     bool
}

func newDeleteCommand(run *runner, prompt *prompter, out *printer, exit *exitPolicy) *cobra.Command {
	dc := &deleteCmd{prompt: prompt, out: out, exit: exit}
	cmd := &cobra.Command{
		Use:     "del KEY | --prefix PREFIX",
		Aliases: []string{"delete"},
		Short:   "Delete a key by appending a tombstone",
		Long: `Del appends a tombstone for KEY and prints its receipt. Earlier versions stay readable by their seq. A key
without a live version is an error, and nothing is appended.

With --prefix it counts the live keys that begin with PREFIX, asks, and deletes them in batches. Keys that are written after the
count stay. A run that has stopped halfway can be repeated.`,
		Example: `  scribe del greeting
  scribe del greeting --if-match 12
  scribe del --prefix logs/2025/`,
		Args: func(cmd *cobra.Command, args []string) error {
			if !cmd.Flags().Changed("prefix") {
				return cobra.ExactArgs(1)(cmd, args)
			}
			if len(args) > 0 || dc.ifMatch != "" || dc.opts.IdempotencyKey != "" {
				return errors.New("--prefix takes no KEY, --if-match or --idempotency-key beside it")
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&dc.opts.IdempotencyKey, "idempotency-key", "", "to repeat a write whose outcome is unknown")
	cmd.Flags().StringVar(&dc.prefix, "prefix", "", "delete all keys that begin with this")
	cmd.Flags().BoolVarP(&dc.yes, "yes", "y", false, "with --prefix: do not ask")
	cmd.Flags().StringVar(&dc.ifMatch, "if-match", "", "only when the newest version is the one with this `SEQ`")
	return run.withClient(cmd, dc.run)
}

func (dc *deleteCmd) run(ctx context.Context, c *client.Client, args []string) (err error) {
	if len(args) == 0 {
		return dc.deletePrefix(ctx, c)
	}
	dc.exit.writes = true
	if dc.opts.If, err = condition(dc.ifMatch, ""); err != nil {
		return err
	}
	r, err := c.Delete(ctx, args[0], dc.opts)
	if err != nil {
		return fmt.Errorf("%s: %w", humanize.Key(args[0]), err)
	}
	return dc.out.printReceipt(args[0], r)
}

func addConditions(cmd *cobra.Command, ifMatch, ifNoneMatch *string) {
	cmd.Flags().StringVar(ifMatch, "if-match", "", "only when the newest version is the one with this `SEQ`")
	cmd.Flags().StringVar(ifNoneMatch, "if-none-match", "", "with `'*'`: only when the key has no live version")
	cmd.MarkFlagsMutuallyExclusive("if-match", "if-none-match")
}

func condition(ifMatch, ifNoneMatch string) (client.Condition, error) {
	switch {
	case ifNoneMatch == "*":
		return client.IfAbsent(), nil
	case ifNoneMatch != "":
		return client.Condition{}, &usageError{"--if-none-match takes '*' only"}
	case ifMatch == "":
		return client.Condition{}, nil
	}
	seq, err := strconv.ParseUint(strings.Trim(ifMatch, `"`), 10, 64)
	if err != nil {
		return client.Condition{}, &usageError{"--if-match takes the seq of a version, a whole number"}
	}
	return client.IfSeq(seq), nil
}

// receipt prints what a write appended.
func (pr *printer) printReceipt(key string, r client.Receipt) error {
	if !pr.json {
		_, err := fmt.Fprintf(pr.stdout, "entry %d  %s  %s  leaf %s\n",
			r.Seq, r.Time.Format(humanize.TimeLayout), humanize.Key(key), r.LeafHash)
		return err
	}
	return json.NewEncoder(pr.stdout).Encode(struct {
		Seq      uint64 `json:"seq"`
		Time     string `json:"time"`
		LeafHash string `json:"leaf_hash"`
		humanize.JSONKey
		Size uint64 `json:"size"`
	}{r.Seq, r.Time.Format(humanize.TimeLayout), r.LeafHash.String(), humanize.KeyJSON(key), r.Size})
}
