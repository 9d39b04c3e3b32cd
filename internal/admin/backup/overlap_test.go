package backup_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/backup"
	"github.com/scribe-ledger/scribe/internal/admin/fsck"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// pausePoints are the changes after which a backup waits for another one.
var pausePoints = []string{
	"write " + objstore.ScratchPrefix + "rewind",
	"write " + objstore.SegmentPrefix,
	"write " + objstore.ManifestPrefix,
	"write " + objstore.LatestName,
	"delete " + objstore.ManifestPrefix,
	"delete " + objstore.SegmentPrefix,
	"never",
}

// A pausingStore calls pause after the first change whose description begins with point.
type pausingStore struct {
	objstore.Store
	point string
	pause func()
}

func (s pausingStore) note(change string) {
	if strings.HasPrefix(change, s.point) {
		s.pause()
	}
}

func (s pausingStore) Put(ctx context.Context, key string, body objstore.Body, opts objstore.PutOptions) (objstore.Object, error) {
	defer s.note("write " + key)
	return s.Store.Put(ctx, key, body, opts)
}

func (s pausingStore) Replace(ctx context.Context, key string, body objstore.Body, etag string, opts objstore.PutOptions) (objstore.Object, error) {
	defer s.note("write " + key)
	return s.Store.Replace(ctx, key, body, etag, opts)
}

func (s pausingStore) Delete(ctx context.Context, key string) error {
	defer s.note("delete " + key)
	return s.Store.Delete(ctx, key)
}

// startPaused writes an entry, and runs a backup until it pauses or ends. finish returns its result.
func startPaused(t *testing.T, store objstore.Store, opts backup.Options, point string) (finish func() (*backup.Result, error)) {
	_, err := opts.Client.Put(t.Context(), "k", []byte("v"), client.PutOptions{})
	testkit.NoError(t, err)

	paused, resume, done := make(chan struct{}), make(chan struct{}), make(chan struct{})
	pause := sync.OnceFunc(func() {
		close(paused)
		<-resume
	})

	var result *backup.Result
	go func() {
		defer close(done)
		result, err = backup.Take(t.Context(), pausingStore{store, point, pause}, opts)
	}()
	select {
	case <-paused:
	case <-done:
	}

	return func() (*backup.Result, error) {
		close(resume)
		<-done
		return result, err
	}
}

func restoreInto(t *testing.T, store objstore.Store, fs vfs.FS) (*backup.Restored, error) {
	return backup.Restore(t.Context(), store, backup.RestoreOptions{FS: fs, Dir: "data", NodeID: 1,
		RaftAddr: "127.0.0.1:1", WALFileBytes: 1 << 20})
}

// An overlap is a pair of backups of one ledger.
type overlap struct {
	isForeign                         bool // the location has another history
	isFirstTakeOver, isSecondTakeOver bool
	mustSucceed                       int
}

func TestOverlappingBackupsKeepEachOthersEntries(t *testing.T) {
	original := nodetest.Start(t, nodetest.ServerOptions{})
	shared, foreign := newStore(), newStore()
	for _, store := range []objstore.Store{shared, foreign} {
		_, err := startPaused(t, store, backup.Options{Client: original.Client}, "never")()
		testkit.NoError(t, err)
	}

	// The backups mostly wait for checkpoints, so all series run concurrently.
	var series sync.WaitGroup
	defer series.Wait()
	for name, o := range map[string]overlap{
		"two plain backups":                {mustSucceed: 2},
		"a needless take-over, then plain": {isFirstTakeOver: true, mustSucceed: 2},
		"plain, then a needless take-over": {isSecondTakeOver: true, mustSucceed: 2},
		"a take-over, then plain":          {isForeign: true, isFirstTakeOver: true, mustSucceed: 1},
		"two take-overs":                   {isForeign: true, isFirstTakeOver: true, isSecondTakeOver: true, mustSucceed: 1},
	} {
		for _, point := range pausePoints {
			series.Go(func() {
				t.Run(name+", after "+point, func(t *testing.T) { o.run(t, shared, foreign, point) })
			})
		}
	}
}

// run restores a ledger from shared, and pauses its first backup at one point and the second at each.
func (o overlap) run(t *testing.T, shared, foreign objstore.Store, firstPoint string) {
	fs := vfs.NewMem()
	_, err := restoreInto(t, shared, fs)
	testkit.NoError(t, err)
	c := nodetest.Start(t, nodetest.ServerOptions{FS: fs}).Client

	before := foreign
	if !o.isForeign {
		before = newStore()
		_, err := backup.Take(t.Context(), before, backup.Options{Client: c})
		testkit.NoError(t, err)
	}

	for _, secondPoint := range pausePoints {
		store := cloneStore(t, before)
		finishFirst := startPaused(t, store, backup.Options{Client: c, TakeOver: o.isFirstTakeOver, DiscardFormer: o.isForeign}, firstPoint)
		finishSecond := startPaused(t, store, backup.Options{Client: c, TakeOver: o.isSecondTakeOver, DiscardFormer: o.isForeign}, secondPoint)

		first, firstErr := finishFirst()
		second, secondErr := finishSecond()
		if err := checkOverlap(t, store, o.mustSucceed, first, second); err != nil {
			t.Errorf("the second pauses after %q: %v; the backups returned %v and %v", secondPoint, err, firstErr, secondErr)
		}
	}
}

// checkOverlap returns an error unless the backup is intact, and has the entries of each successful run.
func checkOverlap(t *testing.T, store objstore.Store, mustSucceed int, results ...*backup.Result) error {
	restored, err := restoreInto(t, store, vfs.NewMem())
	if err != nil {
		return err
	}

	for _, r := range results {
		if r == nil {
			continue
		}
		mustSucceed--
		if r.State.TreeSize > restored.State.TreeSize {
			return fmt.Errorf("%d entries were backed up, but %d are restored", r.State.TreeSize, restored.State.TreeSize)
		}
	}
	if mustSucceed > 0 {
		return errors.New("too few backups have succeeded")
	}

	report, err := fsck.CheckBucket(t.Context(), fsck.BucketOptions{Store: store})
	if err == nil && !report.Clean {
		return fmt.Errorf("fsck has found %+v", report.Findings)
	}
	return err
}
