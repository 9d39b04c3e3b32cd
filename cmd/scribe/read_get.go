package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/calljson"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/base/userfile"
)

// getCmd implements scribe get.
type getCmd struct {
	env  *environment
	out  *printer
	exit *exitPolicy

	cmd         *cobra.Command
	output      string
	seq         string
	asOfSeq     string
	asOfTime    string
	consistency client.Consistency
	trust       trustFlags
	inclusion   bool
	many        bool
}

func newGetCommand(run *runner, env *environment, out *printer, exit *exitPolicy) *cobra.Command {
	gc := &getCmd{env: env, out: out, exit: exit}
	cmd := &cobra.Command{
		Use:   "get KEY",
		Short: "Print the value of a key",
		Long: `Get writes the value of the newest version of KEY, or of an earlier version, to
standard output or a file. With --json, it prints an object with the seq, time,
key, size, content type and, unless --output is given, the value.

With --verifier-key, a proof shows that the value is the newest one, or was at
the given seq or time, or that there is none.

With --many, get takes any number of keys and reads them from one state of the
ledger. It prints an object with that state's as_of_seq and one entry for each
key, which is null if the key has no value. An entry whose value was erased has
"erased":true, and also "expired":true if its retention has ended.`,
		Example: `  scribe get greeting
  scribe get docs/plan.pdf --output plan.pdf
  scribe get greeting --seq 12
  scribe get --many greeting docs/plan.pdf
  scribe get greeting --max-staleness 5s
  scribe get greeting --as-of-time 2026-11-22T10:00:00Z
  scribe get greeting --bucket s3://archive/ledger`,
		Args: func(cmd *cobra.Command, args []string) error {
			if gc.many {
				return cobra.MinimumNArgs(1)(cmd, args)
			}
			return cobra.ExactArgs(1)(cmd, args)
		},
	}
	referToTopics(cmd, verificationTopic)
	gc.cmd = cmd
	cmd.Flags().StringVarP(&gc.output, "output", "o", "", "write the value to `FILE`, or - for standard output")
	cmd.Flags().StringVar(&gc.seq, "seq", "", "read the version with exactly this `SEQ`")
	cmd.Flags().StringVar(&gc.asOfSeq, "as-of-seq", "", "read the newest version at or before this `SEQ`")
	cmd.Flags().StringVar(&gc.asOfTime, "as-of-time", "", "read the newest version at or before `TIME`, such as "+timeForms)
	cmd.Flags().BoolVar(&gc.consistency.Stale, "stale", false, "read the queried node's local state, even if it lags")
	cmd.Flags().DurationVar(&gc.consistency.MaxStaleness, "max-staleness", 0, "like --stale, but limit how old the state can be")
	cmd.Flags().BoolVar(&gc.many, "many", false, "read several keys at one seq, and print them as JSON")
	gc.trust.addFlags(cmd)
	addInclusionFlag(cmd, &gc.inclusion)
	cmd.MarkFlagsMutuallyExclusive("seq", "as-of-seq", "as-of-time")
	cmd.MarkFlagsMutuallyExclusive("many", "seq")
	cmd.MarkFlagsMutuallyExclusive("many", "output")
	return run.withClientOrArchive(cmd, gc.run)
}

func (gc *getCmd) run(ctx context.Context, c *client.Client, args []string) error {
	version, err := gc.env.parseSelector(gc.seq, gc.asOfSeq, gc.asOfTime)
	if err != nil {
		return err
	}
	if gc.cmd.Flags().Changed("max-staleness") {
		if gc.consistency.MaxStaleness <= 0 {
			return &usageError{"--max-staleness must be a positive duration such as 5s; omit it for a linearizable read"}
		}
		gc.consistency.Stale = true
		c.RequireSignedTime()
	}
	if err := gc.trust.apply(gc.env, gc.exit, c); err != nil {
		return err
	}
	opts := client.GetOptions{Version: version, Consistency: gc.consistency, InclusionOnly: gc.inclusion}
	if gc.many {
		return gc.printMany(ctx, c, args, opts)
	}
	v, err := c.Get(ctx, args[0], opts)
	if err != nil {
		return fmt.Errorf("%s: %w", humanize.Key(args[0]), err)
	}
	gc.out.noteSigned(v.Proven)
	if gc.out.json {
		return gc.printVersion(args[0], v, gc.output)
	}
	if gc.output == "" {
		_, err = gc.out.stdout.Write(v.Data)
		return err
	}
	return gc.out.overwriteResult(gc.output, userfile.ModeOfValue(v.Subject), v.Data)
}

