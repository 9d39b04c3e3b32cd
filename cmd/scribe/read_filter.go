package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/security/erasure"
)

// filterFlags holds the filter conditions of a list or a watch.
type filterFlags struct {
	from, to, op string
	subjectID    string
	where, exprs []string
}

// addFlags adds the filter flags except for --to-time, which a watch does not support.
func (f *filterFlags) addFlags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.from, "from-time", "", "include only entries written at or after `TIME`, such as "+timeForms)
	cmd.Flags().StringVar(&f.op, "op", "", "include only entries of this `KIND`: put, delete or segment")
	cmd.Flags().Func("subject-id", "include only values of the subject with this `ID`, as scribe subject show prints it", func(text string) error {
		id, err := erasure.ParseSubjectID(text)
		f.subjectID = id.String()
		return err
	})
	cmd.Flags().StringArrayVar(&f.where, "where", nil,
		"include only JSON values that match `PATH:VALUE`, such as user.id:42 (repeatable)")
	cmd.Flags().StringArrayVar(&f.exprs, "filter", nil,
		"include only JSON values for which `EXPR` holds, such as 'amount > 10 and \"a\" in tags' (repeatable)")
}

func (f *filterFlags) addAllFlags(cmd *cobra.Command) {
	f.addFlags(cmd)
	cmd.Flags().StringVar(&f.to, "to-time", "", "include only entries written before `TIME`")
}

func (env *environment) parseFilter(f *filterFlags) (out *client.Filter, err error) {
	out = &client.Filter{Op: client.Op(f.op), Where: f.where, SubjectID: f.subjectID}
	if slices.Contains(f.exprs, "") {
		return nil, &usageError{"--filter is empty"}
	}
	out.Expr = strings.Join(f.exprs, ") and (")
	if len(f.exprs) > 1 {
		out.Expr = "(" + out.Expr + ")"
	}
	if out.From, err = env.parseTimeFlag("--from-time", f.from); err != nil {
		return nil, err
	}
	out.To, err = env.parseTimeFlag("--to-time", f.to)
	return out, err
}

func addIndexRowsFlag(cmd *cobra.Command, value *bool) {
	cmd.Flags().BoolVar(value, "index-rows", false, "include the entries that store indexes")
}

// readPointFlags holds the point in history at which a list is read.
type readPointFlags struct{ asOfSeq, asOfTime string }

func (f *readPointFlags) addFlags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.asOfSeq, "as-of-seq", "", "read the ledger as of this `SEQ`")
	cmd.Flags().StringVar(&f.asOfTime, "as-of-time", "", "read the ledger as of `TIME`, such as "+timeForms)
	cmd.MarkFlagsMutuallyExclusive("as-of-seq", "as-of-time")
}

func (f *readPointFlags) parse(env *environment) (seq *uint64, at time.Time, err error) {
	if seq, err = optionalSeq("--as-of-seq", f.asOfSeq); err == nil {
		at, err = env.parseTimeFlag("--as-of-time", f.asOfTime)
	}
	return seq, at, err
}

const timeForms = "2026-11-22, '2026-11-22 10:00' or 2026-11-22T10:00:00Z"

// parseTimeFlag parses the value of a time flag, and returns the zero time if it is empty. It
// interprets a time without a zone as local time and prints a note to say so.
func (env *environment) parseTimeFlag(flag, text string) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	t, local, ok := parseTime(text, time.Local)
	if !ok {
		return t, &usageError{fmt.Sprintf("%s must be a time such as %s, not %q", flag, timeForms, text)}
	}
	if local {
		fmt.Fprintf(env.stderr, "scribe: %s is interpreted as %s, in the local time zone (%s)\n", flag,
			t.Format(time.RFC3339Nano), t.Format("MST"))
	}
	return t, nil
}

// resolvePrefix returns the prefix given either as an argument or with --prefix.
func resolvePrefix(flag string, args []string) (string, error) {
	switch {
	case len(args) == 0:
		return flag, nil
	case flag != "":
		return "", &usageError{"the prefix is given both as an argument and with --prefix"}
	}
	return args[0], nil
}
