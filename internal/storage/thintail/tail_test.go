package thintail

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/vfs"
)

type failer interface{ Fatal(...any) }

func check(t failer, err error) {
	if err != nil {
		t.Fatal(err)
	}
}

func fileOf(t failer, content []byte) vfs.File {
	f, err := vfs.NewMem().Create("tail")
	check(t, err)
	_, err = (&vfs.Appender{File: f}).Write(content)
	check(t, err)
	return f
}

// encode returns a thin tail with the given ranges of object, and ledger tile 7.
func encode(t failer, object []byte, ranges []segfile.Handle) []byte {
	f := fileOf(t, nil)
	w := NewWriter(f, uint64(len(object)), sha256.Sum256(object))
	check(t, w.AddTile(7, &Leaves{255: {1}}))
	for _, h := range ranges {
		check(t, w.AddRange(h, func(write func([]byte) (int, error)) error {
			_, err := write(object[h.Offset:][:h.Length])
			return err
		}))
	}
	check(t, w.Finish())
	content := make([]byte, w.FileBytes())
	check(t, w.readFile(content, 0))
	return content
}

func TestRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		object := rapid.SliceOfN(rapid.Byte(), 100, 100).Draw(t, "object")
		var ranges []segfile.Handle
		for _, slot := range rapid.SliceOfDistinct(rapid.Uint64Range(0, 9), rapid.ID).Draw(t, "slots") {
			ranges = append(ranges, segfile.Handle{Offset: 10 * slot, Length: rapid.Uint64Range(1, 10).Draw(t, "length")})
		}
		tail, err := Open(fileOf(t, encode(t, object, ranges)))
		check(t, err)
		if !tail.IsOf(100, sha256.Sum256(object)) || tail.IsOf(100, [32]byte{}) {
			t.Fatal("the tail does not identify its object")
		}
		for offset := range uint64(100) {
			got := make([]byte, 3)
			_, err := tail.ReadAt(got, int64(offset))
			isKept := slices.ContainsFunc(ranges, func(h segfile.Handle) bool { return h.Offset <= offset && offset+3 <= h.Offset+h.Length })
			if isKept && (err != nil || !bytes.Equal(got, object[offset:offset+3])) {
				t.Fatalf("offset %d: read %x, %v", offset, got, err)
			}
			if !isKept && !errors.Is(err, ErrOmitted) {
				t.Fatalf("offset %d is omitted, but reading it gives %v", offset, err)
			}
		}
		if leaves, err := tail.ReadTile(7); err != nil || *leaves != (Leaves{255: {1}}) || tail.HasTile(8) {
			t.Fatalf("the tiles differ: %v", err)
		}
	})
}

func TestCorruptionIsDetected(t *testing.T) {
	content := encode(t, nil, nil)
	for at := tileBytes - 10; at < len(content)-len(magic); at++ {
		content[at]++
		tail, err := Open(fileOf(t, content))
		if err == nil {
			_, err = tail.ReadTile(7)
		}
		if !vfs.IsCorrupt(err) {
			t.Errorf("byte %d of %d is changed: %v", at, len(content), err)
		}
		content[at]--
	}
}

// FuzzDirectory checks that everything that an accepted directory lists can be read.
func FuzzDirectory(f *testing.F) {
	content := encode(f, make([]byte, 100), []segfile.Handle{{Offset: 50, Length: 10}, {Offset: 5, Length: 10}})
	body := content[:tileBytes+20]
	f.Add(content[len(body) : len(content)-footerBytes])
	f.Fuzz(func(t *testing.T, directory []byte) {
		tail, err := Open(fileOf(t, slices.Concat(body, appendFooter(slices.Clone(directory)))))
		if vfs.IsCorrupt(err) {
			return
		}
		check(t, err)
		for _, r := range tail.ranges {
			_, err := tail.ReadAt(make([]byte, r.Length), int64(r.Offset))
			check(t, err)
		}
	})
}
