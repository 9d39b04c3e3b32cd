package e2e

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
)

// badDisk is a directory on a disk with bad sectors: a file system of this process, which passes everything on but the reads of
// some places. The page cache does not stand in front of segment files, so that each read of such a place fails, as it does on
// a disk that is larger than memory. Mounting it takes root and /dev/fuse.
type badDisk struct {
	mu   sync.Mutex
	bad  []uint64 // inodes of files that have a bad sector in the middle
	hits int      // reads that failed
}

// newBadDisk mounts one over an empty directory.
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

// spoil gives the file a bad sector in its middle, until other bytes take its place.
func (d *badDisk) spoil(t testing.TB, file string) {
	t.Helper()
	if !d.spoilIfThere(file) {
		t.Fatalf("%s is not there", file)
	}
}

func (d *badDisk) spoilIfThere(file string) bool {
	info, err := os.Stat(file)
	if err != nil {
		return false
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.bad = append(d.bad, info.Sys().(*syscall.Stat_t).Ino)
	return true
}

func (d *badDisk) failed() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.hits
}

// badDiskNode is a file or a folder there.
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

// TestBadSector: a sector of a segment cannot be read any more. The reads that need it are told so or wait for the repair, all
// others go on, and the segment comes back from the object store.
func TestBadSector(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	disk := newBadDisk(t, dir)
	s := start(t, options{dir: dir, env: append(unmerged(), "SCRIBE_TIER_DIR="+t.TempDir(), "SCRIBE_STORAGE_BLOCK_CACHE_BYTES=0")})
	values := s.fill("one")
	s.publish()
	disk.spoil(t, s.segmentFiles()[0])
	if out, err := s.shell(".bin/scribe scrub"); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if disk.failed() == 0 {
		t.Error("the sector was not read")
	}
	s.readsBack(values)
	s.stop()
}
