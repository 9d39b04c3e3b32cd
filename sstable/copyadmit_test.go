package sstable

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/scribe-ledger/scribe/segfile"
)

func TestOldestAccountOfACopyIsDropped(t *testing.T) {
	_, table, _ := openScattered(t, false)
	copies, _ := newTestTransposer(3<<20, 1<<30)
	var last *seqCopy
	for i := range uint64(maxTrackedCopies + 1) {
		s := table.newSubset([]ordinalRange{{100 * i, 100 * (i + 1)}})
		last = copies.trackCopy(&s, table.props.FirstSeq)
		if want := min(int(i)+1, maxTrackedCopies); len(copies.copies) != want {
			t.Fatalf("after %d subsets, %d copies are tracked, want %d", i+1, len(copies.copies), want)
		}
	}
	if copies.copies[maxTrackedCopies-1] != last {
		t.Error("the newest copy is not tracked")
	}
}

// A copy is planned for entries of the average size. If the large ones are adjacent in seq order,
// their bucket overflows, and the reader must find the omitted entries in the segment.
func TestCopyOmitsEntriesOfAFullBucket(t *testing.T) {
	const largeEntries, largeBytes = 700, 8 << 10
	r := rand.New(rand.NewPCG(1, 2))
	entries := make([]Entry, 40_000)
	for i := range entries {
		value := fmt.Append(nil, i)
		if i < largeEntries {
			value = append(value, make([]byte, largeBytes)...)
		}
		entries[i] = put(fmt.Sprintf("%016x", r.Uint64()), value)
	}
	m := newModel(0, entries)
	file, _ := m.build(t, WriterOptions{})
	table, err := Open(segfile.NewBytesSource("skewed", file), Options{Cache: NewBlockCache(256 << 10)})
	if err != nil {
		t.Fatal(err)
	}
	copies, _ := newTestTransposer(3<<20, 1<<30)
	for range 2 { // while the copy is built, and afterward
		readPages(t, m, table, SeqOptions{End: 3000, Copies: copies})
	}
	if stats := copies.Stats(); stats.Built != 1 || stats.Failed > 0 {
		t.Fatalf("got %+v, want one copy", stats)
	}
	if seqs := copies.copies[0].bucketSeqs; min(seqs, largeEntries)*largeBytes <= maxBucketBytes {
		t.Fatalf("a bucket of %d seqs does not overflow", seqs)
	}
}

func TestCopiesAndLoadedBucketsAreCounted(t *testing.T) {
	_, table, _ := openScattered(t, false)
	copies, _ := newTestTransposer(1<<30, 1<<30)
	for i := range uint64(maxCopies + 1) {
		s := table.newSubset([]ordinalRange{{100 * i, 100 * (i + 1)}})
		c := copies.trackCopy(&s, table.props.FirstSeq)
		if isAdmitted := copies.admitCopy(c); isAdmitted != (i < maxCopies) {
			t.Fatalf("copy %d is admitted: %t", i, isAdmitted)
		}
	}
	for first := range uint64(maxLoadedBuckets + 1) {
		copies.keepLoaded(&loadedBucket{copy: copies.copies[0], first: first})
	}
	if len(copies.loaded) != maxLoadedBuckets || copies.loaded[0].first != 1 {
		t.Errorf("%d buckets are loaded, from bucket %d on", len(copies.loaded), copies.loaded[0].first)
	}
}
