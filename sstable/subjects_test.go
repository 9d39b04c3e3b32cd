package sstable

import (
	"bytes"
	"crypto/rand"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"slices"
	"testing"

	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/tlog"
)

// subjectEntries returns n entries, and the seqs of each subject. Subject 0 fills many tiles.
func subjectEntries(first uint64, n int) (entries []Entry, seqs map[SubjectID][]uint64) {
	seqs = make(map[SubjectID][]uint64)
	for i := range n {
		e := put(fmt.Sprintf("%06d", i*7919%(n/2)), []byte("v"))
		if id := (SubjectID{byte(i % 3 * (i % 100)), 15: byte(i % 3)}); i%50 != 7 {
			e.ContentType = tlog.EncryptedPrefix + base64.RawURLEncoding.EncodeToString(append(id[:], 0, 0))
			seqs[id] = append(seqs[id], first+uint64(i))
		}
		entries = append(entries, e)
	}
	return entries, seqs
}

func TestFindSubjectSeqs(t *testing.T) {
	const first = 1000
	for _, n := range []int{20, 3000, subjectRunTiles * subjectTileWidth * 21 / 20} {
		entries, want := subjectEntries(first, n)
		file, _ := newModel(first, entries).build(t, WriterOptions{IndexSubjects: true})
		table := open(t, file, Options{Cache: NewBlockCache(64 << 20)})
		want[SubjectID{1, 2, 3}] = nil
		for id, seqs := range want {
			if got, err := table.FindSubjectSeqs(id, 0, math.MaxInt); err != nil || !slices.Equal(got, seqs) {
				t.Fatalf("%d entries, subject %x: got %d seqs, want %d; %v", n, id, len(got), len(seqs), err)
			}
		}
		ids, from, end := []SubjectID{{}, {1, 15: 1}}, first+uint64(n/10), first+uint64(min(n-2, n/10+2000))
		var got []uint64
		it := table.BySeq(SeqOptions{From: from, End: end, Subjects: &ids})
		for it.Next() {
			got = append(got, it.Entry().Seq)
		}
		both := slices.Sorted(slices.Values(slices.Concat(want[ids[0]], want[ids[1]])))
		if both = slices.DeleteFunc(both, func(seq uint64) bool { return seq < from || seq >= end }); it.Err() != nil || !slices.Equal(got, both) {
			t.Errorf("%d entries: BySeq yields %d entries, want %d; %v", n, len(got), len(both), it.Err())
		}
		if err := table.Verify(t.Context(), nil); err != nil {
			t.Error(err)
		}
	}
}

func TestSubjectIndexIsOptional(t *testing.T) {
	entries, _ := subjectEntries(0, 100)
	if file, _ := newModel(0, entries).build(t, WriterOptions{}); open(t, file, Options{}).HasSubjectIndex() {
		t.Error("a segment with encrypted values and without the sections counts as indexed")
	}
	file, _ := newModel(0, []Entry{put("a", nil)}).build(t, WriterOptions{})
	if !open(t, file, Options{}).HasSubjectIndex() || open(t, withoutSummaries(t, file), Options{}).HasSubjectIndex() {
		t.Error("only the list of encrypted keys shows that a segment has no subjects")
	}
}

func TestCorruptSubjectIndexIsRebuilt(t *testing.T) {
	entries, _ := subjectEntries(0, 1000)
	file, info := newModel(0, entries).build(t, WriterOptions{IndexSubjects: true})
	for _, kind := range []uint32{sectionSubjectTiles, sectionSubjectFences} {
		at, _ := open(t, file, Options{}).file.SectionAt(kind)
		wrong := bytes.Clone(file)
		wrong[at.Offset+segfile.BlockOverhead] ^= 1
		table := open(t, wrong, Options{})
		if _, err := table.FindSubjectSeqs(SubjectID{}, 0, 1); !isCorrupt(err) || !isCorrupt(table.VerifyMeta(t.Context())) || !isCorrupt(table.Verify(t.Context(), nil)) {
			t.Errorf("corrupt section %d: %v", kind, err)
		}
		out := new(memoryScratch)
		out.WriteAt(wrong, 0)
		_, err := Rebuild(t.Context(), segfile.NewBytesSource("", wrong), out, &info, RebuildOptions{Tail: new(memoryScratch)})
		if out.ReadAt(wrong, 0); err != nil || !bytes.Equal(wrong, file) {
			t.Errorf("section %d was not restored: %v", kind, err)
		}
	}
}

// BenchmarkSubjectIndex measures what the index adds to writing a segment of encrypted values.
func BenchmarkSubjectIndex(b *testing.B) {
	entries := make([]Entry, 100_000)
	for i := range entries {
		envelope, value := make([]byte, 90), make([]byte, 100)
		rand.Read(envelope[16:])
		rand.Read(value)
		binary.BigEndian.PutUint64(envelope, uint64(i%10_000)*0x9e3779b97f4a7c15)
		e := put(fmt.Sprintf("%08d", i), value)
		e.Seq, e.ValueSize, e.ContentType = uint64(i), uint64(len(value)), tlog.EncryptedPrefix+base64.RawURLEncoding.EncodeToString(envelope)+";"
		e.Sum()
		e.Leaf = e.LeafHash()
		entries[i] = e
	}
	for _, isIndexed := range []bool{false, true} {
		b.Run(fmt.Sprint("indexed=", isIndexed), func(b *testing.B) {
			for b.Loop() {
				w, _ := NewWriter(io.Discard, 0, uint64(len(entries)-1), WriterOptions{IndexSubjects: isIndexed})
				for i := range entries {
					w.Add(&entries[i]) // Finish returns the error.
				}
				if _, err := w.Finish(); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
