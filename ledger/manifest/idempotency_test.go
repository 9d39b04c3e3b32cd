package manifest

import (
	"bytes"
	"reflect"
	"testing"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/merkle"
)

func TestKeyedWritesRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		window := rapid.IntRange(1, 6).Draw(t, "window")
		m := newWindow(window)
		var all []*KeyedWrite
		keys := rapid.SliceOfNDistinct(rapid.StringN(1, 16, 64), 0, 12, rapid.ID).Draw(t, "keys")
		for i, key := range keys {
			r := &KeyedWrite{Key: key, Request: merkle.Hash{byte(i)}, FirstSeq: rapid.Uint64().Draw(t, "seq"),
				Count: rapid.Uint64().Draw(t, "count"), Time: rapid.Int64().Draw(t, "time"), Leaf: merkle.Hash{1, byte(i)}}
			m.Add(r)
			all = append(all, r)
		}
		kept := all[max(0, len(all)-window):]
		for i, r := range all {
			if found := m.Find(r.Key); (found != nil) != (i >= len(all)-len(kept)) {
				t.Fatalf("of %d keys in a window of %d, key %d is found: %v", len(all), window, i, found)
			}
		}
		back, err := DecodeKeyedWrites(EncodeKeyedWrites(m.Snapshot()), window)
		if err != nil {
			t.Fatal(err)
		}
		if len(back.order) != len(kept) {
			t.Fatalf("%d keys come back, want %d", len(back.order), len(kept))
		}
		for i, r := range kept {
			if !reflect.DeepEqual(back.order[i], r) || back.Find(r.Key) != back.order[i] {
				t.Fatalf("key %d comes back as %+v, want %+v", i, back.order[i], r)
			}
		}
		if len(kept) == window {
			if _, err := DecodeKeyedWrites(EncodeKeyedWrites(kept), window-1); err == nil {
				t.Fatal("accepted more keys than the window's capacity")
			}
		}
	})
}

func FuzzDecodeKeyedWrites(f *testing.F) {
	one := &KeyedWrite{Key: "one", FirstSeq: 1, Count: 2, Time: 3, Leaf: merkle.Hash{4}}
	two := &KeyedWrite{Key: "two", Request: merkle.Hash{5}}
	f.Add([]byte{})
	f.Add(EncodeKeyedWrites([]*KeyedWrite{one}))
	f.Add(EncodeKeyedWrites([]*KeyedWrite{one, two}))
	f.Add(EncodeKeyedWrites([]*KeyedWrite{one, one}))
	f.Add(EncodeKeyedWrites([]*KeyedWrite{{}}))
	f.Fuzz(func(t *testing.T, b []byte) {
		var m *IdempotencyWindow
		var err error
		// A write takes at least 97 bytes of input, and somewhat more in memory with its map entry.
		if n := testkit.Allocated(func() { m, err = DecodeKeyedWrites(b, IdempotencyWindowSize) }); n > 8*uint64(len(b))+1<<20 {
			t.Fatalf("%d bytes allocated for %d", n, len(b))
		}
		if err == nil && !bytes.Equal(EncodeKeyedWrites(m.Snapshot()), b) {
			t.Fatalf("%x decodes to what encodes as %x", b, EncodeKeyedWrites(m.Snapshot()))
		}
	})
}

func TestSinceReportsEvictions(t *testing.T) {
	w := newWindow(3)
	for i, want := range []struct{ listed, complete uint64 }{{0, 5}, {1, 5}, {2, 5}, {3, 10}, {3, 20}} {
		w.Add(&KeyedWrite{Key: string(rune('a' + i)), FirstSeq: uint64(10 * i), Count: 1})
		if writes, complete := w.Since(5); uint64(len(writes)) != want.listed || complete != want.complete {
			t.Errorf("after %d writes: %d are listed, complete from %d", i+1, len(writes), complete)
		}
	}
}
