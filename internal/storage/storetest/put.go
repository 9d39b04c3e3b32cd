package storetest

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"sync"
	"testing"

	"github.com/scribe-ledger/scribe/tier/objstore"
)

func testPutAndGet(t *testing.T, kit Kit, s objstore.Store) {
	for i, size := range []int{0, 1, 4095, 4096, 4097, 100_000, kit.Large} {
		key := fmt.Sprintf("d/%d.seg", size)
		data := bytesOf(uint64(i), size)
		meta := objstore.Metadata{"first-seq": "17", "root": "a b=c;\"%41\"", "n": fmt.Sprint(size)}
		made, err := s.Put(deadline(t), key, objstore.BytesBody(data), objstore.PutOptions{Metadata: meta})
		if err != nil {
			t.Fatalf("put %d bytes: %v", size, err)
		}
		sum := sha256.Sum256(data)
		head, err := s.Head(deadline(t), key)
		if err != nil {
			t.Fatal(err)
		}
		got := wantContent(t, s, key, data)
		for what, o := range map[string]objstore.Object{"put": made, "head": head, "get": got} {
			if o.Key != key || o.Size != int64(size) || !bytes.Equal(o.SHA256, sum[:]) || o.ETag == "" || o.ETag != head.ETag {
				t.Errorf("%s of %d bytes gave %+v, head %+v", what, size, o, head)
			}
			if fmt.Sprint(o.Metadata) != fmt.Sprint(meta) {
				t.Errorf("%s of %d bytes: metadata %v, want %v", what, size, o.Metadata, meta)
			}
		}
		if head.Modified.IsZero() != got.Modified.IsZero() {
			t.Errorf("modified %v by head, %v by get", head.Modified, got.Modified)
		}
		_, _, err = objstore.ReadAll(deadline(t), s, key, int64(size)-1)
		wantIs(t, "read of more than the limit", err, objstore.ErrTooLarge)
	}
	wantNoUploads(t, s)
}

func testRanges(t *testing.T, kit Kit, s objstore.Store) {
	data := bytesOf(1, kit.Large)
	size := int64(len(data))
	put(t, s, "k", data)
	put(t, s, "empty", nil)
	for _, r := range [][2]int64{{0, 1}, {0, size}, {size - 1, 1}, {size / 2, size / 3}, {17, 4096}, {3, objstore.Rest},
		{0, objstore.Rest}, {size, objstore.Rest}} {
		off, n := r[0], r[1]
		if n == objstore.Rest {
			n = size - off
		}
		got, opened, err := readRange(t, s, "k", off, r[1])
		if err != nil || !bytes.Equal(got, data[off:off+n]) {
			t.Errorf("range %v gave %d bytes, %v", r, len(got), err)
			continue
		}
		if opened.Length != n || opened.Object.Size != size {
			t.Errorf("range %v: length %d of an object of %d, want %d of %d", r, opened.Length, opened.Object.Size, n, size)
		}
		p := make([]byte, n)
		if err := objstore.ReadAt(deadline(t), s, "k", p, off); err != nil || !bytes.Equal(p, data[off:off+n]) {
			t.Errorf("ReadAt %v: %v", r, err)
		}
	}
	if got, _, err := readRange(t, s, "empty", 0, objstore.Rest); err != nil || len(got) != 0 {
		t.Errorf("the empty object gave %d bytes, %v", len(got), err)
	}
	for _, r := range [][2]int64{{0, size + 1}, {size - 1, 2}, {size, 1}, {size + 1, 1}, {size + 1, objstore.Rest}, {0, 0},
		{-1, 5}, {-1, objstore.Rest}, {5, -2}, {1 << 62, 1 << 62}} {
		_, _, err := readRange(t, s, "k", r[0], r[1])
		wantIs(t, fmt.Sprintf("range %v of %d bytes", r, size), err, objstore.ErrRange)
	}
	_, _, err := readRange(t, s, "empty", 0, 1)
	wantIs(t, "a range of nothing", err, objstore.ErrRange)
	_, _, err = readRange(t, s, "none", 0, 1)
	wantIs(t, "a range of no object", err, objstore.ErrNotFound)
	_, _, err = readRange(t, s, "none", 0, objstore.Rest)
	wantIs(t, "no object", err, objstore.ErrNotFound)
}

func testNeverOverwrites(t *testing.T, kit Kit, s objstore.Store) {
	for _, size := range []int{10, kit.Large} {
		key := fmt.Sprintf("k%d", size)
		first, second := objstore.BytesBody(bytesOf(1, size)), objstore.BytesBody(bytesOf(2, size))
		before := put(t, s, key, bytesOf(1, size))
		for _, body := range []objstore.Body{first, second} {
			_, err := s.Put(deadline(t), key, body, objstore.PutOptions{})
			wantIs(t, "second put", err, objstore.ErrExists)
			if _, again := objstore.Temporary(err); again {
				t.Errorf("%v is reported as retryable", err)
			}
		}
		if after := wantContent(t, s, key, bytesOf(1, size)); after.ETag != before.ETag {
			t.Errorf("the ETag went from %s to %s", before.ETag, after.ETag)
		}
		o, made, err := objstore.PutSame(deadline(t), s, key, first, objstore.PutOptions{})
		if err != nil || made || o.ETag != before.ETag {
			t.Errorf("PutSame of the same: %+v, made %v, %v", o, made, err)
		}
		_, _, err = objstore.PutSame(deadline(t), s, key, second, objstore.PutOptions{})
		wantIs(t, "PutSame of another", err, objstore.ErrChanged)
	}
	o, made, err := objstore.PutSame(deadline(t), s, "new", objstore.BytesBody([]byte("x")), objstore.PutOptions{})
	if err != nil || !made || o.Size != 1 {
		t.Errorf("PutSame of a new one: %+v, made %v, %v", o, made, err)
	}
	wantNoUploads(t, s)
}

