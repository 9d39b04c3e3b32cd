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
	"github.com/scribe-ledger/scribe/internal/security/erasure"
)

func newSubjectListCommand(run *runner, env *environment, out *printer) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "list",
		Aliases: []string{"ls"},
		Short:   "List the subjects that were erased or held",
		Long: `List shows the id and the status of each subject that was ever erased or under a
legal hold, or whose older values have expired. It also shows the holds of whole
tenants. The ledger does not store names. Keep the output of --json apart from
your backups: scribe erase --replay repeats it in a restored ledger. For an
admin or a backup key, that output includes the retentions of all tenants.

--output does not replace a list that has an erasure which the ledger lacks.`,
		Example: subjectExample + "  scribe subject hold customer-7\n  scribe subject list",
		Args:    cobra.NoArgs,
	}
	output := cmd.Flags().StringP("output", "o", "", "write the JSON to `FILE`, which is replaced only by a complete list")
	onlyHeld := cmd.Flags().Bool("held", false, "list only the legal holds that are in effect, with their tenants")
	cmd.MarkFlagsMutuallyExclusive("output", "held")
	return run.withClient(cmd, func(ctx context.Context, c *client.Client, _ []string) error {
		list := c.Subjects(ctx)
		if *onlyHeld {
			list = c.HeldSubjects(ctx)
		}
		if cmd.Flags().Changed("output") {
			if err := checkListIsNewer(ctx, env, c, *output); err != nil {
				return err
			}
			return out.replaceResult(*output, func(w io.Writer) error { return writeSavedList(ctx, c, w, true) })
		}
		if out.json && !*onlyHeld {
			return writeSavedList(ctx, c, out.stdout, isRegularFile(out.stdout))
		}
		isTable := !out.json && out.isTerminal(out.stdout)
		format := subjectListFormat{isJSON: out.json, isPartial: *onlyHeld, hasHeader: isTable, hasTenants: isTable || *onlyHeld}
		return format.write(out.stdout, list)
	})
}

// checkListIsNewer returns an error if a file has a list with an erasure that the ledger lacks, as after a
// restore. The file may then be the only record of that erasure.
func checkListIsNewer(ctx context.Context, env *environment, c *client.Client, name string) error {
	if isStream(name) {
		return nil
	}
	saved, err := env.loadSubjectList(name)
	if err != nil {
		// The file is new, or holds no list.
		return nil
	}

	lacking := make(map[string]erasure.Status)
	for _, s := range saved.statuses {
		status := erasure.Status{Erased: s.ErasedThrough}
		if status.WasErased() {
			lacking[s.ID] = status
		}
	}
	if len(lacking) == 0 {
		return nil
	}
	for s, err := range c.Subjects(ctx) {
		if err != nil {
			return err
		}
		// A replay can postpone an expiry, so the generations of one are not compared.
		current, listed := erasure.Status{Erased: s.ErasedThrough}, lacking[s.ID]
		if current.WasErased() && (listed.IsExpiry() || current.Erased >= listed.Erased) {
			delete(lacking, s.ID)
		}
	}
	if len(lacking) > 0 {
		return fmt.Errorf("%s was not replaced, because it has %s that this ledger lacks; run scribe erase --replay with it, "+
			"or choose another file if it is another ledger's, or was written with another access key", name, humanize.Count(len(lacking), "erasure", "erasures"))
	}
	return nil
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
	isJSON     bool
	isPartial  bool // the list leaves out erasures, so its replay must not release withheld values
	hasHeader  bool
	hasTenants bool // not by default in a pipe, where scripts parse the last column

	// retentions become a field of the first status in JSON, because scripts take each line for a status.
	retentions []client.SavedRetention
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
		f.retentions = nil
	}
	return w.Flush()
}

func (f subjectListFormat) writeStatus(w io.Writer, s client.SubjectStatus) error {
	if f.isJSON {
		return json.NewEncoder(w).Encode(savedLine{s, f.retentions, f.isPartial})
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
