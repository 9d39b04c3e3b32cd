package objstore_test

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"path"
	"slices"
	"syscall"
	"testing"

	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
	"golang.org/x/sys/unix"
)

func openDir(t testing.TB, fsys vfs.FS) *objstore.Dir {
	t.Helper()
	d, err := objstore.NewDir(fsys, "/cold", objstore.DirOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// A power loss at any point of a put or replace leaves either the old or the new object, and never
// loses an acknowledged one.
func TestDirCrash(t *testing.T) {
	old, made := bytes.Repeat([]byte("old"), 1000), bytes.Repeat([]byte("new"), 2000)
	for name, c := range map[string]struct {
		before []byte
		do     func(d *objstore.Dir) error
	}{
		"put": {nil, func(d *objstore.Dir) error {
			_, err := d.Put(t.Context(), "a/b/k", objstore.BytesBody(made), objstore.PutOptions{Metadata: objstore.Metadata{"m": "1"}})
			return err
		}},
		"replace": {old, func(d *objstore.Dir) error {
			_, err := d.Replace(t.Context(), "a/b/k", objstore.BytesBody(made), "", objstore.PutOptions{Metadata: objstore.Metadata{"m": "1"}})
			return err
		}},
	} {
		t.Run(name, func(t *testing.T) {
			mem := vfs.NewMem()
			if c.before != nil {
				if _, err := openDir(t, mem).Put(t.Context(), "a/b/k", objstore.BytesBody(c.before), objstore.PutOptions{}); err != nil {
					t.Fatal(err)
				}
			}
			check := func(when string, fsys *vfs.Mem, finished bool) {
				d := openDir(t, fsys)
				got, o, err := objstore.ReadAll(t.Context(), d, "a/b/k", 1<<20)
				switch {
				case err == nil && bytes.Equal(got, made) && o.Metadata["m"] == "1":
				case finished:
					t.Errorf("%s: acknowledged object was lost: %d bytes, %+v, %v", when, len(got), o, err)
				case err == nil && c.before != nil && bytes.Equal(got, c.before) && o.Metadata == nil:
				case errors.Is(err, objstore.ErrNotFound) && c.before == nil:
				default:
					t.Errorf("%s: %d bytes, %+v, %v", when, len(got), o, err)
				}
				sweepDir(t, d)
				_, err = d.Put(t.Context(), "a/b/again", objstore.BytesBody(made), objstore.PutOptions{})
				if err != nil {
					t.Errorf("%s: a put after it: %v", when, err)
				}
			}
			points := 0
			crash := func(when string, finished bool) {
				check(when+", nothing kept", mem.CrashClone(vfs.CrashOptions{Keep: vfs.KeepNone}), finished)
				check(when+", all kept", mem.CrashClone(vfs.CrashOptions{Keep: vfs.KeepAll}), finished)
				for seed := range uint64(4) {
					r := rand.New(rand.NewPCG(seed, 0))
					check(fmt.Sprintf("%s, seed %d", when, seed), mem.CrashClone(vfs.CrashOptions{Keep: vfs.KeepRandom, Rand: r}), finished)
				}
			}
			d := openDir(t, vfs.NewInject(mem, func(op vfs.Op) vfs.Decision {
				if op.Kind.Mutates() {
					points++
					crash(op.String(), false)
				}
				return vfs.Decision{}
			}))
			points = 0
			if err := c.do(d); err != nil {
				t.Fatal(err)
			}
			if points < 5 {
				t.Errorf("only %d points", points)
			}
			crash("after completion", true)
		})
	}
}

// sweepDir aborts abandoned uploads and checks that none remain.
func sweepDir(t testing.TB, d *objstore.Dir) {
	t.Helper()
	page, err := d.Uploads(t.Context(), "", objstore.Upload{}, 0)
	if err != nil {
		t.Fatal(err)
	}
	for _, u := range page.Uploads {
		if err := d.AbortUpload(t.Context(), u); err != nil {
			t.Fatal(err)
		}
	}
	if page, err = d.Uploads(t.Context(), "", objstore.Upload{}, 0); err != nil || len(page.Uploads) > 0 {
		t.Fatalf("left: %v, %v", page.Uploads, err)
	}
}

// Each file operation fails in turn, with and without taking effect. A successful put creates the
// object, a failed one leaves it complete or absent, and a retry succeeds.
func TestDirFaults(t *testing.T) {
	data := bytes.Repeat([]byte("data"), 700)
	for _, done := range []bool{false, true} {
		for n := int64(0); ; n++ {
			mem := vfs.NewMem()
			openDir(t, mem)
			armed, hit := false, ""
			var base int64
			inject := vfs.NewInject(mem, func(op vfs.Op) vfs.Decision {
				if armed && op.N-base == n {
					hit = op.String()
					return vfs.Decision{Err: unix.EIO, Done: done}
				}
				return vfs.Decision{}
			})
			d := openDir(t, inject)
			base, armed = inject.Ops(), true
			_, err := d.Put(t.Context(), "a/k", objstore.BytesBody(data), objstore.PutOptions{})
			armed = false
			if hit == "" {
				if err != nil {
					t.Fatal(err)
				}
				break
			}
			if err == nil {
				t.Logf("%s: not needed", hit)
			} else if errors.Is(err, objstore.ErrNotFound) || errors.Is(err, objstore.ErrExists) {
				t.Errorf("%s: %v", hit, err)
			}
			got, _, rerr := objstore.ReadAll(t.Context(), d, "a/k", 1<<20)
			if !(rerr == nil && bytes.Equal(got, data)) && !(err != nil && errors.Is(rerr, objstore.ErrNotFound)) {
				t.Errorf("%s: put %v, then %d bytes, %v", hit, err, len(got), rerr)
			}
			if _, _, err := objstore.PutSame(t.Context(), d, "a/k", objstore.BytesBody(data), objstore.PutOptions{}); err != nil {
				t.Errorf("%s: again: %v", hit, err)
			}
			after := openDir(t, mem.CrashClone(vfs.CrashOptions{}))
			if got, _, err := objstore.ReadAll(t.Context(), after, "a/k", 1<<20); err != nil || !bytes.Equal(got, data) {
				t.Errorf("%s: after a power cut: %d bytes, %v", hit, len(got), err)
			}
		}
	}
}

func TestDirFullDisk(t *testing.T) {
	mem := vfs.NewMem()
	d := openDir(t, mem)
	mem.SetLimit(mem.Used() + 64<<10)
	_, err := d.Put(t.Context(), "a/k", objstore.BytesBody(make([]byte, 1<<20)), objstore.PutOptions{})
	if _, again := objstore.Temporary(err); !again {
		t.Errorf("a full disk: %v", err)
	}
	sweepDir(t, d)
	mem.SetLimit(0)
	if _, err := d.Put(t.Context(), "a/k", objstore.BytesBody(make([]byte, 1<<20)), objstore.PutOptions{}); err != nil {
		t.Error(err)
	}
}

// Files added by hand are objects without a hash. A corrupt trailer is reported, not ignored.
func TestDirForeignAndCorruptFiles(t *testing.T) {
	mem := vfs.NewMem()
	d := openDir(t, mem)
	plain := bytes.Repeat([]byte("plain"), 2000)
	if err := vfs.WriteFileAtomic(mem, "/cold", "foreign", plain); err != nil {
		t.Fatal(err)
	}
	got, o, err := objstore.ReadAll(t.Context(), d, "foreign", 1<<20)
	if err != nil || !bytes.Equal(got, plain) || o.SHA256 != nil || o.ETag == "" {
		t.Errorf("%d bytes, %+v, %v", len(got), o, err)
	}
	_, _, err = objstore.PutSame(t.Context(), d, "foreign", objstore.BytesBody(plain), objstore.PutOptions{})
	if !errors.Is(err, objstore.ErrChanged) {
		t.Errorf("a file without a hash was accepted as identical: %v", err)
	}
	if _, err := d.Put(t.Context(), "k", objstore.BytesBody(plain), objstore.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	flip := func(off int64) {
		f, err := mem.OpenRW("/cold/k")
		if err != nil {
			t.Fatal(err)
		}
		b := make([]byte, 1)
		if _, err := f.ReadAt(b, off); err != nil {
			t.Fatal(err)
		}
		b[0] ^= 4
		if _, err := f.WriteAt(b, off); err != nil {
			t.Fatal(err)
		}
		if err := f.Close(); err != nil {
			t.Fatal(err)
		}
	}
	flip(77)
	if _, _, err := objstore.ReadAll(t.Context(), d, "k", 1<<20); !errors.Is(err, objstore.ErrMismatch) {
		t.Errorf("a flipped bit: %v", err)
	}
	flip(77)
	flip(int64(len(plain)) + 40)
	var corrupt *vfs.CorruptError
	for range 2 {
		if _, err := d.Head(t.Context(), "k"); !errors.As(err, &corrupt) || corrupt.File != "/cold/k" {
			t.Errorf("a flipped bit of the trailer: %v", err)
		}
	}
	if page, err := d.List(t.Context(), "", "", 0); err != nil || len(page.Objects) != 2 {
		t.Errorf("list: %+v, %v", page, err)
	}
}

func TestDirMustExist(t *testing.T) {
	_, err := objstore.NewDir(vfs.NewMem(), "/none", objstore.DirOptions{Existing: true})
	if !errors.Is(err, objstore.ErrNoBucket) {
		t.Errorf("missing directory: %v", err)
	}
	r, err := objstore.Preflight(t.Context(), openDir(t, vfs.NewMem()), "n1", false, nil)
	if err != nil || r.String() != "dir:/cold has all that is needed" || !r.Usable() {
		t.Errorf("%s, %v", r, err)
	}
}

// lostFoundFS has a lost+found directory that only root can read, like ext4.
type lostFoundFS struct{ vfs.FS }

func (m lostFoundFS) List(dir string) ([]string, error) {
	if path.Base(dir) == "lost+found" {
		return nil, &fs.PathError{Op: "open", Path: dir, Err: fs.ErrPermission}
	}
	return m.FS.List(dir)
}

// TestDirIgnoresSystemFiles checks that files created by the file system or a desktop are not
// listed and do not break listings.
func TestDirIgnoresSystemFiles(t *testing.T) {
	disk := vfs.NewMem()
	d := openDir(t, lostFoundFS{disk})
	put(t, d, "segments/a", false)
	for _, dir := range []string{"lost+found", "segments/@eaDir"} {
		if err := disk.MkdirAll(path.Join("/cold", dir)); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{"segments/.DS_Store", "segments/Thumbs.db", "segments/@eaDir/a"} {
		if err := vfs.WriteFileAtomic(disk, path.Join("/cold", path.Dir(name)), path.Base(name), []byte("x")); err != nil {
			t.Fatal(err)
		}
	}
	if got := keysOf(t, d); !slices.Equal(got, []string{"segments/a"}) {
		t.Errorf("listed %q", got)
	}
	if _, err := d.Uploads(t.Context(), "", objstore.Upload{}, 0); err != nil {
		t.Error(err)
	}
}

// TestDirUnreadableSector checks that a read error in the content or the trailer is reported as
// corruption.
func TestDirUnreadableSector(t *testing.T) {
	bad := int64(-1)
	disk := vfs.NewMem()
	d := openDir(t, badSector{disk, &bad})
	data := make([]byte, 10_000)
	if _, err := d.Put(t.Context(), "k", objstore.BytesBody(data), objstore.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	for _, bad = range []int64{5000, 12_000} {
		_, _, err := objstore.ReadAll(t.Context(), d, "k", 1<<20)
		if corrupt := (*vfs.CorruptError)(nil); !errors.As(err, &corrupt) || corrupt.File != "/cold/k" {
			t.Errorf("at %d: %v", bad, err)
		}
	}
}

// badSector is a file system that fails reads of one offset in every file.
type badSector struct {
	vfs.FS
	at *int64
}

func (b badSector) Open(name string) (vfs.File, error) {
	f, err := b.FS.Open(name)
	return badFile{f, b.at}, err
}

type badFile struct {
	vfs.File
	at *int64
}

func (f badFile) ReadAt(p []byte, off int64) (int, error) {
	if off <= *f.at && *f.at < off+int64(len(p)) {
		return 0, &fs.PathError{Op: "read", Path: f.Name(), Err: syscall.EIO}
	}
	return f.File.ReadAt(p, off)
}
