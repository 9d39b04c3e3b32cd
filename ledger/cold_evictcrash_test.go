package ledger

import (
	"context"
	"fmt"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/vfs"
)

// The disk operations of an eviction and of a fetch, in order. Consecutive writes to one file are
// listed once.
var (
	evictSteps = []string{
		// The manifest lists the object.
		"remove MANIFEST.tmp", "create MANIFEST.tmp", "write MANIFEST.tmp", "sync MANIFEST.tmp", "rename MANIFEST.tmp",
		"sync directory data",
		// The metadata tail is stored.
		"remove .meta.tmp", "create .meta.tmp", "write .meta.tmp", "sync .meta.tmp", "rename .meta.tmp",
		"sync directory segments",
		// The file is removed after its last reader finishes.
		"rename .seg", "remove .seg.gone.tmp",
	}
	fetchSteps = []string{
		// The object is downloaded.
		"mkdir incoming", "create .part", "sync directory incoming", "truncate .part", "write .part", "sync .part",
		"rename .part", "sync directory segments", "sync directory incoming",
		// The metadata tail is removed after its last reader finishes.
		"rename .meta", "remove .meta.gone.tmp",
	}
)

// stepOf names an operation in the format of the lists above.
func stepOf(op vfs.Op) string {
	name := path.Base(op.Name)
	if first, _, ok := strings.Cut(name, "."); ok && len(first) > 30 {
		name = name[len(first):]
		if strings.HasSuffix(name, partialSuffix) {
			name = partialSuffix
		}
	}
	return fmt.Sprintf("%v %s", op.Kind, name)
}

// TestEvictCrashes simulates a power loss before every disk operation of an eviction and a fetch.
// Afterwards the ledger must open while the store is unavailable, every entry must be readable from
// the file or the object, and the interrupted operation must succeed when repeated.
func TestEvictCrashes(t *testing.T) {
	c, store, base := newTiered(t, 2)
	want := content(t, base.l)
	opts := base.l.opts
	id := ids(base.l)[0]
	var steps []string
	var mem *vfs.Mem
	crash := func(n int64, last string) {
		for i, keep := range []vfs.Keep{vfs.KeepNone, vfs.KeepAll, vfs.KeepRandom, vfs.KeepRandom, vfs.KeepRandom} {
			store.setUnavailable(true)
			r := (&replica{mem: mem, l: &Ledger{core: &core{opts: opts}}}).reopen(t,
				vfs.CrashOptions{Keep: keep, Rand: rand.New(rand.NewPCG(uint64(n), uint64(i)))})
			store.setUnavailable(false)
			c.feed(r.l)
			what := fmt.Sprintf("before %q, keep %d", last, keep)
			holds := func() {
				t.Helper()
				for key, value := range content(t, r.l) {
					if want[key] != value {
						t.Fatalf("%s: %s is %q, want %q", what, key, value, want[key])
					}
				}
				disk, err := r.l.dir.readManifest()
				if err != nil {
					t.Fatal(err)
				}
				if _, err := r.mem.Stat(r.l.dir.segmentFile(id)); err != nil && !disk.Segments[0].Object.Exists() {
					t.Fatalf("%s: the file is gone, and the manifest lists no object: %v", what, err)
				}
			}
			holds()
			for _, again := range []func(context.Context, string) error{r.l.Evict, r.l.Fetch, r.l.Evict} {
				if err := again(context.Background(), id); err != nil {
					t.Fatalf("%s: again: %v", what, err)
				}
				if err := compactAll(r.l); err != nil {
					t.Fatal(err)
				}
				holds()
			}
			if n, m := r.files(t); n != 1 || m != 1 {
				t.Fatalf("%s: %d files and %d meta tails are left", what, n, m)
			}
		}
	}
	mem = base.mem.CrashClone(vfs.CrashOptions{Keep: vfs.KeepAll})
	watching := false
	o := opts
	o.FS = vfs.NewInject(mem, func(op vfs.Op) vfs.Decision {
		if watching && op.Kind.Mutates() {
			watching = false
			step := stepOf(op)
			if len(steps) == 0 || steps[len(steps)-1] != step {
				steps = append(steps, step)
			}
			crash(op.N, step)
			watching = true
		}
		return vfs.Decision{}
	})
	l, err := Open(o)
	if err != nil {
		t.Fatal(err)
	}
	c.feed(l)
	watching = true
	for _, do := range []func(context.Context, string) error{l.Evict, l.Fetch} {
		if err := do(context.Background(), id); err != nil {
			t.Fatal(err)
		}
		if err := compactAll(l); err != nil {
			t.Fatal(err)
		}
	}
	watching = false
	crash(-1, "the end")
	if all := slices.Concat(evictSteps, fetchSteps); !slices.Equal(steps, all) {
		t.Fatalf("the steps are\n%q, want\n%q", steps, all)
	}
}
