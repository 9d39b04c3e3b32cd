package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/internal/admin/backup"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/storage/keybackup"
	"github.com/scribe-ledger/scribe/internal/storage/objopen"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// tierCopyCmd implements scribe tier copy.
type tierCopyCmd struct {
	env  *environment
	out  *printer
	exit *exitPolicy

	segmentsOnly bool
}

func newTierCopyCommand(env *environment, out *printer, exit *exitPolicy) *cobra.Command {
	tc := &tierCopyCmd{env: env, out: out, exit: exit}
	cmd := &cobra.Command{
		Use:   "copy FROM TO",
		Short: "Copy an archive between object stores or directories",
		Long: `Copy copies the ledger's archive from FROM to TO, and needs no server. Each is
s3://bucket/prefix, dir:/path or a directory. A directory stores objects in a
different format than a bucket, so files copied with other tools are not
readable.

Every copied object is checked against its SHA-256 and read back. Objects that
already exist at TO are skipped, so you can resume an interrupted copy by
running it again. To verify those too, run scribe fsck --bucket TO.

A publication becomes visible at TO only once all of it is there. The command
fails if TO belongs to another ledger or is newer than FROM. It copies what it
can, and then exits with 1, if FROM has no publication or its checkpoint could
not be signed. The subject keys of a backup stay at FROM, where erasures reach
them; for a second whole backup, run scribe backup.

To move a cold tier, copy it while the nodes are running, stop them, run the
same copy again to pick up new objects, and start them with tier.* set to the
new location. Objects larger than 1 MiB are staged in $TMPDIR, up to eight at a
time.

The endpoint and credentials of a bucket are configured as for a node: by
SCRIBE_TIER_S3_ENDPOINT and related variables, by the file named in
SCRIBE_CONFIG, or by the AWS SDK's default chain.

The exit status is 5 if an object is corrupt, or if FROM has lost an object that
its publication needs. The other objects are still copied, provided that the
manifest is readable. A corrupt digest list is only omitted, with a warning,
because no restore needs it and the leader builds it again.`,
		Example: `  scribe tier copy ./scribe-data/cold dir:/mnt/archive
  scribe tier copy ./scribe-data/cold s3://my-ledger/prod
  scribe tier copy s3://my-ledger/prod dir:/mnt/archive --json`,
		Args: cobra.ExactArgs(2),
	}
	cmd.Flags().BoolVar(&tc.segmentsOnly, "segments-only", false,
		"copy only the segments, for a cluster that publishes at TO; TO may be newer")
	cmd.RunE = tc.run
	return cmd
}

func (tc *tierCopyCmd) run(cmd *cobra.Command, args []string) error {
	from, err := tc.env.openBucket(args[0])
	if err != nil {
		return err
	}
	to, err := tc.env.openOrCreateBucket(args[1])
	if err == nil && from.Name() == to.Name() {
		err = &usageError{"FROM and TO are the same store"}
	}
	if err == nil {
		tc.exit.started = true
		err = tc.copyArchive(cmd.Context(), from, to, archive.CopyOptions{Scratch: backup.NewScratch, SegmentsOnly: tc.segmentsOnly})
	}
	return errors.Join(err, objopen.Close(from), objopen.Close(to))
}

// copyJSON is the result of a copy.
type copyJSON struct {
	From     string        `json:"from"`
	To       string        `json:"to"`
	Objects  int           `json:"objects"` // copied in this run
	Bytes    int64         `json:"bytes"`
	Present  int           `json:"present"`
	Foreign  int           `json:"foreign"`
	Version  uint64        `json:"version"` // latest publication at TO; 0 if none
	TreeSize uint64        `json:"tree_size"`
	Failed   []copyFailure `json:"failed"`
	Omitted  []copyFailure `json:"omitted"` // corrupt digest lists

	LacksSubjectKeys bool `json:"lacks_subject_keys,omitempty"` // FROM is a backup that has some
}

type copyFailure struct {
	Object string `json:"object"`
	Error  string `json:"error"`
}

