package keyindex

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/internal/security/stateproof"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

const testChunk = 700

type memFile struct{ bytes.Buffer }

func (f *memFile) ReadAt(p []byte, off int64) (int, error) {
	return bytes.NewReader(f.Bytes()).ReadAt(p, off)
}

func segmentAt(n int) tlog.Descriptor {
	return tlog.Descriptor{FirstSeq: uint64(n) * 10, LastSeq: uint64(n)*10 + 9, Entries: 10, Root: merkle.Hash{byte(n)}}
}

// digestsOf returns the digests of consecutive keys, moved into shard 0.
func digestsOf(first, count int) (digests []stateproof.KeyDigest) {
	for i := range count {
		d := stateproof.DigestOf(binary.AppendVarint(nil, int64(first+i)))
		d[0] &= 0x0f
		digests = append(digests, d)
	}
	return digests
}

func newList(t rapid.TB, segment tlog.Descriptor, digests []stateproof.KeyDigest) (*List, []byte) {
	file := new(memFile)
	err := writeListInChunks(file, segment, func(add func(stateproof.KeyDigest)) error {
		for _, d := range digests {
			add(d)
		}
		return nil
	}, testChunk)
	if err != nil || uint64(file.Len()) != ListBytes(uint64(len(digests))) {
		t.Fatalf("wrote %d bytes: %v", file.Len(), err)
	}
	l, err := openListInChunks(file, segment, uint64(len(digests)), testChunk)
	if err != nil {
		t.Fatal(err)
	}
	return l, file.Bytes()
}

func newShard(t rapid.TB, u Update) (*Shard, []byte) {
	file := new(memFile)
	if err := WriteShard(file, file, u); err != nil {
		t.Fatal(err)
	}
	s, err := OpenShard(file, uint64(file.Len()), u.Number)
	if err != nil {
		t.Fatal(err)
	}
	return s, file.Bytes()
}

func TestShardMatchesItsLists(t *testing.T) {
	all := digestsOf(0, 1600)
	rapid.Check(t, func(t *rapid.T) {
		var s *Shard
		spans := map[tlog.Descriptor][2]int{}
		for range rapid.IntRange(1, 4).Draw(t, "updates") {
			dropped := segmentAt(rapid.IntRange(0, 6).Draw(t, "dropped"))
			delete(spans, dropped)
			u := Update{Old: s, Keep: func(g tlog.Descriptor) bool { return g != dropped }}
			for _, n := range rapid.SliceOfNDistinct(rapid.IntRange(0, 6), 0, 4, rapid.ID).Draw(t, "added") {
				if g := segmentAt(n); g != dropped {
					spans[g] = [2]int{n * 10, n*10 + n*256}
					l, _ := newList(t, g, all[spans[g][0]:spans[g][1]])
					u.Add = append(u.Add, l)
				}
			}
			s, _ = newShard(t, u)
		}
		if len(s.Segments()) != len(spans) {
			t.Fatalf("covers %v, want %v", s.Segments(), spans)
		}
		for key := range all {
			var want []int
			for i, g := range s.Segments() {
				if spans[g][0] <= key && key < spans[g][1] {
					want = append(want, i)
				}
			}
			got, pages, err := s.Find(&all[key])
			if err != nil || !slices.Equal(got, want) || (want == nil && pages > 1) {
				t.Fatalf("key %d is in %v after %d pages, want %v: %v", key, got, pages, want, err)
			}
		}
	})
}

func TestCorruptShardIsRejected(t *testing.T) {
	digests := digestsOf(0, 2*pageItems)
	l, _ := newList(t, segmentAt(0), digests)
	s, data := newShard(t, Update{Add: []*List{l}})
	check := func(name string, data []byte, number int) {
		t.Helper()
		s, err := OpenShard(bytes.NewReader(data), uint64(len(data)), number)
		for i := 0; err == nil && i < len(digests); i++ {
			_, _, err = s.Find(&digests[i])
		}
		if !errors.Is(err, ErrCorrupt) {
			t.Fatalf("%s: %v", name, err)
		}
	}
	check("another shard", data, 1)
	check("truncated", data[:len(data)-1], 0)
	check("swapped pages", slices.Concat(data[pageBytes:2*pageBytes], data[:pageBytes], data[2*pageBytes:]), 0)
	for i := range data {
		data[i] ^= 1
		check("flipped bit", data, 0)
		data[i] ^= 1
	}
	other := segmentAt(0)
	other.Root[1]++
	if _, isCovered := s.Position(other); isCovered {
		t.Fatal("a segment of another history is covered")
	}
}

