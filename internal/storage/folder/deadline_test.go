package folder

import (
	"context"
	"errors"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scribe-ledger/scribe/internal/base/watchdog"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// A hangingFS calls wait in an operation that each kind of request needs.
type hangingFS struct {
	vfs.FS
	wait func()
}

func (h hangingFS) Stat(name string) (vfs.Info, error) { h.wait(); return h.FS.Stat(name) }

func (h hangingFS) Open(name string) (vfs.File, error) {
	f, err := h.FS.Open(name)
	return hangingFile{f, h.wait}, err
}

type hangingFile struct {
	vfs.File
	wait func()
}

func (h hangingFile) ReadAt(p []byte, off int64) (int, error) { h.wait(); return h.File.ReadAt(p, off) }

func TestHungFolder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var isHung atomic.Bool
		resumed, ctx, body := make(chan struct{}), t.Context(), objstore.BytesBody([]byte("value"))
		fsys := hangingFS{vfs.NewMem(), func() {
			if isHung.Load() {
				<-resumed
			}
		}}
		s := New(fsys, "cold", objstore.DirOptions{})
		_, err := s.Put(ctx, "k", body, objstore.PutOptions{})
		testkit.NoError(t, err)
		opened, err := s.Get(ctx, "k", 0, objstore.Rest)
		testkit.NoError(t, err)

		isHung.Store(true)
		for name, call := range map[string]func() error{
			"open":    func() error { _, err := Open(ctx, fsys, "cold", objstore.DirOptions{Existing: true}); return err },
			"get":     func() error { _, err := s.Get(ctx, "k", 0, 1); return err },
			"read":    func() error { _, err := io.ReadAll(opened); return errors.Join(err, opened.Close()) },
			"head":    func() error { _, err := s.Head(ctx, "k"); return err },
			"list":    func() error { _, err := s.List(ctx, "", "", 0); return err },
			"put":     func() error { _, err := s.Put(ctx, "new", body, objstore.PutOptions{}); return err },
			"replace": func() error { _, err := s.Replace(ctx, "latest", body, "", objstore.PutOptions{}); return err },
			"delete":  func() error { return s.Delete(ctx, "new") },
		} {
			err := call()
			if _, isTemporary := objstore.Temporary(err); !isTemporary || !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("%s gives %v", name, err)
			}
		}
		for range watchdog.MaxAbandoned {
			_, _ = s.Head(ctx, "k")
		}
		began := time.Now()
		if _, err := s.Head(ctx, "k"); !errors.Is(err, errHung) || time.Since(began) > 0 {
			t.Errorf("beyond the limit of abandoned operations: %v after %v", err, time.Since(began))
		}

		close(resumed)
		synctest.Wait()
		_, err = s.Head(ctx, "k")
		testkit.NoError(t, err)
	})
}
