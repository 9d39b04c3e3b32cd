package main

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

// membersCmd implements scribe members.
type membersCmd struct {
	out *printer
}

func newMembersCommand(run *runner, out *printer) *cobra.Command {
	mc := &membersCmd{out: out}
	cmd := &cobra.Command{
		Use:   "members",
		Short: "List the members of the cluster",
		Long: `Members lists the members of the cluster, as known to the node that is queried.
Use scribe status to query every member.`,
		Example: `  scribe members
  scribe members --json`,
		Args: cobra.NoArgs,
	}
	return run.withClientOptions(cmd, quickOptions(), mc.run)
}

func (mc *membersCmd) run(ctx context.Context, c *client.Client, _ []string) error {
	members, err := c.Members(ctx)
	if err != nil {
		return err
	}
	return mc.out.printMembers(members)
}

// joinCmd implements scribe join.
type joinCmd struct {
	out *printer

	member client.NewMember
}

func newJoinCommand(run *runner, out *printer) *cobra.Command {
	jc := &joinCmd{out: out}
	cmd := &cobra.Command{
		Use:   "join NODE_ID",
		Short: "Add a node to the cluster",
		Long: `Join adds a node to the cluster. The node starts as a learner, which replicates
the ledger but does not vote, and becomes a voter once it has caught up. A node
that is started with --join does this automatically, so use this command to add
a node before it starts.

The command succeeds when the change is committed, or if the node is already a
member.`,
		Example: `  scribe join 4 --raft-addr 10.0.0.4:9001 --http-addr 10.0.0.4:8001
  scribe join 5 --raft-addr 10.0.0.5:9001 --http-addr 10.0.0.5:8001 --learner`,
		Args: cobra.ExactArgs(1),
	}
	cmd.Flags().StringVar(&jc.member.RaftAddr, "raft-addr", "", "the node's Raft address, as `HOST:PORT`")
	cmd.Flags().StringVar(&jc.member.HTTPAddr, "http-addr", "", "the node's HTTP address, as `HOST:PORT`")
	cmd.Flags().BoolVar(&jc.member.Learner, "learner", false, "keep the node as a non-voting learner")
	return run.withClient(cmd, jc.run)
}

func (jc *joinCmd) run(ctx context.Context, c *client.Client, args []string) (err error) {
	if jc.member.NodeID, err = parseNodeID(args[0]); err != nil {
		return err
	}
	if jc.member.RaftAddr == "" {
		return &usageError{"join requires --raft-addr, the address at which other members reach the node"}
	}
	out, err := c.Join(ctx, jc.member)
	return jc.out.printMembershipChange(fmt.Sprintf("node %d is a member", jc.member.NodeID), out, err)
}

func newLeaveCommand(run *runner, out *printer) *cobra.Command {
	var force, acceptSplitBrain bool
	leave := func(c *client.Client, ctx context.Context, id uint64) (client.Membership, error) {
		if acceptSplitBrain {
			return c.LeaveAcceptingSplitBrain(ctx, id)
		}
		if force {
			return c.ForceLeave(ctx, id)
		}
		return c.Leave(ctx, id)
	}
	cmd := newMemberChangeCommand(run, out, "leave NODE_ID", "Remove a member from the cluster",
		`Leave removes a member, whether it is running or not. Its data directory is not
changed and cannot be used in this cluster again, but its node ID can be reused
with an empty directory. A removal is rejected if the responding voters would
not be a majority without the member, so remove failed members first.

The last member that holds the ledger's signing key, or that can open the key
store, is removed only with --force.
With regions.fence_after, a replica is removed only if half of the replicas
confirm it, because silent replicas may have failed over. --accept-split-brain
skips that confirmation: use it only if they have stopped permanently.`,
		`  scribe leave 3
  scribe leave 3 --endpoint http://10.0.0.1:8001,http://10.0.0.2:8001`,
		"node %d is no member", leave)
	cmd.Flags().BoolVar(&force, "force", false, "remove the member even if it may be the last holder of the signing key or the key store")
	cmd.Flags().BoolVar(&acceptSplitBrain, "accept-split-brain", false,
		"like --force, and remove the member even if it may have failed over; two clusters may then accept writes")
	return cmd
}

func newPromoteCommand(run *runner, out *printer) *cobra.Command {
	return newMemberChangeCommand(run, out, "promote NODE_ID", "Promote a learner to a voter",
		`Promote makes a learner a voter. The learner must have caught up, because
otherwise commits would wait for it.`,
		`  scribe promote 4`,
		"node %d has a vote", (*client.Client).Promote)
}

func newDemoteCommand(run *runner, out *printer) *cobra.Command {
	return newMemberChangeCommand(run, out, "demote NODE_ID", "Demote a voter to a learner",
		`Demote makes a voter a learner, which keeps its copy of the ledger and serves
reads. To demote the leader, first run scribe transfer.`,
		`  scribe demote 2`,
		"node %d is a learner", (*client.Client).Demote)
}

