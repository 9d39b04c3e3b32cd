package identity

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"

	"github.com/scribe-ledger/scribe/raft"
	"github.com/scribe-ledger/scribe/vfs"
	"github.com/scribe-ledger/scribe/wal"
)

// The files and directories that determine the state of a data directory. Other packages own their
// contents.
const (
	FileName     = "IDENTITY"
	LockName     = "LOCK" // locked by the process that uses the directory
	ManifestName = "MANIFEST"
	RebuildName  = "REBUILD" // exists while the node's state is untrusted; contains the reason
	// KeysName is created before the directory holds any access keys, and marks the ledger as
	// protected even if its state is lost. It is a separate file because level 0 binaries treat an
	// unknown IDENTITY field as corruption.
	KeysName = "PROTECTED"
	// AdminKeyName holds the SHA-256 of an admin key that the node must add to the ledger, in hex.
	AdminKeyName = "ADMIN_KEY"
	LogDir       = "wal"
	SegmentDir   = "segments"
	// A failback (package recovery) keeps a file while in progress, and saves the unreplicated
	// writes and the previous state in two directories.
	FailbackName = "FAILBACK"
	TailDir      = "tails"
	FormerDir    = "former"
)

// StoreName is the file in the data directory that records the location of the ledger's object
// store. Segments may exist only there, so a node started without store settings uses the recorded
// store. The file holds no credentials, and is not written for a private store.
const StoreName = "STORE"

// BackupTimeName is the file with the time of the last backup.
const BackupTimeName = "LAST_BACKUP"

// HasKeys reports whether the directory is marked as belonging to a protected ledger.
func HasKeys(fsys vfs.FS, dir string) bool {
	_, err := fsys.Stat(path.Join(dir, KeysName))
	return err == nil
}

// MarkKeys durably records that the directory is about to hold access keys.
func MarkKeys(fsys vfs.FS, dir string) error {
	return vfs.WriteFileAtomic(fsys, dir, KeysName, []byte("The ledger has keys, or is about to. A node without them is open to nobody.\n"))
}

// subdirs are the subdirectories of a data directory. None may be used as a data directory itself.
var subdirs = []string{LogDir, SegmentDir, "cold", "cache", "incoming", "damaged", "filters", "extracts"}

// Remains describes the ledger data in a directory without IDENTITY.
type Remains struct {
	// Found is a human-readable description. It is empty if no ledger data was ever written: the
	// directory is new, or its first start was interrupted.
	Found string
	// LogDamaged indicates that the log is corrupt, so it may have held data even if Found is
	// empty. Opening the log reports the details.
	LogDamaged bool
}

// FindRemains inspects a directory without IDENTITY and does not modify it. It returns an error if
// the directory cannot be read.
func FindRemains(fsys vfs.FS, dir string) (Remains, error) {
	switch _, err := fsys.Stat(path.Join(dir, ManifestName)); {
	case err == nil:
		return Remains{Found: "a ledger"}, nil
	case !errors.Is(err, fs.ErrNotExist):
		return Remains{}, err
	}
	segments, err := fsys.List(path.Join(dir, SegmentDir))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return Remains{}, err
	}
	if len(segments) > 0 {
		return Remains{Found: "segments of a ledger"}, nil
	}
	log, err := wal.Inspect(wal.InspectOptions{FS: fsys, Dir: path.Join(dir, LogDir)})
	if errors.Is(err, fs.ErrNotExist) {
		return Remains{}, nil
	}
	if err != nil {
		return Remains{}, err
	}
	r := Remains{LogDamaged: len(log.Faults) > 0}
	if log.Last > 0 || log.Hard != (raft.HardState{}) {
		r.Found = "a log that belongs to " + log.Owner.String() + ","
	}
	return r, nil
}

// CheckNew returns a *RefusedError if a directory without IDENTITY must not be used for a new node,
// because it holds ledger data or is inside another data directory. It also returns file system
// errors.
func CheckNew(fsys vfs.FS, dir string) error {
	if whole, part := path.Split(path.Clean(dir)); slices.Contains(subdirs, part) {
		if _, err := fsys.Stat(path.Join(whole, FileName)); err == nil {
			return &RefusedError{Dir: dir, Reason: fmt.Sprintf("the directory is a part of the data directory %s; use that directory, or an empty directory "+
				"elsewhere", path.Clean(whole))}
		}
	}
	remains, err := FindRemains(fsys, dir)
	if err != nil {
		return err
	}
	if remains.Found != "" {
		return &RefusedError{Dir: dir, Reason: fmt.Sprintf("the directory holds %s but no %s file; restore that file, or use an empty directory",
			remains.Found, FileName)}
	}
	return nil
}

// ClusterOf returns the ID of the directory's cluster, or "" if the directory may be used for a new
// node. It returns the errors of Read and CheckNew.
func ClusterOf(fsys vfs.FS, dir string) (cluster string, err error) {
	r, err := Read(fsys, dir)
	switch {
	case err != nil:
		return "", err
	case r == nil:
		return "", CheckNew(fsys, dir)
	}
	return r.ClusterID, nil
}
