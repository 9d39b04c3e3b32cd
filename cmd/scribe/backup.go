package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/backup"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/storage/objopen"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

const backupNote = `

A place is s3://bucket/prefix, dir:/path or a folder. Endpoint and credentials of a bucket are as for a node:
SCRIBE_TIER_S3_ENDPOINT and so on, or the file that SCRIBE_CONFIG names; else the AWS SDK's usual chain.
What was cut short goes on when it is run again. Exit status: 5 for damage.`

// backupCmd implements scribe backup.
type backupCmd struct {
	env *environment
	out *printer

	cmd        *cobra.Command
	opts       backup.Options
	pruneAfter time.Duration
}

func newBackupCommand(run *runner, env *environment, out *printer) *cobra.Command {
	bc := &backupCmd{env: env, out: out}
	cmd := &cobra.Command{
		Use:   "backup DEST",
		Short: "Back up a running ledger into a folder or a bucket",
		Long: `Backup brings the archive at DEST up to date: it then has every write that was acknowledged before the command began, and
never the ledger's private key. Only segments that DEST lacks are copied. Each is verified in $TMPDIR, and read back from DEST.
A protected ledger asks for an admin's key.` + backupNote,
		Example: `  scribe backup ./backup
  scribe backup ./backup --recheck --prune-after 24h`,
		Args: cobra.ExactArgs(1),
	}
	bc.cmd = cmd
	bc.opts = backup.Options{Scratch: newScratch, Retrying: func(err error) {
		fmt.Fprintf(env.stderr, "scribe: backup: %s; trying again\n", oneLine(err.Error()))
	}}
	cmd.Flags().BoolVar(&bc.opts.Recheck, "recheck", false, "read the segments that DEST has already, too, and replace damaged ones")
	cmd.Flags().DurationVar(&bc.pruneAfter, "prune-after", 0, "delete segments and manifests that newer ones in DEST replaced this long ago (default: never)")
	return run.withClient(cmd, bc.run)
}

func (bc *backupCmd) run(ctx context.Context, c *client.Client, args []string) error {
	if bc.cmd.Flags().Changed("prune-after") && bc.pruneAfter <= 0 {
		return &usageError{"--prune-after takes a time above zero, such as 24h"}
	}
	store, err := bc.env.openOrCreateBucket(args[0])
	if err != nil {
		return err
	}
	bc.opts.Snapshot = c.Snapshot
	return errors.Join(backupError(bc.takeBackup(ctx, store, bc.opts, bc.pruneAfter)), objopen.Close(store))
}

func (bc *backupCmd) takeBackup(ctx context.Context, store objstore.Store, opts backup.Options, pruneAge time.Duration) error {
	var done func()
	opts.Progress, done = bc.out.startProgress("backing up")
	r, err := backup.Take(ctx, store, opts)
	done()
	if err != nil {
		return err
	}
	out := struct {
		backupJSON
		Copied      int   `json:"copied"` // segments
		CopiedBytes int64 `json:"copied_bytes"`
		PrunedBytes int64 `json:"pruned_bytes"`
	}{backupJSON: backupOf(store, r.Published), Copied: r.Copied, CopiedBytes: r.Bytes}
	if !out.Signed {
		fmt.Fprintln(bc.env.stderr, "scribe: backup: its checkpoint has no signature; see signing.problem in /health")
	}
	if pruneAge > 0 {
		if out.PrunedBytes, err = backup.Prune(ctx, store, r.Published, pruneAge); err != nil {
			return fmt.Errorf("the backup is complete, but pruning failed: %w", err)
		}
	}
	if bc.out.json {
		return json.NewEncoder(bc.out.stdout).Encode(out)
	}
	p := out.print(bc.out.stdout)
	p.Printf("copied    %s, %s\n", humanize.Count(r.Copied, "segment", "segments"), humanize.Size(uint64(r.Bytes)))
	if pruneAge > 0 {
		p.Printf("pruned    %s\n", humanize.Size(uint64(out.PrunedBytes)))
	}
	return p.Err
}

// restoreCmd implements scribe restore.
type restoreCmd struct {
	env  *environment
	out  *printer
	exit *exitPolicy

	opts backup.RestoreOptions
}