// memberChangeCmd implements scribe leave, promote and demote.
type memberChangeCmd struct {
	out *printer

	done   string
	change func(*client.Client, context.Context, uint64) (client.Membership, error)
}

// newMemberChangeCommand returns a command whose only argument is a node ID.
func newMemberChangeCommand(run *runner, out *printer, use, short, long, example, done string,
	change func(*client.Client, context.Context, uint64) (client.Membership, error)) *cobra.Command {
	mc := &memberChangeCmd{out: out}
	mc.done, mc.change = done, change
	cmd := &cobra.Command{Use: use, Short: short, Long: long, Example: example, Args: cobra.ExactArgs(1)}
	return run.withClient(cmd, mc.run)
}

func (mc *memberChangeCmd) run(ctx context.Context, c *client.Client, args []string) error {
	id, err := parseNodeID(args[0])
	if err != nil {
		return err
	}
	out, err := mc.change(c, ctx, id)
	return mc.out.printMembershipChange(fmt.Sprintf(mc.done, id), out, err)
}

// transferCmd implements scribe transfer.
type transferCmd struct {
	out *printer
}

func newTransferCommand(run *runner, out *printer) *cobra.Command {
	tc := &transferCmd{out: out}
	cmd := &cobra.Command{
		Use:   "transfer [NODE_ID]",
		Short: "Transfer leadership to another member (for money, see pay)",
		Long: `Transfer makes the given voter the leader or, by default, the most up-to-date
voter. Writes pause briefly, and none is lost. A leader that is stopped with
SIGTERM does this automatically.

To transfer money between balances, use scribe pay.`,
		Example: `  scribe transfer
  scribe transfer 2`,
		Args: cobra.MaximumNArgs(1),
		Annotations: map[string]string{
			usageHintKey: "this command moves leadership, and scribe pay moves money",
		},
	}
	return run.withClient(cmd, tc.run)
}

func (tc *transferCmd) run(ctx context.Context, c *client.Client, args []string) (err error) {
	var id uint64
	done := "the leadership has moved"
	if len(args) > 0 {
		if id, err = parseNodeID(args[0]); err != nil {
			return err
		}
		done = fmt.Sprintf("node %d leads", id)
	}
	out, err := c.TransferLeadership(ctx, id)
	return tc.out.printMembershipChange(done, out, err)
}

func parseNodeID(text string) (uint64, error) {
	id, err := strconv.ParseUint(text, 10, 64)
	if err != nil || id == 0 {
		return 0, &usageError{"a node ID must be an integer of at least 1, not " + strconv.Quote(text)}
	}
	return id, nil
}

// printMembershipChange prints the result of a membership change, or returns err if it is not nil.
func (pr *printer) printMembershipChange(done string, m client.Membership, err error) error {
	switch {
	case err != nil:
		return err
	case pr.json:
		return json.NewEncoder(pr.stdout).Encode(m)
	}
	fmt.Fprintf(pr.stdout, "%s\n\n", done)
	return pr.printMembers(m.Members)
}

func (pr *printer) printMembers(members []client.Member) error {
	if pr.json {
		return json.NewEncoder(pr.stdout).Encode(client.Membership{Members: members})
	}
	w := tabwriter.NewWriter(pr.stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "NODE\t"+regionCell(members, "REGION")+"ROLE\tVOTES\tHTTP\tRAFT\tHEARD")
	for _, m := range members {
		fmt.Fprintf(w, "%d\t%s%s\t%s\t%s\t%s\t%s\n", m.NodeID, regionCell(members, m.Region),
			humanize.Key(m.Role), yesNo(m.Voter), humanize.Address(m.HTTPAddr), humanize.Address(m.RaftAddr), lastContact(m))
	}
	return w.Flush() // print no notes, because scripts treat every line as a member
}

// lastContact formats the time since any member last had contact with m.
func lastContact(m client.Member) string {
	switch {
	case m.Liveness == "alive":
		return "now"
	case m.Liveness != "silent":
		return "-"
	case m.LastHeard.IsZero():
		return "not for " + formatSilence(m)
	}
	return formatSilence(m) + " ago"
}

func formatSilence(m client.Member) string {
	return (time.Duration(m.SilentSeconds) * time.Second).String()
}

// printMemberNotes prints notes about unreachable and standby members below a table.
func (pr *printer) printMemberNotes(members []client.Member) {
	var notes []string
	for _, m := range members {
		switch {
		case m.Liveness == "silent":
			note := fmt.Sprintf("No reachable member has had contact with node %d for %s", m.NodeID, formatSilence(m))
			if m.LastHeard.IsZero() {
				note += " or more"
			}
			if m.Detail != "" {
				note += "; " + humanize.Key(m.Detail)
			}
			notes = append(notes, note+".")
		case m.Standby:
			notes = append(notes, fmt.Sprintf("Node %d is a standby: it becomes a voter once it has caught up, "+
				"can open the key store if there is one, and the cluster needs another voter.", m.NodeID))
		}
	}
	if len(notes) > 0 {
		fmt.Fprintf(pr.stdout, "\n%s\n", strings.Join(notes, "\n"))
	}
}
