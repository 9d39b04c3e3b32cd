package storage

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing"

	"github.com/hanwen/go-fuse/v2/fs"
	"github.com/hanwen/go-fuse/v2/fuse"

	"github.com/scribe-ledger/scribe/internal/test/e2e"
)

// A badDisk is an in-process FUSE file system that passes every operation through, except for reads
// of bad sectors. Segment files bypass the page cache, so every such read fails, as on a disk
// larger than memory. Mounting requires root and /dev/fuse.
type badDisk struct {
	mu   sync.Mutex
	bad  []uint64 // inodes of files that have a bad sector in the middle
	hits int      // reads that failed
}

// newBadDisk mounts a badDisk on an empty directory.
func newBadDisk(t testing.TB, dir string) *badDisk {
	t.Helper()
	d, below := &badDisk{}, t.TempDir()
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	var st syscall.Stat_t
	if err := syscall.Stat(below, &st); err != nil {
		t.Fatal(err)
	}
	root := &fs.LoopbackRoot{Path: below, Dev: st.Dev}
	node := &badDiskNode{LoopbackNode: &fs.LoopbackNode{RootData: root}, disk: d}
	root.RootNode = node
	server, err := fs.Mount(dir, node, &fs.Options{MountOptions: fuse.MountOptions{DirectMountStrict: true, FsName: "bad-disk"}})
	if err != nil {
		t.Fatalf("mount a disk with bad sectors (as root, with /dev/fuse): %v", err)
	}
	t.Cleanup(func() {
		if err := server.Unmount(); err != nil {
			t.Errorf("unmount %s: %v", dir, err)
		}
	})
	return d
}

// addBadSector makes the middle of file unreadable until the file is replaced.
func (d *badDisk) addBadSector(t testing.TB, file string) {
	t.Helper()
	if !d.tryAddBadSector(file) {
		t.Fatalf("%s does not exist", file)
	}
}

func (d *badDisk) tryAddBadSector(file string) bool {
	info, err := os.Stat(file)
	if err != nil {
		return false
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.bad = append(d.bad, info.Sys().(*syscall.Stat_t).Ino)
	return true
}

func (d *badDisk) failedReads() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.hits
}

// A badDiskNode is a file or directory on a badDisk.
type badDiskNode struct {
	*fs.LoopbackNode
	disk *badDisk
}

// WrapChild implements fs.NodeWrapChilder.
func (n *badDiskNode) WrapChild(_ context.Context, child fs.InodeEmbedder) fs.InodeEmbedder {
	return &badDiskNode{LoopbackNode: child.(*fs.LoopbackNode), disk: n.disk}
}

// Open implements fs.NodeOpener.
func (n *badDiskNode) Open(ctx context.Context, flags uint32) (fs.FileHandle, uint32, syscall.Errno) {
	f, how, errno := n.LoopbackNode.Open(ctx, flags)
	if flags&syscall.O_ACCMODE == syscall.O_RDONLY && filepath.Base(filepath.Dir(n.Path(n.Root()))) == "segments" {
		how |= fuse.FOPEN_DIRECT_IO
	}
	return f, how, errno
}

// Read implements fs.NodeReader.
func (n *badDiskNode) Read(ctx context.Context, f fs.FileHandle, p []byte, off int64) (fuse.ReadResult, syscall.Errno) {
	n.disk.mu.Lock()
	bad := slices.Contains(n.disk.bad, n.StableAttr().Ino)
	n.disk.mu.Unlock()
	if bad {
		var out fuse.AttrOut
		if errno := n.Getattr(ctx, f, &out); errno != 0 {
			return nil, errno
		}
		if sector := int64(out.Size / 2); off <= sector && sector < off+int64(len(p)) {
			n.disk.mu.Lock()
			defer n.disk.mu.Unlock()
			n.disk.hits++
			return nil, syscall.EIO
		}
	}
	return f.(fs.FileReader).Read(ctx, p, off)
}

// TestBadSector makes a sector of a segment unreadable. Reads that need it fail or wait for the
// repair, other reads continue, and the segment is restored from the object store.
func TestBadSector(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	disk := newBadDisk(t, dir)
	s := e2e.Start(t, e2e.Options{Dir: dir, Env: append(e2e.NoCompaction(), "SCRIBE_TIER_DIR="+t.TempDir(), "SCRIBE_STORAGE_BLOCK_CACHE_BYTES=0")})
	values := s.Fill("one")
	s.Publish()
	disk.addBadSector(t, s.SegmentFiles()[0])
	if out, err := s.Shell(".bin/scribe scrub"); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if disk.failedReads() == 0 {
		t.Error("the sector was not read")
	}
	s.CheckValues(values)
	s.Stop()
}