func (tc *tierCopyCmd) copyArchive(ctx context.Context, from, to objstore.Store, opts archive.CopyOptions) error {
	var done func()
	opts.Progress, done = tc.out.startProgress("copying")
	sum, err := archive.Copy(ctx, from, to, opts)
	done()
	if errors.Is(err, context.Canceled) {
		return errors.New("interrupted; run the same copy again to resume")
	}
	if vfs.IsCorrupt(err) {
		return &statusError{exitCorrupt, err.Error() + tc.exit.causeHint(err)}
	}
	if err != nil {
		return err
	}
	out := copyJSON{From: from.Name(), To: to.Name(), Objects: sum.Objects, Bytes: sum.Bytes,
		Present: sum.Present, Foreign: sum.Foreign,
		Version: sum.Published.Version, TreeSize: sum.Published.TreeSize, Failed: []copyFailure{}, Omitted: []copyFailure{}}
	for _, f := range sum.Omitted {
		out.Omitted = append(out.Omitted, copyFailure{f.Object, oneLine(f.Err.Error())})
		fmt.Fprintf(tc.env.stderr, "scribe: warning: omitted %s, a digest list that no restore needs: %s\n",
			humanize.Key(f.Object), humanize.Line(f.Err.Error()))
	}
	keys, err := keybackup.ReadRecord(ctx, from)
	out.LacksSubjectKeys = err != nil || keys.IsComplete() // An unreadable record must not hide the copy's result.
	corrupt := false
	for _, f := range sum.Failed {
		out.Failed = append(out.Failed, copyFailure{f.Object, oneLine(f.Err.Error())})
		corrupt = corrupt || errors.As(f.Err, new(*vfs.CorruptError))
	}
	if err := tc.printSummary(&out); err != nil {
		return err
	}
	if len(out.Failed) == 0 {
		return tc.checkRestorable(ctx, from, to, sum.Published)
	}
	text := fmt.Sprintf("%s could not be copied, so %s has no new publication; fix the cause and copy again",
		humanize.Count(len(out.Failed), "object", "objects"), out.To)
	if corrupt {
		return &statusError{exitCorrupt, text}
	}
	return errors.New(text)
}

// checkRestorable fails unless a copy, which has every object of its source, can take the source's place.
// An operator may delete the source after exit status 0.
func (tc *tierCopyCmd) checkRestorable(ctx context.Context, from, to objstore.Store, latest archive.Latest) error {
	if tc.segmentsOnly {
		return nil // A cluster publishes its own state there.
	}
	if latest.Version == 0 {
		return fmt.Errorf("%s cannot be read or restored, because %s has no publication; if its ledger is running, "+
			"run scribe seal and scribe tier, and copy again; otherwise scribe fsck --bucket shows what the source has lost",
			to.Name(), from.Name())
	}

	published, err := archive.ReadWithoutWindow(ctx, to, latest)
	if err != nil {
		return err
	}
	if err := backup.CheckSigned(published); err != nil {
		return fmt.Errorf("%s has all entries, but %w; copy again once the ledger has published a signed one", to.Name(), err)
	}
	return nil
}

func (tc *tierCopyCmd) printSummary(out *copyJSON) error {
	if tc.out.json {
		encode := json.NewEncoder(tc.out.stdout)
		encode.SetEscapeHTML(false)
		return encode.Encode(out)
	}
	p := &humanize.Printer{W: tc.out.stdout}
	for _, f := range out.Failed {
		p.Printf("failed    %s: %s\n", humanize.Key(f.Object), humanize.Line(f.Error))
	}
	p.Printf("copied    %s, %s, to %s\n", humanize.Count(out.Objects, "object", "objects"),
		humanize.Size(uint64(out.Bytes)), humanize.Key(out.To))
	p.Printf("present   %s\n", humanize.Count(out.Present, "object", "objects"))
	if out.Foreign > 0 {
		p.Printf("left out  %s that do not belong to the ledger\n", humanize.Count(out.Foreign, "object", "objects"))
	}
	if out.LacksSubjectKeys {
		p.Printf("keys      not copied: keep the backup's subject keys, and restore with --subject-keys-from\n")
	}
	p.Printf("archive   %s\n", formatPublished(out.TreeSize))
	return p.Err
}
