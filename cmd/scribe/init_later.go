package main

import (
	"cmp"
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/internal/admin/setup"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

// laterNodeFlags holds the flags of the commands that prepare a node from a cluster's secrets.
type laterNodeFlags struct {
	initFlags
	secretsDir string
}

func (f *laterNodeFlags) addFlags(cmd *cobra.Command, defaultDir string) {
	cmd.Flags().StringVar(&f.secretsDir, "secrets", "", "the cluster's secrets `FOLDER` from scribe init, which is only read")
	f.initFlags.addFlags(cmd, defaultDir)
	requireFlags(cmd, "secrets")
}

// begin parses the node's address, and opens the secrets.
func (f *laterNodeFlags) begin(addressText string) (setup.Address, *setup.Secrets, error) {
	address, err := f.parseAddress(addressText)
	if err != nil {
		return address, nil, err
	}

	f.exit.started, f.exit.offline = true, true
	secrets, err := setup.OpenSecrets(f.secretsDir)
	return address, secrets, err
}

// initMemberCmd implements scribe init member.
type initMemberCmd struct {
	laterNodeFlags
	id uint64
}

func newInitMemberCommand(flags initFlags) *cobra.Command {
	ic := &initMemberCmd{laterNodeFlags: laterNodeFlags{initFlags: flags}}
	cmd := &cobra.Command{
		Use:   "member ADDRESS",
		Short: "Prepare a node that joins the cluster",
		Long: `Member writes the folder of a further node, with a certificate from the cluster's
CA, the master key and the cluster's stores. At its first start, the node joins
the members that scribe.toml in the secrets folder lists, and receives the signing
key from them. Copy any settings that you have added on the other nodes.

To replace a dead member, first remove it with scribe leave. Its ID is then free.`,
		Example: `  scribe init member 10.0.0.4 --node-id 4 --secrets payments/secrets
  scribe-node --config node4/scribe.toml`,
		Args: cobra.ExactArgs(1),
		RunE: ic.run,
	}
	cmd.Flags().Uint64Var(&ic.id, "node-id", 0, "`ID` of the new node, which no member may have")
	ic.addFlags(cmd, "nodeID")
	requireFlags(cmd, "node-id")
	return cmd
}

func (ic *initMemberCmd) run(_ *cobra.Command, args []string) error {
	if ic.id == 0 {
		return &usageError{"--node-id must be at least 1"}
	}
	address, secrets, err := ic.begin(args[0])
	if err != nil {
		return err
	}

	ic.dir = cmp.Or(ic.dir, setup.NodeDir(ic.id))
	if err := secrets.WriteMember(ic.dir, ic.id, address); err != nil {
		return err
	}

	steps := fmt.Sprintf(`Start the node:
  scribe-node --config %s
Or copy the folder to its machine, and start the package's service:
%s

Once scribe status lists it, delete its %s, and add %s
to your clients' endpoints and to Prometheus's targets.`,
		ic.path(setup.SettingsFile), formatPackageSteps(filepath.Base(ic.dir)), setup.AdminKeyFile, address.URL())
	return ic.printSteps(secrets.Stores(), []setup.Address{address}, steps)
}

// initRehearsalCmd implements scribe init rehearsal.
type initRehearsalCmd struct {
	laterNodeFlags
	rehearsal setup.Rehearsal
}

func newInitRehearsalCommand(flags initFlags) *cobra.Command {
	ic := &initRehearsalCmd{laterNodeFlags: laterNodeFlags{initFlags: flags}}
	cmd := &cobra.Command{
		Use:   "rehearsal ADDRESS",
		Short: "Prepare a node that restores a backup beside production",
		Long: `Rehearsal writes the folder of a single node that restores a backup at its first
start. The node keeps its data in that folder, so start it there, and not as the
package's service. It gets the master key, but no signing key, so it signs under
a new origin. It has a CA of its own, so that production's clients reject it. Its
cluster name and its stores are production's, followed by a dash and NAME.

The node only reads the backup. Its credentials for S3 come from your variables,
by the rules of scribe init, so do not leave production's in them.

Delete the folder and both stores afterwards, because production's erasures do
not reach them.`,
		Example: `  scribe init rehearsal 10.1.0.1 --backup s3://acme-backup/payments --secrets payments/secrets --no-store-check
  scribe-node --config rehearsal/scribe.toml`,
		Args: cobra.ExactArgs(1),
		RunE: ic.run,
	}
	cmd.Flags().StringVar(&ic.rehearsal.Backup, "backup", "", "`URL` of the backup")
	cmd.Flags().StringVar(&ic.rehearsal.Name, "name", "rehearsal", "`NAME` that distinguishes the rehearsal from production")
	cmd.Flags().StringVar(&ic.rehearsal.Archive, "archive", "", "`URL` of another archive for the rehearsal")
	cmd.Flags().StringVar(&ic.rehearsal.KeyStore, "key-store", "", "`URL` of another key store for the rehearsal")
	ic.addFlags(cmd, "NAME")
	ic.addStoreCheckFlag(cmd)
	requireFlags(cmd, "backup")
	return cmd
}

func (ic *initRehearsalCmd) run(cmd *cobra.Command, args []string) error {
	address, secrets, err := ic.begin(args[0])
	if err != nil {
		return err
	}

	ic.rehearsal.Credentials, err = ic.loadStores()
	if err != nil {
		return err
	}

	ic.dir = cmp.Or(ic.dir, ic.rehearsal.Name)
	ic.rehearsal.Address = address
	ic.rehearsal.SkipsStoreCheck = ic.skipsStoreCheck
	stores, err := secrets.WriteRehearsal(cmd.Context(), ic.dir, ic.rehearsal)
	if err != nil {
		return suggestNoStoreCheck(err)
	}

	steps := fmt.Sprintf(`Start the node, which restores the backup:
  scribe-node --config %s

Once it is ready, replay production's newest list of erasures, such as the one that the nightly
job saves, and read values that have a subject:
  scribe erase --replay erasures.ndjson --yes --endpoint %s --ca-file %s --access-key-file %s

Afterwards, stop the node, and delete its folder and both of its stores:
  %s
  %s`, ic.path(setup.SettingsFile), humanize.ShellWord(address.URL()), ic.path(setup.CAFile),
		humanize.ShellWord(filepath.Join(ic.secretsDir, setup.AdminKeyFile)), stores.Archive.Place(), stores.Keys.Place())
	return ic.printSteps(stores, []setup.Address{address}, steps)
}
