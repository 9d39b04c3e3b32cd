package objstore_test

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"path"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"
	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// cacheObject returns an object whose content is a function of the offset.
func cacheObject(number byte) *objstore.SealedObject {
	return &objstore.SealedObject{Name: fmt.Sprintf("segments/%d", number), Bytes: 1 << 40, SHA256: [32]byte{number, 1}}
}

func cacheBytes(o *objstore.SealedObject, off int64, n int) []byte {
	b := make([]byte, n)
	rand.NewChaCha8([32]byte{o.SHA256[0], byte(off), byte(off >> 8), byte(off >> 16), byte(off >> 24)}).Read(b)
	return b
}

func openCache(t testing.TB, fsys vfs.FS, maxBytes int64) *objstore.RangeCache {
	t.Helper()
	c, err := objstore.OpenRangeCache(objstore.RangeCacheOptions{FS: fsys, Dir: "cache", MaxBytes: maxBytes})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// readThrough reads a range from the cache, or offers it on a miss. It reports whether it was a
// hit.
func readThrough(t testing.TB, c *objstore.RangeCache, o *objstore.SealedObject, off int64, n int) (hit bool) {
	t.Helper()
	p := make([]byte, n)
	want := cacheBytes(o, off, n)
	if c.Get(o, p, off) {
		if !bytes.Equal(p, want) {
			t.Fatalf("the cache gave wrong bytes for %s at %d", o.Name, off)
		}
		return true
	}
	c.Offer(o, want, off)
	return false
}

func TestRangeCache(t *testing.T) {
	fsys := vfs.NewMem()
	c := openCache(t, fsys, 0)
	a, b := cacheObject(1), cacheObject(2)
	for i, want := range []bool{false, false, true, true} { // admitted on the second request
		if got := readThrough(t, c, a, 100, 8000); got != want {
			t.Fatalf("request %d: %v", i, got)
		}
	}
	if readThrough(t, c, b, 100, 8000) || readThrough(t, c, a, 101, 8000) || readThrough(t, c, a, 100, 7999) {
		t.Fatal("hit for a different range")
	}
	c.Drop(a, 100, 8000)
	if readThrough(t, c, a, 100, 8000) || !readThrough(t, c, a, 100, 8000) {
		t.Fatal("a dropped range was not readmitted")
	}
	if err := c.Close(); err != nil {
		t.Fatal(err)
	}
	if readThrough(t, c, a, 100, 8000) {
		t.Fatal("hit on a closed cache")
	}
	c = openCache(t, fsys, 0)
	if !readThrough(t, c, a, 100, 8000) || readThrough(t, c, b, 100, 8000) {
		t.Fatal("the reopened cache has different contents")
	}
	if err := c.Close(); err != nil {
		t.Fatal(err)
	}
	var none *objstore.RangeCache
	none.Offer(a, make([]byte, 10), 0)
	none.Drop(a, 0, 10)
	if none.Get(a, make([]byte, 10), 0) || none.Close() != nil {
		t.Fatal("no cache")
	}
}

// TestRangeCacheBounds checks that the size is bounded, hot ranges stay, and a one-time scan does
// not evict them.
func TestRangeCacheBounds(t *testing.T) {
	fsys := vfs.NewMem()
	const most = 4 << 20
	c := openCache(t, fsys, most)
	defer c.Close()
	o := cacheObject(1)
	hot := func() (hits int) {
		for i := range int64(50) {
			if readThrough(t, c, o, i*10_000, 8000) {
				hits++
			}
		}
		return hits
	}
	hot()
	hot()
	for i := range int64(5000) {
		off := 1<<30 + i/2*10_000
		readThrough(t, c, o, off, 8000) // read twice, so admitted
		if i%20 == 0 {
			hot()
		}
		if used := fsys.Used(); used > most+64<<10 {
			t.Fatalf("%d bytes are used, of %d", used, most)
		}
	}
	if hits := hot(); hits < 40 {
		t.Fatalf("%d of 50 hot ranges are left", hits)
	}
	used := fsys.Used()
	for i := range int64(5000) {
		readThrough(t, c, o, 1<<35+i*10_000, 8000) // read once
	}
	if fsys.Used() != used {
		t.Fatal("a one-time scan was written to the cache")
	}
}

// TestRangeCacheCorruption corrupts each byte of a file in turn. The cache never returns bad data,
// and readmits the range.
func TestRangeCacheCorruption(t *testing.T) {
	fsys := vfs.NewMem()
	c := openCache(t, fsys, 0)
	o := cacheObject(1)
	for range 2 {
		for i := range int64(4) {
			readThrough(t, c, o, i*1000, 40)
		}
	}
	if err := c.Close(); err != nil {
		t.Fatal(err)
	}
	names, err := fsys.List("cache")
	if err != nil || len(names) != 1 {
		t.Fatal(names, err)
	}
	name := path.Join("cache", names[0])
	whole, err := vfs.ReadFile(fsys, name, 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	write := func(fsys vfs.FS, data []byte) {
		if err := fsys.Remove(name); err != nil {
			t.Fatal(err)
		}
		f, err := fsys.Create(name)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := f.WriteAt(data, 0); err != nil {
			t.Fatal(err)
		}
		f.Close()
	}
	for at := range whole {
		for _, open := range []bool{false, true} { // corrupt before opening, and while open
			fsys := vfs.NewMem()
			if err := fsys.MkdirAll("cache"); err != nil {
				t.Fatal(err)
			}
			bad := bytes.Clone(whole)
			bad[at] ^= 0x10
			f, err := fsys.Create(name)
			if err != nil {
				t.Fatal(err)
			}
			f.Close()
			var c *objstore.RangeCache
			if open {
				write(fsys, whole)
				c = openCache(t, fsys, 0)
				f, err := fsys.OpenRW(name)
				if err != nil {
					t.Fatal(err)
				}
				if _, err := f.WriteAt(bad[at:at+1], int64(at)); err != nil {
					t.Fatal(err)
				}
				f.Close()
			} else {
				write(fsys, bad)
				c = openCache(t, fsys, 0)
			}
			for range 3 {
				for i := range int64(4) {
					readThrough(t, c, o, i*1000, 40)
				}
			}
			for i := range int64(4) {
				if !readThrough(t, c, o, i*1000, 40) {
					t.Fatalf("byte %d: range %d does not come back", at, i)
				}
			}
			if err := c.Close(); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// TestRangeCacheCrash checks that the cache returns correct data after repeated power losses.
func TestRangeCacheCrash(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		fsys := vfs.NewMem()
		c := openCache(t, fsys, 1<<20)
		o := cacheObject(1)
		for range rapid.IntRange(1, 8).Draw(rt, "lives") {
			for range rapid.IntRange(0, 150).Draw(rt, "reads") {
				readThrough(t, c, o, rapid.Int64Range(0, 100).Draw(rt, "at")*5000,
					rapid.SampledFrom([]int{100, 4000, 20_000}).Draw(rt, "n"))
			}
			if rapid.Bool().Draw(rt, "closed") {
				if err := c.Close(); err != nil {
					rt.Fatal(err)
				}
			}
			seed := rapid.Uint64().Draw(rt, "seed")
			clone := fsys.CrashClone(vfs.CrashOptions{Keep: vfs.KeepRandom, Rand: rand.New(rand.NewPCG(seed, 1))})
			c.Close()
			fsys = clone
			c = openCache(t, fsys, 1<<20)
		}
		c.Close()
	})
}

// TestRangeCacheFullDisk checks that a full or nearly full disk only stops the cache from growing.
func TestRangeCacheFullDisk(t *testing.T) {
	fsys := vfs.NewMem()
	now := time.Unix(1e9, 0)
	reserve := int64(0)
	c, err := objstore.OpenRangeCache(objstore.RangeCacheOptions{FS: fsys, Dir: "cache", MaxBytes: 4 << 20,
		ReserveBytes: func() int64 { return reserve }, Now: func() time.Time { return now }})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	o := cacheObject(1)
	all := func(n int64) (hits int) {
		for i := range n {
			if readThrough(t, c, o, i*10_000, 8000) {
				hits++
			}
		}
		return hits
	}
	fsys.SetLimit(1 << 20)
	all(300)
	all(300)
	all(80)
	if hits := all(80); hits != 80 || fsys.Used() > 1<<20 {
		t.Fatal(hits, fsys.Used())
	}
	now = now.Add(time.Minute)
	fsys.SetLimit(8 << 20)
	all(300)
	if hits := all(300); hits != 300 {
		t.Fatalf("%d hits after space was freed", hits)
	}
	reserve, now = 7<<20, now.Add(time.Minute)
	for i := range int64(600) { // new ranges trigger eviction
		readThrough(t, c, o, 1<<30+i/2*10_000, 8000)
	}
	if used := fsys.Used(); used > 1<<20+64<<10 {
		t.Fatalf("%d bytes are used, the reserve leaves 1 MiB", used)
	}
}

// TestRangeCacheErrors fails file system calls in turn, with and without effect. Reads still return
// correct data.
func TestRangeCacheErrors(t *testing.T) {
	run := func(hook vfs.Hook) (ops int64) {
		inner := vfs.NewMem()
		fsys := vfs.NewInject(inner, hook)
		now := time.Unix(1e9, 0)
		o := cacheObject(1)
		for range 2 {
			c, err := objstore.OpenRangeCache(objstore.RangeCacheOptions{FS: fsys, Dir: "cache", MaxBytes: 1 << 20,
				Now: func() time.Time { return now }})
			if err != nil {
				if !errors.Is(err, unix.EIO) {
					t.Fatal(err)
				}
				continue // the node runs without a cache
			}
			for i := range int64(160) {
				readThrough(t, c, o, i%40*10_000, 16_000)
				now = now.Add(time.Second)
			}
			if err := c.Close(); err != nil && !errors.Is(err, unix.EIO) {
				t.Fatal(err)
			}
		}
		return fsys.Ops()
	}
	n := run(nil)
	for _, done := range []bool{false, true} {
		for at := int64(0); at < n; at += 1 + at/5 {
			run(func(op vfs.Op) vfs.Decision {
				if op.N == at {
					return vfs.Decision{Err: unix.EIO, Done: done}
				}
				return vfs.Decision{}
			})
		}
	}
}

func TestRangeCacheConcurrent(t *testing.T) {
	fsys := vfs.NewMem()
	c := openCache(t, fsys, 1<<20)
	var wg sync.WaitGroup
	for g := range 4 {
		wg.Go(func() {
			random := rand.New(rand.NewPCG(uint64(g), 2))
			for range 1000 {
				o, off := cacheObject(byte(random.IntN(2))), random.Int64N(120)*10_000
				p := make([]byte, 8000)
				want := cacheBytes(o, off, len(p))
				if !c.Get(o, p, off) {
					c.Offer(o, want, off)
				} else if !bytes.Equal(p, want) {
					t.Error("wrong bytes")
				}
				if random.IntN(100) == 0 {
					c.Drop(o, off, len(p))
				}
			}
		})
	}
	wg.Wait()
	if err := c.Close(); err != nil {
		t.Fatal(err)
	}
}
