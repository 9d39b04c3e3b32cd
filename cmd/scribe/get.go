package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

// getCmd implements scribe get.
type getCmd struct {
	env  *environment
	out  *printer
	exit *exitPolicy

	cmd      *cobra.Command
	output   string
	seq      string
	asOfSeq  string
	asOfTime string
	fresh    client.Consistency
	trust    verifying
}

func newGetCommand(run *runner, env *environment, out *printer, exit *exitPolicy) *cobra.Command {
	gc := &getCmd{env: env, out: out, exit: exit}
	cmd := &cobra.Command{
		Use:   "get KEY",
		Short: "Write a key's value to standard output",
		Long: `Get writes the bytes of the newest version of KEY, or of an earlier one, to standard output or to a file. With --json it
prints an object with seq, time, key, size, content type and, unless that goes to a file, the value.

With --key the value is proven, and so is that there is none. With --max-staleness as well, a time that the ledger has signed proves that
no newer version was written longer ago than that. Only a ledger with regions signs times.`,
		Example: `  scribe get greeting
  scribe get docs/plan.pdf --output plan.pdf
  scribe get greeting --seq 12
  scribe get greeting --max-staleness 5s
  scribe get greeting --as-of-time 2026-11-22T10:00:00Z
  scribe get greeting --bucket s3://archive/ledger`,
		Args: cobra.ExactArgs(1),
	}
	gc.cmd = cmd
	cmd.Flags().StringVarP(&gc.output, "output", "o", "", "write to `FILE`")
	cmd.Flags().StringVar(&gc.seq, "seq", "", "exactly the version with this seq")
	cmd.Flags().StringVar(&gc.asOfSeq, "as-of-seq", "", "the newest version at or before this seq")
	cmd.Flags().StringVar(&gc.asOfTime, "as-of-time", "", "the newest version at or before this `TIME`: "+timeForms)
	cmd.Flags().BoolVar(&gc.fresh.Stale, "stale", false, "read the answering node's state, even if it lags behind")
	cmd.Flags().DurationVar(&gc.fresh.MaxStaleness, "max-staleness", 0, "like --stale, but the state may be at most so old")
	cmd.Flags().StringArrayVar(&gc.trust.keys, "key", nil, "check the answer by the ledger's `VERIFIER_OR_FILE`, as scribe verify does")
	cmd.MarkFlagsMutuallyExclusive("seq", "as-of-seq", "as-of-time")
	return run.withClientOrArchive(cmd, gc.run)
}

func (gc *getCmd) run(ctx context.Context, c *client.Client, args []string) error {
	version, err := gc.env.parseSelector(gc.seq, gc.asOfSeq, gc.asOfTime)
	if err != nil {
		return err
	}
	if gc.cmd.Flags().Changed("max-staleness") {
		if gc.fresh.MaxStaleness <= 0 {
			return &usageError{"--max-staleness takes a duration above 0, such as 5s; without it the read is linearizable"}
		}
		gc.fresh.Stale = true
		c.RequireSignedTime()
	}
	if _, err := configureTrust(gc.env, gc.exit, c, &gc.trust); err != nil {
		return err
	}
	v, err := c.Get(ctx, args[0], client.GetOptions{Version: version, Consistency: gc.fresh})
	if err != nil {
		return fmt.Errorf("%s: %w", humanize.Key(args[0]), err)
	}
	if gc.out.json {
		return gc.printVersion(args[0], v, gc.output)
	}
	if gc.output == "" {
		_, err = gc.out.stdout.Write(v.Data)
		return err
	}
	return writeOutput(gc.output, v.Data)
}

// printVersion prints a version as JSON. Its value goes to the file output instead, if one is named.
func (gc *getCmd) printVersion(key string, v *client.Value, output string) error {
	doc := struct {
		Seq  uint64 `json:"seq"`
		Time string `json:"time"`
		humanize.JSONKey
		Value       *string   `json:"value,omitempty"`
		ValueB64    []byte    `json:"value_b64,omitempty"`
		Size        int       `json:"size"`
		ContentType string    `json:"content_type,omitempty"`
		NewestAt    time.Time `json:"newest_at,omitzero"`
	}{Seq: v.Seq, Time: v.Time.Format(humanize.TimeLayout), JSONKey: humanize.KeyJSON(key), Size: len(v.Data), ContentType: v.ContentType, NewestAt: v.NewestAt}
	switch {
	case output != "":
		if err := writeOutput(output, v.Data); err != nil {
			return err
		}
	case utf8.Valid(v.Data):
		doc.Value = new(string(v.Data))
	default:
		doc.ValueB64 = v.Data
	}
	return gc.out.printResult(doc, "")
}

func (env *environment) parseSelector(seq, asOfSeq, asOfTime string) (client.Selector, error) {
	if seq != "" {
		n, err := parseSeq("--seq", seq)
		return client.AtSeq(n), err
	}
	if asOfSeq != "" {
		n, err := parseSeq("--as-of-seq", asOfSeq)
		return client.AsOfSeq(n), err
	}
	if asOfTime == "" {
		return client.Selector{}, nil
	}
	t, err := env.parseTimeFlag("--as-of-time", asOfTime)
	return client.AsOfTime(t), err
}

func parseSeq(flag, text string) (uint64, error) {
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return 0, &usageError{flag + " takes a whole number, not " + strconv.Quote(text)}
	}
	return n, nil
}

// optionalSeq is nil for the empty text.
func optionalSeq(flag, text string) (*uint64, error) {
	if text == "" {
		return nil, nil
	}
	n, err := parseSeq(flag, text)
	return &n, err
}

// writeOutput writes to a file in place, not beside it and over it by a rename, as it may be a device or a pipe.
func writeOutput(name string, data []byte) error {
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o666)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	return errors.Join(err, f.Close())
}
