package sstable

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// checkBySeq compares an iteration in seq order with the model. It stops after limit entries, and
// returns the seq at which to continue.
func checkBySeq(m *model, table *Table, opts SeqOptions, limit int) (next uint64, err error) {
	it := table.BySeq(opts)
	end := m.last() + 1
	if opts.End > 0 {
		end = min(end, opts.End)
	}
	for next = opts.From; next < end && limit > 0; next++ {
		want := &m.entries[m.bySeq[next-m.first]]
		if s := opts.Only; s != nil && (want.Op == tlog.OpSegment && !s.Records || want.Op != tlog.OpSegment && !s.HasKey(want.Key)) {
			continue
		}
		if !it.Next() {
			return 0, fmt.Errorf("entry %d is missing: %w", next, it.Err())
		}
		if err := same(it.Entry(), want, opts.KeysOnly, true); err != nil {
			return 0, err
		}
		if value, err := it.Value(); err != nil || !bytes.Equal(value, want.Value) || it.Entry().Batch != want.Batch {
			return 0, fmt.Errorf("entry %d has the wrong value or batch: %v", next, err)
		}
		limit--
	}
	if limit > 0 && it.Next() {
		return 0, fmt.Errorf("entry %d is not selected", it.Entry().Seq)
	}
	return next, it.Err()
}

// scratchDisk supplies a Transposer with files and a clock.
type scratchDisk struct {
	fs       *vfs.Mem
	spare    uint64
	now      time.Time
	mu       sync.Mutex
	files    []vfs.File
	open     int
	failWith error // for writes
}

type testScratchFile struct {
	vfs.File
	disk *scratchDisk
}

func (f testScratchFile) WriteAt(p []byte, off int64) (int, error) {
	if f.disk.failWith != nil {
		return 0, f.disk.failWith
	}
	return f.File.WriteAt(p, off)
}

func (f testScratchFile) Close() error {
	f.disk.mu.Lock()
	defer f.disk.mu.Unlock()
	f.disk.open--
	return f.File.Close()
}

func newTestTransposer(memory, spare uint64) (*Transposer, *scratchDisk) {
	d := &scratchDisk{fs: vfs.NewMem(), spare: spare}
	return NewTransposer(TransposerOptions{
		MemoryBytes: memory,
		SpareBytes:  func() uint64 { return d.spare },
		Now:         func() time.Time { return d.now },
		OnCopy:      func() {},
		OnFailure:   func(error) {},
		CreateFile: func() (ScratchFile, error) {
			d.mu.Lock()
			defer d.mu.Unlock()
			f, err := d.fs.Create(fmt.Sprint("/", len(d.files)))
			d.files, d.open = append(d.files, f), d.open+1
			return testScratchFile{f, d}, err
		},
	}), d
}

func TestSelections(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		m, table := drawTable(rt, t)
		bounds := rapid.SliceOfN(rapid.Custom(func(rt *rapid.T) []byte {
			key := rapid.SampledFrom(m.entries).Draw(rt, "entry").Key
			return append(slices.Clip(key), 0)[:rapid.IntRange(max(1, len(key)-1), len(key)+1).Draw(rt, "length")]
		}), 0, 5).Draw(rt, "bounds")
		slices.SortFunc(bounds, bytes.Compare)
		only := &Selection{Records: rapid.Bool().Draw(rt, "records")}
		for pair := range slices.Chunk(bounds, 2) {
			only.Spans = append(only.Spans, KeySpan{pair[0], append(pair, nil)[1]})
		}
		copies, _ := newTestTransposer(0, 1<<30)
		seq := rapid.Uint64Range(m.first, m.last()+1)
		key := rapid.SampledFrom(m.entries).Draw(rt, "single key").Key
		single := &Selection{Spans: []KeySpan{{key, append(slices.Clip(key), 0)}}}
		for _, only := range []*Selection{only, single, nil} {
			opts := SeqOptions{From: seq.Draw(rt, "from"), End: seq.Draw(rt, "end"), Only: only,
				KeysOnly: rapid.Bool().Draw(rt, "keysOnly"), Copies: copies}
			if _, err := checkBySeq(m, table, opts, len(m.entries)+1); err != nil {
				rt.Fatal(err)
			}
		}
	})
}

