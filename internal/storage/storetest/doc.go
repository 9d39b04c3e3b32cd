// Package storetest is the conformance suite for implementations of objstore.Store. Only the tests
// of stores import it.
package storetest

import (
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/scribe-ledger/scribe/tier/objstore"
)

// A Kit describes the store under test.
type Kit struct {
	// Open returns an empty store that is closed when the test ends.
	Open func(t testing.TB) objstore.Store
	// OpenLocked returns an empty store that locks sealed objects for at least a minute. It is nil
	// if the store has no Object Lock.
	OpenLocked func(t testing.TB) objstore.Store
	// OpenSerial is like Open, but its store finishes each part of an upload before it reads the next.
	// It is nil if the store of Open does that.
	OpenSerial func(t testing.TB) objstore.Store
	// ExactUploads indicates that listing uploads by a full key returns only that key's uploads.
	ExactUploads bool
	// Large is a body size that needs a multipart upload with a short last part, if the store has
	// multipart uploads.
	Large int
}

// Run runs the suite.
func Run(t *testing.T, kit Kit) {
	for _, test := range []struct {
		name string
		run  func(*testing.T, Kit, objstore.Store)
	}{
		{"PutAndGet", testPutAndGet},
		{"Ranges", testRanges},
		{"NeverOverwrites", testNeverOverwrites},
		{"ConditionalPut", testConditionalPut},
		{"ConcurrentPuts", testConcurrentPuts},
		{"WrongHash", testWrongHash},
		{"ChangedBody", testChangedBody},
		{"BrokenBody", testBrokenBody},
		{"ReadOnce", testBodyReadOnce},
		{"Replace", testReplace},
		{"CompareAndSwap", testCompareAndSwap},
		{"ReplaceIsAtomic", testReplaceIsAtomic},
		{"List", testList},
		{"Delete", testDelete},
		{"Uploads", testUploads},
		{"ManyUploads", testManyUploads},
		{"Keys", testInvalidKeys},
		{"Directories", testDirectoryKeys},
		{"Metadata", testMetadata},
		{"Contexts", testCanceledContext},
	} {
		t.Run(test.name, func(t *testing.T) { test.run(t, kit, kit.Open(t)) })
	}
	if kit.OpenLocked != nil {
		t.Run("Locked", func(t *testing.T) { testObjectLock(t, kit, kit.OpenLocked(t)) })
	}
}

// bytesOf returns n bytes determined by seed.
func bytesOf(seed uint64, n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{byte(seed), byte(seed >> 8)}).Read(b) // it never fails
	return b
}

// deadline returns a context that outlasts any request and is canceled when the test ends.
func deadline(t testing.TB) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	return ctx
}

// retryTemporary repeats a call while it fails with a temporary error, as every user of a store
// does.
func retryTemporary(t testing.TB, call func() error) error {
	t.Helper()
	for range 100 {
		err := call()
		if _, again := objstore.Temporary(err); !again {
			return err
		}
		time.Sleep(5 * time.Millisecond) // retry delay, not a wait for an event
	}
	t.Fatal("temporary failures did not stop")
	return nil
}

func put(t testing.TB, s objstore.Store, key string, data []byte) objstore.Object {
	t.Helper()
	o, err := s.Put(deadline(t), key, objstore.BytesBody(data), objstore.PutOptions{})
	if err != nil {
		t.Fatalf("put %s: %v", key, err)
	}
	return o
}

func wantIs(t testing.TB, what string, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Errorf("%s: error %v, want %v", what, err, want)
	}
	if err != nil && !errors.As(err, new(*objstore.Error)) {
		t.Errorf("%s: error %v is not an *objstore.Error", what, err)
	}
}

func wantContent(t testing.TB, s objstore.Store, key string, want []byte) objstore.Object {
	t.Helper()
	got, o, err := objstore.ReadAll(deadline(t), s, key, 1<<30)
	if err != nil {
		t.Fatalf("read %s: %v", key, err)
	}
	if sha256.Sum256(got) != sha256.Sum256(want) {
		t.Fatalf("%s has %d bytes that are not the %d that were put", key, len(got), len(want))
	}
	return o
}

func wantNone(t testing.TB, s objstore.Store, key string) {
	t.Helper()
	_, err := s.Head(deadline(t), key)
	wantIs(t, "head of "+key, err, objstore.ErrNotFound)
	page, err := s.List(deadline(t), "", "", 0)
	if err != nil {
		t.Fatal(err)
	}
	for _, o := range page.Objects {
		if o.Key == key {
			t.Errorf("%s is listed", key)
		}
	}
}

func wantNoUploads(t testing.TB, s objstore.Store) {
	t.Helper()
	page, err := s.Uploads(deadline(t), "", objstore.Upload{}, 0)
	if err != nil || len(page.Uploads) > 0 {
		t.Errorf("uploads left: %v, %v", page.Uploads, err)
	}
}

// A bodyFunc is a body that is generated as it is read.
type bodyFunc func(p []byte, off int64) (int, error)

func (f bodyFunc) ReadAt(p []byte, off int64) (int, error) { return f(p, off) }

// failingAt returns a body that yields data up to off and then an error.
func failingAt(data []byte, off int, fail error) bodyFunc {
	return func(p []byte, at int64) (int, error) {
		n := copy(p, data[min(int(at), off):off])
		if n < len(p) {
			return n, fail
		}
		return n, nil
	}
}

func readRange(t testing.TB, s objstore.Store, key string, off, n int64) ([]byte, *objstore.Reader, error) {
	t.Helper()
	r, err := s.Get(deadline(t), key, off, n)
	if err != nil {
		return nil, nil, err
	}
	data, err := io.ReadAll(r)
	return data, r, errors.Join(err, r.Close())
}
