package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/internal/admin/backup"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/storage/objopen"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// restoreCmd implements scribe restore.
type restoreCmd struct {
	env  *environment
	out  *printer
	exit *exitPolicy

	opts backup.RestoreOptions
	keys keyPlaces
}

func newRestoreCommand(env *environment, out *printer, exit *exitPolicy) *cobra.Command {
	rc := &restoreCmd{env: env, out: out, exit: exit, keys: keyPlaces{env: env}}
	cmd := &cobra.Command{
		Use:   "restore SOURCE DIR",
		Short: "Create a data directory from a backup",
		Long: `Restore creates DIR as the data directory of a single-node ledger, with
everything that the backup or cold tier at SOURCE has published. Every segment
is verified. No server is needed, SOURCE is only read, and the restored node
does not depend on it. Other nodes can join afterwards. A restore does not
fence the original: see scribe disaster declare-lost.

The ledger keeps its access keys, and continues with a new signing key and
origin. On its first start with the master key, the node moves the backup's
subject keys from DIR into its key store. It withholds the values that have a
subject until scribe erase --replay or scribe disaster done erasures, because the
backup lacks later erasures.

Run it with the settings of the lost nodes (SCRIBE_CONFIG or variables). If their
archive or key store has survived, it reports newer entries, and keeps the
erasures that those stores know.` + backupNote,
		Example: `  scribe backup ./backup
  scribe restore ./backup ./restored`,
		Args: cobra.ExactArgs(2),
	}
	rc.opts = backup.RestoreOptions{RaftAddr: "127.0.0.1:9001", HTTPAddr: "127.0.0.1:8001"}
	cmd.Flags().Uint64Var(&rc.opts.NodeID, "node-id", 1, "ID of the node that will run on DIR")
	rc.keys.addSourceFlags(cmd)
	cmd.RunE = rc.run
	return cmd
}

func (rc *restoreCmd) run(cmd *cobra.Command, args []string) error {
	if rc.opts.NodeID == 0 || args[1] == "" {
		return &usageError{"DIR must not be empty, and --node-id must be at least 1"}
	}
	rc.exit.started, rc.exit.offline = true, true
	store, err := rc.env.openBucket(args[0])
	if err != nil {
		return err
	}
	rc.opts.FS, rc.opts.Dir, rc.opts.Keys = rc.env.fs, args[1], rc.keys.source()
	rc.openOwnStores()
	err = cmp.Or(backupError(rc.restoreBackup(cmd.Context(), store, rc.opts)), vfs.KeepOwner(rc.opts.Dir))
	return errors.Join(err, objopen.Close(store), rc.keys.close())
}

func (rc *restoreCmd) warnf(format string, args ...any) {
	fmt.Fprintf(rc.env.stderr, "scribe: restore: %s\n", oneLine(fmt.Sprintf(format, args...)))
}

// openOwnStores opens the archive and the key store that the node settings name.
func (rc *restoreCmd) openOwnStores() {
	c, err := rc.env.loadOwnStores()
	open := func(t config.Tier) objstore.Store {
		store, failure := objopen.Store(t, objopen.Options{Patient: true, Existing: true})
		if failure == nil {
			rc.keys.opened = append(rc.keys.opened, store)
			return store
		}
		if !errors.Is(failure, objstore.ErrNoBucket) {
			err = failure
		}
		return nil
	}
	if c.Tier.Named() {
		rc.opts.Archive = open(c.Tier)
	}
	if c.Erasure.HasMasterKey() && !c.Erasure.IsPrivate() {
		rc.opts.KeyStore = open(c.KeyStore())
	}
	if err != nil {
		rc.warnf("cannot look for newer entries or erasures in the stores of these settings: %v", err)
	}
	rc.opts.OnStaged = rc.reportSurvivors
}

// reportSurvivors prints what the ledger's own stores know beyond the backup.
func (rc *restoreCmd) reportSurvivors(r *backup.Restored) {
	for _, problem := range r.Problems {
		rc.warnf("%v", problem)
	}
	if r.NewerEntries > 0 {
		command := []string{"scribe", "restore", humanize.Key(rc.opts.Archive.Name()), humanize.Key(rc.opts.Dir)}
		if !r.HasKeyStore && r.Keys.Place != "" {
			command = append(command, "--subject-keys-from", humanize.Key(r.Keys.Place))
		}
		if rc.opts.NodeID != 1 {
			command = append(command, "--node-id", fmt.Sprint(rc.opts.NodeID))
		}
		rc.warnf("the archive %s has %s that this backup lacks; to restore the archive instead, keep these settings, delete %s and run: %s", rc.opts.Archive.Name(),
			humanize.Count(int(r.NewerEntries), "newer entry", "newer entries"), rc.opts.Dir, strings.Join(command, " "))
	}
	if r.HasKeyStore {
		rc.warnf("the key store %s has survived; its erasures will be applied to the restored ledger", rc.opts.KeyStore.Name())
	}
	if r.Keys.Erased > 0 {
		rc.warnf("leaving out %s, erased since the backup", humanize.Count(r.Keys.Erased, "subject key", "subject keys"))
	}
}

func (rc *restoreCmd) restoreBackup(ctx context.Context, store objstore.Store, opts backup.RestoreOptions) error {
	var done func()
	opts.Progress, done = rc.out.startProgress("restoring")
	from, err := backup.Restore(ctx, store, opts)
	done()
	if errors.Is(err, archive.ErrNothingPublished) {
		return fmt.Errorf("%s contains no completed backup; specify the DEST of scribe backup, or run that command again to complete it", store.Name())
	} else if err != nil {
		return err
	}
	out := struct {
		backupJSON
		Dir          string `json:"dir"`
		SubjectKeys  int    `json:"subject_keys,omitempty"`
		ErasedKeys   int    `json:"erased_keys,omitempty"`
		NewerEntries uint64 `json:"newer_entries,omitempty"` // in the archive
	}{backupOf(store, from.Published), opts.Dir, from.Keys.Keys, from.Keys.Erased, from.NewerEntries}
	var lost error
	if problem := from.Keys.Problem(); from.Keys.Lost > 0 {
		lost = &statusError{exitCorrupt, "the ledger is restored, but " + problem}
	} else if problem != "" {
		rc.warnf("%s", problem)
	}
	if rc.out.json {
		return cmp.Or(json.NewEncoder(rc.out.stdout).Encode(out), lost)
	}
	p := out.printSummary(rc.out.stdout)
	if from.Keys.Keys > 0 {
		p.Printf("keys      %d, which the node moves into its key store; give it the master key\n", from.Keys.Keys)
	}
	if from.WithholdsValues {
		p.Printf("withheld  %s\n", withheldAdvice)
	}
	if len(from.State.Access) > 0 {
		p.Printf("blocked   %s\n", blockedAdvice)
	}
	p.Printf("restored  start it with: scribe-node --data-dir %s --node-id %d\n", humanize.Key(opts.Dir), opts.NodeID)
	return cmp.Or(p.Err, lost)
}
