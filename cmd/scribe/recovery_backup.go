package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/backup"
	"github.com/scribe-ledger/scribe/internal/base/humanize"
	"github.com/scribe-ledger/scribe/internal/security/subject"
	"github.com/scribe-ledger/scribe/internal/server/config"
	"github.com/scribe-ledger/scribe/internal/storage/keybackup"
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

	cmd  *cobra.Command
	opts backup.Options
	keys keyPlaces
}

func newBackupCommand(run *runner, env *environment, out *printer) *cobra.Command {
	bc := &backupCmd{env: env, out: out, keys: keyPlaces{env: env}}
	cmd := &cobra.Command{
		Use:   "backup DEST",
		Short: "Back up a running ledger to a directory or bucket",
		Long: `Backup updates the archive at DEST so that it contains every write that was
acknowledged before the command started. It never contains the private signing
key. Only segments that are missing from DEST are copied. Each one is verified
in $TMPDIR and read back from DEST. A protected ledger requires an access key
with the backup or admin role.

The backup includes the keys of subjects, wrapped by the master key, and each run
removes those that were erased. If DEST cannot delete objects, give the keys
another place with --subject-keys-to, or decline them. If keys cannot be copied,
or no member can sign the checkpoint, the entries are still backed up, and the
exit status is 1.

DEST belongs to one cluster, and passes to its successor after a failover. Any
other cluster, such as a restored one, needs one run with --take-over. That run
fails if DEST has entries that this ledger lacks, unless --discard-former confirms
that they are deleted.` + backupNote,
		Example: `  scribe backup ./backup
  scribe backup ./backup --recheck --prune-after 24h`,
		Args: cobra.ExactArgs(1),
	}
	bc.cmd = cmd
	warn := func(text string) { fmt.Fprintf(env.stderr, "scribe: backup: %s\n", oneLine(text)) }
	bc.opts = backup.Options{Warn: warn, Retrying: func(err error) { warn(err.Error() + "; retrying") }}
	cmd.Flags().BoolVar(&bc.opts.Recheck, "recheck", false, "also verify what is already in DEST, and replace corrupt objects other than tiles")
	cmd.Flags().DurationVar(&bc.opts.PruneAfter, "prune-after", 0,
		"delete segments and manifests in DEST that were superseded this long ago (default never)")
	cmd.Flags().BoolVar(&bc.opts.TakeOver, "take-over", false, "make this cluster the only owner of DEST")
	cmd.Flags().BoolVar(&bc.opts.DiscardFormer, "discard-former", false, "with --take-over, delete the entries that only DEST has")
	bc.keys.addFlags(cmd, "subject-keys-to", "keep the subject keys at `URL` from now on, instead of in DEST", "take this backup without the subject keys")
	return run.withClient(cmd, bc.run)
}

func (bc *backupCmd) run(ctx context.Context, c *client.Client, args []string) error {
	if bc.cmd.Flags().Changed("prune-after") && bc.opts.PruneAfter <= 0 {
		return &usageError{"--prune-after must be a positive duration, such as 24h"}
	}
	if bc.opts.DiscardFormer && !bc.opts.TakeOver {
		return &usageError{"--discard-former requires --take-over"}
	}
	keys, err := bc.keys.destination()
	if err != nil {
		return err
	}
	store, err := bc.env.openOrCreateBucket(args[0])
	if err != nil {
		return err
	}
	bc.opts.Client, bc.opts.Keys = c, keys
	return errors.Join(backupError(bc.takeBackup(ctx, store, bc.opts)), objopen.Close(store), bc.keys.close())
}

