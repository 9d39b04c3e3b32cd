package embedded

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/backup"
	"github.com/scribe-ledger/scribe/internal/storage/folder"
	"github.com/scribe-ledger/scribe/internal/storage/keybackup"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// BackupOptions configures [Backup]. The fields correspond to the flags of scribe backup.
type BackupOptions struct {
	// SubjectKeysDir is a directory for the subject keys, which later backups remember. By default they
	// are in the folder subject-keys of the backup.
	SubjectKeysDir string
	NoSubjectKeys  bool          // take the backup without the subject keys
	Recheck        bool          // also verify what the backup already has, and replace corrupt objects
	PruneAfter     time.Duration // if positive, delete the objects that were superseded this long ago
	// TakeOver makes this ledger the backup's only owner. A restored ledger needs it once to
	// continue its backup. It fails if the backup has entries that this ledger lacks.
	TakeOver bool
	// DiscardFormer lets TakeOver delete those entries.
	DiscardFormer bool
}

// BackupInfo describes a backup that was taken or restored.
type BackupInfo struct {
	Entries     uint64
	Root        string   // of the entries, in hexadecimal
	SubjectKeys int      // the number of keys
	Warnings    []string // problems that did not prevent the operation
}

// Backup updates the backup in the directory dest, so that it has every write that c's ledger had
// acknowledged before the call. The ledger keeps accepting writes. The backup is the one that scribe
// backup takes: incremental, verified, and with the subject keys, which need the master key file. Each
// call removes the keys that were erased since the last one. A protected ledger requires the
// backup or admin role.
// If keys cannot be copied, Backup still stores the entries, and returns their number with the error.
func Backup(ctx context.Context, c *client.Client, dest string, opts BackupOptions) (info BackupInfo, err error) {
	defer wrapError(&err, "back up")
	if opts.NoSubjectKeys && opts.SubjectKeysDir != "" {
		return info, errors.New("NoSubjectKeys and SubjectKeysDir exclude each other")
	}
	if opts.DiscardFormer && !opts.TakeOver {
		return info, errors.New("DiscardFormer requires TakeOver")
	}
	store, err := openFolder(ctx, dest, false)
	if err != nil {
		return info, err
	}
	keys := backup.KeyOptions{Decline: opts.NoSubjectKeys, Open: folderOpener(ctx, false)}
	if keys.Place, err = folderURL(opts.SubjectKeysDir); err != nil {
		return info, err
	}
	r, err := backup.Take(ctx, store, backup.Options{Client: c, Keys: keys, TakeOver: opts.TakeOver, DiscardFormer: opts.DiscardFormer,
		Recheck: opts.Recheck, PruneAfter: opts.PruneAfter, Warn: func(text string) { info.Warnings = append(info.Warnings, text) }})
	if r != nil {
		info.Entries, info.Root = r.Checkpoint.Size, r.Checkpoint.Root.String()
		if r.Keys != nil {
			info.SubjectKeys = r.Keys.Keys
		}
	}
	switch {
	case errors.As(err, new(*backup.HistoryError)):
		return info, fmt.Errorf("%w; if this ledger should be the backup's only owner, set BackupOptions.TakeOver", err)
	case errors.As(err, new(*backup.DiscardError)):
		return info, fmt.Errorf("%w; to keep them, restore that backup or back up to a new directory; "+
			"to delete them, set BackupOptions.DiscardFormer", err)
	case errors.Is(err, backup.ErrNoDeletion):
		return info, fmt.Errorf("%w; set BackupOptions.SubjectKeysDir or NoSubjectKeys", err)
	}
	return info, err
}

// RestoreOptions configures [Restore].
type RestoreOptions struct {
	SubjectKeysDir string // where the subject keys are, if they have moved since the backup
	NoSubjectKeys  bool   // restore the ledger without them
}

// Restore creates the data directory dir from the backup in the directory source, which it only reads.
// dir must be new, empty or left by an interrupted call. [Open] then serves the ledger with a new signing
// key, and with [WithMasterKeyFile] also the values that have a subject.
//
// The backup has the keys of people who were erased after it was taken, so the ledger withholds those values
// at first. Repeat the saved erasures with [client.Client.ReplayErasures]. If there are none, open the ledger
// with [WithErasuresDone]. No hold expires until [client.Client.MarkChecklist] has made the mark "holds".
func Restore(ctx context.Context, source, dir string, opts RestoreOptions) (info BackupInfo, err error) {
	defer wrapError(&err, "restore")
	store, err := openFolder(ctx, source, true)
	if err != nil {
		return info, err
	}
	if dir == "" {
		return info, errors.New("the name of the data directory is empty")
	}
	keys := keybackup.Source{Place: keybackup.None, Open: folderOpener(ctx, true)}
	if !opts.NoSubjectKeys {
		if keys.Place, err = folderURL(opts.SubjectKeysDir); err != nil {
			return info, err
		}
	}
	r, err := backup.Restore(ctx, store, backup.RestoreOptions{FS: vfs.NewOS(), Dir: dir, NodeID: 1, Keys: keys})
	if errors.Is(err, keybackup.ErrUnavailable) {
		return info, fmt.Errorf("%w; set RestoreOptions.SubjectKeysDir or NoSubjectKeys", err)
	} else if err != nil {
		return info, err
	}
	info = BackupInfo{Entries: r.Checkpoint.Size, Root: r.Checkpoint.Root.String(), SubjectKeys: r.Keys.Keys}
	if problem := r.Keys.Problem(); problem != "" {
		info.Warnings = []string{problem}
	}
	return info, nil
}

func wrapError(err *error, operation string) {
	if *err != nil {
		*err = fmt.Errorf("embedded: %s: %w", operation, *err)
	}
}

// folderURL returns the URL of a directory, or "" for an empty name.
func folderURL(dir string) (string, error) {
	if dir == "" {
		return "", nil
	}
	dir, err := filepath.Abs(dir)
	return "dir:" + dir, err
}

func folderOpener(ctx context.Context, mustExist bool) keybackup.Opener {
	return func(url string) (objstore.Store, error) { return openFolder(ctx, url, mustExist) }
}

// openFolder opens a directory, whose name may start with "dir:".
func openFolder(ctx context.Context, name string, mustExist bool) (objstore.Store, error) {
	if name == "" || strings.Contains(name, "://") {
		return nil, fmt.Errorf("%q is not a directory; use the scribe command for a bucket", name)
	}
	return folder.Open(ctx, vfs.NewOS(), strings.TrimPrefix(name, "dir:"), objstore.DirOptions{Existing: mustExist})
}
