package main

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"iter"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

func newSubjectListCommand(run *runner, env *environment, out *printer) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "list",
		Aliases: []string{"ls"},
		Short:   "List the subjects that were erased or held",
		Long: `List shows the id and the status of each subject that was ever erased or under a
legal hold, or whose older values have expired. It also shows the holds of whole
tenants. The ledger does not store names.

Save the list with --output after each erasure, hold, revocation, rotation and
closing, apart from your backups: scribe erase --replay repeats it in a restored
ledger. For an admin or a backup key, the JSON also has the retentions, the hashes
of revoked and rotated secrets, and the closed tenants. --output does not replace
a list that has an erasure or a revocation which a restored ledger lacks.`,
		Example: subjectExample + "  scribe subject hold customer-7\n  scribe subject list",
		Args:    cobra.NoArgs,
	}
	output := cmd.Flags().StringP("output", "o", "", "write the JSON to `FILE`, which is replaced only by a complete list")
	onlyHeld := cmd.Flags().Bool("held", false, "list only the legal holds that are in effect, with their tenants")
	cmd.MarkFlagsMutuallyExclusive("output", "held")
	return run.withClient(cmd, func(ctx context.Context, c *client.Client, _ []string) error {
		if cmd.Flags().Changed("output") {
			return saveErasureList(ctx, env, out, c, *output)
		}
		if out.json && !*onlyHeld {
			return c.WriteErasureList(ctx, out.stdout, client.ErasureListOptions{OmitEmpty: !isRegularFile(out.stdout)})
		}

		list := c.Subjects(ctx)
		if *onlyHeld {
			list = c.HeldSubjects(ctx)
		}
		isTable := !out.json && out.isTerminal(out.stdout)
		format := subjectListFormat{isJSON: out.json, hasHeader: isTable, hasTenants: isTable || *onlyHeld}
		return format.write(out.stdout, list)
	})
}

// saveErasureList implements scribe subject list --output.
func saveErasureList(ctx context.Context, env *environment, out *printer, c *client.Client, name string) error {
	var o client.ErasureListOptions
	if !isStream(name) {
		o.Replaces, _ = env.loadErasureList(name) // The file can be new, or hold no list.
	}
	err := out.replaceResult(name, func(w io.Writer) error { return c.WriteErasureList(ctx, w, o) })
	if err != nil && o.Replaces != nil {
		return fmt.Errorf("%s was not replaced: %w", name, err)
	}
	return err
}

// isRegularFile reports whether w is a file on a disk, as after a shell's redirection.
func isRegularFile(w io.Writer) bool {
	file, ok := w.(interface{ Stat() (fs.FileInfo, error) })
	if !ok {
		return false
	}
	info, err := file.Stat()
	return err == nil && info.Mode().IsRegular()
}

// A subjectListFormat selects the output of scribe subject list.
type subjectListFormat struct {
	isJSON     bool // only for the holds
	hasHeader  bool
	hasTenants bool // not by default in a pipe, where scripts parse the last column
}

// write writes one line for each status.
func (f subjectListFormat) write(to io.Writer, list iter.Seq2[client.SubjectStatus, error]) error {
	w := bufio.NewWriter(to)
	needsHeader := f.hasHeader
	for s, err := range list {
		if err != nil {
			return cmp.Or(err, w.Flush())
		}
		if needsHeader {
			fmt.Fprintf(w, "%-32s  %-27s  %-4s  %s\n", "ID", "CHANGED", "HOLD", "ERASED") // w keeps the error
			needsHeader = false
		}
		if err := f.writeStatus(w, s); err != nil {
			return err
		}
	}
	return w.Flush()
}

func (f subjectListFormat) writeStatus(w io.Writer, s client.SubjectStatus) error {
	if f.isJSON {
		// The list leaves out erasures, so its replay must end no restriction.
		return json.NewEncoder(w).Encode(struct {
			client.SubjectStatus
			IsPartial bool `json:"partial"`
		}{s, true})
	}
	erased := describeErasure(s)
	switch {
	case s.Marker == client.MarkerPeriods:
		erased = "- (not a subject: counts the months for expiry)"
	case s.Marker == client.MarkerTenant && s.Tenant == "":
		erased = "- (a whole tenant)"
	case s.Marker == client.MarkerTenant:
		erased = "- (the whole tenant " + humanize.Line(s.Tenant) + ")"
	case f.hasTenants && s.Tenant != "":
		erased += " (in the tenant " + humanize.Line(s.Tenant) + ")"
	}
	_, err := fmt.Fprintf(w, "%s  %s  %-4s  %s\n", humanize.Line(s.ID), s.Time.Format(humanize.TimeLayout), describeHold(s), erased)
	return err
}
