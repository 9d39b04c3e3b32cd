package storetest

import (
	"bytes"
	"errors"
	"strconv"
	"sync"
	"testing"

	"github.com/scribe-ledger/scribe/tier/objstore"
)

func testReplace(t *testing.T, _ Kit, s objstore.Store) {
	swap := func(text, ifMatch string) (objstore.Object, error) {
		return s.Replace(deadline(t), "p/latest", objstore.BytesBody([]byte(text)), ifMatch,
			objstore.PutOptions{Metadata: objstore.Metadata{"v": text}})
	}
	_, err := swap("x", "an-etag")
	wantIs(t, "conditional replace of a missing object", err, objstore.ErrChanged)
	wantNone(t, s, "p/latest")
	one, err := swap("one", "")
	if err != nil {
		t.Fatal(err)
	}
	if o := wantContent(t, s, "p/latest", []byte("one")); o.ETag != one.ETag || o.Metadata["v"] != "one" {
		t.Errorf("replace gave %+v, get %+v", one, o)
	}
	two, err := swap("two", one.ETag)
	if err != nil || two.ETag == one.ETag {
		t.Fatalf("ETag %s after %s, %v", two.ETag, one.ETag, err)
	}
	_, err = swap("three", one.ETag)
	wantIs(t, "replace of an older one", err, objstore.ErrChanged)
	if o := wantContent(t, s, "p/latest", []byte("two")); o.ETag != two.ETag || o.Metadata["v"] != "two" {
		t.Errorf("a rejected replace left %+v", o)
	}
	if _, err = swap("four", ""); err != nil {
		t.Fatal(err)
	}
	wantContent(t, s, "p/latest", []byte("four"))
	_, err = s.Put(deadline(t), "p/latest", objstore.BytesBody([]byte("five")), objstore.PutOptions{})
	wantIs(t, "put over a pointer", err, objstore.ErrExists)
	_, err = s.Replace(deadline(t), "p/latest", objstore.BytesBody(make([]byte, objstore.MaxReplaceBytes+1)), "", objstore.PutOptions{})
	wantIs(t, "oversized replace", err, objstore.ErrTooLarge)
	if err := s.Delete(deadline(t), "p/latest"); err != nil {
		t.Fatal(err)
	}
	wantNone(t, s, "p/latest")
}

// testConditionalPut checks that a conditional put of any size replaces only the expected version
// of an object.
func testConditionalPut(t *testing.T, kit Kit, s objstore.Store) {
	for _, size := range []int{10, kit.Large} {
		key := "k" + strconv.Itoa(size)
		instead := func(seed uint64, etag string) (objstore.Object, error) {
			return s.Put(deadline(t), key, objstore.BytesBody(bytesOf(seed, size)), objstore.PutOptions{Instead: etag})
		}
		_, err := instead(1, "an-etag")
		wantIs(t, "conditional put of a missing object", err, objstore.ErrChanged)
		wantNone(t, s, key)
		one := put(t, s, key, bytesOf(1, size))
		two, err := instead(2, one.ETag)
		if err != nil || two.ETag == one.ETag {
			t.Fatalf("ETag %s after %s, %v", two.ETag, one.ETag, err)
		}
		_, err = instead(3, one.ETag)
		wantIs(t, "put in place of an older one", err, objstore.ErrChanged)
		if o := wantContent(t, s, key, bytesOf(2, size)); o.ETag != two.ETag {
			t.Errorf("a rejected put left %+v", o)
		}
	}
	wantNoUploads(t, s)
}

// testCompareAndSwap checks that concurrent compare-and-swap increments lose no update.
func testCompareAndSwap(t *testing.T, _ Kit, s objstore.Store) {
	put(t, s, "counter", []byte("0"))
	const adders, each = 3, 5
	add := func() error {
		data, o, err := objstore.ReadAll(deadline(t), s, "counter", 100)
		if err != nil {
			return err
		}
		n, err := strconv.Atoi(string(data))
		if err != nil {
			return err
		}
		_, err = s.Replace(deadline(t), "counter", objstore.BytesBody([]byte(strconv.Itoa(n+1))), o.ETag, objstore.PutOptions{})
		return err
	}
	var wg sync.WaitGroup
	for range adders {
		wg.Go(func() {
			for range each {
				err := objstore.ErrChanged
				for errors.Is(err, objstore.ErrChanged) {
					err = retryTemporary(t, add)
				}
				if err != nil {
					t.Errorf("add: %v", err)
				}
			}
		})
	}
	wg.Wait()
	wantContent(t, s, "counter", []byte(strconv.Itoa(adders*each)))
}

// testReplaceIsAtomic checks that a read during a replace returns one complete version with its own
// hash.
func testReplaceIsAtomic(t *testing.T, _ Kit, s objstore.Store) {
	versions := [][]byte{bytes.Repeat([]byte("a"), 300_000), bytes.Repeat([]byte("b"), 200_000), []byte("c")}
	put(t, s, "p", versions[0])
	done := make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() {
		defer close(done)
		for i := range 30 {
			body := objstore.BytesBody(versions[i%len(versions)])
			err := retryTemporary(t, func() error {
				_, err := s.Replace(deadline(t), "p", body, "", objstore.PutOptions{})
				return err
			})
			if err != nil {
				t.Errorf("replace: %v", err)
			}
		}
	})
	for reading := true; reading; {
		select {
		case <-done:
			reading = false
		default:
		}
		var data []byte
		var o objstore.Object
		err := retryTemporary(t, func() (err error) {
			data, o, err = objstore.ReadAll(deadline(t), s, "p", 1<<20) // ReadAll verifies the SHA-256
			return err
		})
		if err != nil || int64(len(data)) != o.Size || len(bytes.Trim(data, string(data[:1]))) != 0 {
			t.Errorf("read %d bytes of %d while they were replaced: %v", len(data), o.Size, err)
		}
	}
	wg.Wait()
	wantNoUploads(t, s)
}