// scattered is a segment of about 6 MB with random keys, of which 100 start with "few/" and a
// quarter with "many/".
var scattered = sync.OnceValue(func() *model {
	r := rand.New(rand.NewPCG(3, 8))
	entries := make([]Entry, 40_000)
	for i := range entries {
		prefix, value := "", make([]byte, 50+r.IntN(100))
		switch {
		case i%400 == 1:
			prefix = "few/"
		case i%4 == 0:
			prefix = "many/"
		case i%5000 == 7:
			value = make([]byte, 40<<10)
		}
		copy(value, fmt.Sprint(i))
		entries[i] = put(fmt.Sprintf("%s%016x", prefix, r.Uint64()), value)
		entries[i].ContentType = []string{"", "text/plain"}[r.IntN(2)]
		if i%1000 < 300 {
			entries[i].Batch = Batch{FirstSeq: uint64(1000 + i/100*100), Count: 100}
		}
	}
	return newModel(1000, entries)
})

func withPrefix(prefix string) *Selection {
	return &Selection{Spans: []KeySpan{{[]byte(prefix + "/"), []byte(prefix + "0")}}}
}

// A requestCounter counts the reads that were not prefetched, and each prefetch as one request.
type requestCounter struct {
	segfile.Source
	mu       sync.Mutex
	requests int
	ahead    []ordinalRange // prefetched offsets
}

func (s *requestCounter) ReadAt(p []byte, off int64) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.isAhead(off) {
		s.requests++
	}
	return s.Source.ReadAt(p, off)
}

func (s *requestCounter) isAhead(off int64) bool {
	return slices.ContainsFunc(s.ahead, func(r ordinalRange) bool { return uint64(off)-r.first < r.end-r.first })
}

// A remoteSource keeps its last 256 prefetched ranges.
type remoteSource struct{ *requestCounter }

func (s remoteSource) IsPrefetched(off int64) bool { return s.isAhead(off) }

func (s remoteSource) Prefetch(off, n int64) bool {
	s.requests++
	s.ahead = append(s.ahead[max(0, len(s.ahead)-255):], ordinalRange{uint64(off), uint64(off + n)})
	return true
}

var scatteredFile []byte

// openScattered opens the scattered segment with a cache that holds a small part of it.
func openScattered(t *testing.T, remote bool) (*model, *Table, *requestCounter) {
	m := scattered()
	if scatteredFile == nil {
		scatteredFile, _ = m.build(t, WriterOptions{})
	}
	metered := &requestCounter{Source: segfile.NewBytesSource("scattered", scatteredFile)}
	var src segfile.Source = metered
	if remote {
		src = remoteSource{metered}
	}
	table, err := Open(src, Options{Cache: NewBlockCache(256 << 10)})
	if err != nil {
		t.Fatal(err)
	}
	metered.requests = 0
	return m, table, metered
}

// readPages reads [from, end) in pages, each with a new iterator.
func readPages(t *testing.T, m *model, table *Table, opts SeqOptions) {
	for opts.From = max(opts.From, m.first); opts.From <= m.last() && opts.From != opts.End; {
		var err error
		if opts.From, err = checkBySeq(m, table, opts, 500); err != nil {
			t.Error(err)
			return
		}
	}
}

