package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/internal/admin/setup"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

// initFlags holds what scribe init shares with its subcommands.
type initFlags struct {
	env  *environment
	out  *printer
	exit *exitPolicy

	dir             string
	raftPort        uint16
	skipsStoreCheck bool
}

func (f *initFlags) addFlags(cmd *cobra.Command, defaultDir string) {
	cmd.Flags().StringVar(&f.dir, "dir", "", "`FOLDER` to create, which must not exist (default "+defaultDir+")")
	cmd.Flags().Uint16Var(&f.raftPort, "raft-port", 0, "`PORT` for the traffic between members (default 1000 above the HTTP port)")
}

func (f *initFlags) addStoreCheckFlag(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&f.skipsStoreCheck, "no-store-check", false, "do not contact the stores, because only the nodes have credentials")
}

func (f *initFlags) parseAddress(text string) (setup.Address, error) {
	address, err := setup.ParseAddress(text, f.raftPort)
	if err != nil {
		return address, &usageError{err.Error()}
	}
	return address, nil
}

// loadStores returns the endpoints, regions and credentials in the environment.
func (f *initFlags) loadStores() (setup.Stores, error) {
	settings, err := f.env.loadOwnStores()
	if err != nil {
		return setup.Stores{}, &usageError{err.Error()}
	}
	return setup.StoresOf(settings), nil
}

// path returns a path inside the new folder, as a word for the shell.
func (f *initFlags) path(names ...string) string {
	return humanize.ShellWord(filepath.Join(f.dir, filepath.Join(names...)))
}

// printSteps prints what was written and the next commands. As JSON, it prints only the places.
func (f *initFlags) printSteps(stores setup.Stores, nodes []setup.Address, steps string) error {
	if stores.UsesCredentialChain() {
		steps += credentialChainNote
	}
	return f.out.printResult(struct {
		Dir       string   `json:"dir"`
		Endpoints []string `json:"endpoints"`
		Archive   string   `json:"archive"`
		KeyStore  string   `json:"key_store"`
	}{f.dir, listURLs(nodes), stores.Archive.Place(), stores.Keys.Place()}, "%s", steps)
}

const credentialChainNote = `

The settings lack credentials for at least one bucket. Each machine needs an IAM role, or
AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY in the node's environment.`

func listURLs(nodes []setup.Address) []string {
	urls := make([]string, len(nodes))
	for i, node := range nodes {
		urls[i] = node.URL()
	}
	return urls
}

// formatPackageSteps returns the commands that start a node's folder as the package's service.
func formatPackageSteps(folder string) string {
	return fmt.Sprintf(`  install -g scribe -m 640 %s/* /etc/scribe/
  systemctl enable --now scribe`, humanize.ShellWord(folder))
}

// suggestNoStoreCheck adds the way around a store that only the nodes can use.
func suggestNoStoreCheck(err error) error {
	_, isStoreError := errors.AsType[*setup.StoreError](err)
	if isStoreError && !errors.Is(err, context.Canceled) {
		return fmt.Errorf("%w; if only the nodes can reach it, add --no-store-check", err)
	}
	return err
}

// initCmd implements scribe init.
type initCmd struct {
	initFlags

	name              string
	nodes             []string
	archive, keyStore string
}

