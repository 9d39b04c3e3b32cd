package main

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

func newRegionCommand(run *runner, env *environment, conn *connector, prompt *prompter, out *printer) *cobra.Command {
	cmd := newRegionStatusCommand(run, out)
	cmd.AddCommand(
		newRegionFailoverCommand(run, prompt, out),
		newRegionFailbackCommand(run, env, conn, prompt, out),
		newRegionTailCommand(run, env, conn, out))
	return cmd
}

// regionCell returns text as a cell in the region column, followed by a tab. It returns "" if no
// member has a region, which omits the column.
func regionCell(members []client.Member, text string) string {
	if !slices.ContainsFunc(members, func(m client.Member) bool { return m.Region != "" }) {
		return ""
	}
	return humanize.Address(text) + "\t"
}

// regionStatusCmd implements scribe region.
type regionStatusCmd struct {
	out *printer
}

func newRegionStatusCommand(run *runner, out *printer) *cobra.Command {
	rc := &regionStatusCmd{out: out}
	cmd := &cobra.Command{
		Use:   "region",
		Short: "Show replication lag and link health for each region",
		Long: `Region queries one node for the state of each region.

ENTRIES, BYTES and LAG measure the committed data that no member in the region
has acknowledged, as reported by the leader; a + marks a lower bound. CHECKPOINT
is when the region last saw a new signed checkpoint. ROUND TRIP and BROKEN (the
number of dropped connections) describe the links from the queried node.`,
		Example: `  scribe region
  scribe region --endpoint http://10.0.0.2:8001 --json`,
		Args: cobra.NoArgs,
	}
	return run.withClientOptions(cmd, quickOptions(), rc.run)
}

func (rc *regionStatusCmd) run(ctx context.Context, c *client.Client, _ []string) error {
	s, err := c.Status(ctx)
	switch {
	case err != nil:
		return err
	case rc.out.json:
		return rc.printJSON(s)
	case s.Status == "failed" || s.ClusterID == "" || len(s.Members) == 0:
		return fmt.Errorf("the queried node has no region information; its state is %s", formatState(s))
	case s.Regions != nil:
		return rc.printTable(s)
	}
	fmt.Fprintln(rc.out.stdout, "No member has a region; set node.region to assign one.")
	if s.Upgrade != nil && s.Upgrade.State != "done" {
		fmt.Fprintln(rc.out.stdout, upgradeSummary(s))
	}
	return nil
}

func (rc *regionStatusCmd) printJSON(s *client.Status) error {
	if s.Regions == nil {
		s.Regions = &client.Regions{List: []client.Region{}}
	}
	return json.NewEncoder(rc.out.stdout).Encode(struct {
		NodeID uint64 `json:"node_id"`
		Leader uint64 `json:"leader"`
		*client.Regions
	}{s.NodeID, s.Leader, s.Regions})
}

func (rc *regionStatusCmd) printTable(s *client.Status) error {
	head := "no leader, so no lag is known"
	if s.Leader != 0 {
		head = fmt.Sprint("leader ", s.Leader)
	}
	if len(s.Regions.Preferred) > 0 {
		head += "; preferred: " + humanize.Line(strings.Join(s.Regions.Preferred, ", "))
	}
	fmt.Fprintf(rc.out.stdout, "as node %d sees it: %s\n\n", s.NodeID, head)
	w := tabwriter.NewWriter(rc.out.stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "REGION\tVOTES\tHEARD\tENTRIES\tBYTES\tLAG\tCHECKPOINT\tROUND TRIP\tBROKEN\tSTATE")
	for _, r := range s.Regions.List {
		seen := "-"
		if r.Checkpoint != nil {
			seen = humanize.Seconds(r.Checkpoint.AgeSeconds) + " ago"
		}
		fmt.Fprintf(w, "%s\t%d\t%d of %d\t%s\t%s\t%s\t%s\n", humanize.Key(r.Name), r.Voters, r.Heard, r.Members,
			lagCells(r.Lag), seen,
			linkCells(r.Link), regionState(r))
	}
	err := w.Flush()
	rc.out.printRegionNotes(s.Regions)
	return err
}

func lagCells(l *client.RegionLag) string {
	if l == nil {
		return "-\t-\t-"
	}
	more := ""
	if l.AtLeast {
		more = "+"
	}
	return strings.Join([]string{fmt.Sprint(l.Entries), humanize.Size(l.Bytes), humanize.Seconds(l.Seconds)}, more+"\t") + more
}

func linkCells(l *client.RegionLink) string {
	switch {
	case l == nil:
		return "-\t-"
	case l.RoundTripSeconds == 0:
		return fmt.Sprint("-\t", l.Broken)
	}
	return fmt.Sprintf("%s ±%s\t%d", humanize.Seconds(l.RoundTripSeconds), humanize.Seconds(l.VariationSeconds), l.Broken)
}

func regionState(r client.Region) string {
	switch {
	case r.Heard == 0:
		return "silent for " + humanize.Seconds(r.SilentSeconds)
	case r.Leads:
		return "leads"
	case r.Lag == nil:
		return "-"
	}
	return "follows"
}

// printRegionNotes prints any notices about the region layout below a table.
func (pr *printer) printRegionNotes(r *client.Regions) {
	if r == nil || (len(r.Notices) == 0 && r.HeldSeconds == 0) {
		return
	}
	fmt.Fprintln(pr.stdout)
	for _, n := range r.Notices {
		fmt.Fprintf(pr.stdout, "Note: %s.\n", humanize.Line(n.Text))
	}
	if r.HeldSeconds > 0 {
		fmt.Fprintf(pr.stdout, "Note: an operator has chosen this leader; regions.preferred applies again in %s.\n", humanize.Seconds(r.HeldSeconds))
	}
}