func TestCorruptListIsRejected(t *testing.T) {
	l, data := newList(t, segmentAt(0), digestsOf(0, 20))
	check := func(name string, segment tlog.Descriptor, keys uint64) {
		t.Helper()
		if _, err := OpenList(bytes.NewReader(data), segment, keys); !errors.Is(err, ErrCorrupt) {
			t.Fatalf("%s: %v", name, err)
		}
	}
	other := segmentAt(0)
	other.Root[1]++
	check("another history", other, 20)
	check("too few keys", segmentAt(0), 21)
	check("too many keys", segmentAt(0), 19)
	for i := range data {
		data[i] ^= 1
		check("flipped bit", segmentAt(0), 20)
		data[i] ^= 1
	}
	data[5] ^= 1
	if err := l.Scan(func(stateproof.KeyDigest) {}); !errors.Is(err, ErrCorrupt) {
		t.Fatalf("a change after OpenList: %v", err)
	}
}

func TestWrittenShardIsComparedWithItsInputs(t *testing.T) {
	l, _ := newList(t, segmentAt(0), digestsOf(0, 20))
	other, _ := newList(t, segmentAt(0), digestsOf(1, 20))
	_, wrong := newShard(t, Update{Add: []*List{other}})
	if err := WriteShard(new(memFile), bytes.NewReader(wrong), Update{Add: []*List{l}}); !errors.Is(err, ErrCorrupt) {
		t.Fatal(err)
	}
}

// FuzzFiles reads arbitrary bytes as a shard and as a list, after repairing their outer checksums. No
// digest of an accepted list may be missing from the index.
func FuzzFiles(f *testing.F) {
	digests := digestsOf(0, 5)
	l, list := newList(f, segmentAt(0), digests)
	_, shard := newShard(f, Update{Add: []*List{l}})
	f.Add(list[:5*digestBytes], uint16(0))
	f.Add(shard[:len(shard)-crc32.Size], uint16(5*ItemBytes))
	f.Fuzz(func(t *testing.T, data []byte, trailerOffset uint16) {
		trailer := data[min(len(data), int(trailerOffset)):]
		file := binary.BigEndian.AppendUint32(slices.Clone(data), crc32.Checksum(trailer, castagnoli))
		if s, err := OpenShard(bytes.NewReader(file), uint64(len(file)), 0); err == nil {
			positions, _, _ := s.Find(&digests[0])
			if len(positions) > 0 && slices.Max(positions) >= len(s.Segments()) {
				t.Fatalf("found %v among %d segments", positions, len(s.Segments()))
			}
			out := new(memFile)
			if err := WriteShard(out, out, Update{Old: s, Keep: func(tlog.Descriptor) bool { return true }}); err != nil && !errors.Is(err, ErrCorrupt) {
				t.Fatal(err)
			}
		}

		sum := newListHash(segmentAt(0))
		sum.Write(data)
		l, err := openListInChunks(bytes.NewReader(sum.Sum(slices.Clone(data))), segmentAt(0), uint64(len(data))/digestBytes, 3)
		if err != nil {
			return
		}
		var shards [Shards]*Shard
		for b := range slices.Chunk(data, int(digestBytes)) {
			d := (*stateproof.KeyDigest)(b)
			n := ShardOf(d)
			if shards[n] == nil {
				shards[n], _ = newShard(t, Update{Number: n, Add: []*List{l}})
			}
			if positions, _, err := shards[n].Find(d); err != nil || len(positions) == 0 {
				t.Fatalf("digest %x is not found: %v", b, err)
			}
		}
	})
}
