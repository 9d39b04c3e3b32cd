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
	// installName is the note that a snapshot is being installed.
	installName = "INSTALL"
	// maxInstallBytes bounds what is read as a note.
	maxInstallBytes = 4 << 10
)

// Installation is the note of a snapshot that was installed here. It stays until the owner has made the log begin where the
// snapshot ends, and calls ForgetInstallation.
type Installation struct {
	Index   uint64 `json:"index"`
	Term    uint64 `json:"term"`
	Rebuilt bool   `json:"rebuilt"` // it took the place of a state that was damaged or had diverged
	// Manifest is the checksum of the manifest to be installed. While a manifest with this checksum stands in the
	// incoming directory, files may still have to be moved.
	Manifest uint64 `json:"manifest"`
}

// ReadInstallation returns the note of the last snapshot that was installed in a ledger's directory; false when there is
// none, or it was forgotten.
func ReadInstallation(fsys vfs.FS, dir string) (Installation, bool, error) {
	var note Installation
	name := path.Join(dir, installName)
	b, err := vfs.ReadFile(fsys, name, maxInstallBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return note, false, nil
	}
	if err != nil {
		return note, false, err
	}
	if err := json.Unmarshal(b, &note); err != nil {
		return note, false, &vfs.CorruptError{File: name, Reason: "it is no note of an installation: " + string(b)}
	}
	return note, true, nil
}

// ForgetInstallation removes the note of that index, once the log begins there.
func (l *Ledger) ForgetInstallation(index uint64) error {
	note, ok, err := ReadInstallation(l.opts.FS, l.opts.Dir)
	if err != nil || !ok || note.Index != index {
		return err
	}
	if err := l.opts.FS.Remove(path.Join(l.opts.Dir, installName)); err != nil {
		return err
	}
	return l.opts.FS.SyncDir(l.opts.Dir)
}

func (note Installation) write(fsys vfs.FS, dir string) error {
	b, err := json.Marshal(note)
	if err != nil {
		return err
	}
	return vfs.WriteFileAtomic(fsys, dir, installName, append(b, '\n'))
}

// PutRestored prepares a new directory so that the next Open begins with a published state, as if a snapshot had been
// installed: the manifest waits in the incoming directory, beside the note that it is to be installed. The owner makes the
// log begin behind it (Installation). members replaces the membership in the state. It may be called again until Open, with
// another state too.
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
	note := Installation{Index: state.AppliedIndex, Term: state.AppliedTerm, Manifest: xxhash.Sum64(encoded)}
	if err := note.write(fsys, dir); err != nil { // with it the directory's own names are durable
		return fmt.Errorf("ledger: restore: %w", err)
	}
	return nil
}

// RestoredSegment is where the verified file of a segment without an object must be before PutRestored.
func RestoredSegment(dir string, g *manifest.Segment) string {
	return (&directory{path: dir}).incomingSegment(infoOf(*g).ID)
}

// IsOfInstallation says whether a name in a ledger's directory belongs to an installation.
func IsOfInstallation(name string) bool {
	return name == installName || name == incomingName || name == installName+temporarySuffix
}
