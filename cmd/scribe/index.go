package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

func newIndexCommand(run *runner, env *environment, out *printer, exit *exitPolicy) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "index",
		Aliases: []string{"indexes"},
		Short:   "Find documents by the fields of their JSON values",
		Long: `Index manages and queries indexes over the fields of JSON values. The time of a
query depends on its results, not on the size of the ledger, and its answer can
be proven complete.`,
		Example: `  scribe index add by-customer --prefix transfers/ --field customer.id --field date:time
  scribe index query by-customer --eq 42 --from 2026-03-01 --to 2026-04-01`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(newIndexAddCommand(run, out), newIndexListCommand(run, out), newIndexStatusCommand(run, out),
		newIndexQueryCommand(run, env, out, exit), newIndexRebuildCommand(run, out), newIndexDropCommand(run, out))
	return cmd
}

func newIndexListCommand(run *runner, out *printer) *cobra.Command {
	return run.withClientOrArchive(&cobra.Command{
		Use:     "list",
		Aliases: []string{"ls"},
		Short:   "List the indexes",
		Long:    `List shows the name, state, prefix and fields of each index.`,
		Example: `  scribe index list`,
		Args:    cobra.NoArgs,
	}, func(ctx context.Context, c *client.Client, _ []string) error {
		indexes, err := c.Indexes(ctx)
		if err != nil || out.json || len(indexes) == 0 {
			return cmp.Or(err, out.printIndexes(indexes))
		}
		table := tabwriter.NewWriter(out.stdout, 0, 0, 2, ' ', 0)
		fmt.Fprintln(table, "NAME\tSTATE\tPREFIX\tFIELDS")
		for _, x := range indexes {
			fmt.Fprintf(table, "%s\t%s\t%s\t%s\n", x.Name, describeIndexState(x), describeIndexPrefix(x), describeIndexFields(x))
		}
		return table.Flush()
	})
}

func newIndexStatusCommand(run *runner, out *printer) *cobra.Command {
	return run.withClientOrArchive(&cobra.Command{
		Use:   "status [NAME]",
		Short: "Show the progress of an index, and what it has skipped",
		Long: `Status shows the progress and the counts of one index, or of all. Each version of
a key counts as a document. An encrypted one is skipped unless its first field is
indexed in clear. If the index has a supplement, a query finds or counts a skipped
document. Otherwise queries omit it until you run scribe index rebuild.`,
		Example: `  scribe index status
  scribe index status by-customer --json`,
		Args: cobra.MaximumNArgs(1),
	}, func(ctx context.Context, c *client.Client, args []string) error {
		indexes, err := c.Indexes(ctx)
		if err != nil {
			return err
		}
		if len(args) > 0 {
			if indexes = slices.DeleteFunc(indexes, func(x client.Index) bool { return x.Name != args[0] }); len(indexes) == 0 {
				return fmt.Errorf("%w %s; see scribe index list", errNoIndex, humanize.Key(args[0]))
			}
		}
		isBuilding := func(x client.Index) bool { return !x.Ready || x.Supplement == "building" }
		if !run.exit.offline && slices.ContainsFunc(indexes, isBuilding) {
			// Only the leader knows why a build fails. A caller who may not ask it still gets the progress.
			if view, err := run.conn.queryCluster(ctx, c); err == nil && view.leader.Status == "degraded" {
				fmt.Fprintf(out.stderr, "scribe: node %d is degraded, which may delay the build: %s\n",
					view.leader.NodeID, humanize.Line(view.leader.Detail))
			}
		}
		return out.printIndexes(indexes)
	})
}

var errNoIndex = errors.New("no index is named")

func newIndexDropCommand(run *runner, out *printer) *cobra.Command {
	return run.withClient(&cobra.Command{
		Use:     "drop NAME",
		Aliases: []string{"rm", "remove", "delete"},
		Short:   "Stop maintaining an index",
		Long: `Drop removes an index, so that writes no longer add rows to it. It frees no space:
the existing rows, and the field values in them, stay in the ledger.`,
		Example: `  scribe index drop by-customer`,
		Args:    cobra.ExactArgs(1),
	}, func(ctx context.Context, c *client.Client, args []string) error {
		if err := c.DropIndex(ctx, args[0]); err != nil {
			return err
		}
		return out.printResult(map[string]string{"name": args[0]}, "dropped index %s; its rows stay in the ledger", args[0])
	})
}

