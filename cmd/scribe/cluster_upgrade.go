package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
)

// upgradeCmd implements scribe upgrade.
type upgradeCmd struct {
	conn *connector
	out  *printer
}

func newUpgradeCommand(run *runner, conn *connector, out *printer) *cobra.Command {
	uc := &upgradeCmd{conn: conn, out: out}
	cmd := &cobra.Command{
		Use:   "upgrade",
		Short: "Show the progress of a cluster upgrade",
		Long: `Upgrade shows the version of each member, which members each new feature is
waiting for, and the next step. It changes nothing. Members are upgraded one at
a time, and each can be downgraded until you run scribe upgrade confirm.
A cluster below feature level 10 must not be upgraded node by node, and has no
way back once its level has risen.`,
		Example: `  scribe upgrade
  scribe upgrade --json`,
		Args: cobra.NoArgs,
	}
	cmd.AddCommand(newUpgradeConfirmCommand(run, out))
	return run.withClientOptions(cmd, quickOptions(), uc.run)
}

func (uc *upgradeCmd) run(ctx context.Context, c *client.Client, _ []string) error {
	view, err := uc.conn.queryCluster(ctx, c)
	if err != nil {
		return err
	}
	s := view.leader
	switch {
	case s.ClusterID == "" || len(s.Members) == 0:
		return errors.New("the queried node knows of no members; see scribe status")
	case uc.out.json:
		return json.NewEncoder(uc.out.stdout).Encode(struct {
			Level uint16 `json:"level"`
			*client.Upgrade
			Members []client.Member `json:"members"`
		}{s.Level, s.Upgrade, s.Members})
	}
	err = uc.printTable(s)
	uc.out.printWithheldNote(view)
	return err
}

// upgradeConfirmCmd implements scribe upgrade confirm.
type upgradeConfirmCmd struct {
	out *printer
}

func newUpgradeConfirmCommand(run *runner, out *printer) *cobra.Command {
	uc := &upgradeConfirmCmd{out: out}
	cmd := &cobra.Command{
		Use:   "confirm",
		Short: "Finalize an upgrade and enable its features (prevents downgrade)",
		Long: `Confirm enables the features of the new version. After that, the previous
version can no longer open the data directories. Every member must be running
the new version. The command also succeeds if there is nothing to confirm.`,
		Example: `  scribe upgrade confirm`,
		Args:    cobra.NoArgs,
	}
	return run.withClient(cmd, uc.run)
}

func (uc *upgradeConfirmCmd) run(ctx context.Context, c *client.Client, _ []string) error {
	out, err := c.ConfirmUpgrade(ctx)
	if err == nil {
		keys, _ := c.Keys(ctx) // only an admin can list them
		defer uc.out.printNeededRotations(keys)
	}
	return uc.out.printMembershipChange("the upgrade is confirmed", out, err)
}

func (uc *upgradeCmd) printTable(s *client.Status) error {
	fmt.Fprintf(uc.out.stdout, "%s\n\n", upgradeSummary(s))
	w := tabwriter.NewWriter(uc.out.stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "NODE\tROLE\tLEVEL\tHEARD\tVERSION")
	for _, m := range s.Members {
		level := "-"
		if m.Level != nil {
			level = fmt.Sprint(*m.Level)
		}
		fmt.Fprintf(w, "%d\t%s\t%s\t%s\t%s\n", m.NodeID, humanize.Key(m.Role), level, lastContact(m), humanize.Address(m.Version))
	}
	if s.Upgrade != nil && len(s.Upgrade.Features) > 0 {
		fmt.Fprintln(w, "\nFEATURE\tLEVEL\tWAITS FOR")
		for _, f := range s.Upgrade.Features {
			fmt.Fprintf(w, "%s\t%d\t%s\n", humanize.Key(f.Name), f.Level, cmp.Or(humanize.Nodes(f.WaitsFor), "the confirmation"))
		}
	}
	return w.Flush()
}

// upgradeSummary describes the progress of an upgrade and the next step.
func upgradeSummary(s *client.Status) string {
	switch u := s.Upgrade; {
	case u == nil:
		return fmt.Sprintf("The cluster is at feature level %d.", s.Level)
	case u.State == "rolling" && s.Level < identity.Floor:
		return fmt.Sprintf("The cluster is at feature level %d, but this release needs level %d. Do not continue node by node. "+
			"Take a backup, which will be the only way back. Next: %s.", s.Level, identity.Floor, identity.FloorRemedies)
	case u.State == "rolling":
		return fmt.Sprintf("Upgrade from level %d to %d: %d of %d members are upgraded. Next: start the new version on %s.", s.Level,
			u.TargetLevel, len(s.Members)-len(u.WaitsFor), len(s.Members), humanize.Nodes(u.WaitsFor))
	case u.State == "unconfirmed":
		return fmt.Sprintf("Upgrade from level %d to %d: all members are upgraded, and can still go back. Next: scribe upgrade confirm",
			s.Level, u.TargetLevel)
	}
	return fmt.Sprintf("The cluster is at feature level %d. There is nothing to confirm.", s.Level)
}
