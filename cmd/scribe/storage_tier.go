package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

// longRunningOptions returns client options for requests whose duration depends on the amount of
// data.
func longRunningOptions() client.Options {
	return client.Options{Rounds: 1, AttemptTimeout: 24 * time.Hour}
}

func newTierCommand(run *runner, env *environment, out *printer, exit *exitPolicy) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "tier",
		Short: "Upload sealed segments to the object store and manage the cold tier",
		Long: `Tier makes the leader upload every segment that is not yet in the object store,
regardless of age, read each one back, and publish the archive. It returns when
that is done, and can be sent to any node.

Nodes do this automatically every tier.policy.interval, for segments older than
tier.policy.min_age. Entries that are not in a segment yet are not uploaded; run
scribe seal first to include them.`,
		Example: `  scribe tier
  scribe tier status
  scribe tier evict --endpoint http://10.0.0.2:8001`,
		Args: cobra.NoArgs,
	}
	run.withClientOptions(cmd, longRunningOptions(), func(ctx context.Context, c *client.Client, _ []string) error {
		return runTiering(ctx, out, c, false)
	})
	cmd.AddCommand(
		newTierStatusCommand(run, out),
		newTierEvictCommand(run, out),
		newTierCopyCommand(env, out, exit))
	return cmd
}

func newTierEvictCommand(run *runner, out *printer) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "evict",
		Short: "Remove local segment files that have a verified copy in the object store",
		Long: `Evict runs scribe tier, and then removes every segment file on the queried node
that has a verified copy in the object store and is not pinned. Later reads of
those segments go to the object store.`,
		Example: `  scribe tier evict
  scribe tier evict --endpoint http://10.0.0.2:8001 --json`,
		Args: cobra.NoArgs,
	}
	return run.withClientOptions(cmd, longRunningOptions(), func(ctx context.Context, c *client.Client, _ []string) error {
		return runTiering(ctx, out, c, true)
	})
}

func runTiering(ctx context.Context, out *printer, c *client.Client, evict bool) error {
	out.status.describeWith(pollTiering(c))
	r, err := c.Tier(ctx, evict)
	if err != nil {
		return err
	}
	if out.json {
		return json.NewEncoder(out.stdout).Encode(r)
	}
	p := &humanize.Printer{W: out.stdout}
	p.Printf("uploaded  %s, %s\n", humanize.Count(len(r.Uploaded), "segment", "segments"), humanize.Size(r.UploadedBytes))
	p.Printf("evicted   %s, %s\n", humanize.Count(len(r.Evicted), "segment", "segments"), humanize.Size(r.EvictedBytes))
	p.Printf("waiting   %s\n", humanize.Count(r.Waiting, "segment", "segments"))
	p.Printf("archive   %s\n", formatPublished(r.Published))
	return p.Err
}

// tierStatusCmd implements scribe tier status.
type tierStatusCmd struct {
	out *printer
}

func newTierStatusCommand(run *runner, out *printer) *cobra.Command {
	tc := &tierStatusCmd{out: out}
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show the status of a node's cold tier",
		Long: `Status shows a node's view of its cold tier, without contacting the object
store. "problem" explains why nothing is being uploaded or evicted. "waiting"
counts the segments that are eligible for upload but have no verified copy yet;
they stay on disk until they do.`,
		Example: `  scribe tier status
  scribe tier status --endpoint http://10.0.0.2:8001 --json`,
		Args: cobra.NoArgs,
	}
	return run.withClientOptions(cmd, quickOptions(), tc.run)
}

func (tc *tierStatusCmd) run(ctx context.Context, c *client.Client, _ []string) error {
	s, err := c.TierStatus(ctx)
	if err != nil {
		return err
	}
	if tc.out.json {
		return json.NewEncoder(tc.out.stdout).Encode(s)
	}
	p := &humanize.Printer{W: tc.out.stdout}
	p.Printf("store     %s\n", humanize.Line(s.Store))
	if s.Report != "" {
		p.Printf("report    %s\n", humanize.Line(s.Report))
	}
	if s.Problem != "" {
		p.Printf("problem   %s\n", humanize.Line(s.Problem))
	}
	p.Printf("local     %s, %s\n", humanize.Count(s.LocalSegments, "segment", "segments"), humanize.Size(s.LocalBytes))
	p.Printf("cold      %s, %s\n", humanize.Count(s.ColdSegments, "segment", "segments"), humanize.Size(s.ColdBytes))
	waiting := humanize.Count(s.Waiting, "segment", "segments")
	if s.Waiting > 0 {
		waiting += fmt.Sprintf(", %s, the oldest for %v", humanize.Size(s.WaitingBytes), s.WaitingAge().Round(time.Second))
	}
	p.Printf("waiting   %s\n", waiting)
	p.Printf("archive   %s\n", describeArchiveStatus(s))
	return p.Err
}

