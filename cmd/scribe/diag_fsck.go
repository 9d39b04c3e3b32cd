package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/internal/admin/fsck"
	"github.com/scribe-ledger/scribe/internal/admin/inspect"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/base/userfile"
	"github.com/scribe-ledger/scribe/internal/cluster/identity"
	"github.com/scribe-ledger/scribe/internal/storage/objopen"
	"github.com/scribe-ledger/scribe/vfs"
)

// statusError is an error with a specific exit status.
type statusError struct {
	code int
	text string
}

func (e *statusError) Error() string { return e.text }

// fsckCmd implements scribe fsck.
type fsckCmd struct {
	env  *environment
	out  *printer
	exit *exitPolicy

	bucket    string
	stateFile string
	keys      keyPlaces
}

func newFsckCommand(env *environment, out *printer, exit *exitPolicy) *cobra.Command {
	fc := &fsckCmd{env: env, out: out, exit: exit, keys: keyPlaces{env: env}}
	cmd := &cobra.Command{
		Use:   "fsck DATA_DIR | --bucket URL",
		Short: "Check a data directory or archive for corruption, offline",
		Long: `Fsck reads a whole data directory and reports corruption. It verifies every
checksum in the segments, log and manifest; the order of keys and seqs; indexes
and filters; every leaf hash and root; the ledger's records of its segments; and
that the log, manifest and segments are consistent with each other. For each
finding it reports the file, the offset, what is lost and what to do. It changes
nothing, and its memory use does not grow with the number of segments.

No node may be using the directory. To check a running node, check a file system
snapshot of its directory. A torn write at the end of the log and files left by
a crash are not corruption.

With --bucket URL, it checks the ledger's archive at s3://bucket/prefix,
dir:/path or a directory, and needs no server. It verifies the size and SHA-256
of every object in the latest manifest; the checksums, entry order and root
within each; the tiles, checkpoints and ledger root, recomputed from all
entries; and the pointer to the latest publication. It also reports unreferenced
objects. A cluster can keep publishing during the check. Objects that were
compacted but not yet deleted are not corruption. A backup must also have the
subject keys that its values need, unless they were declined.

With --incremental FILE, it checks the archive's new objects, that the archive
continues the last checked checkpoint, and a ninetieth of the older data. FILE
records what clean runs have checked, so that any 90 of them cover everything.
The first run creates FILE, and reads the whole archive.

The endpoint and credentials of the object store are configured as for a node:
by SCRIBE_TIER_S3_ENDPOINT and related variables, by the file named in
SCRIBE_CONFIG, or by the AWS SDK's default chain.

Exit status: 0 if clean, 5 for corruption, 1 if something could not be read, 2
for a usage error.`,
		Example: `  scribe fsck ./scribe-data
  scribe fsck /var/lib/scribe --json | jq '.findings[] | .file, .lost'
  scribe fsck /snapshots/scribe-2026-11-22
  scribe fsck --bucket s3://archive/ledger
  scribe fsck --bucket s3://archive/ledger --incremental fsck.state
  scribe fsck --bucket ./scribe-data/cold --json`,
		Args: cobra.MaximumNArgs(1),
		ValidArgsFunction: func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
			return nil, cobra.ShellCompDirectiveFilterDirs
		},
	}
	cmd.Flags().StringVar(&fc.bucket, "bucket", "", "check the archive at `URL`: s3://bucket/prefix, dir:/path or a directory")
	cmd.Flags().StringVar(&fc.stateFile, "incremental", "", "check new objects and a rotating share of the rest; keep the state in `FILE`")
	fc.keys.addSourceFlags(cmd)
	cmd.RunE = fc.run
	return cmd
}

func (fc *fsckCmd) run(cmd *cobra.Command, args []string) error {
	if (fc.bucket == "") != (len(args) == 1) {
		return &usageError{"specify either a data directory or --bucket with the URL of an archive"}
	}
	if cmd.Flags().Changed("incremental") && fc.bucket == "" {
		return &usageError{"--incremental needs --bucket"}
	}
	if fc.bucket != "" {
		return fc.checkBucket(cmd.Context(), fc.bucket)
	}
	fc.exit.started = true
	return fc.checkDirectory(cmd.Context(), filepath.ToSlash(filepath.Clean(args[0])))
}

func (fc *fsckCmd) checkDirectory(ctx context.Context, dir string) error {
	held, err := fc.env.lock(path.Join(dir, identity.LockName))
	switch {
	case errors.Is(err, vfs.ErrLocked):
		return fmt.Errorf("%w: a node is using this directory; stop it, or check a snapshot of the directory", err)
	case err == nil:
		defer held.Close() // keep nodes from starting during the check
	case !errors.Is(err, fs.ErrNotExist):
		return err
	}
	if err := inspect.RejectArchive(fc.env.fs, "fsck", dir); err != nil {
		return err
	}
	progress, done := fc.out.startProgress("checking")
	report, err := fsck.Check(ctx, fsck.Options{FS: fc.env.fs, Dir: dir, Progress: progress})
	done()
	if err != nil {
		return err
	}
	return fc.reportResult(report, dir)
}

// checkBucket checks the archive at url.
func (fc *fsckCmd) checkBucket(ctx context.Context, url string) error {
	fc.exit.started, fc.exit.offline = true, true
	store, err := fc.env.openBucket(url)
	if err != nil {
		return err
	}
	progress, done := fc.out.startProgress("checking")
	report, err := fc.checkArchive(ctx, fsck.BucketOptions{Store: store, Keys: fc.keys.source(), Progress: progress})
	done()
	if err = errors.Join(err, objopen.Close(store), fc.keys.close()); errors.Is(err, fsck.ErrNoArchive) {
		return fmt.Errorf("%s does not contain a ledger archive; specify another bucket, or a data directory without --bucket", store.Name())
	}
	if err != nil {
		return err
	}
	return fc.reportResult(report, store.Name())
}

