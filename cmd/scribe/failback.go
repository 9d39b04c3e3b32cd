package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/failback"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
)

// tailTimeout bounds a request that has a member read or save its tail.
const tailTimeout = 30 * time.Minute

// formerSide is how a command reaches the members that a fail-over has left behind.
type formerSide struct {
	env       *environment
	conn      *connector
	formerKey string // the file of an admin's key that they know
}

func (f *formerSide) addFlags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.formerKey, "former-key-from", "", "`FILE` with an admin's key for fenced members that do not know the present one")
}

// dial is a failback.Dial. An address gets the scheme of the endpoints.
func (f *formerSide) dial(addr string, former bool) (*client.Client, error) {
	r, err := f.conn.resolveTarget()
	if err != nil {
		return nil, err
	}
	o, err := r.options(client.Options{Rounds: 3, AttemptTimeout: tailTimeout})
	if err == nil && former && f.formerKey != "" {
		o.Key, err = client.ReadKey(f.formerKey)
	}
	switch {
	case err != nil:
		return nil, err
	case isURL(addr):
	case len(r.endpoints) > 0 && !isPlain(r.endpoints[0]):
		addr = "https://" + addr
	default:
		addr = "http://" + addr
	}
	return client.New([]string{addr}, o)
}

func isURL(text string) bool { return isPlain(text) || strings.HasPrefix(text, "https://") }

// regionFailbackCmd implements scribe region failback.
type regionFailbackCmd struct {
	env    *environment
	prompt *prompter
	out    *printer

	fenced  formerSide
	without []string
	yes     bool
	timeout time.Duration
}

func newRegionFailbackCommand(run *runner, env *environment, conn *connector, prompt *prompter, out *printer) *cobra.Command {
	rc := &regionFailbackCmd{env: env, prompt: prompt, out: out}
	rc.fenced = formerSide{env: env, conn: conn}
	cmd := &cobra.Command{
		Use:   "failback",
		Short: "Bring a lost region back, and give it its votes again",
		Long: `Failback has each fenced member save its tail, set its state aside and join as a learner. Once all have caught up they
get their votes and the leadership back, and the stand-ins become learners. The ledger serves all the while.
It takes an admin's key, and must reach the HTTP port of each member. If it is cut short, repeat it.
It appends none of the writes that only the lost region had: scribe reconcile does, before or after.`,
		Example: `  scribe region failback --yes
  scribe region failback --without 3`,
		Args: cobra.NoArgs,
	}
	rc.fenced.addFlags(cmd)
	cmd.Flags().StringSliceVar(&rc.without, "without", nil, "the `IDS` of lost members that do not return, separated by commas")
	cmd.Flags().BoolVar(&rc.yes, "yes", false, "do not ask")
	cmd.Flags().DurationVar(&rc.timeout, "timeout", time.Hour, "how long to wait for the members to catch up")
	return run.withClient(cmd, rc.run)
}

func (rc *regionFailbackCmd) run(ctx context.Context, c *client.Client, _ []string) (err error) {
	ids := make([]uint64, len(rc.without))
	for i, text := range rc.without {
		if ids[i], err = parseNodeID(text); err != nil {
			return err
		}
	}
	survey, err := failback.Look(ctx, c, rc.fenced.dial)
	if err != nil {
		return err
	}
	if survey.Failover == nil {
		return rc.out.printResult(failback.Plan{}, "No member that answers knows of a fail-over, so there is nothing to fail back.")
	}
	for _, id := range ids {
		if !slices.ContainsFunc(survey.Failover.Lost, func(m identity.RegionMember) bool { return m.NodeID == id }) {
			return fmt.Errorf("--without names node %d, which the fail-over has not left behind", id)
		}
	}
	plan, err := survey.Plan(survey.AskLost(ctx, ids))
	if err != nil {
		return err
	}
	if plan.Nothing() {
		return rc.out.printResult(plan, "The members have returned, and have their votes. There is nothing to do.")
	}
	if err := rc.prompt.confirmChange(rc.yes, failbackText(plan)); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, rc.timeout, errors.New("--timeout has passed"))
	defer cancel()
	if err := survey.Do(ctx, plan, func(line string) { fmt.Fprintln(rc.env.stderr, humanize.Line(line)) }); err != nil {
		return fmt.Errorf("%w; repeat the command to go on", err)
	}
	return rc.out.printResult(plan, "The fail-back is done. scribe reconcile shows the writes that only the lost region had.\n"+
		"The folder %s/ in the data directory of each member that has returned can be removed.", identity.FormerDir)
}

func failbackText(p *failback.Plan) string {
	var does []string
	add := func(format string, ids []uint64) {
		if len(ids) > 0 {
			does = append(does, fmt.Sprintf(format, nodeNames(ids)))
		}
	}
	add("has %s copy the ledger anew", p.Return)
	add("gives a vote to %s", p.Promote)
	add("takes the vote of %s", p.Demote)
	return strings.Join(append(does, "leaves "+humanize.Count(p.Voters, "voter", "voters")), "; ")
}