// describeArchiveStatus describes the newest publication that a node knows of.
func describeArchiveStatus(s client.TierStatus) string {
	switch {
	case s.Published == 0 && s.PublishedAt == "":
		// Since its start, the node has neither read the archive nor received its size from the leader.
		return "not known yet"
	case s.Published > 0 && s.PublishedAt != "":
		return formatPublished(s.Published) + ", at " + humanize.Line(s.PublishedAt)
	}
	return formatPublished(s.Published)
}

// formatPublished describes the range of entries in the archive.
func formatPublished(size uint64) string {
	if size == 0 {
		return "nothing published yet"
	}
	return fmt.Sprintf("entries 0 to %d", size-1)
}

// scrubCmd implements scribe scrub.
type scrubCmd struct {
	out *printer
}

func newScrubCommand(run *runner, out *printer) *cobra.Command {
	sc := &scrubCmd{out: out}
	cmd := &cobra.Command{
		Use:   "scrub",
		Short: "Verify all segments and repair corrupt copies",
		Long: `Scrub makes a node verify its segment files against their hashes. The leader
also verifies the objects in the object store. A corrupt copy is repaired from
another one: a peer's, the object store's or the node's own. Nodes also scrub
automatically, at tier.scrub_bytes_per_second.

Scrub also reads every subject key that a value needs. The exit status is 5 if such
a key is missing, or if corruption was found that could not be repaired.`,
		Example: `  scribe scrub
  scribe scrub --endpoint http://10.0.0.2:8001 --json`,
		Args: cobra.NoArgs,
	}
	return run.withClientOptions(cmd, longRunningOptions(), sc.run)
}

func (sc *scrubCmd) run(ctx context.Context, c *client.Client, _ []string) error {
	sc.out.status.describeWith(pollScrub(c))
	r, scrubErr := c.Scrub(ctx)
	if scrubErr != nil && !errors.Is(scrubErr, client.ErrNotRepaired) {
		return scrubErr
	}
	if err := sc.printFindings(r); err != nil {
		return err
	}
	if scrubErr != nil {
		return &statusError{exitCorrupt, scrubErr.Error()}
	}
	return nil
}

func (sc *scrubCmd) printFindings(r client.ScrubResult) error {
	if sc.out.json {
		return json.NewEncoder(sc.out.stdout).Encode(r)
	}
	fmt.Fprintf(sc.out.stdout, "%s and %s read, %s: %s\n", humanize.Count(r.Segments, "file", "files"),
		humanize.Count(r.Objects, "object", "objects"), humanize.Size(r.Bytes),
		humanize.Count(len(r.Findings), "finding", "findings"))
	if r.SkippedObjects > 0 {
		fmt.Fprintf(sc.out.stdout, "%s NOT checked: only the leader reads objects, and only while it can use the store; "+
			"run scribe scrub with its --endpoint (scribe status)\n",
			humanize.Count(r.SkippedObjects, "object was", "objects were"))
	}
	if len(r.Findings) == 0 {
		return nil
	}
	w := tabwriter.NewWriter(sc.out.stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "SEGMENT\tFILE\tOFFSET\tREASON\tREPAIRED")
	for _, f := range r.Findings {
		repaired := "no"
		if f.Repaired {
			repaired = "from " + humanize.OrDash(humanize.Line(f.From))
		}
		fmt.Fprintf(w, "%s\t%s\t%d\t%s\t%s\n", humanize.Line(f.Segment), humanize.Line(f.File), f.Offset,
			humanize.Line(f.Reason), repaired)
	}
	return w.Flush()
}
