package backup

import (
	"archive/tar"
	"bytes"
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"testing"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// receiveTree sends the hashes of leaves to a backup that already has known of them. If flip is not
// negative, that leaf is corrupted in transit.
func receiveTree(t *testing.T, leaves []merkle.Hash, known, flip int) *tree {
	var stream bytes.Buffer
	out := newSender(&stream)
	send := func(name string, hashes []merkle.Hash) {
		var b []byte
		for _, h := range hashes {
			b = append(b, h[:]...)
		}
		if err := out.writeFile(name, b); err != nil {
			t.Fatal(err)
		}
	}
	send(nodesFile, tileRoots(leaves))
	if leaves = slices.Clone(leaves); flip >= 0 {
		leaves[flip][0] ^= 1
	}
	send(leavesFile, leaves[known/merkle.TileWidth*merkle.TileWidth:])
	f, err := os.Create(filepath.Join(t.TempDir(), "leaves"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	got, err := receiver{tar.NewReader(&stream)}.readTree(f, uint64(known), uint64(len(leaves)))
	if err != nil {
		t.Fatal(err)
	}
	return got
}

// tileRoots returns the roots of a level's full tiles.
func tileRoots(level []merkle.Hash) (out []merkle.Hash) {
	for ; len(level) >= merkle.TileWidth; level = level[merkle.TileWidth:] {
		out = append(out, merkle.RootOf(level[:merkle.TileWidth]))
	}
	return out
}

func someLeaves(n int) (out []merkle.Hash) {
	for i := range n {
		out = append(out, merkle.LeafHash([]byte(strconv.Itoa(i))))
	}
	return out
}

func TestTreeAtTheEdgesOfTiles(t *testing.T) {
	sizes := []int{1, 255, 256, 257, 65536, 66000}
	leaves := someLeaves(66000)
	for i, size := range sizes {
		for _, known := range sizes[:i+1] {
			got := receiveTree(t, leaves[:size], known, -1)
			for _, at := range []int{known, size} {
				if root, err := got.RootAt(uint64(at)); err != nil || root != merkle.RootOf(leaves[:at]) {
					t.Errorf("from %d to %d: the root at %d is %s, %v", known, size, at, root, err)
				}
			}
		}
	}
}

func TestTreeRejectsCorruptLeaves(t *testing.T) {
	leaves := someLeaves(300)
	note, err := (&tlog.Checkpoint{Origin: "test", Size: 300, Root: merkle.RootOf(leaves)}).Text()
	if err != nil {
		t.Fatal(err)
	}
	for _, flip := range []int{-1, 7, 299} {
		got := receiveTree(t, leaves, 0, flip)
		_, err := got.TileHashes(merkle.Tile{Width: merkle.TileWidth})
		if err = cmp.Or(err, got.verifyCheckpoint([]byte(note))); (err == nil) != (flip < 0) {
			t.Errorf("leaf %d corrupted: %v", flip, err)
		}
	}
}

func liveHeap() int64 {
	runtime.GC()
	runtime.GC() // empties the pools
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

func TestTreeKeepsNodesInItsFile(t *testing.T) {
	const tiles = 1<<17 + 300 // 4 MiB of nodes, and four levels of tiles
	const size = tiles * merkle.TileWidth
	nodes := someLeaves(tiles)
	var content, stream bytes.Buffer
	for _, node := range nodes {
		content.Write(node[:])
	}
	out := newSender(&stream)
	f, err := os.Create(filepath.Join(t.TempDir(), "hashes"))
	if err := cmp.Or(err, out.writeFile(nodesFile, content.Bytes()), out.writeFile(leavesFile, nil)); err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	before := liveHeap()
	got, err := receiver{tar.NewReader(&stream)}.readTree(f, size, size)
	if held := liveHeap() - before; err != nil || held > 1<<20 {
		t.Fatalf("the tree holds %d bytes: %v", held, err)
	}
	runtime.KeepAlive(&stream)
	for _, n := range []uint64{1, 1<<16 - 1, tiles} {
		if root, err := got.RootAt(n * merkle.TileWidth); err != nil || root != merkle.RootOf(nodes[:n]) {
			t.Errorf("the root of %d tiles is %s, %v", n, root, err)
		}
	}
	if _, err := f.WriteAt([]byte("corrupt"), 0); err != nil {
		t.Fatal(err)
	}
	if _, err := got.TileHashes(merkle.Tile{Level: 1, Width: 1}); err == nil {
		t.Error("a node that changed in the file was returned")
	}
}

func TestTreeSizeLimit(t *testing.T) {
	for size, want := range map[uint64]bool{1<<36 + 1: true, maxEntries: true, maxEntries + 1: false} {
		_, err := receiver{tar.NewReader(new(bytes.Buffer))}.readTree(nil, 0, size)
		if awaitsNodes := errors.As(err, new(retryError)); awaitsNodes != want {
			t.Errorf("%d entries: %v", size, err)
		}
	}
}

// FuzzReceive checks that no input from a node causes a panic.
func FuzzReceive(f *testing.F) {
	leaf := someLeaves(1)[0]
	note, _ := (&tlog.Checkpoint{Origin: "test", Size: 1, Root: leaf}).Text()
	state := manifest.State{TreeSize: 1, Segments: []manifest.Segment{{Entries: 1}}}
	var seed bytes.Buffer
	out := newSender(&seed)
	if err := cmp.Or(out.writeFile(identityFile, []byte("{}")), out.writeFile(checkpointFile, []byte(note)), out.writeFile(manifestFile, state.Encode()),
		out.writeFile(nodesFile, nil), out.writeFile(leavesFile, leaf[:])); err != nil {
		f.Fatal(err)
	}
	f.Add(seed.Bytes())
	f.Fuzz(func(t *testing.T, b []byte) {
		leaves, err := os.Create(filepath.Join(t.TempDir(), "leaves"))
		if err != nil {
			t.Fatal(err)
		}
		defer leaves.Close()
		if _, err := new(backupRun).acceptSnapshot(receiver{tar.NewReader(bytes.NewReader(b))}, leaves, new(sourceInfo)); err != nil && bytes.Equal(b, seed.Bytes()) {
			t.Fatal(err)
		}
	})
}