func newRestoreCommand(env *environment, out *printer, exit *exitPolicy) *cobra.Command {
	rc := &restoreCmd{env: env, out: out, exit: exit}
	cmd := &cobra.Command{
		Use:   "restore SOURCE DIR",
		Short: "Make a data directory of a backup",
		Long: `Restore makes DIR the data directory of a one-node ledger with all that the backup or cold tier at SOURCE has published.
Every segment is verified. It needs no server, SOURCE is only read, and the node never needs it. Other nodes can then join.
The ledger keeps its access keys, and goes on under a new signing key and origin.` + backupNote,
		Example: `  scribe backup ./backup
  scribe restore ./backup ./restored`,
		Args: cobra.ExactArgs(2),
	}
	rc.opts = backup.RestoreOptions{RaftAddr: "127.0.0.1:9001", HTTPAddr: "127.0.0.1:8001"}
	cmd.Flags().Uint64Var(&rc.opts.NodeID, "node-id", 1, "the id of the node that is to run on DIR")
	cmd.RunE = rc.run
	return cmd
}

func (rc *restoreCmd) run(cmd *cobra.Command, args []string) error {
	if rc.opts.NodeID == 0 || args[1] == "" {
		return &usageError{"DIR must not be empty, and --node-id is 1 or more"}
	}
	rc.exit.started, rc.exit.offline = true, true
	store, err := rc.env.openBucket(args[0])
	if err != nil {
		return err
	}
	rc.opts.FS, rc.opts.Dir = rc.env.fs, args[1]
	err = cmp.Or(backupError(rc.restoreBackup(cmd.Context(), store, rc.opts)), vfs.KeepOwner(rc.opts.Dir))
	return errors.Join(err, objopen.Close(store))
}

func (rc *restoreCmd) restoreBackup(ctx context.Context, store objstore.Store, opts backup.RestoreOptions) error {
	var done func()
	opts.Progress, done = rc.out.startProgress("restoring")
	from, err := backup.Restore(ctx, store, opts)
	done()
	if errors.Is(err, archive.ErrNothingPublished) {
		return fmt.Errorf("%s holds no finished backup", store.Name())
	} else if err != nil {
		return err
	}
	out := struct {
		backupJSON
		Dir string `json:"dir"`
	}{backupOf(store, from), opts.Dir}
	if rc.out.json {
		return json.NewEncoder(rc.out.stdout).Encode(out)
	}
	p := out.print(rc.out.stdout)
	p.Printf("restored  start it with: scribe-node --data-dir %s --node-id %d\n", humanize.Key(opts.Dir), opts.NodeID)
	return p.Err
}

// backupJSON is what a backup holds.
type backupJSON struct {
	Backup   string `json:"backup"`
	Entries  uint64 `json:"entries"`
	Root     string `json:"root"`
	Segments int    `json:"segments"`
	Signed   bool   `json:"signed"` // the checkpoint has a signature; scribe verify --key checks it
}

func backupOf(store objstore.Store, p *archive.Published) backupJSON {
	_, signatures, _ := tlog.ParseCheckpoint(string(p.Note)) // archive.Read has parsed it
	return backupJSON{store.Name(), p.Checkpoint.Size, p.Checkpoint.Root.String(), len(p.State.Segments), signatures != ""}
}

func (b *backupJSON) print(w io.Writer) *humanize.Printer {
	p := &humanize.Printer{W: w}
	p.Printf("backup    %s\n", humanize.Key(b.Backup))
	p.Printf("entries   %d in %s\n", b.Entries, humanize.Count(b.Segments, "segment", "segments"))
	p.Printf("root      %s\n", b.Root)
	return p
}

func backupError(err error) error {
	switch {
	case errors.Is(err, context.Canceled):
		return errors.New("it was cut short; run it again, and it goes on")
	case client.IsCode(err, "no_route"):
		return fmt.Errorf("%w; if the endpoint is right, this server has no route for backups: upgrade it, "+
			"or copy its cold tier with scribe tier copy", err)
	case vfs.IsCorrupt(err):
		return &statusError{exitDamage, err.Error() + "; scribe fsck says what is damaged, and what to do"}
	}
	return err
}
