package signer

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// maxUseBytes limits the size of a CheckpointUse's file.
const maxUseBytes = 4096

// A CheckpointUse is a file that records which cluster has continued an origin from a checkpoint.
//
// That cluster signs further checkpoints, so the checkpoint is never the newest one again. A later
// restore of the same backup cannot see this in the backup, and has lost the data directory. The record
// is therefore kept beside the checkpoint's file, where it lasts as long as a leftover setting works.
type CheckpointUse struct {
	fsys vfs.FS
	name string
}

// NewCheckpointUse returns the record for the checkpoint in the named file. It performs no I/O.
func NewCheckpointUse(fsys vfs.FS, checkpointFile string) *CheckpointUse {
	return &CheckpointUse{fsys: fsys, name: checkpointFile + ".used"}
}

// claim durably records that cluster continues from c. If another cluster has continued from c or from a
// later checkpoint, claim records nothing and describes that. u may be nil.
func (u *CheckpointUse) claim(cluster string, c tlog.Checkpoint) (problem string, err error) {
	if u == nil {
		return "", nil
	}
	content, err := vfs.ReadFile(u.fsys, u.name, maxUseBytes)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}

	if err == nil {
		var user, origin string
		var size uint64
		if _, err := fmt.Sscan(string(content), &user, &origin, &size); err != nil {
			return "", fmt.Errorf("%s does not name a cluster, an origin and a size: %w", u.name, err)
		}
		isSpent := origin == c.Origin && size >= c.Size
		switch {
		case isSpent && user == cluster:
			return "", nil
		case isSpent:
			return fmt.Sprintf("cluster %s has already continued from the checkpoint and may have signed newer ones, as %s "+
				"records: the setting is left over from an earlier restore", user, u.name), nil
		}
	}

	record := fmt.Appendf(nil, "%s %s %d\n", cluster, c.Origin, c.Size)
	return "", vfs.WriteFileAtomic(u.fsys, filepath.Dir(u.name), filepath.Base(u.name), record)
}
