package backup

import (
	"testing"

	"github.com/scribe-ledger/scribe/internal/storage/readonly/buckettest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
)

func TestBackupFollowsAConcurrentPrune(t *testing.T) {
	buckettest.SweepAtEveryRead(t, func(t *testing.T, s objstore.Store, _ *archive.Published) {
		run := &backupRun{store: s}
		testkit.NoError(t, run.scanStore(t.Context()))
	})
}
