package objstore_test

import (
	"testing"

	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

func TestRangeCacheWorksOnDiskOfUnknownSize(t *testing.T) {
	c := openCache(t, vfs.NewInject(vfs.NewMem(), func(op vfs.Op) (d vfs.Decision) {
		if op.Kind == vfs.OpSpace {
			d.Err = vfs.ErrUnknownSpace
		}
		return d
	}), 1<<20)
	o := cacheObject(1)
	readThrough(t, c, o, 0, 100)
	readThrough(t, c, o, 0, 100)
	if !readThrough(t, c, o, 0, 100) {
		t.Error("the range was not cached")
	}
}

func TestRangeCacheFollowsLoweredLimit(t *testing.T) {
	fsys, limit := vfs.NewMem(), int64(1<<30)
	c, err := objstore.OpenRangeCache(objstore.RangeCacheOptions{FS: fsys, Dir: "cache", MaxBytes: 2 << 20,
		LimitBytes: func() int64 { return limit }})
	if err != nil {
		t.Fatal(err)
	}
	fill := func(o *objstore.SealedObject) {
		for i := range int64(200) {
			readThrough(t, c, o, i/2<<14, 1<<14)
		}
	}
	fill(cacheObject(1))
	if used := fsys.Used(); used < 1<<20 {
		t.Fatalf("the cache has only %d bytes", used)
	}
	limit = 256 << 10
	c.Trim()
	trimmed := fsys.Used()
	fill(cacheObject(2))
	if slack := int64(16 << 10); trimmed == 0 || max(trimmed, fsys.Used()) > limit+slack {
		t.Errorf("the cache has %d bytes after Trim, and then %d", trimmed, fsys.Used())
	}
}