// printIndexes prints the status of each index.
func (pr *printer) printIndexes(indexes []client.Index) error {
	for i, x := range indexes {
		text := fmt.Sprintf("name       %s\nstate      %s\nprefix     %s\nfields     %s",
			x.Name, describeIndexState(x), describeIndexPrefix(x), describeIndexFields(x))
		if n := x.Counts; n != nil {
			text += fmt.Sprintf("\ndocuments  %d\nrows       %d\nskipped    %s", n.Documents, n.Rows, cmp.Or(describeSkipped(n), "0"))
		}
		text += "\nsupplement " + describeSupplement(x)
		if len(x.Clear) > 0 {
			text += "\nin clear   " + humanize.Line(strings.Join(x.Clear, ", "))
		}
		if i > 0 {
			text = "\n" + text
		}
		if err := pr.printResult(x, "%s", text); err != nil {
			return err
		}
		pr.noteTypeMismatch(x)
	}
	return nil
}

// noteTypeMismatch warns if an index is empty because the documents' fields have other types.
func (pr *printer) noteTypeMismatch(x client.Index) {
	if n := x.Counts; x.Ready && n != nil && n.Documents == 0 && n.Skipped.WrongType > 0 {
		fmt.Fprintf(pr.stderr, "scribe: index %s matches no document, because their fields do not have the types %s; "+
			"a number must not be a string, and a time must be a date or RFC 3339. For a table, repeat scribe import "+
			"with --infer-types or --types\n", x.Name, describeIndexFields(x))
	}
}

// noteTimeForms explains how to find the documents whose time an index may have failed to read.
func (pr *printer) noteTimeForms(x client.Index) {
	hasTimeField := slices.ContainsFunc(x.Fields, func(f client.IndexField) bool { return f.Type == "time" })
	areTypesRight := x.Counts != nil && x.Counts.Skipped.WrongType == 0 // the counts can be hidden from the caller
	if hasTimeField && !areTypesRight {
		fmt.Fprintln(pr.stderr, "scribe: an index reads only dates and RFC 3339 times; if documents have other forms, "+
			"such as 2026-03-01T10:00+0200, use scribe range with --filter and date()")
	}
}

func describeIndexState(x client.Index) string {
	if x.Ready {
		return "ready"
	}
	return fmt.Sprintf("building (%d%%)", int(100*x.Progress))
}

func describeSupplement(x client.Index) string {
	switch x.Supplement {
	case "":
		return "none: queries omit the skipped documents; run scribe index rebuild " + x.Name
	case "building":
		return fmt.Sprintf("building (%d%%)", int(100*x.Progress))
	}
	return "ready: queries find or count the skipped documents"
}

func describeIndexPrefix(x client.Index) string {
	if x.Prefix == "" {
		return "(all keys)"
	}
	return humanize.Key(x.Prefix)
}

func describeIndexFields(x client.Index) string {
	fields := make([]string, len(x.Fields))
	for i, f := range x.Fields {
		fields[i] = humanize.Line(f.Path + ":" + f.Type)
	}
	return strings.Join(fields, ", ")
}

// describeSkipped lists the causes for which documents have no ordinary row, or returns "".
func describeSkipped(n *client.IndexCounts) string {
	var causes []string
	add := func(count uint64, cause string) {
		if count > 0 {
			causes = append(causes, fmt.Sprint(count, " ", cause))
		}
	}
	add(n.Skipped.NotJSON, "not JSON")
	add(n.Skipped.MissingField, "with a missing field")
	add(n.Skipped.WrongType, "with a field of another type")
	add(n.Skipped.TooLong, "too long")
	add(n.Skipped.Encrypted, "encrypted")
	return strings.Join(causes, ", ")
}
