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

// The files and folders by which a data directory is judged. What is in them is the business of other packages.
const (
	FileName     = "IDENTITY"
	LockName     = "LOCK" // held by the process that uses the directory
	ManifestName = "MANIFEST"
	RebuildName  = "REBUILD" // there while the node's state is not to be trusted; it holds the reason
	// KeysName is there from before the directory holds keys of clients, and says so whatever becomes of the state. It is a file of
	// its own because programs of level 0 take a field of IDENTITY that they do not know for damage.
	KeysName   = "PROTECTED"
	LogDir     = "wal"
	SegmentDir = "segments"
	// A fail-back (package rejoin) has a file while it is under way, and leaves the tail and the former state in folders.
	FailbackName = "FAILBACK"
	TailDir      = "tails"
	FormerDir    = "former"
)

// HasKeys says whether a directory is that of a protected ledger, so far as it knows.
func HasKeys(fsys vfs.FS, dir string) bool {
	_, err := fsys.Stat(path.Join(dir, KeysName))
	return err == nil
}

// MarkKeys notes that a directory is about to hold keys of clients. That is durable when it returns.
func MarkKeys(fsys vfs.FS, dir string) error {
	return vfs.WriteFileAtomic(fsys, dir, KeysName, []byte("The ledger has keys, or is about to. A node without them is open to nobody.\n"))
}

// folders of a data directory. None of them can be a data directory itself.
var folders = []string{LogDir, SegmentDir, "cold", "cache", "incoming", "damaged"}

// Remains are what a directory without IDENTITY holds of a ledger.
type Remains struct {
	// Found names them, for people. Empty: nothing of a ledger was ever written, and the directory is new, or its first start was
	// cut short.
	Found string
	// LogDamaged says that the log is damaged. If nothing else was found it may have held something. Who opens the log is told
	// what is wrong with it.
	LogDamaged bool
}

// FindRemains judges a directory without IDENTITY, and changes nothing in it. An error says that it could not be read.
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
		r.Found = "a log, that of " + log.Owner.String() + ","
	}
	return r, nil
}

// CheckNew refuses a directory without IDENTITY that must not become a new node's: it has remains of a ledger, or is a part of
// another data directory. Errors: *RefusedError, and the file system's.
func CheckNew(fsys vfs.FS, dir string) error {
	if whole, part := path.Split(path.Clean(dir)); slices.Contains(folders, part) {
		if _, err := fsys.Stat(path.Join(whole, FileName)); err == nil {
			return &RefusedError{Dir: dir, Reason: fmt.Sprintf("it is a part of the data directory %s; use that, or an empty directory "+
				"elsewhere", path.Clean(whole))}
		}
	}
	remains, err := FindRemains(fsys, dir)
	if err == nil && remains.Found != "" {
		err = &RefusedError{Dir: dir, Reason: fmt.Sprintf("it holds %s but no %s file; restore that file, or use an empty directory",
			remains.Found, FileName)}
	}
	return err
}

// ClusterOf names the cluster that a directory's node belongs to. It is empty for a directory that may become a new node's;
// errors are those of Read and CheckNew.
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
