package main

import (
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
)

// filterFlags are the conditions of a list or a watch.
type filterFlags struct {
	from, to, op string
	where        []string
}

// add adds the flags but for --to-time, which a watch does not have.
func (f *filterFlags) add(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.from, "from-time", "", "only what was written at or after this `TIME`: "+timeForms)
	cmd.Flags().StringVar(&f.op, "op", "", "only entries of this `KIND`: put, delete or segment")
	cmd.Flags().StringArrayVar(&f.where, "where", nil, "only JSON values with this `PATH:VALUE`, such as user.id:42; can be repeated")
}

func (f *filterFlags) addAll(cmd *cobra.Command) {
	f.add(cmd)
	cmd.Flags().StringVar(&f.to, "to-time", "", "only what was written before this `TIME`")
}

func (env *environment) parseFilter(f *filterFlags) (out *client.Filter, err error) {
	out = &client.Filter{Op: client.Op(f.op), Where: f.where}
	if out.From, err = env.parseTimeFlag("--from-time", f.from); err != nil {
		return nil, err
	}
	out.To, err = env.parseTimeFlag("--to-time", f.to)
	return out, err
}

const timeForms = "2026-11-22, '2026-11-22 10:00' or 2026-11-22T10:00:00Z"

// moment reads the time of a flag; the zero one for none. One without a zone is this machine's, and the user is told so.
func (env *environment) parseTimeFlag(flag, text string) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	t, local, ok := parseMoment(text, time.Local)
	if !ok {
		return t, &usageError{fmt.Sprintf("%s takes a time such as %s, not %q", flag, timeForms, text)}
	}
	if local {
		fmt.Fprintf(env.stderr, "scribe: %s is taken as %s, in this machine's time zone (%s)\n", flag, t.Format(time.RFC3339Nano), t.Format("MST"))
	}
	return t, nil
}

// parseMoment reads a date, which stands for its midnight, or a date with a time, with or without seconds and a zone.
func parseMoment(text string, zone *time.Location) (t time.Time, local, ok bool) {
	text = strings.ToUpper(strings.TrimSpace(text))
	if date := len(time.DateOnly); len(text) > date && text[date] == ' ' {
		text = text[:date] + "T" + text[date+1:]
	}
	text = strings.NewReplacer(" ", "", "UTC", "Z").Replace(text)
	for _, clock := range []string{"T15:04:05", "T15:04"} {
		for _, offset := range []string{"Z07:00", "Z0700", "Z07", ""} {
			if t, err := time.ParseInLocation(time.DateOnly+clock+offset, text, zone); err == nil {
				return t, offset == "", true
			}
		}
	}
	t, err := time.ParseInLocation(time.DateOnly, text, zone)
	return t, true, err == nil
}

// prefixOf returns the prefix that is given as an argument or by --prefix.
func prefixOf(flag string, args []string) (string, error) {
	switch {
	case len(args) == 0:
		return flag, nil
	case flag != "":
		return "", &usageError{"the prefix is given twice, as an argument and by --prefix"}
	}
	return args[0], nil
}
