package sstable

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/segfile"
)

// retainedSegment returns a segment whose entries have the given time, with the keys of source.
func retainedSegment(t testing.TB, first, entries uint64, time int64, source RetainedSource) []byte {
	t.Helper()
	list := make([]Entry, entries)
	for i := range list {
		list[i] = put("k", nil)
		list[i].Time = time
	}
	m := newModel(first, list)
	var buf bytes.Buffer
	w, err := NewWriter(&buf, m.first, m.last(), WriterOptions{})
	for i := 0; err == nil && i < len(list); i++ {
		err = w.Add(&m.entries[i])
	}
	if w.SetRetainedKeys(source); err == nil {
		_, err = w.Finish()
	}
	if err != nil {
		t.Fatal(err)
	}
	return buf.Bytes()
}

// keysOf returns one key per seq. They expire at 10, 20 or 30, and half of them have the same first
// eight bytes, so that several tiles have the same fence.
func keysOf(first, count uint64) (keys []RetainedKey) {
	for seq := first; seq < first+count; seq++ {
		k := RetainedKey{Key: DigestKey(fmt.Sprint(seq)), Request: Digest{byte(seq)}, FirstSeq: seq, Count: 1, Time: 1, Expires: int64(seq%3+1) * 10}
		if seq%2 == 0 {
			copy(k.Key[:], "samesame")
		}
		keys = append(keys, k)
	}
	return keys
}

func TestRetainedKeysSurviveMergeUntilTheyExpire(t *testing.T) {
	var inputs []*Table
	for first := uint64(0); first < 900; first += 300 {
		inputs = append(inputs, open(t, retainedSegment(t, first, 300, 1, SortRetainedKeys(keysOf(first, 300))), Options{}))
	}
	keys := keysOf(0, 900)
	file := retainedSegment(t, 0, 900, 10, MergeRetainedKeys(inputs))
	if !bytes.Equal(file, retainedSegment(t, 0, 900, 10, SortRetainedKeys(keys))) {
		t.Error("the merged segment differs from one that was written directly")
	}
	merged := open(t, file, Options{})
	if n, expires := merged.RetainedKeys(); n != 600 || expires != 30 {
		t.Errorf("the merged segment has %d keys until %d, want 600 until 30", n, expires)
	}
	if err := merged.Verify(t.Context(), nil); err != nil {
		t.Error(err)
	}
	for _, now := range []int64{10, 19, 20, 30} {
		for _, want := range keys {
			got, err := merged.FindRetainedKey(&want.Key, now)
			if err != nil || (got != nil) != (now < want.Expires) || got != nil && *got != want {
				t.Fatalf("at %d: got %+v, %v for %+v", now, got, err, want)
			}
		}
	}
}

func TestLargeFilterIsReadThroughTheCache(t *testing.T) {
	keys := keysOf(0, 6000)
	table := open(t, retainedSegment(t, 0, 6000, 1, SortRetainedKeys(keys)), Options{ResidentBytes: 8 << 10, Cache: NewBlockCache(0)})
	for i := 1; i < len(keys); i += 2 {
		if got, err := table.FindRetainedKey(&keys[i].Key, 1); got == nil || *got != keys[i] {
			t.Fatalf("got %+v, %v for %+v", got, err, keys[i])
		}
	}
	if n := table.RetainedIndexBytes(); n > len(keys)/7 {
		t.Errorf("%d bytes are resident for %d keys", n, len(keys))
	}
}

func TestCorruptRetainedKeysAreNeverAbsent(t *testing.T) {
	keys := keysOf(0, 70)
	file := retainedSegment(t, 0, 70, 1, SortRetainedKeys(keys))
	start, _ := open(t, file, Options{}).file.SectionAt(sectionRetainedSummary)
	for at := start.Offset; at < uint64(len(file)); at += 7 {
		bad := bytes.Clone(file)
		bad[at] ^= 4
		table, err := Open(segfile.NewBytesSource("test.seg", bad), Options{})
		if err != nil {
			continue
		}
		for _, want := range keys {
			if got, err := table.FindRetainedKey(&want.Key, 1); !isCorrupt(err) && (got == nil || *got != want) {
				t.Fatalf("offset %d: got %+v, %v for %+v", at, got, err, want)
			}
		}
		if !isCorrupt(table.VerifyMeta(t.Context())) || !isCorrupt(table.Verify(t.Context(), nil)) {
			t.Fatalf("verification misses the corruption at offset %d", at)
		}
		want := "idempotency keys"
		if summaries, _ := table.file.SectionAt(sectionSummaryBlocks); at >= summaries.Offset {
			want = "summaries"
		}
		if part := Part(table.src, 70, at); part != want {
			t.Fatalf("offset %d is in the part %q", at, part)
		}
	}
}

