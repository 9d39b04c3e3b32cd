package main

import (
	"cmp"
	"fmt"
	"path"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/vfs"
)

// keyRecoverCmd implements scribe key recover.
type keyRecoverCmd struct {
	env  *environment
	out  *printer
	exit *exitPolicy

	to keyDestination
}

func newKeyRecoverCommand(env *environment, out *printer, exit *exitPolicy) *cobra.Command {
	kc := &keyRecoverCmd{env: env, out: out, exit: exit}
	cmd := &cobra.Command{
		Use:   "recover DATA_DIR",
		Short: "Create an admin key through a member's data directory, offline",
		Long: `Recover regains access to a ledger whose admin keys are lost. It generates an
admin key and leaves its hash in the data directory of one member. Start or
restart that member: as soon as the cluster has a leader, the member adds the
key to the ledger. The entry names the member as its writer, and the other
access keys stay valid. Run it as the node's user or as root.`,
		Example: `  scribe key recover /var/lib/scribe --to admin-access.key`,
		Args:    cobra.ExactArgs(1),
		ValidArgsFunction: func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
			return nil, cobra.ShellCompDirectiveFilterDirs
		},
	}
	kc.to.addFlag(cmd)
	cmd.RunE = kc.run
	return cmd
}

func (kc *keyRecoverCmd) run(_ *cobra.Command, args []string) error {
	kc.exit.started = true
	dir := filepath.ToSlash(filepath.Clean(args[0]))
	if !identity.HasKeys(kc.env.fs, dir) {
		return fmt.Errorf("%s is not the data directory of a protected ledger, or you cannot read it", humanize.Key(args[0]))
	}
	_, err := kc.env.fs.Stat(path.Join(dir, identity.AdminKeyName))
	replaces := err == nil
	err = issueKey(kc.out, kc.to, func(secret string) (client.AccessKey, string, error) {
		hash, err := access.HashSecret(secret)
		if err != nil {
			return client.AccessKey{}, "", err
		}
		text, err := hash.MarshalText()
		if err == nil {
			err = vfs.WriteFileAtomic(kc.env.fs, dir, identity.AdminKeyName, text)
		}
		key := access.RecoveryKey(hash)
		made := client.AccessKey{Name: key.Name, Role: string(key.Role)}
		return made, describePermissions(made), cmp.Or(err, vfs.KeepOwner(dir))
	})
	if err != nil {
		return err
	}
	if replaces {
		fmt.Fprintln(kc.env.stderr, "scribe: warning: this replaces the key from an earlier run, which was not added yet")
	}
	fmt.Fprintln(kc.env.stderr, "scribe: start or restart the node of this directory to add the key to the ledger")
	return nil
}