// TestSeqOrderReadCounts bounds the reads of the segment, which has about 700 blocks. Without a
// copy, each of its 40,000 entries costs one.
func TestSeqOrderReadCounts(t *testing.T) {
	for _, tc := range []struct {
		name         string
		only         *Selection
		remote       bool
		spare        uint64
		reads, built int
	}{
		{name: "all", spare: 1 << 30, reads: 1300, built: 1},
		{name: "all, little disk space", spare: 16 << 20, reads: 2200, built: 2},
		{name: "all, remote", remote: true, spare: 1 << 30, reads: 150, built: 1},
		{name: "all, remote, no disk space", remote: true, reads: 600, built: 7},
		{name: "few", only: withPrefix("few"), spare: 1 << 30, reads: 8},
		{name: "none", only: withPrefix("g"), spare: 1 << 30, reads: 1},
		{name: "outside the keys", only: withPrefix("z"), spare: 1 << 30},
		{name: "many", only: withPrefix("many"), spare: 1 << 30, reads: 400, built: 1},
		{name: "many, remote", only: withPrefix("many"), remote: true, spare: 1 << 30, reads: 80, built: 1},
	} {
		t.Run(tc.name, func(t *testing.T) {
			m, table, src := openScattered(t, tc.remote)
			copies, disk := newTestTransposer(3<<20, tc.spare)
			readPages(t, m, table, SeqOptions{Only: tc.only, Copies: copies})
			stats := copies.Stats()
			t.Logf("%d reads, %+v", src.requests, stats)
			if src.requests > tc.reads || int(stats.Built) != tc.built || stats.DiskBytes > tc.spare/2 || stats.MemoryBytes > 3<<20 {
				t.Errorf("%d reads, want at most %d and %d copies; %+v", src.requests, tc.reads, tc.built, stats)
			}
			disk.now = disk.now.Add(copyIdle)
			if copies.Sweep() || disk.open > 0 || copies.Stats().MemoryBytes > 0 {
				t.Errorf("an idle copy remains: %d files, %+v", disk.open, copies.Stats())
			}
		})
	}
}

func TestGatherUsesCopy(t *testing.T) {
	m, table, src := openScattered(t, false)
	copies, _ := newTestTransposer(3<<20, 1<<30)
	for first := m.first; first+256 <= m.last(); first += 256 {
		seen := make(map[uint64]bool)
		err := table.Gather(first, 256, copies, func(e *Entry) error {
			if e.Seq-first >= 256 || e.LeafHash() != m.entries[m.bySeq[e.Seq-m.first]].Leaf {
				return fmt.Errorf("entry %d is wrong", e.Seq)
			}
			seen[e.Seq] = true
			return nil
		})
		if err != nil || len(seen) != 256 {
			t.Fatalf("%d entries from %d: %v", len(seen), first, err)
		}
	}
	if src.requests > 1400 {
		t.Errorf("%d reads", src.requests)
	}
}

// The cache has every block, but the segment exceeds the share of a scan.
func TestLongReadCopiesACachedSegment(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for name, tc := range map[string]struct {
		key       func(i int) string
		entries   uint64 // that are read
		wantBuilt uint64
	}{
		"long read":      {func(int) string { return fmt.Sprint(random.Uint64()) }, 20_000, 1},
		"short read":     {func(int) string { return fmt.Sprint(random.Uint64()) }, 500, 0},
		"ascending keys": {func(i int) string { return fmt.Sprintf("%d/%08d", i%3, i) }, 20_000, 0},
	} {
		entries := make([]Entry, 20_000)
		for i := range entries {
			entries[i] = put(tc.key(i), make([]byte, 100))
		}
		m := newModel(0, entries)
		file, _ := m.build(t, WriterOptions{})

		for _, gathers := range []bool{false, true} {
			table := open(t, file, Options{Cache: NewBlockCache(8 << 20)})
			readPages(t, m, table, SeqOptions{End: uint64(len(entries))})
			copies, _ := newTestTransposer(3<<20, 1<<30)
			for first := uint64(0); gathers && first+jumpBatch <= tc.entries; first += jumpBatch {
				if err := table.Gather(first, jumpBatch, copies, func(*Entry) error { return nil }); err != nil {
					t.Fatal(err)
				}
			}
			if !gathers {
				readPages(t, m, table, SeqOptions{End: tc.entries, Copies: copies})
			}
			if stats := copies.Stats(); stats.Built != tc.wantBuilt || stats.Copies != tc.wantBuilt {
				t.Errorf("%s, Gather %t: %+v, want %d copies", name, gathers, stats, tc.wantBuilt)
			}
		}
	}
}

