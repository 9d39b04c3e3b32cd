package ledger

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/vfs"
)

const (
	segmentsName  = "segments"
	incomingName  = "incoming" // what another state is staged in
	damagedName   = "damaged"  // what people may want to look at
	manifestName  = "MANIFEST"
	segmentSuffix = ".seg"
	// metaSuffix is that of the meta tail of a segment that this member has no file of.
	metaSuffix = ".meta"
	// temporarySuffix is that of a file which is being written. The next Open removes what a crash has left of them.
	temporarySuffix = ".tmp"
)

// directory names a ledger's files, and works on them whatever their content. It has no lock: its callers make sure that no
// two of them work on the same file.
type directory struct {
	fs      vfs.FS
	path    string
	cluster string // Options.ClusterID
	logger  *slog.Logger
}

func (d *directory) segmentDir() string { return path.Join(d.path, segmentsName) }

func (d *directory) segmentFile(id string) string { return path.Join(d.segmentDir(), id+segmentSuffix) }

func (d *directory) metaFile(id string) string { return path.Join(d.segmentDir(), id+metaSuffix) }

func (d *directory) incomingDir() string { return path.Join(d.path, incomingName) }

// incomingSegment is where a segment that is complete and verified waits for Install.
func (d *directory) incomingSegment(id string) string {
	return path.Join(d.incomingDir(), id+segmentSuffix)
}

func (d *directory) incomingMeta(id string) string { return path.Join(d.incomingDir(), id+metaSuffix) }

// incomingObject is where the object of a segment is staged. Objects that Fetch brings have another name: both may come at once.
func (d *directory) incomingObject(g manifest.Segment) string {
	return path.Join(d.incomingDir(), fmt.Sprintf("%s-%x%s", infoOf(g).ID, g.Object.SHA256[:8], stagedSuffix))
}

// readManifest returns the recorded state; an empty one where there is no manifest yet.
func (d *directory) readManifest() (*manifest.State, error) {
	name := path.Join(d.path, manifestName)
	b, err := vfs.ReadFile(d.fs, name, MaxSnapshotBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return &manifest.State{ClusterID: d.cluster}, nil
	}
	if err != nil {
		return nil, vfs.Damage(name, 0, err)
	}
	state, err := manifest.Decode(b)
	if err != nil {
		corrupt := &vfs.CorruptError{File: name, Reason: err.Error() +
			"; the manifest lists all segments, so nothing can be served without it: restore it from a backup"}
		var at *manifest.DecodeError
		if errors.As(err, &at) {
			corrupt.Offset = at.Offset
		}
		return nil, corrupt
	}
	if state.ClusterID != d.cluster {
		return nil, fmt.Errorf("%s belongs to cluster %s, this node to %s", name, state.ClusterID, d.cluster)
	}
	return state, nil
}

// writeManifest replaces the recorded state, durably.
func (d *directory) writeManifest(state *manifest.State) error {
	return vfs.WriteFileAtomic(d.fs, d.path, manifestName, state.Encode())
}
