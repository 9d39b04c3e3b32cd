package backup_test

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/admin/backup"
	"github.com/scribe-ledger/scribe/internal/admin/fsck"
	"github.com/scribe-ledger/scribe/internal/storage/readonly/buckettest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

func TestRestoreContinuesAfterSweep(t *testing.T) {
	buckettest.SweepAtEveryRead(t, func(t *testing.T, s objstore.Store, first *archive.Published) {
		disk := vfs.NewMem()
		r, err := backup.Restore(t.Context(), s, backup.RestoreOptions{FS: disk, Dir: "data", NodeID: 1, WALFileBytes: 1 << 20})
		testkit.NoError(t, err)

		report, err := fsck.Check(t.Context(), fsck.Options{FS: disk, Dir: "data"})
		testkit.NoError(t, err)
		if !report.Clean || report.Entries != r.State.TreeSize || report.Entries < first.State.TreeSize {
			t.Errorf("%d entries were restored: %+v", r.State.TreeSize, report)
		}
		if left, _ := disk.List("data/incoming"); len(left) > 0 {
			t.Errorf("the downloads %q remain", left)
		}
	})
}
