package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

const (
	failoverTimeout = time.Minute
	failoverPause   = 100 * time.Millisecond
)

// regionFailoverCmd implements scribe region failover.
type regionFailoverCmd struct {
	prompt *prompter
	out    *printer

	request client.FailoverRequest
	yes     bool
	dryRun  bool
}

func newRegionFailoverCommand(run *runner, prompt *prompter, out *printer) *cobra.Command {
	rc := &regionFailoverCmd{prompt: prompt, out: out}
	cmd := &cobra.Command{
		Use:   "failover",
		Short: "Fail over to the surviving replicas when the voters' region is lost",
		Long: `Failover queries the surviving members, shows how far each has replicated, and
asks for confirmation. The most advanced log then continues in a new cluster,
whose voters are the members of one region. All other members are fenced once
they learn of the failover.

Point --endpoint at a surviving member. If the command is interrupted, run it
again.`,
		Example: `  scribe region failover --dry-run
  scribe region failover --to us --yes`,
		Args: cobra.NoArgs,
	}
	cmd.Flags().StringVar(&rc.request.Region, "to", "",
		"region whose members become the voters (default the region of the queried node)")
	cmd.Flags().BoolVar(&rc.request.Force, "force", false, "continue even if a leader is reachable or too few members respond")
	cmd.Flags().BoolVar(&rc.request.Abort, "abort", false,
		"release the members from a failover that was interrupted before it was decided")
	cmd.Flags().BoolVar(&rc.yes, "yes", false, "do not ask for confirmation")
	cmd.Flags().BoolVar(&rc.dryRun, "dry-run", false, "show the plan without changing anything")
	return run.withClientOptions(cmd, client.Options{Rounds: 1}, rc.run)
}

func (rc *regionFailoverCmd) run(ctx context.Context, c *client.Client, _ []string) error {
	plan, err := retryFailover(ctx, c, rc.request)
	switch {
	case err != nil:
		return err
	case rc.dryRun || plan.State == "done" || plan.State == "aborted":
		return rc.printPlan(plan)
	case plan.State == "planned":
		if err := rc.confirmPlan(plan, rc.yes, rc.request.Abort); err != nil {
			return err
		}
	}
	// Use Force only to override warnings that the operator was shown.
	rc.request.Confirm, rc.request.Region, rc.request.Cluster = true, plan.Region, plan.Cluster
	rc.request.Force = rc.request.Force && (rc.yes || len(plan.Warnings) > 0)
	for _, m := range plan.Survivors {
		rc.request.Survivors = append(rc.request.Survivors, m.NodeID)
	}
	done, err := retryFailover(ctx, c, rc.request)
	if err != nil {
		return err
	}
	if !rc.out.json {
		return rc.printPlan(done)
	}
	return json.NewEncoder(rc.out.stdout).Encode(struct {
		client.FailoverPlan
		Plan client.FailoverPlan `json:"plan"`
	}{done, plan})
}

// retryFailover repeats the request until there is a plan or, for a confirmed request, until the
// new cluster is serving.
func retryFailover(ctx context.Context, c *client.Client, r client.FailoverRequest) (client.FailoverPlan, error) {
	for began, round := time.Now(), 1; ; round++ {
		plan, err := c.Failover(ctx, r)
		var response *client.Error
		switch {
		case err == nil && plan.State == "decided" && r.Confirm:
			r.Finish, round = true, 1
			err = fmt.Errorf("the failover to region %s is decided, but its cluster is not serving yet; check scribe "+
				"status and rerun scribe region failover, with --force if survivors are permanently lost", plan.Region)
		case !errors.As(err, &response) || response.Status != http.StatusServiceUnavailable:
			return plan, err
		}
		if time.Since(began) > failoverTimeout {
			return plan, err
		}
		select { // add jitter, so that two operators do not preempt each other forever
		case <-time.After(failoverPause + rand.N(time.Duration(min(round, 10))*failoverPause)):
		case <-ctx.Done():
			return plan, ctx.Err()
		}
	}
}

func (rc *regionFailoverCmd) confirmPlan(plan client.FailoverPlan, yes, abort bool) error {
	if abort {
		return nil
	}
	if !rc.out.json || !yes {
		if err := rc.printPlan(plan); err != nil {
			return err
		}
	}
	return rc.prompt.confirmChange(yes, "fails over to the surviving members and fences all others")
}

func (rc *regionFailoverCmd) printPlan(p client.FailoverPlan) (err error) {
	switch {
	case rc.out.json:
		err = json.NewEncoder(rc.out.stdout).Encode(p)
	case p.State == "aborted":
		_, err = fmt.Fprintln(rc.out.stdout, "All responding members have been released from the failover.")
	case len(p.Survivors) == 0:
		_, err = fmt.Fprintln(rc.out.stdout, "No failover has been decided, so --abort can release the members.")
	case p.State == "planned":
		err = rc.printTable(p)
	default:
		_, err = fmt.Fprintf(rc.out.stdout,
			"The failover to region %s is %s: cluster %s continues after %d entries, with root %s.\n"+
				"Fenced once they learn of it: %s.\nWhen they return, run scribe region failback, then scribe reconcile to recover their unreplicated writes.\n",
			humanize.Line(p.Region), humanize.Line(p.State), humanize.Line(p.NewCluster), p.TreeSize,
			humanize.Line(p.Root), lostNames(p.Lost))
	}
	return err
}

func (rc *regionFailoverCmd) printTable(p client.FailoverPlan) error {
	w := tabwriter.NewWriter(rc.out.stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "NODE\tREGION\tBECOMES\tENTRIES\tNEWEST\tSIGNED\tCHECKPOINT SEEN\tLEADER HEARD\tBEHIND")
	var head client.SurvivorProgress
	for _, m := range p.Survivors {
		role := "replica"
		if m.Voter {
			role = "voter"
		}
		fmt.Fprintf(w, "%d\t%s\t%s\t", m.NodeID, humanize.Address(m.Region), role)
		if m.SurvivorProgress == nil {
			fmt.Fprintln(w, "-\t-\t-\t-\t-\t-")
			continue
		}
		fmt.Fprintf(w, "%d\t%s\t%d\t%s\t%s\t%d\n", m.TreeSize, timeAgo(m.Newest), m.SignedSize,
			timeAgo(m.SignedAt), timeAgo(m.HeardAt), m.Behind)
		if m.NodeID == p.Head {
			head = *m.SurvivorProgress
		}
	}
	fmt.Fprintf(w, "\n"+
		"The new cluster continues the log of node %d. At least %d entries are kept; its last "+
		"signed checkpoint covers %d.\n", p.Head, p.TreeSize, head.SignedSize)
	fmt.Fprintf(w, "It lacks %d log entries that are known to be committed, and any writes that reached no survivor.\n", head.Behind)
	fmt.Fprintln(w, "Only the lost members know how many those are; scribe reconcile lists them when they return.")
	fmt.Fprintf(w, "To be fenced: %s.\n", lostNames(p.Lost))
	for _, warning := range p.Warnings {
		fmt.Fprintf(w, "Forced: %s.\n", humanize.Line(warning))
	}
	return w.Flush()
}

func timeAgo(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return max(0, time.Since(t)).Round(100*time.Millisecond).String() + " ago"
}

func lostNames(lost []client.FailoverMember) string {
	names := make([]string, len(lost))
	for i, m := range lost {
		names[i] = fmt.Sprintf("node %d (%s)", m.NodeID, humanize.Address(m.Region))
	}
	return humanize.OrDash(strings.Join(names, ", "))
}