func TestNoCopyUnlessItPays(t *testing.T) {
	copies, _ := newTestTransposer(3<<20, 1<<30)
	m, table, _ := openScattered(t, false)
	for seq := m.first; seq < m.first+2000; seq++ {
		if _, err := checkBySeq(m, table, SeqOptions{From: seq, Copies: copies}, 1); err != nil {
			t.Fatal(err)
		}
	}
	readPages(t, m, table, SeqOptions{End: m.first + 50, Copies: copies})

	entries := make([]Entry, 10_000)
	for i := range entries {
		entries[i] = put(fmt.Sprintf("%d/%08d", i%3, i), make([]byte, 100))
	}
	m = newModel(0, entries)
	file, _ := m.build(t, WriterOptions{})
	readPages(t, m, open(t, file, Options{Cache: NewBlockCache(256 << 10)}), SeqOptions{End: uint64(len(entries)), Copies: copies})
	if stats := copies.Stats(); stats.Copies > 0 {
		t.Errorf("lookups, a short read or ascending keys made a copy: %+v", stats)
	}
}

// TestFollowersShareCopies lets followers in three windows take turns, with space for two copies.
func TestFollowersShareCopies(t *testing.T) {
	m, table, _ := openScattered(t, false)
	copies, _ := newTestTransposer(3<<20, 10<<20)
	next := []uint64{m.first, m.first + 1000, m.first + 16_000, m.first + 28_000}
	for range 10 {
		for i := range next {
			var err error
			if next[i], err = checkBySeq(m, table, SeqOptions{From: next[i], Copies: copies}, 300); err != nil {
				t.Fatal(err)
			}
		}
	}
	if stats := copies.Stats(); stats.Built != stats.Copies || stats.Built != 2 || stats.Rejected == 0 {
		t.Errorf("%+v", stats)
	}
}

func TestScratchFailuresAreHarmless(t *testing.T) {
	m, table, _ := openScattered(t, false)
	copies, disk := newTestTransposer(3<<20, 1<<30)
	read := func(from uint64) { readPages(t, m, table, SeqOptions{From: from, End: from + 600, Copies: copies}) }

	disk.failWith = errors.New("no space")
	read(m.first)
	failed := copies.Stats().Failed
	if failed == 0 || copies.Stats().Built > 0 {
		t.Fatalf("after write errors: %+v", copies.Stats())
	}
	disk.failWith = nil
	read(m.first)
	f := disk.files[len(disk.files)-1]
	size, _ := f.Size()
	f.WriteAt(make([]byte, size), 0)
	read(m.first + 20_000)
	if stats := copies.Stats(); stats.Failed != failed+1 || stats.Built != 2 {
		t.Fatalf("after corruption: %+v", stats)
	}
	if copies.Forget(table); copies.Sweep() || disk.open > 0 {
		t.Errorf("%d files outlive their table", disk.open)
	}
}

func TestConcurrentCopyReaders(t *testing.T) {
	m, table, _ := openScattered(t, false)
	copies, disk := newTestTransposer(3<<20, 1<<30)
	var readers sync.WaitGroup
	for i := range uint64(4) {
		readers.Go(func() {
			for from := m.first + i*8000; from < m.first+i*8000+6000; from += 2000 {
				readPages(t, m, table, SeqOptions{From: from, End: from + 2000, Copies: copies})
				if i == 0 {
					copies.DropFiles()
				}
			}
		})
	}
	readers.Wait()
	if copies.DropFiles(); disk.open > 0 || copies.Stats().Failed > 0 {
		t.Errorf("%d files, %+v", disk.open, copies.Stats())
	}
}

// TestAbridgedTables checks that no reader computes a leaf hash from an entry whose value was left out,
// whether or not the table fits in the cache.
func TestAbridgedTables(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		m := drawModel(rt)
		for i := range m.entries {
			if e := &m.entries[i]; e.Op == tlog.OpPut {
				e.Value, e.ValueSize, e.ValueHash = []byte{}, 0, sha256.Sum256(nil)
			}
		}
		file, _ := m.build(t, drawWriterOptions(rt))
		cache := NewBlockCache(rapid.SampledFrom([]int64{-1, 1000, 1 << 20}).Draw(rt, "cache"))
		table := open(t, file, Options{Cache: cache, Abridged: true})

		checkIter(rt, m, table)
		copies, _ := newTestTransposer(0, 1<<30)
		for _, copies := range []*Transposer{nil, copies} {
			if _, err := checkBySeq(m, table, SeqOptions{From: m.first, Copies: copies}, len(m.entries)); err != nil {
				rt.Fatal(err)
			}
		}
	})
}
