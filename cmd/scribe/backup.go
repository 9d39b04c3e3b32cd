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
	"github.com/scribe-ledger/scribe/internal/security/erasure"
	"github.com/scribe-ledger/scribe/internal/storage/objopen"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

const backupNote = `

A location is s3://bucket/prefix, dir:/path or a directory. The endpoint and
credentials of a bucket are configured as for a node: by SCRIBE_TIER_S3_ENDPOINT
and related variables, by the file named in SCRIBE_CONFIG, or by the AWS SDK's
default chain.

If the command is interrupted, run it again to resume. The exit status is 5 if
data is corrupt.`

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
		Short: "Back up a running ledger to a directory or bucket",
		Long: `Backup updates the archive at DEST so that it contains every write that was
acknowledged before the command started. It never contains the private signing
key. Only segments that are missing from DEST are copied. Each one is verified
in $TMPDIR and read back from DEST. A protected ledger requires an access key
with the admin role.` + backupNote,
		Example: `  scribe backup ./backup
  scribe backup ./backup --recheck --prune-after 24h`,
		Args: cobra.ExactArgs(1),
	}
	bc.cmd = cmd
	bc.opts = backup.Options{Scratch: newScratch, Retrying: func(err error) {
		fmt.Fprintf(env.stderr, "scribe: backup: %s; retrying\n", oneLine(err.Error()))
	}}
	cmd.Flags().BoolVar(&bc.opts.Recheck, "recheck", false, "also verify the segments already in DEST, and replace corrupt ones")
	cmd.Flags().DurationVar(&bc.pruneAfter, "prune-after", 0,
		"delete segments and manifests in DEST that were superseded this long ago (default never)")
	return run.withClient(cmd, bc.run)
}

func (bc *backupCmd) run(ctx context.Context, c *client.Client, args []string) error {
	if bc.cmd.Flags().Changed("prune-after") && bc.pruneAfter <= 0 {
		return &usageError{"--prune-after must be a positive duration, such as 24h"}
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
		Copied      int   `json:"copied"` // number of segments
		CopiedBytes int64 `json:"copied_bytes"`
		PrunedBytes int64 `json:"pruned_bytes"`
	}{backupJSON: backupOf(store, r.Published), Copied: r.Copied, CopiedBytes: r.Bytes}
	if !out.Signed {
		fmt.Fprintln(bc.env.stderr, "scribe: backup: the backup's checkpoint is not signed; see signing.problem in /health")
	}
	if r.Published.State.Setting(erasure.Setting) != "" {
		fmt.Fprintln(bc.env.stderr, "scribe: backup: values with a subject are encrypted, and their keys are not in this backup; "+
			"also run scribe subject backup")
	}
	if pruneAge > 0 {
		if out.PrunedBytes, err = backup.Prune(ctx, store, r.Published, pruneAge); err != nil {
			return fmt.Errorf("the backup is complete, but pruning failed: %w", err)
		}
	}
	if bc.out.json {
		return json.NewEncoder(bc.out.stdout).Encode(out)
	}
	p := out.printSummary(bc.out.stdout)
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
		Short: "Create a data directory from a backup",
		Long: `Restore creates DIR as the data directory of a single-node ledger, with
everything that the backup or cold tier at SOURCE has published. Every segment
is verified. No server is needed, SOURCE is only read, and the restored node
does not depend on it. Other nodes can join afterwards.

The ledger keeps its access keys, and continues with a new signing key and
origin.` + backupNote,
		Example: `  scribe backup ./backup
  scribe restore ./backup ./restored`,
		Args: cobra.ExactArgs(2),
	}
	rc.opts = backup.RestoreOptions{RaftAddr: "127.0.0.1:9001", HTTPAddr: "127.0.0.1:8001"}
	cmd.Flags().Uint64Var(&rc.opts.NodeID, "node-id", 1, "ID of the node that will run on DIR")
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
		return fmt.Errorf("%s contains no completed backup", store.Name())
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
	p := out.printSummary(rc.out.stdout)
	p.Printf("restored  start it with: scribe-node --data-dir %s --node-id %d\n", humanize.Key(opts.Dir), opts.NodeID)
	return p.Err
}

// backupJSON describes the contents of a backup.
type backupJSON struct {
	Backup   string `json:"backup"`
	Entries  uint64 `json:"entries"`
	Root     string `json:"root"`
	Segments int    `json:"segments"`
	Signed   bool   `json:"signed"` // the checkpoint has a signature; scribe verify --key checks it
}

func backupOf(store objstore.Store, p *archive.Published) backupJSON {
	_, signatures, _ := tlog.ParseCheckpoint(string(p.Note)) // archive.Read has already validated it
	return backupJSON{store.Name(), p.Checkpoint.Size, p.Checkpoint.Root.String(), len(p.State.Segments), signatures != ""}
}

func (b *backupJSON) printSummary(w io.Writer) *humanize.Printer {
	p := &humanize.Printer{W: w}
	p.Printf("backup    %s\n", humanize.Key(b.Backup))
	p.Printf("entries   %d in %s\n", b.Entries, humanize.Count(b.Segments, "segment", "segments"))
	p.Printf("root      %s\n", b.Root)
	return p
}

func backupError(err error) error {
	switch {
	case errors.Is(err, context.Canceled):
		return errors.New("interrupted; run the command again to resume")
	case client.IsCode(err, "no_route"):
		return fmt.Errorf("%w; if the endpoint is correct, this server does not support backups: upgrade it, or "+
			"copy its cold tier with scribe tier copy", err)
	case vfs.IsCorrupt(err):
		return &statusError{exitCorrupt, err.Error() + "; run scribe fsck to see what is corrupt and how to repair it"}
	}
	return err
}
