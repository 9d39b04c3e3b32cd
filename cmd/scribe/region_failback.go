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

// tailTimeout limits a request that makes a member read or save its unreplicated writes.
const tailTimeout = 30 * time.Minute

// fencedDialer connects to the members that a failover left behind.
type fencedDialer struct {
	env       *environment
	conn      *connector
	formerKey string   // file with an admin access key that those members accept
	moved     []string // addresses of lost members that have moved
	named     []string // members that may get the access keys, in addition to the endpoints
}

func (f *fencedDialer) addFlags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.formerKey, "former-access-key-file", "",
		"`FILE` with an admin access key for fenced members that do not know the current one")
	cmd.Flags().StringSliceVar(&f.named, "send-key-to", nil,
		"comma-separated `ADDRESSES` of members that may get the access key; not needed for members that --ca-file verifies")
}

// addLocationFlag registers the flag of the commands that look for the lost members.
func (f *fencedDialer) addLocationFlag(cmd *cobra.Command) {
	cmd.Flags().StringSliceVar(&f.moved, "at", nil, "comma-separated HTTP `ADDRESSES` of lost members that now run at a new address")
}

// dial implements failback.Dial.
func (f *fencedDialer) dial(addr string, former bool) (*client.Client, error) {
	r, err := f.conn.resolveTarget()
	if err != nil {
		return nil, err
	}
	o, err := r.clientOptions(client.Options{Rounds: 3, AttemptTimeout: tailTimeout})
	if err != nil {
		return nil, err
	}
	if former && f.formerKey != "" {
		o.Key, err = client.ReadKey(f.formerKey)
		if err != nil {
			return nil, err
		}
	}
	named := slices.Clone(r.namedURLs())
	for _, member := range f.named {
		named = append(named, r.memberURL(strings.TrimSpace(member)))
	}
	url := r.memberURL(addr)
	if o.Key != "" && !r.canSendKey(url, named...) {
		return nil, fmt.Errorf("%w to %s, which only the member list names; if you know that it is your member, add --send-key-to %[2]s",
			failback.ErrKeyWithheld, humanize.Address(addr))
	}
	return client.New([]string{url}, o)
}

// memberURL returns the URL of a member. An address without a scheme gets the scheme of the
// endpoints.
func (r *target) memberURL(addr string) string {
	switch {
	case isURL(addr):
		return addr
	case isPlainHTTP(r.namedURLs()[0]):
		return "http://" + addr
	}
	return "https://" + addr
}

// inspect surveys the cluster, and warns about each skipped member if it finds no failover, because
// such a member might know of one.
func (f *fencedDialer) inspect(ctx context.Context, c *client.Client) (*failback.Survey, error) {
	f.named = append(f.named, f.moved...)
	survey, err := failback.Inspect(ctx, c, f.dial)
	if err != nil {
		return nil, err
	}
	for _, addr := range f.moved {
		if err := survey.Locate(ctx, strings.TrimSpace(addr)); err != nil {
			return nil, fmt.Errorf("--at %s: %w", addr, err)
		}
	}
	if survey.Failover == nil {
		for _, skipped := range survey.Skipped {
			fmt.Fprintf(f.env.stderr, "scribe: warning: %s\n", humanize.Line(skipped.Error()))
		}
	}
	return survey, nil
}

func isURL(text string) bool { return isPlainHTTP(text) || strings.HasPrefix(text, "https://") }

// regionFailbackCmd implements scribe region failback.
type regionFailbackCmd struct {
	env    *environment
	prompt *prompter
	out    *printer

	fenced  fencedDialer
	without []string
	yes     bool
	timeout time.Duration
}

func newRegionFailbackCommand(run *runner, env *environment, conn *connector, prompt *prompter, out *printer) *cobra.Command {
	rc := &regionFailbackCmd{env: env, prompt: prompt, out: out}
	rc.fenced = fencedDialer{env: env, conn: conn}
	cmd := &cobra.Command{
		Use:   "failback",
		Short: "Bring a lost region back and restore its voters",
		Long: `Failback makes each fenced member save its unreplicated writes, set its state
aside and rejoin as a learner. Once all have caught up, they become voters again
and take back leadership, and their temporary replacements become learners. The
ledger stays available throughout. Replicas return as replicas. After several
failovers, each member gets the role that it had before the first of them.

The command requires an access key with the admin role, and must reach the HTTP
port of each member. Name the lost members with --send-key-to, unless --ca-file
verifies them. Name a member with --at if it has moved and is not found. If the
command is interrupted, run it again.

Failback does not append the writes that only the lost region had. Use scribe
reconcile for that, before or after.`,
		Example: `  scribe region failback --yes
  scribe region failback --without 3`,
		Args: cobra.NoArgs,
	}
	rc.fenced.addFlags(cmd)
	rc.fenced.addLocationFlag(cmd)
	cmd.Flags().StringSliceVar(&rc.without, "without", nil, "comma-separated `IDS` of lost members that will not return")
	cmd.Flags().BoolVar(&rc.yes, "yes", false, "do not ask for confirmation")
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
	survey, err := rc.fenced.inspect(ctx, c)
	if err != nil {
		return err
	}
	if survey.Failover == nil {
		return rc.out.printResult(failback.Plan{},
			"No responding member knows of a failover, so there is nothing to fail back.")
	}
	for _, id := range ids {
		if !survey.WasLost(id) {
			return fmt.Errorf("--without lists node %d, which was not lost in the failover", id)
		}
	}
	plan, err := survey.Plan(survey.QueryLost(ctx, ids))
	if err != nil {
		return err
	}
	for _, text := range plan.Skipped {
		fmt.Fprintf(rc.env.stderr, "scribe: warning: %s\n", humanize.Line(text))
	}
	if plan.IsEmpty() && len(plan.Leaders) == 0 {
		return rc.out.printResult(plan, "No former voter returns, so there is nothing to do. scribe promote and scribe demote move votes.")
	}
	if plan.IsEmpty() {
		return rc.out.printResult(plan, "The members have already returned and have their votes. There is nothing to do.")
	}
	if len(plan.Return) > 0 {
		fmt.Fprintf(rc.env.stderr, "Each returning member sets aside up to %s of the former cluster, which it saves for scribe reconcile.\n",
			humanize.Count(int(plan.SetAside), "entry", "entries"))
	}
	if len(ids)+len(plan.Skipped) > 0 {
		fmt.Fprintln(rc.env.stderr, "The members that do not return may have entries that the ledger lacks; their number is unknown.")
	}
	if err := rc.prompt.confirmChange(rc.yes, describeFailback(plan)); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, rc.timeout, errors.New("--timeout expired"))
	defer cancel()
	if err := survey.Do(ctx, plan, func(line string) { fmt.Fprintln(rc.env.stderr, humanize.Line(line)) }); err != nil {
		return fmt.Errorf("%w; run the command again to resume", err)
	}
	return rc.out.printResult(plan, "The failback is done. scribe reconcile shows the writes that only the lost region had.\n"+
		"You can remove %s/ from the data directory of each returned member.", identity.FormerDir)
}

func describeFailback(p *failback.Plan) string {
	var actions []string
	add := func(format string, ids []uint64) {
		if len(ids) > 0 {
			actions = append(actions, fmt.Sprintf(format, humanize.Nodes(ids)))
		}
	}
	add("makes %s copy the ledger again", p.Return)
	add("promotes %s to voter", p.Promote)
	add("demotes %s to learner", p.Demote)
	return strings.Join(append(actions, "leaves "+humanize.Count(p.Voters, "voter", "voters")), "; ")
}
