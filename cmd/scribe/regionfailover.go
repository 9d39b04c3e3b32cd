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
	failoverPatience = time.Minute
	failoverPause    = 100 * time.Millisecond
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
		Short: "Make the surviving replicas the ledger, when the region of the voters is lost",
		Long: `Failover asks the members that are left how far they are, shows that, and asks you. Then the most advanced log goes on in a new
cluster, in which the members of one region vote. All other members are fenced once they learn of it.
Give it the endpoint of a survivor. If it is cut short, repeat it.`,
		Example: `  scribe region failover --dry-run
  scribe region failover --to us --yes`,
		Args: cobra.NoArgs,
	}
	cmd.Flags().StringVar(&rc.request.Region, "to", "", "region whose members are to vote (default: that of the node which is asked)")
	cmd.Flags().BoolVar(&rc.request.Force, "force", false, "go on although a leader is heard, or too few members answer")
	cmd.Flags().BoolVar(&rc.request.Abort, "abort", false, "release the members of a fail-over that was cut short before it was decided")
	cmd.Flags().BoolVar(&rc.yes, "yes", false, "do not ask")
	cmd.Flags().BoolVar(&rc.dryRun, "dry-run", false, "show the plan, and change nothing")
	return run.withClientOptions(cmd, client.Options{Rounds: 1}, rc.run)
}

func (rc *regionFailoverCmd) run(ctx context.Context, c *client.Client, _ []string) error {
	plan, err := repeatFailover(ctx, c, rc.request)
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
	// Only what the operator was shown is forced.
	rc.request.Confirm, rc.request.Region, rc.request.Cluster, rc.request.Force = true, plan.Region, plan.Cluster, rc.request.Force && (rc.yes || len(plan.Warnings) > 0)
	for _, m := range plan.Survivors {
		rc.request.Survivors = append(rc.request.Survivors, m.NodeID)
	}
	done, err := repeatFailover(ctx, c, rc.request)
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

// repeatFailover asks until there is a plan or, for a confirmed request, until the new cluster serves.
func repeatFailover(ctx context.Context, c *client.Client, r client.FailoverRequest) (client.FailoverPlan, error) {
	for began, round := time.Now(), 1; ; round++ {
		plan, err := c.Failover(ctx, r)
		var answer *client.Error
		switch {
		case err == nil && plan.State == "decided" && r.Confirm:
			r.Finish, round = true, 1
			err = fmt.Errorf("the fail-over to region %s is decided, and its cluster does not serve yet; see scribe status, "+
				"and repeat scribe region failover, with --force if survivors are lost for good", plan.Region)
		case !errors.As(err, &answer) || answer.Status != http.StatusServiceUnavailable:
			return plan, err
		}
		if time.Since(began) > failoverPatience {
			return plan, err
		}
		select { // at random, so that two operators do not overtake each other for ever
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
	return rc.prompt.confirmChange(yes, "makes the survivors the ledger, and fences all other members")
}

func (rc *regionFailoverCmd) printPlan(p client.FailoverPlan) (err error) {
	switch {
	case rc.out.json:
		err = json.NewEncoder(rc.out.stdout).Encode(p)
	case p.State == "aborted":
		_, err = fmt.Fprintln(rc.out.stdout, "No member that has answered is promised to a fail-over any more.")
	case len(p.Survivors) == 0:
		_, err = fmt.Fprintln(rc.out.stdout, "No fail-over is decided, so --abort can release the members.")
	case p.State == "planned":
		err = rc.printTable(p)
	default:
		_, err = fmt.Fprintf(rc.out.stdout, "The fail-over to region %s is %s: cluster %s goes on after %d entries, with the root %s.\n"+
			"Fenced once they learn of it: %s.\nWhen they are back: scribe region failback, and scribe reconcile for what only they have.\n",
			humanize.Line(p.Region), humanize.Line(p.State), humanize.Line(p.NewCluster), p.TreeSize, humanize.Line(p.Root), lostNames(p.Lost))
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
		if fmt.Fprintf(w, "%d\t%s\t%s\t", m.NodeID, humanize.Address(m.Region), role); m.SurvivorProgress == nil {
			fmt.Fprintln(w, "-\t-\t-\t-\t-\t-")
			continue
		}
		fmt.Fprintf(w, "%d\t%s\t%d\t%s\t%s\t%d\n", m.TreeSize, timeAgo(m.Newest), m.SignedSize, timeAgo(m.SignedAt), timeAgo(m.HeardAt), m.Behind)
		if m.NodeID == p.Head {
			head = *m.SurvivorProgress
		}
	}
	fmt.Fprintf(w, "\nThe log of node %d goes on. At least %d entries are kept; its last signed checkpoint covers %d.\n", p.Head, p.TreeSize, head.SignedSize)
	fmt.Fprintf(w, "It lacks %d log entries that are known to be committed, and whatever was written that no survivor has heard of.\n", head.Behind)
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