func (bc *backupCmd) takeBackup(ctx context.Context, store objstore.Store, opts backup.Options) error {
	var done func()
	opts.Progress, done = bc.out.startProgress("backing up")
	r, failure := backup.Take(ctx, store, opts)
	done()
	if r == nil {
		return failure
	}
	out := struct {
		backupJSON
		Copied      int               `json:"copied"` // number of segments
		CopiedBytes int64             `json:"copied_bytes"`
		PrunedBytes int64             `json:"pruned_bytes"`
		SubjectKeys *backup.KeyResult `json:"subject_keys,omitempty"`
		KeptUntil   time.Time         `json:"kept_until,omitzero"`
		Discarded   uint64            `json:"discarded_entries,omitempty"`
	}{backupJSON: backupOf(store, r.Published), Copied: r.Copied, CopiedBytes: r.Bytes, PrunedBytes: r.PrunedBytes,
		SubjectKeys: r.Keys, KeptUntil: r.KeptUntil, Discarded: r.Discarded}
	if !out.Signed && !errors.Is(failure, backup.ErrUnsigned) {
		fmt.Fprintln(bc.env.stderr, "scribe: backup: the backup's checkpoint is not signed, because the ledger has never had a signing key")
	}
	if bc.out.json {
		return cmp.Or(json.NewEncoder(bc.out.stdout).Encode(out), failure)
	}
	p := out.printSummary(bc.out.stdout)
	p.Printf("copied    %s, %s\n", humanize.Count(r.Copied, "segment", "segments"), humanize.Size(uint64(r.Bytes)))
	if k := r.Keys; k != nil && k.Declined {
		p.Printf("keys      declined: this backup restores no value that has a subject\n")
	} else if k != nil && k.Store != "" {
		p.Printf("keys      %d in %s; %d copied, %d removed as erased\n", k.Keys, humanize.Key(k.Store), k.Copied, k.Removed)
	}
	if opts.PruneAfter > 0 {
		p.Printf("pruned    %s\n", humanize.Size(uint64(out.PrunedBytes)))
	}
	return cmp.Or(p.Err, failure)
}

// backupJSON describes the contents of a backup.
type backupJSON struct {
	Backup   string `json:"backup"`
	Entries  uint64 `json:"entries"`
	Root     string `json:"root"`
	Segments int    `json:"segments"`
	Signed   bool   `json:"signed"` // the checkpoint has a signature; scribe verify --verifier-key checks it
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
	_, isTemporary := objstore.Temporary(err)
	switch {
	case errors.Is(err, context.Canceled):
		return errors.New("interrupted; run the command again to resume")
	case errors.As(err, new(*backup.HistoryError)):
		return fmt.Errorf("%w; back up to a new location, or, if this cluster should be the only one that backs up there, run the command "+
			"once with --take-over", err)
	case errors.As(err, new(*backup.DiscardError)):
		return fmt.Errorf("%w; to keep them, restore that backup or back up to a new location; to delete them, add --discard-former", err)
	case errors.Is(err, backup.ErrNoDeletion):
		return fmt.Errorf("%w; give the keys another place with --subject-keys-to, or decline them with --no-subject-keys", err)
	case errors.Is(err, keybackup.ErrUnavailable) && isTemporary:
		return fmt.Errorf("%w; run the command again when the store responds", err)
	case errors.Is(err, keybackup.ErrUnavailable):
		return fmt.Errorf("%w; name their place with --subject-keys-from, or restore without them with --no-subject-keys", err)
	case vfs.IsCorrupt(err):
		return &statusError{exitCorrupt, err.Error() + "; run scribe fsck to see what is corrupt and how to repair it"}
	}
	return err
}

// keyPlaces holds the flags that say where a backup's subject keys are, and the stores opened for them.
type keyPlaces struct {
	env     *environment
	url     string
	decline bool
	opened  []objstore.Store
}

func (k *keyPlaces) addFlags(cmd *cobra.Command, name, placeHelp, declineHelp string) {
	cmd.Flags().StringVar(&k.url, name, "", placeHelp)
	cmd.Flags().BoolVar(&k.decline, "no-subject-keys", false, declineHelp)
	cmd.MarkFlagsMutuallyExclusive(name, "no-subject-keys")
}