// valueJSON is the JSON form of a version.
type valueJSON struct {
	Seq  uint64 `json:"seq"`
	Time string `json:"time"`
	humanize.JSONKey
	Value       *string          `json:"value,omitempty"`
	ValueB64    []byte           `json:"value_b64,omitempty"`
	Size        int              `json:"size"`
	ContentType string           `json:"content_type,omitempty"`
	SubjectID   string           `json:"subject_id,omitempty"`
	Subject     string           `json:"subject,omitempty"`
	Salt        []byte           `json:"salt,omitempty"`
	Erased      bool             `json:"erased,omitempty"`
	Expired     bool             `json:"expired,omitempty"`
	KeyMissing  bool             `json:"key_missing,omitempty"`
	Lost        bool             `json:"lost,omitempty"`
	NewestAt    time.Time        `json:"newest_at,omitzero"`
	Proven      *calljson.Proven `json:"proven,omitempty"`
}

// toValueJSON returns the JSON form of v without its value.
func toValueJSON(key string, v *client.Value) *valueJSON {
	return &valueJSON{Seq: v.Seq, Time: v.Time.Format(humanize.TimeLayout), JSONKey: humanize.KeyJSON(key), Size: len(v.Data),
		ContentType: v.ContentType, SubjectID: v.SubjectID, Subject: v.Subject, Salt: v.Salt, Erased: v.Erased, Expired: v.Expired,
		KeyMissing: v.KeyMissing, Lost: v.Lost, NewestAt: v.NewestAt, Proven: calljson.ToProven(v.Proven)}
}

func (doc *valueJSON) setValue(data []byte) {
	switch {
	case doc.Erased, doc.KeyMissing:
	case utf8.Valid(data):
		doc.Value = new(string(data))
	default:
		doc.ValueB64 = data
	}
}

// printVersion prints a version as JSON. If output is set, the value is written to that file
// instead.
func (gc *getCmd) printVersion(key string, v *client.Value, output string) error {
	doc := toValueJSON(key, v)
	if output == "" {
		doc.setValue(v.Data)
	} else if err := gc.out.overwriteResult(output, userfile.ModeOfValue(v.Subject), v.Data); err != nil {
		return err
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
		return 0, &usageError{flag + " must be a non-negative integer, not " + strconv.Quote(text)}
	}
	return n, nil
}

// optionalSeq parses a seq flag, and returns nil if it is empty.
func optionalSeq(flag, text string) (*uint64, error) {
	if text == "" {
		return nil, nil
	}
	n, err := parseSeq(flag, text)
	return &n, err
}

// printMany implements scribe get --many.
func (gc *getCmd) printMany(ctx context.Context, c *client.Client, keys []string, o client.GetOptions) error {
	got, err := c.GetMany(ctx, keys, o)
	if err != nil {
		return err
	}
	doc := struct {
		AsOfSeq *uint64      `json:"as_of_seq"`
		Entries []*valueJSON `json:"entries"`
	}{Entries: make([]*valueJSON, len(keys))}
	if got.AsOf > 0 {
		doc.AsOfSeq = new(got.AsOf - 1)
	}
	missing := missingValues(0)
	for i, v := range got.Values {
		if v != nil {
			gc.out.noteSigned(v.Proven)
			doc.Entries[i] = toValueJSON(keys[i], v)
			doc.Entries[i].setValue(v.Data)
			missing.add(v.KeyMissing, v.Lost)
		}
	}
	text, err := json.MarshalIndent(doc, "", "  ")
	if err != nil {
		return err
	}
	return cmp.Or(gc.out.printResult(doc, "%s", text), missing.check())
}
