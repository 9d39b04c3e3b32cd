package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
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
		Short: "Tell how far an upgrade of the cluster is",
		Long: `Upgrade shows the version of each member, which features wait for whom, and what to do next. It changes nothing.
Members are upgraded one after the other, and each can go back until scribe upgrade confirm.`,
		Example: `  scribe upgrade
  scribe upgrade --json`,
		Args: cobra.NoArgs,
	}
	cmd.AddCommand(newUpgradeConfirmCommand(run, out))
	return run.withClientOptions(cmd, impatient(), uc.run)
}

func (uc *upgradeCmd) run(ctx context.Context, c *client.Client, _ []string) error {
	view, err := uc.conn.queryCluster(ctx, c)
	if err != nil {
		return err
	}
	s := view.informed()
	switch {
	case s.ClusterID == "" || len(s.Members) == 0:
		return errors.New("the node that was asked knows of no members; see scribe status")
	case uc.out.json:
		return json.NewEncoder(uc.out.stdout).Encode(struct {
			Level uint16 `json:"level"`
			*client.Upgrade
			Members []client.Member `json:"members"`
		}{s.Level, s.Upgrade, s.Members})
	}
	return uc.printTable(s)
}

// upgradeConfirmCmd implements scribe upgrade confirm.
type upgradeConfirmCmd struct {
	out *printer
}

func newUpgradeConfirmCommand(run *runner, out *printer) *cobra.Command {
	uc := &upgradeConfirmCmd{out: out}
	cmd := &cobra.Command{
		Use:   "confirm",
		Short: "End an upgrade: use the new features, and give up the way back",
		Long: `Confirm has the cluster use what its new version brings. From then on the version before refuses the data directories.
Every member must run the new version and be up. It succeeds, too, when there is nothing to confirm.`,
		Example: `  scribe upgrade confirm`,
		Args:    cobra.NoArgs,
	}
	return run.withClient(cmd, uc.run)
}

func (uc *upgradeConfirmCmd) run(ctx context.Context, c *client.Client, _ []string) error {
	out, err := c.ConfirmUpgrade(ctx)
	var answer *client.Error
	if errors.As(err, &answer) && (answer.Status == http.StatusNotFound || answer.Status == http.StatusMethodNotAllowed) {
		return errors.New("the upgrade is not confirmed: the node that was asked runs an older version; upgrade it first")
	}
	return uc.out.printMembershipChange("the upgrade is confirmed", out, err)
}

// informed is the answer that tells of upgrades and of who is heard: the leader's, unless its version is too old for that.
func (v clusterView) informed() *client.Status {
	for _, m := range v.leader.Members {
		if s := v.own[m.NodeID]; v.leader.Upgrade == nil && s != nil && s.Upgrade != nil {
			return s
		}
	}
	return v.leader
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
		fmt.Fprintf(w, "%d\t%s\t%s\t%s\t%s\n", m.NodeID, humanize.Key(m.Role), level, heard(m), humanize.Address(m.Version))
	}
	if s.Upgrade != nil && len(s.Upgrade.Features) > 0 {
		fmt.Fprintln(w, "\nFEATURE\tLEVEL\tWAITS FOR")
		for _, f := range s.Upgrade.Features {
			fmt.Fprintf(w, "%s\t%d\t%s\n", humanize.Key(f.Name), f.Level, cmp.Or(nodeNames(f.WaitsFor), "the confirmation"))
		}
	}
	return w.Flush()
}

// upgradeSummary says how far an upgrade is, and what comes next.
func upgradeSummary(s *client.Status) string {
	switch u := s.Upgrade; {
	case u == nil:
		return fmt.Sprintf("The cluster speaks level %d. All members that answer run an older version than this command.", s.Level)
	case u.State == "rolling":
		return fmt.Sprintf("Upgrade from level %d to %d: %d of %d members are upgraded. Next: start the new version on %s.", s.Level,
			u.TargetLevel, len(s.Members)-len(u.WaitsFor), len(s.Members), nodeNames(u.WaitsFor))
	case u.State == "unconfirmed":
		return fmt.Sprintf("Upgrade from level %d to %d: all members are upgraded, and can still go back. Next: scribe upgrade confirm",
			s.Level, u.TargetLevel)
	}
	return fmt.Sprintf("The cluster speaks level %d. No feature waits, and there is nothing to confirm.", s.Level)
}

func nodeNames(ids []uint64) string {
	names := make([]string, len(ids))
	for i, id := range ids {
		names[i] = fmt.Sprint("node ", id)
	}
	return strings.Join(names, ", ")
}
