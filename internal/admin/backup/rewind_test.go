package backup_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/client"
	"github.com/scribe-ledger/scribe/internal/admin/backup"
	"github.com/scribe-ledger/scribe/internal/admin/fsck"
	"github.com/scribe-ledger/scribe/internal/test/nodetest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

var errInterrupted = errors.New("interrupted")

// An interruptedStore fails every change after the first few.
type interruptedStore struct {
	objstore.Store
	mu   sync.Mutex
	left int
}

func (s *interruptedStore) isInterrupted() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.left--
	return s.left < 0
}

func (s *interruptedStore) Put(ctx context.Context, key string, body objstore.Body, opts objstore.PutOptions) (objstore.Object, error) {
	if s.isInterrupted() {
		return objstore.Object{}, errInterrupted
	}
	return s.Store.Put(ctx, key, body, opts)
}

func (s *interruptedStore) Replace(ctx context.Context, key string, body objstore.Body, etag string, opts objstore.PutOptions) (objstore.Object, error) {
	if s.isInterrupted() {
		return objstore.Object{}, errInterrupted
	}
	return s.Store.Replace(ctx, key, body, etag, opts)
}

func (s *interruptedStore) Delete(ctx context.Context, key string) error {
	if s.isInterrupted() {
		return errInterrupted
	}
	return s.Store.Delete(ctx, key)
}

func newStore() objstore.Store { return objstore.NewMem(objstore.MemOptions{Now: time.Now}) }

func cloneStore(t *testing.T, from objstore.Store) objstore.Store {
	to := newStore()
	for page, err := range objstore.Pages(t.Context(), from, "", "") {
		testkit.NoError(t, err)
		for _, o := range page.Objects {
			content, _, err := objstore.ReadAll(t.Context(), from, o.Key, 1<<30)
			testkit.NoError(t, err)
			head, err := from.Head(t.Context(), o.Key)
			testkit.NoError(t, err)
			_, err = to.Put(t.Context(), o.Key, objstore.BytesBody(content), objstore.PutOptions{Metadata: head.Metadata})
			testkit.NoError(t, err)
		}
	}
	return to
}

func TestInterruptedTakeOverLeavesABackup(t *testing.T) {
	const tile = merkle.TileWidth
	for name, c := range map[string]struct {
		oldSize, newSize  uint64
		sharesPublication bool
	}{
		"shorter":              {oldSize: 3*tile + 9, newSize: 2*tile + 9},
		"same size":            {oldSize: 2*tile + 9, newSize: 2*tile + 9},
		"longer":               {oldSize: 2*tile + 9, newSize: 3*tile + 9},
		"a shared publication": {oldSize: 2*tile + 9, newSize: 3*tile + 9, sharesPublication: true},
	} {
		t.Run(name, func(t *testing.T) {
			take := func(store objstore.Store, c *client.Client, isTakeOver bool) (*backup.Result, error) {
				return backup.Take(t.Context(), store, backup.Options{Client: c, TakeOver: isTakeOver, DiscardFormer: isTakeOver})
			}
			// grow writes entries until a backup has the given size.
			grow := func(s *nodetest.Server, size uint64) {
				put := func(count uint64) {
					ops := make([]ledger.WriteOp, count)
					for i := range ops {
						ops[i] = ledger.WriteOp{Op: tlog.OpPut, Key: fmt.Append(nil, i), Value: []byte("v")}
					}
					_, err := s.Node.Write(t.Context(), &ledger.Command{Ops: ops})
					testkit.NoError(t, err)
				}
				measure := func() uint64 {
					r, err := take(newStore(), s.Client, false)
					testkit.NoError(t, err)
					return r.State.TreeSize
				}

				// A backup adds entries of its own.
				put(1)
				first := measure()
				put(1)
				second := measure()
				overhead := second - first - 1
				put(size - second - overhead)
			}

			original := nodetest.Start(t, nodetest.ServerOptions{})
			grow(original, tile+9)
			first := newStore()
			_, err := take(first, original.Client, false)
			testkit.NoError(t, err)
			fs := vfs.NewMem()
			_, err = restoreInto(t, first, fs)
			testkit.NoError(t, err)
			restored := nodetest.Start(t, nodetest.ServerOptions{FS: fs})

			before := newStore()
			if c.sharesPublication {
				before = first
			}
			grow(original, c.oldSize)
			old, err := take(before, original.Client, false)
			testkit.NoError(t, err)
			grow(restored, c.newSize)

			for changes := 0; ; changes++ {
				store := cloneStore(t, before)
				taken, err := take(&interruptedStore{Store: store, left: changes}, restored.Client, true)
				if err == nil {
					if old.State.TreeSize != c.oldSize || taken.State.TreeSize != c.newSize {
						t.Errorf("the histories have %d and %d entries", old.State.TreeSize, taken.State.TreeSize)
					}
					return
				}
				if !errors.Is(err, errInterrupted) {
					t.Fatalf("after %d changes: %v", changes, err)
				}

				r, err := restoreInto(t, store, vfs.NewMem())
				if err != nil {
					t.Fatalf("restore after %d changes: %v", changes, err)
				}
				isOld := r.Checkpoint.Root == old.Checkpoint.Root
				if !isOld && r.State.TreeSize != c.newSize {
					t.Fatalf("after %d changes, the backup has %d entries", changes, r.State.TreeSize)
				}

				// Only discarding the old publication needs the flag.
				if isOld {
					if _, err := take(store, restored.Client, false); !errors.As(err, new(*backup.HistoryError)) {
						t.Fatalf("a plain backup after %d changes: %v", changes, err)
					}
				}
				if _, err := take(store, restored.Client, isOld); err != nil {
					t.Fatalf("the next backup after %d changes: %v", changes, err)
				}
				report, err := fsck.CheckBucket(t.Context(), fsck.BucketOptions{Store: store})
				if err != nil || !report.Clean {
					t.Fatalf("fsck after %d changes and the next backup: %+v, %v", changes, report, err)
				}
			}
		})
	}
}

func TestOvertakenCopyAsksForANewTarget(t *testing.T) {
	s := nodetest.Start(t, nodetest.ServerOptions{})
	_, err := s.Client.Put(t.Context(), "k", []byte("v"), client.PutOptions{})
	testkit.NoError(t, err)
	store := objstore.NewMem(objstore.MemOptions{Now: time.Now})
	_, err = backup.Take(t.Context(), store, backup.Options{Client: s.Client})
	testkit.NoError(t, err)
	testkit.NoError(t, archive.BeginRewind(t.Context(), store, "run"))

	_, err = archive.Copy(t.Context(), store, objstore.NewMem(objstore.MemOptions{}), archive.CopyOptions{Scratch: backup.NewScratch})
	if !errors.Is(err, archive.ErrReplaced) || !strings.Contains(err.Error(), "new target") {
		t.Error(err)
	}
}