func newInitCommand(env *environment, out *printer, exit *exitPolicy) *cobra.Command {
	flags := initFlags{env: env, out: out, exit: exit}
	ic := &initCmd{initFlags: flags}
	cmd := &cobra.Command{
		Use:   "init",
		Short: "Write the keys, certificates and settings of a protected cluster",
		Long: `Init prepares a cluster with TLS, access keys, an archive and a key store. It
checks that both stores are empty and usable, creates one new folder, and prints
the next commands. After a failure, nothing has been written. The folder holds:

  node1, node2, ...  For each node, a folder that starts as it is, also as /etc/scribe
  secrets            The keys to keep elsewhere, with a note on each
  public             The files for clients, and Prometheus's configuration

A node is HOST or HOST:PORT, where clients and the other members reach it. PORT
is 8001 by default. A node that is given by name listens on all interfaces.

A store is s3://bucket/prefix, or the absolute path of a folder that all nodes
share. Init reads the SCRIBE_TIER_S3_* and SCRIBE_ERASURE_S3_* variables, and
AWS's variables for the region and the endpoint, and writes them into the nodes'
settings. That includes credentials in SCRIBE_ variables, but never those from
AWS's variables or files, which are often a person's.`,
		Example: `  scribe init --name payments --nodes 10.0.0.1,10.0.0.2,10.0.0.3 --archive s3://acme-archive/payments --key-store s3://acme-keys/payments --no-store-check
  scribe-node --config payments/node1/scribe.toml`,
		Args: cobra.NoArgs,
		RunE: ic.run,
	}
	cmd.Flags().StringVar(&ic.name, "name", "", "`NAME` of the cluster, in lowercase letters, digits, dots and dashes")
	cmd.Flags().StringSliceVar(&ic.nodes, "nodes", nil, "comma-separated `ADDRESSES` of the first members")
	cmd.Flags().StringVar(&ic.archive, "archive", "", "`URL` of the archive, to which the nodes upload the entries")
	cmd.Flags().StringVar(&ic.keyStore, "key-store", "", "`URL` of the key store, in a bucket without Object Lock")
	ic.addFlags(cmd, "NAME")
	ic.addStoreCheckFlag(cmd)
	requireFlags(cmd, "name", "nodes", "archive", "key-store")

	cmd.AddCommand(newInitMemberCommand(flags), newInitRehearsalCommand(flags))
	return cmd
}

func requireFlags(cmd *cobra.Command, names ...string) {
	for _, name := range names {
		_ = cmd.MarkFlagRequired(name) // It fails only if the flag does not exist.
	}
}

func (ic *initCmd) run(cmd *cobra.Command, _ []string) error {
	cluster := setup.Cluster{Name: ic.name, SkipsStoreCheck: ic.skipsStoreCheck}
	for _, text := range ic.nodes {
		address, err := ic.parseAddress(text)
		if err != nil {
			return err
		}
		cluster.Nodes = append(cluster.Nodes, address)
	}

	stores, err := ic.loadStores()
	if err != nil {
		return err
	}
	cluster.Stores, err = stores.At(ic.archive, ic.keyStore)
	if err != nil {
		return &usageError{err.Error()}
	}

	ic.dir = cmp.Or(ic.dir, ic.name)
	ic.exit.started, ic.exit.offline = true, true
	if err := cluster.Write(cmd.Context(), ic.dir); err != nil {
		return suggestNoStoreCheck(err)
	}
	return ic.printSteps(cluster.Stores, cluster.Nodes, ic.describeSteps(cluster))
}

func (ic *initCmd) describeSteps(cluster setup.Cluster) string {
	var starts strings.Builder
	for i, node := range cluster.Nodes {
		fmt.Fprintf(&starts, "  scribe-node --config %s   # on %s\n", ic.path(setup.NodeDir(uint64(i+1)), setup.SettingsFile), node.Host)
	}

	return fmt.Sprintf(`Put %s into your secret store. Without its master key, erasable values are lost.
Clients and Prometheus need the files in %s.

Start each node:
%sOr copy each folder to its machine, and start the package's service:
%s

Then connect, and create an access key for Prometheus:
  export SCRIBE_ENDPOINT=%s
  export SCRIBE_CA_FILE=%s SCRIBE_KEY_FROM=%s
  scribe status
  scribe key add prometheus --role monitor --to prometheus-access.key`,
		ic.path(setup.SecretsDir), ic.path(setup.PublicDir), &starts, formatPackageSteps(setup.NodeDir(1)),
		humanize.ShellWord(strings.Join(listURLs(cluster.Nodes), ",")),
		ic.path(setup.PublicDir, setup.CAFile), ic.path(setup.SecretsDir, setup.AdminKeyFile))
}
