package main

import (
	"context"
	"encoding/json"
	"fmt"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

// patient is for what takes as long as there is to upload, or to read.
func patient() client.Options { return client.Options{Rounds: 1, AttemptTimeout: 24 * time.Hour} }

func newTierCommand(run *runner, env *environment, out *printer, exit *exitPolicy) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "tier",
		Short: "Upload what is sealed to the object store, or see how that is",
		Long: `Tier has the leader upload every segment that has no object yet, whatever its age, read each back, and publish the
archive; it answers when that is done, and any node may be asked. Nodes do the same by themselves, every
tier.policy.interval, for segments as old as tier.policy.min_age. Entries that are in no segment yet stay where they are: POST
/v1/admin/seal makes a segment of them.`,
		Example: `  scribe tier
  scribe tier status
  scribe tier evict --endpoint http://10.0.0.2:8001`,
		Args: cobra.NoArgs,
	}
	run.withClientOptions(cmd, patient(), func(ctx context.Context, c *client.Client, _ []string) error {
		return runTiering(ctx, out, c, false)
	})
	cmd.AddCommand(newTierStatusCommand(run, out), newTierEvictCommand(run, out), newTierCopyCommand(env, out, exit))
	return cmd
}

func newTierEvictCommand(run *runner, out *printer) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "evict",
		Short: "Give up every local file whose object is verified",
		Long: `Evict does what scribe tier does, and then gives up every file of the node that answers whose segment has a verified
object in the store and is not pinned. What is read of them comes from the store from then on.`,
		Example: `  scribe tier evict
  scribe tier evict --endpoint http://10.0.0.2:8001 --json`,
		Args: cobra.NoArgs,
	}
	return run.withClientOptions(cmd, patient(), func(ctx context.Context, c *client.Client, _ []string) error {
		return runTiering(ctx, out, c, true)
	})
}

func runTiering(ctx context.Context, out *printer, c *client.Client, evict bool) error {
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
	p.Printf("archive   %s\n", published(r.Published))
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
		Short: "Tell how the cold tier of a node is",
		Long: `Status asks a node for what it knows of its cold tier; the store itself is not asked. The problem is why nothing is
uploaded or evicted at the moment. What waits is due and has no verified object yet; it stays on the disk until then.`,
		Example: `  scribe tier status
  scribe tier status --endpoint http://10.0.0.2:8001 --json`,
		Args: cobra.NoArgs,
	}
	return run.withClientOptions(cmd, impatient(), tc.run)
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
	at := ""
	if s.Published > 0 && s.PublishedAt != "" {
		at = ", at " + humanize.Line(s.PublishedAt)
	}
	p.Printf("archive   %s%s\n", published(s.Published), at)
	return p.Err
}

// published is how far the archive in the store goes.
func published(size uint64) string {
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
		Short: "Read all segments again and check them",
		Long: `Scrub has a node read its files of segments, and the leader also the objects in the store, against their hashes, and
repair a damaged one from another copy: a peer's, the store's, its own. Nodes also do this by themselves, at
tier.scrub_bytes_per_second. Exit status: 5 when damage was found that could not be repaired.`,
		Example: `  scribe scrub
  scribe scrub --endpoint http://10.0.0.2:8001 --json`,
		Args: cobra.NoArgs,
	}
	return run.withClientOptions(cmd, patient(), sc.run)
}

func (sc *scrubCmd) run(ctx context.Context, c *client.Client, _ []string) error {
	r, err := c.Scrub(ctx)
	if err != nil {
		return err
	}
	if err := sc.printFindings(r); err != nil {
		return err
	}
	bad := 0
	for _, f := range r.Findings {
		if !f.Repaired {
			bad++
		}
	}
	if bad > 0 {
		return &statusError{exitDamage, humanize.Count(bad, "copy is", "copies are") + " damaged and not repaired"}
	}
	return nil
}

func (sc *scrubCmd) printFindings(r client.ScrubResult) error {
	if sc.out.json {
		return json.NewEncoder(sc.out.stdout).Encode(r)
	}
	fmt.Fprintf(sc.out.stdout, "%s and %s read, %s: %s\n", humanize.Count(r.Segments, "file", "files"),
		humanize.Count(r.Objects, "object", "objects"), humanize.Size(r.Bytes), humanize.Count(len(r.Findings), "finding", "findings"))
	if r.SkippedObjects > 0 {
		fmt.Fprintf(sc.out.stdout, "%s NOT checked: only the leader reads objects, while it has the use of the store; "+
			"run scribe scrub with its --endpoint (scribe status)\n", humanize.Count(r.SkippedObjects, "object was", "objects were"))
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
		fmt.Fprintf(w, "%s\t%s\t%d\t%s\t%s\n", humanize.Line(f.Segment), humanize.Line(f.File), f.Offset, humanize.Line(f.Reason), repaired)
	}
	return w.Flush()
}
