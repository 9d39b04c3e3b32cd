package ledger

import (
	"bytes"
	"context"
	"errors"
	"io"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/vfs"
)

// TestFetchAllDetectsCorruption flips bits throughout an object's data. The object must be rejected,
// and fetched again once it is valid.
func TestFetchAllDetectsCorruption(t *testing.T) {
	_, store, r := newTiered(t, 2)
	evictAll(t, r.l)
	g := r.l.Placements()[1]
	good := store.held[g.Object.Name]
	for at := 0; at < int(g.Object.MetaOffset); at += 1 + len(good)/97 {
		bad := bytes.Clone(good)
		bad[at] ^= 1 << (at % 8)
		store.held[g.Object.Name] = bad
		err := r.l.FetchAll(t.Context(), 2, nil)
		var cold *ColdError
		var corrupt *vfs.CorruptError
		if !errors.As(err, &cold) || !errors.As(err, &corrupt) {
			t.Fatalf("bit of byte %d of %d, meta tail from %d on: %v", at, len(good), g.Object.MetaOffset, err)
		}
		if f, _ := r.files(t); f > 1 {
			t.Fatalf("byte %d: %d files were accepted as valid", at, f)
		}
	}
	store.held[g.Object.Name] = good
	testkit.NoError(t, r.l.FetchAll(t.Context(), 2, nil))
	testkit.NoError(t, compactAll(r.l))
	if f, m := r.files(t); f != 2 || m != 0 {
		t.Fatalf("%d files, %d meta tails", f, m)
	}
}

// TestStreamVerifier supplies a file in chunks. Only a complete, correct file may be reported as
// valid.
func TestStreamVerifier(t *testing.T) {
	_, store, r := newTiered(t, 1)
	evictAll(t, r.l)
	g := r.l.Placements()[0].Segment
	data := store.held[g.Object.Name]
	meta := r.l.peekView().tables[0].file
	for _, test := range []struct {
		name string
		data []byte
		size int // number of bytes supplied
		good bool
	}{
		{"whole", data, len(data), true},
		{"without its last byte", data, len(data) - 1, false},
		{"without its meta tail", data, int(g.Object.MetaOffset), false},
		{"nothing", data, 0, false},
		{"another meta tail", append(bytes.Clone(data[:len(data)-1]), data[len(data)-1]^1), len(data), false},
		{"another first byte", append([]byte{data[0] ^ 1}, data[1:]...), len(data), false},
	} {
		name := "data/incoming/early"
		testkit.NoError(t, r.mem.MkdirAll("data/incoming"))
		f, err := r.mem.Create(name)
		testkit.NoError(t, err)
		e := r.l.segments.startStreamVerifier(context.Background(), meta, g, name)
		for at := 0; at < test.size; {
			n := min(1000, test.size-at)
			_, err := f.WriteAt(test.data[at:at+n], int64(at))
			testkit.NoError(t, err)
			at += n
			e.setArrived(uint64(at))
		}
		if got := e.finish(io.ErrUnexpectedEOF); got != test.good {
			t.Errorf("%s: the verdict is %v: %v", test.name, got, e.result)
		}
		testkit.NoError(t, f.Close())
		testkit.NoError(t, r.mem.Remove(name))
	}
	if e := r.l.segments.startStreamVerifier(context.Background(), nil, g, "x"); e.finish(io.EOF) {
		t.Error("a nil verifier reported a valid file")
	}
}

// TestEvictVerifiesMetaTail checks that a file is kept if any part of the object's metadata tail
// does not match the segment.
func TestEvictVerifiesMetaTail(t *testing.T) {
	_, store, r := newTiered(t, 1)
	g := r.l.Placements()[0]
	good := store.held[g.Object.Name]
	for at := int(g.Object.MetaOffset); at < len(good); at += 1 + (len(good)-int(g.Object.MetaOffset))/61 {
		bad := bytes.Clone(good)
		bad[at] ^= 1 << (at % 8)
		store.held[g.Object.Name] = bad
		var cold *ColdError
		if err := r.l.Evict(t.Context(), ids(r.l)[0]); !errors.As(err, &cold) {
			t.Fatalf("bit of byte %d, meta tail from %d on: %v", at, g.Object.MetaOffset, err)
		}
		if f, m := r.files(t); f != 1 || tiers(r.l) != "both" {
			t.Fatalf("byte %d: %d files, %d meta tails, %s", at, f, m, tiers(r.l))
		}
	}
	store.held[g.Object.Name] = good
	testkit.NoError(t, r.l.Evict(t.Context(), ids(r.l)[0]))
	if tiers(r.l) != "cold" {
		t.Fatal(tiers(r.l))
	}
}
