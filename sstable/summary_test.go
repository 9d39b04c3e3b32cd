package sstable

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/cespare/xxhash/v2"
	"pgregory.net/rapid"

	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/tlog"
)

// churnModel returns a segment in which each of keys keys is written versions times, in turn. Keys
// for which isDeleted is true are then deleted.
func churnModel(keys, versions, valueBytes int, isDeleted func(key int) bool) *model {
	var entries []Entry
	random := rand.NewChaCha8([32]byte{})
	for i := range keys * versions {
		value := make([]byte, valueBytes)
		random.Read(value)
		entries = append(entries, put(fmt.Sprintf("%06d", i%keys), value))
	}
	for key := range keys {
		if isDeleted != nil && isDeleted(key) {
			entries = append(entries, del(fmt.Sprintf("%06d", key)))
		}
	}
	return newModel(0, entries)
}

// drawChurn draws a segment whose keys are hot, deleted or written once, in stretches.
func drawChurn(t *rapid.T) *model {
	random := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
	var entries []Entry
	var deletes []Entry
	for stretch := range rapid.IntRange(1, 6).Draw(t, "stretches") {
		versions := rapid.SampledFrom([]int{1, 3, 15, 60}).Draw(t, "versions")
		deleted := rapid.SampledFrom([]float64{0, 0.3, 0.95}).Draw(t, "deleted")
		for k := range rapid.IntRange(1, 30).Draw(t, "keys") {
			key := fmt.Sprintf("%d/%02d", stretch, k)
			for range 1 + random.IntN(2*versions) {
				e := put(key, noise(random.IntN(60)))
				if random.IntN(20) == 0 {
					e = del(key)
				}
				entries = append(entries, e)
			}
			if random.Float64() < deleted {
				deletes = append(deletes, del(key))
			}
		}
	}
	if rapid.Bool().Draw(t, "interleaved") {
		random.Shuffle(len(entries), func(i, j int) { entries[i], entries[j] = entries[j], entries[i] })
	}
	return newModel(rapid.Uint64Range(0, 1<<40).Draw(t, "first"), append(entries, deletes...))
}

func TestIterOverChurn(t *testing.T) {
	runs := 0
	rapid.Check(t, func(rt *rapid.T) {
		m := drawChurn(rt)
		file, _ := m.build(t, WriterOptions{BlockBytes: rapid.SampledFrom([]int{60, 300, 1000}).Draw(rt, "block"),
			LargeValueBytes: 50, PartitionBlocks: rapid.SampledFrom([]int{3, 20, 0}).Draw(rt, "partition")})
		older := withoutSummaries(t, file)
		for _, file := range [][]byte{file, older} {
			table := open(t, file, Options{Cache: NewBlockCache(1 << 20), ResidentBytes: rapid.Int64Range(-1, 0).Draw(rt, "resident")})
			for range 4 {
				checkIter(rt, m, table)
			}
			if err := table.Verify(t.Context(), nil); err != nil {
				rt.Fatal(err)
			}
			runs += len(headRuns(t, table))
		}
	})
	if runs == 0 {
		t.Error("no segment had a head block")
	}
}

func headRuns(t *testing.T, table *Table) (runs []headRun) {
	for n := range table.top.parts {
		var v summaryVerifier
		p, err := table.getPartition(n, false)
		if err != nil {
			t.Fatal(err)
		}
		if err := v.start(table, p); err != nil {
			t.Fatal(err)
		}
		if v.stored != nil {
			runs = append(runs, v.stored.runs...)
		}
	}
	return runs
}

// A meteredSource counts the bytes that are read from it.
type meteredSource struct {
	segfile.Source
	bytes int
}

func (s *meteredSource) ReadAt(p []byte, off int64) (int, error) {
	s.bytes += len(p)
	return s.Source.ReadAt(p, off)
}

// TestIterSkipsHistory checks the bytes that a scan reads, without a cache, and the size of the
// summaries.
func TestIterSkipsHistory(t *testing.T) {
	const block = DefaultBlockBytes + 512
	hot, unique := churnModel(200, 100, 256, nil), churnModel(20_000, 1, 100, nil)
	for _, c := range []struct {
		name       string
		m          *model
		opts       IterOptions
		puts, most int
	}{
		{"many versions", hot, IterOptions{}, 200, 10 * block},
		{"as of the first versions", hot, IterOptions{Until: 200}, 200, 210 * block},
		{"as of the middle", hot, IterOptions{Until: 10_000}, 200, 210 * block},
		{"twelve versions", churnModel(1000, 12, 256, nil), IterOptions{}, 1000, 50 * block},
		{"values of 2 KB", churnModel(100, 40, 2000, nil), IterOptions{}, 100, 30 * block},
		{"three versions, unloaded", churnModel(3000, 3, 256, nil), IterOptions{Lazy: true}, 3000, 6 * block},
		{"queue", churnModel(20_000, 1, 8, func(k int) bool { return k < 19_990 }), IterOptions{}, 10, 2 * block},
		{"scattered survivors", churnModel(20_000, 1, 8, func(k int) bool { return k%500 != 0 }), IterOptions{}, 40, block},
		{"recent keys", unique, IterOptions{Since: 19_990}, 10, 3 * block},
		{"early keys", unique, IterOptions{Until: 10}, 10, 3 * block},
	} {
		t.Run(c.name, func(t *testing.T) {
			file, _ := c.m.build(t, WriterOptions{})
			if older := len(withoutSummaries(t, file)); len(file) > older+older/headShare {
				t.Errorf("summaries grow the file from %d to %d bytes", older, len(file))
			}
			src := &meteredSource{Source: segfile.NewBytesSource("f", file)}
			table, err := Open(src, Options{})
			if err != nil {
				t.Fatal(err)
			}
			for _, c.opts.Reverse = range []bool{false, true} {
				it, puts := table.Iter(c.opts), 0
				for src.bytes = 0; it.Next(); {
					if it.Entry().Op != tlog.OpPut {
						continue
					}
					if puts++; !c.opts.Lazy {
						if _, err := it.Leaf(); err != nil {
							t.Fatal(err)
						}
					}
				}
				if it.Err() != nil || puts != c.puts || src.bytes > c.most+2*leafTileBytes {
					t.Errorf("reverse %v: %d puts in %d bytes, want %d in at most %d: %v", c.opts.Reverse, puts, src.bytes, c.puts, c.most, it.Err())
				}
			}
		})
	}
}

