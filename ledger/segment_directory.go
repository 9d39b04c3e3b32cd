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
	segmentsName   = "segments"
	incomingName   = "incoming" // staging area for snapshots
	quarantineName = "damaged"  // corrupt files kept for inspection
	filtersName    = "filters"  // key filters and proof blocks, which are derived from the segments
	manifestName   = "MANIFEST"
	segmentSuffix  = ".seg"
	// metaSuffix marks the metadata tail of a segment that has no local file.
	metaSuffix = ".meta"
	// temporarySuffix marks a file that is being written. Open removes any left by a crash.
	temporarySuffix = ".tmp"
)

// A directory names the ledger's files and performs file-level operations on them. It has no lock,
// so callers must not operate on the same file concurrently.
type directory struct {
	fs      vfs.FS
	path    string
	cluster string // Options.ClusterID
	logger  *slog.Logger
}

func (d *directory) segmentDir() string { return path.Join(d.path, segmentsName) }

func (d *directory) segmentFile(id string) string { return path.Join(d.segmentDir(), id+segmentSuffix) }

func (d *directory) metaFile(id string) string { return path.Join(d.segmentDir(), id+metaSuffix) }

func (d *directory) filterDir() string { return path.Join(d.path, filtersName) }

func (d *directory) filterFile(id string) string { return path.Join(d.filterDir(), id+".filter") }

func (d *directory) incomingDir() string { return path.Join(d.path, incomingName) }

// incomingSegment returns the path where a complete, verified segment waits for Install.
func (d *directory) incomingSegment(id string) string {
	return path.Join(d.incomingDir(), id+segmentSuffix)
}

func (d *directory) incomingMeta(id string) string { return path.Join(d.incomingDir(), id+metaSuffix) }

// incomingObject returns the path where a segment's object is staged. Fetch uses a different name,
// because both may download the object concurrently.
func (d *directory) incomingObject(g manifest.Segment) string {
	return path.Join(d.incomingDir(), fmt.Sprintf("%s-%x%s", infoOf(g).ID, g.Object.SHA256[:8], stagedSuffix))
}

// readManifest returns the state in the manifest, or an empty state if there is no manifest yet.
func (d *directory) readManifest() (*manifest.State, error) {
	name := path.Join(d.path, manifestName)
	b, err := vfs.ReadFile(d.fs, name, MaxSnapshotBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return &manifest.State{ClusterID: d.cluster}, nil
	}
	if err != nil {
		return nil, vfs.ClassifyReadError(name, 0, err)
	}
	state, err := manifest.Decode(b)
	if err != nil {
		corrupt := &vfs.CorruptError{File: name, Reason: err.Error() +
			"; the manifest lists all segments, so nothing can be served without it: restore it from a backup"}
		if at, ok := errors.AsType[*manifest.DecodeError](err); ok {
			corrupt.Offset = at.Offset
		}
		return nil, corrupt
	}
	if state.ClusterID != d.cluster {
		return nil, fmt.Errorf("%s belongs to cluster %s, but this node belongs to %s", name, state.ClusterID, d.cluster)
	}
	return state, nil
}

// writeManifest durably replaces the manifest.
func (d *directory) writeManifest(state *manifest.State) error {
	return vfs.WriteFileAtomic(d.fs, d.path, manifestName, state.Encode())
}

// hasFileOf reports whether the segment with this ID has a file or a metadata tail.
func (d *directory) hasFileOf(id string) bool {
	for _, name := range []string{d.metaFile(id), d.segmentFile(id)} {
		if _, err := d.fs.Stat(name); err == nil {
			return true
		}
	}
	return false
}
