package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
)

// maxSweepTime limits the request that ends a restore, which lists the whole key store.
const maxSweepTime = time.Hour

func newKeyStoreBackupCommand(run *runner, out *printer) *cobra.Command {
	return run.withClient(&cobra.Command{
		Use:   "backup FILE",
		Short: "Back up the key store to a file",
		Long: `Backup writes the keys of all subjects to FILE, or to standard output for -. They
are wrapped by the master key, which FILE does not contain. scribe backup
includes the keys too. If you decline them there, run this command afterwards.

An erasure does not reach FILE. Replace or delete each backup of the key store
within the time in which you must complete an erasure.`,
		Example: subjectExample + "  scribe subject backup subject-keys.ndjson",
		Args:    cobra.ExactArgs(1),
	}, func(ctx context.Context, c *client.Client, args []string) error {
		if args[0] == "-" {
			_, err := c.BackUpKeyStore(ctx, out.stdout)
			return err
		}
		var objects int
		if err := out.replaceResult(args[0], func(w io.Writer) (err error) {
			objects, err = c.BackUpKeyStore(ctx, w)
			return err
		}); err != nil {
			return err
		}
		return out.printResult(map[string]int{"objects": objects}, "%s written to %s", humanize.Count(objects, "object", "objects"), args[0])
	})
}

func newKeyStoreRestoreCommand(run *runner, env *environment, out *printer) *cobra.Command {
	return run.withClientOptions(&cobra.Command{
		Use:   "restore FILE | BACKUP",
		Short: "Restore the key store from a backup",
		Long: `Restore adds the keys in FILE, or in standard input for -, to the key store of the
running ledger. It skips the keys that the ledger has erased, and then completes
every erasure that the ledger or the key store records. The nodes need the master
key that was current when FILE was written. It is safe to run the command again.

It fails if values need keys that the key store still lacks afterwards.

BACKUP is the directory or bucket of scribe backup, whose subject keys are used.`,
		Example: subjectExample + "  scribe subject backup subject-keys.ndjson\n  scribe subject restore subject-keys.ndjson",
		Args:    cobra.ExactArgs(1),
	}, client.Options{AttemptTimeout: maxSweepTime}, func(ctx context.Context, c *client.Client, args []string) error {
		r, err := readInterruptibly(env.interrupted, func() (r client.KeyStoreRestore, err error) {
			err = env.withKeyBackup(ctx, args[0], func(in io.Reader) (err error) {
				r, err = c.RestoreKeyStore(ctx, in)
				return err
			})
			return r, err
		})
		if errors.Is(err, os.ErrNotExist) {
			err = fmt.Errorf("%w; specify the DEST of scribe backup, or the FILE of scribe subject backup", err)
		}
		if err != nil && !errors.Is(err, client.ErrKeysMissing) {
			return fmt.Errorf("%s: %w", args[0], err)
		}
		if r.Rejected > 0 {
			fmt.Fprintf(out.stderr, "scribe: rejected %s of the backup as corrupt or from another key store\n",
				humanize.Count(r.Rejected, "key", "keys"))
		}
		if r.Held > 0 {
			fmt.Fprintf(out.stderr, "scribe: legal holds prevent %s that the key store records; see scribe subject list. "+
				"Held keys cannot be restored in the seven days after a takeover, so in that case keep the backup and repeat this command later\n",
				humanize.Count(r.Held, "erasure", "erasures"))
		}
		printErr := out.printResult(r, "%s restored, %d skipped as erased or outdated\nthe key store has %s; %d destroyed, %s added to the ledger",
			humanize.Count(r.Restored, "object", "objects"), r.Skipped, humanize.Count(r.Live, "live key", "live keys"), r.Destroyed,
			humanize.Count(r.Recorded, "erasure", "erasures"))
		if err != nil {
			return fmt.Errorf("%w; %s", err, missingKeysRemedy)
		}
		return printErr
	})
}

func newRotateMasterCommand(run *runner, out *printer) *cobra.Command {
	return run.withClient(&cobra.Command{
		Use:   "rotate-master",
		Short: "Wrap the key store with a new master key",
		Long: `Rotate-master wraps the key store with the nodes' first master key.

Before you run it, put the new key on the first line of the master key file, or of
the master key command's output, on every node. Keep the old key on the second
line, and send each node SIGHUP. A node with signing.wrap_key then wraps its
signing keys again by itself.

Afterwards, back up the key store. Remove the old key once every member has run
with both keys. Earlier backups of the key store still need it.`,
		Example: subjectExample + "  scribe subject rotate-master",
		Args:    cobra.NoArgs,
	}, func(ctx context.Context, c *client.Client, _ []string) error {
		version, err := c.RotateMasterKey(ctx)
		if err != nil {
			return err
		}
		return out.printResult(map[string]uint32{"version": version}, "the keyring is at version %d", version)
	})
}