// checkArchive runs the complete or the incremental check.
func (fc *fsckCmd) checkArchive(ctx context.Context, opts fsck.BucketOptions) (*fsck.Report, error) {
	if fc.stateFile == "" {
		return fsck.CheckBucket(ctx, opts)
	}
	target, err := userfile.ResolveState(fc.stateFile)
	if err != nil {
		return nil, err
	}
	last, err := fsck.LoadState(vfs.NewOS(), filepath.ToSlash(target.Path))
	if err != nil {
		return nil, err
	}
	if last.Runs == 0 {
		// The first run can take hours, so an unwritable file must fail now.
		if err := fc.saveState(last); err != nil {
			return nil, err
		}
	}
	report, next, err := fsck.CheckIncrementally(ctx, opts, last)
	if next == nil {
		return report, err
	}
	return report, fc.saveState(next)
}

func (fc *fsckCmd) saveState(s *fsck.State) error {
	data, err := s.Encode()
	if err != nil {
		return err
	}
	target, err := userfile.ResolveState(fc.stateFile)
	if err != nil {
		return err
	}
	if err := target.Replace(userfile.Private, userfile.Bytes(data)); err != nil {
		return fmt.Errorf("write the state file: %w", err)
	}
	return nil
}

// reportResult prints the report and returns the error that determines the exit status.
func (fc *fsckCmd) reportResult(report *fsck.Report, what string) (err error) {
	if fc.out.json {
		encode := json.NewEncoder(fc.out.stdout)
		encode.SetEscapeHTML(false)
		err = encode.Encode(report)
	} else {
		err = printReport(fc.out.stdout, report)
	}
	switch {
	case err != nil:
		return err
	case report.Damaged > 0:
		return &statusError{exitCorrupt,
			fmt.Sprintf("%s in %s", humanize.Count(report.Damaged, "corruption finding", "corruption findings"), what)}
	case report.Unread > 0:
		return fmt.Errorf("%s in %s could not be read", humanize.Count(report.Unread, "thing", "things"), what)
	}
	return nil
}

// printArchive prints a summary of an archive.
func printArchive(out *humanize.Printer, r *fsck.Report) {
	out.Printf("archive    %s, ledger %s, %s\n", humanize.Key(r.Dir), humanize.OrDash(r.ClusterID),
		humanize.Count(r.Archive.Objects, "object", "objects"))
	out.Printf("published  version %d, %s\n", r.Archive.Version, humanize.OrDash(r.Archive.Manifest))
	out.Printf("checkpoint %d entries, root %s\n", r.Archive.CheckpointSize, humanize.OrDash(r.Archive.CheckpointRoot))
	out.Printf("beside     %s, %s, %s\n", humanize.Count(r.Archive.Manifests, "manifest", "manifests"),
		humanize.Count(r.Archive.Checkpoints, "checkpoint", "checkpoints"), humanize.Count(r.Checked.Tiles, "tile", "tiles"))
}

// printRotation prints what an incremental check has read.
func printRotation(out *humanize.Printer, c *fsck.Coverage) {
	out.Printf("new        %s, %d bytes, since the checkpoint of %d entries\n",
		humanize.Count(c.NewSegments, "segment", "segments"), c.NewBytes, c.SinceSize)
	percent := 100 * float64(c.OldBytesRead) / float64(max(1, c.OldBytes))
	out.Printf("old        share %d of %d, %d of %d bytes read (%.1f%%)\n", c.Share, c.Shares, c.OldBytesRead, c.OldBytes, percent)
}

func printReport(w io.Writer, r *fsck.Report) error {
	out := &humanize.Printer{W: w}
	for _, f := range r.Findings {
		out.Printf("%-10s  %s", strings.ToUpper(string(f.Severity)), humanize.Key(f.File))
		if f.Offset > 0 {
			out.Printf(" at %d", f.Offset)
		}
		if f.Section != "" {
			out.Printf(" (%s)", f.Section)
		}
		out.Printf("\n            %s\n", humanize.Line(f.Problem))
		if f.Lost != "" {
			out.Printf("      lost  %s\n", humanize.Line(f.Lost))
		}
		if f.Do != "" {
			out.Printf("        do  %s\n", humanize.Line(f.Do))
		}
		out.Printf("\n")
	}
	if r.Omitted > 0 {
		out.Printf("%d more findings are not listed\n\n", r.Omitted)
	}
	if r.Archive != nil {
		printArchive(out, r)
	} else {
		out.Printf("directory  %s, node %d of cluster %s\n", humanize.Key(r.Dir), r.NodeID, humanize.OrDash(r.ClusterID))
	}
	out.Printf("segments   %d, %d of %d entries read, root %s\n", r.Checked.Segments, r.Checked.Entries,
		r.Entries, humanize.OrDash(r.Root))
	if r.Archive == nil {
		out.Printf("log        %s, %s, term %d, committed %d, tail %s\n", humanize.Count(r.Checked.LogFiles, "file", "files"),
			humanize.Indexes(r.Log.First, r.Log.Last), r.Log.Term, r.Log.Commit, humanize.OrDash(r.Log.Tail))
	}
	if r.Incremental != nil {
		printRotation(out, r.Incremental)
	}
	verdict := "clean"
	if !r.Clean {
		verdict = "NOT CLEAN"
	}
	out.Printf("result     %s: %d damaged, %d unreadable, %s\n", verdict, r.Damaged, r.Unread,
		humanize.Count(r.Notices, "notice", "notices"))
	return out.Err
}
