package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/calljson"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

// maxValueBytes is the largest value that any ledger accepts. It limits how much a put reads into
// memory.
const maxValueBytes = 64 << 20

// putCmd implements scribe put.
type putCmd struct {
	env  *environment
	out  *printer
	exit *exitPolicy

	opts        client.PutOptions
	ifMatch     string
	ifNoneMatch string
	trust       trustFlags
}

func newPutCommand(run *runner, env *environment, out *printer, exit *exitPolicy) *cobra.Command {
	pc := &putCmd{env: env, out: out, exit: exit}
	cmd := &cobra.Command{
		Use:   "put KEY [VALUE | - | @FILE]",
		Short: "Write a new version of a key",
		Long: `Put appends a version of KEY and prints its receipt once the write is durable.
The receipt starts with the version's seq: "entry 12" means seq 12.

The value is VALUE, the contents of FILE for @FILE, or standard input if the
argument is - or missing. To write a value that starts with @ or is a single -,
use standard input. Put -- before a value that looks like a flag; negative
numbers such as -5 do not need it.

With --subject, the node encrypts the value, so that scribe erase can make it
unreadable. KEY is not encrypted, so keep personal data out of it. Later values
of KEY inherit the subject, unless they name another or have --no-subject.

` + provenWriteHelp,
		Example: `  scribe put greeting 'hello, world'
  scribe put docs/plan.pdf @plan.pdf --content-type application/pdf
  scribe put customers/7/address '12 Main St' --subject customer-7
  scribe put balance -5
  scribe put options -- --verbose
  date | scribe put now -
  scribe put config/a new --if-match 12
  scribe put config/b first --if-none-match '*'`,
		Args: cobra.RangeArgs(1, 2),
	}
	cmd.Flags().StringVar(&pc.opts.ContentType, "content-type", "", "content type to store with the value")
	addSubjectFlag(cmd, &pc.opts.Subject, "encrypt the value for the subject with this `NAME`, so that it can be erased")
	cmd.Flags().BoolVar(&pc.opts.NoSubject, "no-subject", false, "store the value unencrypted, even if KEY has a subject")
	cmd.MarkFlagsMutuallyExclusive("subject", "no-subject")
	cmd.Flags().StringVar(&pc.opts.IdempotencyKey, "idempotency-key", "",
		"idempotency key, for safely retrying a write whose outcome is unknown")
	addConditionFlags(cmd, &pc.ifMatch, &pc.ifNoneMatch)
	pc.trust.addFlags(cmd)
	return run.withClient(cmd, pc.run)
}

func (pc *putCmd) run(ctx context.Context, c *client.Client, args []string) (err error) {
	pc.exit.writes = true
	if pc.opts.If, err = parseCondition(pc.ifMatch, pc.ifNoneMatch); err != nil {
		return err
	}
	value, err := pc.env.awaitValue(args[1:])
	if err != nil {
		return err
	}
	if err := pc.trust.apply(pc.env, pc.exit, c); err != nil {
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
	env    *environment
	prompt *prompter
	out    *printer
	exit   *exitPolicy

	opts          client.DeleteOptions
	ifMatch       string
	prefix        string
	partialPrefix bool
	yes           bool
	trust         trustFlags
}

func newDeleteCommand(run *runner, env *environment, prompt *prompter, out *printer, exit *exitPolicy) *cobra.Command {
	dc := &deleteCmd{env: env, prompt: prompt, out: out, exit: exit}
	cmd := &cobra.Command{
		Use:     "del KEY | --prefix PREFIX",
		Aliases: []string{"delete"},
		Short:   "Delete a key by appending a tombstone",
		Long: `Del appends a tombstone for KEY and prints its receipt. Earlier versions remain
readable by seq. If the key has no live version, the command fails and appends
nothing.

With --prefix, it counts the live keys that start with PREFIX, asks for
confirmation, and deletes them in batches. Keys that are written after the count
are not deleted. If the command is interrupted, you can run it again.

` + provenWriteHelp,
		Example: `  scribe del greeting
  scribe del greeting --if-match 12
  scribe del --prefix logs/2025/`,
		Args: func(cmd *cobra.Command, args []string) error {
			if !cmd.Flags().Changed("prefix") {
				return cobra.ExactArgs(1)(cmd, args)
			}
			if len(args) > 0 || dc.ifMatch != "" || dc.opts.IdempotencyKey != "" {
				return errors.New("--prefix cannot be combined with KEY, --if-match or --idempotency-key")
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&dc.opts.IdempotencyKey, "idempotency-key", "",
		"idempotency key, for safely retrying a write whose outcome is unknown")
	cmd.Flags().StringVar(&dc.prefix, "prefix", "", "delete all keys with this prefix")
	addPartialPrefixFlag(cmd, &dc.partialPrefix)
	cmd.Flags().BoolVarP(&dc.yes, "yes", "y", false, "with --prefix, do not ask for confirmation")
	cmd.Flags().StringVar(&dc.ifMatch, "if-match", "", "delete only if the newest version has this `SEQ`")
	dc.trust.addFlags(cmd)
	return run.withClient(cmd, dc.run)
}

func (dc *deleteCmd) run(ctx context.Context, c *client.Client, args []string) (err error) {
	if err := dc.trust.apply(dc.env, dc.exit, c); err != nil {
		return err
	}
	if len(args) == 0 {
		return dc.deletePrefix(ctx, c)
	}
	dc.exit.writes = true
	if dc.opts.If, err = parseCondition(dc.ifMatch, ""); err != nil {
		return err
	}
	r, err := c.Delete(ctx, args[0], dc.opts)
	if err != nil {
		return fmt.Errorf("%s: %w", humanize.Key(args[0]), err)
	}
	return dc.out.printReceipt(args[0], r)
}

func addConditionFlags(cmd *cobra.Command, ifMatch, ifNoneMatch *string) {
	cmd.Flags().StringVar(ifMatch, "if-match", "", "write only if the newest version has this `SEQ` (SEQ-erased if it is erased), or with '*' if the key exists")
	cmd.Flags().StringVar(ifNoneMatch, "if-none-match", "", "with `'*'`, write only if the key has no live version")
	cmd.MarkFlagsMutuallyExclusive("if-match", "if-none-match")
}

func parseCondition(ifMatch, ifNoneMatch string) (client.Condition, error) {
	switch {
	case ifNoneMatch == "*":
		return client.IfAbsent(), nil
	case ifNoneMatch != "":
		return client.Condition{}, &usageError{"--if-none-match must be '*'"}
	case ifMatch == "":
		return client.Condition{}, nil
	}
	condition, ok := calljson.ParseVersionTag(strings.Trim(ifMatch, `"`))
	if !ok {
		return client.Condition{}, &usageError{"--if-match must be the seq of a version, SEQ-erased or '*'"}
	}
	return condition, nil
}

// printReceipt prints the receipt for a put or delete.
func (pr *printer) printReceipt(key string, r client.Receipt) error {
	pr.noteRepeated(r.Repeated, r.Replayed)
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
		Size   uint64           `json:"size"`
		Proven *calljson.Proven `json:"proven,omitempty"`
	}{r.Seq, r.Time.Format(humanize.TimeLayout), r.LeafHash.String(), humanize.KeyJSON(key), r.Size, calljson.ToProven(r.Proven)})
}
