package objstore_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// corruptions lists ways to corrupt a stored object.
var corruptions = map[string]func([]byte) []byte{
	"flipped": func(b []byte) []byte { b[len(b)/2] ^= 4; return b },
	"cut":     func(b []byte) []byte { return b[:len(b)-1] },
	"longer":  func(b []byte) []byte { return append(b, 1) },
	"empty":   func([]byte) []byte { return nil },
}

// wantObject checks that the store holds data under the name that the upload returned.
func wantObject(t *testing.T, store objstore.Store, o objstore.SealedObject, data []byte) {
	t.Helper()
	b, there, err := objstore.ReadAll(t.Context(), store, o.Name, 1<<20)
	if err != nil || !bytes.Equal(b, data) || o.SHA256 != sha256.Sum256(data) || !bytes.Equal(there.SHA256, o.SHA256[:]) {
		t.Errorf("the object %s is not the file: %v", o.Name, err)
	}
}

// TestUploadReplacesCorrupt checks that a corrupt object under the segment's name is replaced, for
// single and multipart uploads.
func TestUploadReplacesCorrupt(t *testing.T) {
	data, f := segmentOf(1, 100<<10)
	name := objstore.SegmentName(10, 19, f.Root)
	for what, spoil := range corruptions {
		for _, part := range []int64{0, 32 << 10} {
			store := objstore.NewMem(objstore.MemOptions{PartBytes: part})
			up := objstore.NewUploader(store, objstore.UploaderOptions{Retry: instantRetry(3)})
			if _, _, err := up.Upload(t.Context(), f); err != nil {
				t.Fatal(err)
			}
			store.Tamper(name, spoil)
			o, made, err := up.Upload(t.Context(), f)
			if err != nil || !made || o.Name != name {
				t.Fatalf("%s: %+v, %v, %v", what, o, made, err)
			}
			wantObject(t, store, o, data)
		}
	}
	store := objstore.NewMem(objstore.MemOptions{})
	if _, err := store.Put(t.Context(), name, objstore.BytesBody([]byte("x")), objstore.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	if o, _, err := objstore.NewUploader(store, objstore.UploaderOptions{}).Upload(t.Context(), f); !isCorruptObject(err, name) {
		t.Fatalf("an intact non-segment object was replaced: %+v, %v", o, err)
	}
	wrong := sha256.Sum256([]byte("another file"))
	f.SHA256 = &wrong
	up := objstore.NewUploader(objstore.NewMem(objstore.MemOptions{}), objstore.UploaderOptions{})
	if _, _, err := up.Upload(t.Context(), f); !errors.Is(err, objstore.ErrMismatch) {
		t.Fatal("a file with the wrong SHA-256 was uploaded:", err)
	}
}

// TestUploadUsesAlternateName checks that if a corrupt object is locked, the segment consistently
// gets the same alternate name, provided that the options allow it.
func TestUploadUsesAlternateName(t *testing.T) {
	data, f := segmentOf(1, 100<<10)
	store := objstore.NewMem(objstore.MemOptions{Retention: time.Hour})
	up := objstore.NewUploader(store, objstore.UploaderOptions{Retry: instantRetry(3)})
	if _, _, err := up.Upload(t.Context(), f); err != nil {
		t.Fatal(err)
	}
	store.Tamper(objstore.SegmentName(10, 19, f.Root), corruptions["flipped"])
	if _, _, err := up.Upload(t.Context(), f); !isCorruptObject(err, objstore.SegmentName(10, 19, f.Root)) || !errors.Is(err, objstore.ErrLocked) {
		t.Fatal(err)
	}
	up = objstore.NewUploader(store, objstore.UploaderOptions{Retry: instantRetry(3), AllowOtherNames: true})
	for _, n := range []int{1, 1, 2} {
		o, _, err := up.Upload(t.Context(), f)
		if err == nil && n == 2 {
			store.Tamper(o.Name, corruptions["cut"])
			o, _, err = up.Upload(t.Context(), f)
		}
		if err != nil || o.Name != objstore.SegmentNameN(10, 19, f.Root, n) {
			t.Fatalf("%d: %+v, %v", n, o, err)
		}
		wantObject(t, store, o, data)
	}
}

// TestUploadWithCorruptDownloads checks that an object is not replaced if the corruption differs
// between reads, and is not uploaded endlessly if every read shows the same corruption.
func TestUploadWithCorruptDownloads(t *testing.T) {
	_, f := segmentOf(1, 100<<10)
	gets, steady := int64(0), false
	store := objstore.NewMem(objstore.MemOptions{Faults: func(r objstore.Request) objstore.Fault {
		if r.Op != objstore.OpGet {
			return objstore.Fault{}
		}
		if !steady {
			gets++
		}
		return objstore.Fault{Kind: objstore.Flipped, At: 100 + gets}
	}})
	up := objstore.NewUploader(store, objstore.UploaderOptions{Retry: instantRetry(3)})
	if _, _, err := up.Upload(t.Context(), f); !errors.Is(err, objstore.ErrMismatch) || errors.As(err, new(*vfs.CorruptError)) {
		t.Fatal(err)
	}
	before, err := store.Head(t.Context(), objstore.SegmentName(10, 19, f.Root))
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := up.Upload(t.Context(), f); !errors.Is(err, objstore.ErrMismatch) {
		t.Fatal(err)
	}
	if now, err := store.Head(t.Context(), before.Key); err != nil || now.ETag != before.ETag {
		t.Fatalf("a good object was replaced: %v", err)
	}
	puts := store.Count(objstore.OpPut)
	steady = true
	if _, _, err := up.Upload(t.Context(), f); !errors.Is(err, objstore.ErrMismatch) || !errors.As(err, new(*vfs.CorruptError)) {
		t.Fatal(err)
	}
	if n := store.Count(objstore.OpPut) - puts; n > 2 {
		t.Fatalf("it was put %d times", n)
	}
}

// TestUploadReplacesCorruptInDir checks replacement in a Dir, including when the trailer is
// corrupt.
func TestUploadReplacesCorruptInDir(t *testing.T) {
	data, f := segmentOf(1, 100<<10)
	for _, at := range []int64{100, 100<<10 + 3, 100<<10 + 40, 100<<10 + 2000} {
		disk := vfs.NewMem()
		store, err := objstore.NewDir(disk, "store", objstore.DirOptions{})
		if err != nil {
			t.Fatal(err)
		}
		up := objstore.NewUploader(store, objstore.UploaderOptions{Retry: instantRetry(3)})
		o, _, err := up.Upload(context.Background(), f)
		if err != nil {
			t.Fatal(err)
		}
		flipByte(t, disk, "store/"+o.Name, at)
		if o, _, err = up.Upload(context.Background(), f); err != nil {
			t.Fatalf("corrupt at %d: %v", at, err)
		}
		wantObject(t, store, o, data)
	}
}

// flipByte flips a bit of a file.
func flipByte(t *testing.T, disk vfs.FS, name string, at int64) {
	t.Helper()
	b, err := vfs.ReadFile(disk, name, 1<<30)
	if err != nil {
		t.Fatal(err)
	}
	b[at] ^= 1
	if err := vfs.WriteFileAtomic(disk, "store", "x", b); err != nil {
		t.Fatal(err)
	}
	if err := disk.Rename("store/x", name); err != nil {
		t.Fatal(err)
	}
}
