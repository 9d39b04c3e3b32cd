package ledger

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"

	"github.com/cespare/xxhash/v2"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/vfs"
)

const (
	// installName is the marker file of a snapshot installation.
	installName = "INSTALL"
	// maxInstallBytes limits the size of the marker file.
	maxInstallBytes = 4 << 10
)

// An Installation is the marker of a snapshot installed on this node. It remains until the owner
// has reset the log to start after the snapshot and calls ForgetInstallation.
type Installation struct {
	Index   uint64 `json:"index"`
	Term    uint64 `json:"term"`
	Rebuilt bool   `json:"rebuilt"` // the snapshot replaced a corrupt or diverged state
	// Manifest is the checksum of the manifest to install. While the incoming directory holds a
	// manifest with this checksum, some files may not have been moved yet.
	Manifest uint64 `json:"manifest"`
}

// ReadInstallation returns the installation marker in a ledger's directory, or false if there is
// none.
func ReadInstallation(fsys vfs.FS, dir string) (Installation, bool, error) {
	var marker Installation
	name := path.Join(dir, installName)
	b, err := vfs.ReadFile(fsys, name, maxInstallBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return marker, false, nil
	}
	if err != nil {
		return marker, false, err
	}
	if err := json.Unmarshal(b, &marker); err != nil {
		return marker, false, &vfs.CorruptError{File: name, Reason: "invalid installation marker: " + string(b)}
	}
	return marker, true, nil
}

// ForgetInstallation removes the marker for index. Call it once the log starts at that index.
func (l *Ledger) ForgetInstallation(index uint64) error {
	marker, ok, err := ReadInstallation(l.opts.FS, l.opts.Dir)
	if err != nil || !ok || marker.Index != index {
		return err
	}
	if err := l.opts.FS.Remove(path.Join(l.opts.Dir, installName)); err != nil {
		return err
	}
	return l.opts.FS.SyncDir(l.opts.Dir)
}

func (marker Installation) write(fsys vfs.FS, dir string) error {
	b, err := json.Marshal(marker)
	if err != nil {
		return err
	}
	return vfs.WriteFileAtomic(fsys, dir, installName, append(b, '\n'))
}

// PutRestored prepares a new directory so that the next Open starts from a published state, as if
// installing a snapshot. It writes the manifest to the incoming directory, with its membership
// replaced by members, and writes the installation marker. The owner must start the log after that
// state (see Installation). Until Open, PutRestored may be called again, even with a different
// state.
func PutRestored(fsys vfs.FS, dir string, published *manifest.State, members []byte) error {
	state, err := published.WithMembers(members)
	if err != nil {
		return fmt.Errorf("ledger: restore: %w", err)
	}
	incoming, encoded := path.Join(dir, incomingName), state.Encode()
	if err := fsys.MkdirAll(incoming); err != nil {
		return fmt.Errorf("ledger: restore: %w", err)
	}
	if err := vfs.WriteFileAtomic(fsys, incoming, manifestName, encoded); err != nil {
		return fmt.Errorf("ledger: restore: %w", err)
	}
	marker := Installation{Index: state.AppliedIndex, Term: state.AppliedTerm, Manifest: xxhash.Sum64(encoded)}
	if err := marker.write(fsys, dir); err != nil { // this also syncs the directory's entries
		return fmt.Errorf("ledger: restore: %w", err)
	}
	return nil
}

// RestoredSegment returns the path for a segment that has no object. The caller must place the
// segment's verified file there before calling PutRestored.
func RestoredSegment(dir string, g *manifest.Segment) string {
	return (&directory{path: dir}).incomingSegment(infoOf(*g).ID)
}

// IsInstallationFile reports whether a name in a ledger's directory belongs to an installation.
func IsInstallationFile(name string) bool {
	return name == installName || name == incomingName || name == installName+temporarySuffix
}