// TestVerifyChecksSummaries changes bytes of the summaries and head blocks, and corrects the
// checksums. Verify must notice each change, unless it does not affect what was decoded.
func TestVerifyChecksSummaries(t *testing.T) {
	m := churnModel(6, 30, 20, func(k int) bool { return k == 2 })
	file, _ := m.build(t, WriterOptions{BlockBytes: 400, Compression: segfile.NoCompression})
	table := open(t, file, Options{})
	refs, _ := table.getSummaryIndex()
	runs := headRuns(t, table)
	if len(runs) == 0 {
		t.Fatal("no head block")
	}
	for _, h := range []segfile.Handle{runs[0].block, refs[0].block} {
		for at := h.Offset + segfile.BlockOverhead; at < h.Offset+h.Length; at++ {
			wrong := bytes.Clone(file)
			wrong[at] ^= 2
			if err := open(t, wrong, Options{}).VerifyMeta(t.Context()); !isCorrupt(err) {
				t.Fatalf("VerifyMeta with a bad checksum at %d: %v", at, err)
			}
			resumBlock(wrong, table.file.Salt(), h)
			changed := open(t, wrong, Options{})
			if err := changed.Verify(t.Context(), nil); err == nil {
				rapid.Check(t, func(rt *rapid.T) { checkIter(rt, m, changed) })
			} else if !isCorrupt(err) {
				t.Fatalf("Verify with a wrong byte at %d: %v", at, err)
			}
		}
	}
}

// resumBlock corrects the checksum of the uncompressed block at h.
func resumBlock(file []byte, salt uint64, h segfile.Handle) {
	block := file[h.Offset:][:h.Length]
	sum := xxhash.NewWithSeed(salt ^ h.Offset*0x9e3779b97f4a7c15)
	sum.Write(block[:9])
	sum.Write(block[segfile.BlockOverhead:])
	binary.LittleEndian.PutUint64(block[9:], sum.Sum64())
}

// TestScanOfThePastCachesExtracts checks that a scan that needs a block for each key is served from
// a cache that is much smaller than those blocks.
func TestScanOfThePastCachesExtracts(t *testing.T) {
	file, _ := churnModel(200, 100, 256, nil).build(t, WriterOptions{})
	src := &meteredSource{Source: segfile.NewBytesSource("f", file)}
	table, err := Open(src, Options{Cache: NewBlockCache(400 << 10)})
	if err != nil {
		t.Fatal(err)
	}
	for _, until := range []uint64{10_000, 10_001} { // the states differ in one key
		it := table.Iter(IterOptions{Until: until})
		for src.bytes = 0; it.Next(); {
			continue
		}
	}
	if src.bytes > 2*DefaultBlockBytes {
		t.Errorf("the second scan read %d bytes", src.bytes)
	}
}

// TestScansOfSeveralPastsUseTheCache checks that scans as of different seqs do not keep replacing
// each other's extracts.
func TestScansOfSeveralPastsUseTheCache(t *testing.T) {
	file, _ := churnModel(200, 100, 256, nil).build(t, WriterOptions{})
	src := &meteredSource{Source: segfile.NewBytesSource("f", file)}
	table, err := Open(src, Options{Cache: NewBlockCache(64 << 20)})
	if err != nil {
		t.Fatal(err)
	}
	for range 3 {
		src.bytes = 0
		for _, until := range []uint64{10_000, 10_400} {
			for it := table.Iter(IterOptions{Until: until}); it.Next(); {
				continue
			}
		}
	}
	if src.bytes > 0 {
		t.Errorf("the last scans read %d bytes", src.bytes)
	}
}

// TestHeadBlockFitsAfterManyDeletes builds heads whose long keys are small only in their own data
// block, after enough deleted keys to pay for listing them.
func TestHeadBlockFitsAfterManyDeletes(t *testing.T) {
	large := noise(30 << 10)
	for deleted := 600; deleted < 603; deleted++ { // one of these ends a block at the last deleted key
		entries := slices.Repeat([]Entry{put("a", large)}, 5)
		for i := range deleted {
			key := fmt.Sprintf("b%04d", i)
			entries = append(entries, put(key, large), del(key))
		}
		for i := range 1000 {
			entries = append(entries, put(fmt.Sprintf("%s%04d", strings.Repeat("c", 4000), i/2), nil))
		}
		file, _ := newModel(0, entries).build(t, WriterOptions{BlockBytes: MaxBlockBytes, Compression: segfile.NoCompression})
		for _, run := range headRuns(t, open(t, file, Options{})) {
			if run.block.Length > segfile.MaxBlockBytes/2 {
				t.Errorf("a head block has %d bytes", run.block.Length)
			}
		}
	}
}