// testConcurrentPuts checks that concurrent puts of one key create one object and that exactly one
// succeeds.
func testConcurrentPuts(t *testing.T, kit Kit, s objstore.Store) {
	for round, size := range []int{1, 100, 5000, 70_000, kit.Large} {
		key := fmt.Sprintf("race/%d", round)
		const n = 4
		errs := make([]error, n)
		var wg sync.WaitGroup
		for i := range n {
			wg.Go(func() {
				errs[i] = retryTemporary(t, func() error {
					_, err := s.Put(deadline(t), key, objstore.BytesBody(bytesOf(uint64(i), size)), objstore.PutOptions{})
					return err
				})
			})
		}
		wg.Wait()
		winner := -1
		for i, err := range errs {
			switch {
			case err == nil && winner < 0:
				winner = i
			case err == nil:
				t.Fatalf("%d bytes: both put %d and put %d made the object", size, winner, i)
			case !errors.Is(err, objstore.ErrExists):
				t.Fatalf("%d bytes: put %d: %v", size, i, err)
			}
		}
		if winner < 0 {
			t.Fatalf("%d bytes: no put created the object", size)
		}
		wantContent(t, s, key, bytesOf(uint64(winner), size))
	}
	wantNoUploads(t, s)
}

// testChangedBody checks that no object is created if the body changes after it was hashed, or if
// its hash was altered.
func testChangedBody(t *testing.T, kit Kit, s objstore.Store) {
	for _, size := range []int{1, 10_000, kit.Large} {
		key, data := fmt.Sprintf("k%d", size), bytesOf(1, size)
		for _, spoil := range []func(*objstore.Body){
			func(*objstore.Body) { data[size-1] ^= 1 },
			func(b *objstore.Body) { b.SHA256[7] ^= 1 },
		} {
			body, err := objstore.NewBody(bytes.NewReader(data), int64(size))
			if err != nil {
				t.Fatal(err)
			}
			spoil(&body)
			_, err = s.Put(deadline(t), key, body, objstore.PutOptions{})
			wantIs(t, fmt.Sprintf("put of %d bytes that have changed", size), err, objstore.ErrMismatch)
			wantNone(t, s, key)
		}
	}
	wantNoUploads(t, s)
}

func testWrongHash(t *testing.T, kit Kit, s objstore.Store) {
	for _, size := range []int{0, 1, 10_000, kit.Large} {
		key := fmt.Sprintf("k%d", size)
		body := objstore.BytesBody(bytesOf(1, size))
		body.SHA256[7] ^= 1
		_, err := s.Put(deadline(t), key, body, objstore.PutOptions{})
		wantIs(t, fmt.Sprintf("put of %d bytes with another hash", size), err, objstore.ErrMismatch)
		wantNone(t, s, key)
		if size <= objstore.MaxReplaceBytes {
			_, err = s.Replace(deadline(t), key, body, "", objstore.PutOptions{})
			wantIs(t, "replace with another hash", err, objstore.ErrMismatch)
			wantNone(t, s, key)
		}
	}
	wantNoUploads(t, s)
}

func testBrokenBody(t *testing.T, kit Kit, s objstore.Store) {
	broken := errors.New("the disk is gone")
	for _, size := range []int{10_000, kit.Large} {
		data := bytesOf(1, size)
		for _, at := range []int{0, size / 2, size - 1} {
			body := objstore.BytesBody(data)
			body.Bytes = failingAt(data, at, broken)
			_, err := s.Put(deadline(t), "k", body, objstore.PutOptions{})
			wantIs(t, fmt.Sprintf("body of %d bytes that fails at %d", size, at), err, broken)
			body.Bytes = failingAt(data, at, io.EOF)
			_, err = s.Put(deadline(t), "k", body, objstore.PutOptions{})
			wantIs(t, fmt.Sprintf("body of %d bytes that ends at %d", size, at), err, io.ErrUnexpectedEOF)
			wantNone(t, s, "k")
			wantNoUploads(t, s)
		}
	}
}

// testBodyReadOnce checks that a body is read once, sequentially, so that a rate limiter or counter
// sees each byte once.
func testBodyReadOnce(t *testing.T, kit Kit, s objstore.Store) {
	for _, size := range []int{10_000, kit.Large} {
		data := bytesOf(1, size)
		body := objstore.BytesBody(data)
		var at int64
		body.Again = bytes.NewReader(data)
		body.Bytes = bodyFunc(func(p []byte, off int64) (int, error) {
			if off != at {
				t.Errorf("read at %d after %d bytes", off, at)
			}
			at += int64(len(p))
			return copy(p, data[off:]), nil
		})
		if _, err := s.Put(deadline(t), fmt.Sprint(size), body, objstore.PutOptions{}); err != nil {
			t.Fatal(err)
		}
		if at != int64(size) {
			t.Errorf("%d bytes read of %d", at, size)
		}
	}
}