func TestBloomFilterFalsePositives(t *testing.T) {
	const keys = 50_000
	f, hits := newRetainedIndex(keys).filter, 0
	for i := range 2 * keys {
		if d := DigestKey(fmt.Sprint(i)); i < keys {
			f.blockOf(&d).add(&d)
		} else if f.blockOf(&d).mayContain(&d) {
			hits++
		}
	}
	if hits > keys*3/1000 {
		t.Errorf("%d false positives in %d lookups", hits, keys)
	}
}

// FuzzRetainedKeys overwrites part of the key sections and recomputes their checksums. If the
// segment then passes verification, a lookup must find each of its keys.
func FuzzRetainedKeys(f *testing.F) {
	file := retainedSegment(f, 5, 70, 1, SortRetainedKeys(keysOf(5, 70)))
	valid := open(f, file, Options{})
	summary, _ := valid.file.SectionAt(sectionRetainedSummary)
	r := &valid.retained
	blocks := []segfile.Handle{r.records.tileHandle(0), r.records.tileHandle(1), r.fences.tileHandle(0), r.filter.tileHandle(0)}
	for part := range uint8(len(blocks) + 1) {
		for _, at := range []uint16{0, 8, 16, 32, 36, 55} {
			f.Add(part, at, []byte{0xff})
			f.Add(part, at, make([]byte, 8))
		}
	}
	f.Fuzz(func(t *testing.T, part uint8, at uint16, patch []byte) {
		forged := bytes.Clone(file)
		if int(part) < len(blocks) {
			body := forged[blocks[part].Offset:][segfile.BlockOverhead:blocks[part].Length]
			copy(body[int(at)%len(body):], patch)
			segfile.ResealBlock(forged, blocks[part].Offset)
		} else {
			copy(forged[summary.Offset:][uint64(at)%summary.Length:summary.Length], patch)
		}
		segfile.Reseal(forged)
		testkit.CheckAllocBound(t, len(forged), func() { checkRetainedKeys(t, forged) })
	})
}

func checkRetainedKeys(t *testing.T, file []byte) {
	table, err := Open(segfile.NewBytesSource("test.seg", file), Options{})
	if err == nil {
		verified := table.VerifyMeta(t.Context())
		err = MergeRetainedKeys([]*Table{table})(1, func(want *RetainedKey) error {
			got, err := table.FindRetainedKey(&want.Key, 1)
			if verified == nil && (got == nil || *got != *want) {
				t.Fatalf("got %+v, %v for %+v", got, err, want)
			}
			return err
		})
	}
	if err != nil && !isCorrupt(err) {
		t.Fatal(err)
	}
}

func TestRejectionsAreMergedAndRebuilt(t *testing.T) {
	counted := func(first, count uint64) []RetainedKey {
		keys := keysOf(first, 1)
		for i := range 100 {
			keys = append(keys, NewRejections(DigestKey(fmt.Sprint("rejected ", i)), count, first, 1, 50))
		}
		return keys
	}
	var inputs []*Table
	for first := range uint64(3) {
		inputs = append(inputs, open(t, retainedSegment(t, first, 1, 1, SortRetainedKeys(counted(first, first+1))), Options{}))
	}
	file := retainedSegment(t, 0, 3, 1, MergeRetainedKeys(inputs))
	if !bytes.Equal(file, retainedSegment(t, 0, 3, 1, SortRetainedKeys(append(keysOf(0, 2), counted(2, 3)...)))) {
		t.Error("the merged segment does not have just the newest counts")
	}
	table := open(t, file, Options{})
	if k, err := table.FindRetainedKey(new(DigestKey("rejected 7")), 49); k == nil || k.Rejections() != 3 {
		t.Errorf("got %+v, %v", k, err)
	}
	tail, err := os.Create(filepath.Join(t.TempDir(), "tail"))
	if err != nil {
		t.Fatal(err)
	}
	defer tail.Close()
	if changed, err := Rebuild(t.Context(), table.src, nil, new(table.Info()), RebuildOptions{Tail: tail}); changed || err != nil {
		t.Errorf("rebuilding an intact segment gave %v, %v", changed, err)
	}
}
