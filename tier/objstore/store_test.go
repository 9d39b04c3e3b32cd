package objstore_test

import (
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/internal/storage/storetest"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

func TestMem(t *testing.T) {
	opts := objstore.MemOptions{PartBytes: 64 << 10}
	storetest.Run(t, storetest.Kit{
		Open: func(testing.TB) objstore.Store { return objstore.NewMem(opts) },
		OpenLocked: func(testing.TB) objstore.Store {
			locked := opts
			locked.Retention = time.Hour
			return objstore.NewMem(locked)
		},
		Large: 150_000,
	})
}

func TestDir(t *testing.T) {
	for name, open := range map[string]func(testing.TB) (vfs.FS, string){
		"OS":  func(t testing.TB) (vfs.FS, string) { return vfs.NewOS(), t.TempDir() },
		"Mem": func(testing.TB) (vfs.FS, string) { return vfs.NewMem(), "/cold" },
	} {
		t.Run(name, func(t *testing.T) {
			storetest.Run(t, storetest.Kit{
				Open: func(t testing.TB) objstore.Store {
					fsys, root := open(t)
					d, err := objstore.NewDir(fsys, root, objstore.DirOptions{LockPoll: time.Millisecond})
					if err != nil {
						t.Fatal(err)
					}
					return d
				},
				Large: 3 << 20,
			})
		})
	}
}