// addSourceFlags adds the flags of a command that reads a backup.
func (k *keyPlaces) addSourceFlags(cmd *cobra.Command) {
	k.addFlags(cmd, "subject-keys-from", "read the backup's subject keys at `URL`, if they have moved", "leave out the backup's subject keys")
}

func (k *keyPlaces) source() keybackup.Source {
	if k.decline {
		return keybackup.Source{Place: keybackup.None}
	}
	return keybackup.Source{Place: k.url, Open: k.opener(k.env.openBucket)}
}

// destination returns the options of a backup. The place is absolute, because the backup records it.
func (k *keyPlaces) destination() (backup.KeyOptions, error) {
	o := backup.KeyOptions{Decline: k.decline, Open: k.opener(k.env.openOrCreateBucket)}
	if k.url == "" {
		return o, nil
	}
	place, err := config.Tier{}.At(k.url)
	if err != nil {
		return o, &usageError{"--subject-keys-to: " + err.Error()}
	}
	if place.Backend == "dir" {
		place.Dir, err = filepath.Abs(place.Dir)
	}
	o.Place = place.Place()
	return o, err
}

// opener returns an Opener whose stores are closed by close.
func (k *keyPlaces) opener(open keybackup.Opener) keybackup.Opener {
	return func(url string) (objstore.Store, error) {
		store, err := open(url)
		if err != nil {
			return store, err
		}
		k.opened = append(k.opened, store)
		return store, nil
	}
}

func (k *keyPlaces) close() (err error) {
	for _, store := range k.opened {
		err = errors.Join(err, objopen.Close(store))
	}
	return err
}

// withKeyBackup passes use the objects of a key store in the format of scribe subject backup. name is
// such a file, or the location of a ledger's backup.
func (env *environment) withKeyBackup(ctx context.Context, name string, use func(io.Reader) error) error {
	if info, err := os.Stat(name); (err == nil && !info.IsDir()) || (err != nil && !strings.HasPrefix(name, "s3://") && !strings.HasPrefix(name, "dir:")) {
		return env.withTextStream(name, use)
	}
	places := keyPlaces{env: env}
	defer places.close()
	keys, err := openBackupKeys(ctx, name, places.opener(env.openBucket))
	if err != nil {
		return err
	}
	r, w := io.Pipe()
	var writer sync.WaitGroup
	defer writer.Wait()
	defer r.Close()
	writer.Go(func() { w.CloseWithError(writeKeys(ctx, w, keys, env.stderr)) })
	return use(r)
}

// openBackupKeys lists the subject keys of the backup at url, which may also be their own place.
func openBackupKeys(ctx context.Context, url string, open keybackup.Opener) (*subject.Copy, error) {
	store, err := open(url)
	if err != nil {
		return nil, err
	}
	record, err := keybackup.ReadRecord(ctx, store)
	if err != nil {
		return nil, err
	}
	if record.Format != 0 {
		store, err = open.Recorded(store, record.Place)
		if err != nil {
			return nil, err
		}
	}
	keys, err := subject.OpenCopy(ctx, store)
	if err == nil && !keys.HasKeyring() {
		return nil, fmt.Errorf("%s has no subject keys", store.Name())
	}
	return keys, err
}

// writeKeys writes the keyring and the intact keys, and their count. It names the corrupt keys in warnings.
// It omits the tombstones, which would erase live subjects if a clone of the ledger has made the backup.
func writeKeys(ctx context.Context, w io.Writer, keys *subject.Copy, warnings io.Writer) error {
	lines, count := json.NewEncoder(w), 0
	for o, err := range keys.Objects(ctx) {
		if subject.IsLost(err) && !o.IsKeyring() {
			fmt.Fprintf(warnings, "scribe: skipping a key: %s\n", oneLine(err.Error()))
			continue
		}
		if o.IsTombstone() {
			continue
		}
		if err == nil {
			err = lines.Encode(o)
		}
		count++
		if err != nil {
			return err
		}
	}
	return lines.Encode(map[string]int{"objects": count})
}
