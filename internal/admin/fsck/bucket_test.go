package fsck

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/scribe-ledger/scribe/internal/storage/readonly/buckettest"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tier/archive"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// bucket is an archive that was published several times.
type bucket struct {
	store objstore.Store
	was   map[string][]byte // the objects before the last publication
	*archive.Published
}

// makeBucket creates an archive with three publications.
func makeBucket(t testing.TB, store objstore.Store, ledger uint64) *bucket {
	t.Helper()
	w := buckettest.New(t, store, buckettest.Options{ClusterSeed: ledger})
	w.Fill(150)
	w.Put("large/1", w.Noise(40<<10))
	w.Publish()
	w.Delete("large/1")
	w.Put("large/2", w.Noise(40<<10))
	w.Fill(300)
	w.Publish()
	was := dump(t, store)
	w.Fill(150)
	return &bucket{store: store, was: was, Published: w.Publish()}
}

// dump reads all objects of a store.
func dump(t testing.TB, store objstore.Store) map[string][]byte {
	t.Helper()
	all := map[string][]byte{}
	for after := ""; ; {
		page, err := store.List(context.Background(), "", after, 0)
		testkit.NoError(t, err)
		for _, o := range page.Objects {
			all[o.Key], _, err = objstore.ReadAll(context.Background(), store, o.Key, 1<<30)
			testkit.NoError(t, err)
		}
		if after = page.Next; after == "" {
			return all
		}
	}
}

// copyTo copies objects into another store.
func copyTo(t testing.TB, store objstore.Store, objects map[string][]byte) {
	t.Helper()
	for _, key := range slices.Sorted(maps.Keys(objects)) {
		put(t, store, key, objects[key])
	}
}

// put stores an object, replacing any existing one.
func put(t testing.TB, store objstore.Store, key string, data []byte) {
	t.Helper()
	testkit.NoError(t, store.Delete(context.Background(), key))
	_, err := store.Put(context.Background(), key, objstore.BytesBody(data), objstore.PutOptions{})
	testkit.NoError(t, err)
}

func drop(t testing.TB, store objstore.Store, key string) {
	t.Helper()
	testkit.NoError(t, store.Delete(context.Background(), key))
}

func checkStore(t testing.TB, store objstore.Store) *Report {
	t.Helper()
	var last, total int64
	r, err := CheckBucket(context.Background(), BucketOptions{Store: store, Progress: func(done, of int64) {
		if done < last || done > of {
			t.Errorf("progress goes from %d to %d of %d", last, done, of)
		}
		last, total = done, of
	}})
	testkit.NoError(t, err)
	if r.Clean && last != total {
		t.Errorf("progress ends at %d of %d", last, total)
	}
	if r.Damaged+r.Notices+r.Unread != len(r.Findings)+r.Omitted || r.Clean != (r.Damaged+r.Unread == 0) {
		t.Errorf("the report contradicts itself: %+v", r)
	}
	for _, f := range r.Findings {
		if f.Problem == "" || f.File == "" || f.Severity == Damage && f.Do == "" {
			t.Errorf("a finding does not say what, where or what to do: %+v", f)
		}
	}
	return r
}

func TestCleanBucket(t *testing.T) {
	b := makeBucket(t, objstore.NewMem(objstore.MemOptions{PartBytes: 1 << 20}), 1)
	r := checkStore(t, b.store)
	if !r.Clean || r.Root != b.Checkpoint.Root.String() || r.Entries != b.Checkpoint.Size || r.Checked.Entries != r.Entries ||
		r.ClusterID != b.Identity.LedgerID || r.Archive.Manifest != b.Name || r.Archive.CheckpointRoot != r.Root ||
		r.Checked.Segments != len(b.State.Segments) || r.Archive.Manifests != 3 || r.Archive.Checkpoints != 4 {
		t.Errorf("%+v %+v%s", r, r.Archive, r.text())
	}
	if r.Notices != 0 {
		t.Errorf("notices:%s", r.text())
	}
}

// TestAlternateObjectName checks that a segment's object may use any of its valid names.
func TestAlternateObjectName(t *testing.T) {
	b := makeBucket(t, objstore.NewMem(objstore.MemOptions{}), 1)
	state := *b.State
	state.Segments, state.Recorded = slices.Clone(state.Segments), slices.Clone(state.Recorded)
	g := &state.Segments[0]
	was, name := g.Object.Name, objstore.SegmentNameN(g.FirstSeq, g.LastSeq, g.Root, 3)
	put(t, b.store, name, dump(t, b.store)[was])
	drop(t, b.store, was)
	g.Object.Name = name
	for i := range state.Recorded {
		if state.Recorded[i].Object.Name == was {
			state.Recorded[i].Object.Name = name
		}
	}
	republish(t, b.store, &state, b)
	if r := checkStore(t, b.store); !r.Clean {
		t.Errorf("it is not clean:%s", r.text())
	}
}

// sections returns an offset in each section of a segment file.
func sections(t testing.TB, file []byte, entries uint64) map[string]int {
	t.Helper()
	src := segfile.NewBytesSource("segment", file)
	at := map[string]int{}
	for i := 0; i < len(file); i += 16 {
		if name := sstable.Part(src, entries, uint64(i)); at[name] == 0 {
			at[name] = i + 8 // skip the block header
		}
	}
	return at
}

// TestBucketCorruption injects each kind of corruption into a memory store and a folder store, and
// checks the reported kind, object and section.
func TestBucketCorruption(t *testing.T) {
	b := makeBucket(t, objstore.NewMem(objstore.MemOptions{PartBytes: 1 << 20}), 1)
	whole := dump(t, b.store)
	other := makeBucket(t, objstore.NewMem(objstore.MemOptions{PartBytes: 1 << 20}), 2)
	foreign := dump(t, other.store)
	g := b.State.Segments[1] // from the second publication; it has every section
	object := g.Object.Name
	at := sections(t, whole[object], g.Entries)
	type corruption struct {
		inject        func(t *testing.T, s objstore.Store)
		kind          string
		file, section string
		lost, problem string // substrings of the finding
	}
	flipIn := func(name string, offset int) func(*testing.T, objstore.Store) {
		return func(t *testing.T, s objstore.Store) {
			data := bytes.Clone(whole[name])
			data[offset] ^= 1 << (offset % 8)
			if m, ok := s.(*objstore.Mem); ok { // corruption at rest keeps the stored SHA-256
				m.Tamper(name, func([]byte) []byte { return data })
				return
			}
			put(t, s, name, data)
		}
	}
	replace := func(name string, data []byte) func(*testing.T, objstore.Store) {
		return func(t *testing.T, s objstore.Store) { put(t, s, name, data) }
	}
	remove := func(name string) func(*testing.T, objstore.Store) {
		return func(t *testing.T, s objstore.Store) { drop(t, s, name) }
	}
	corruptions := map[string]corruption{
		"segment missing": {remove(object), KindSegmentMissing, object, "", "the entries", "missing"},
		"segment truncated": {replace(object, whole[object][:len(whole[object])-5000]), KindSegmentSize, object, "",
			"the entries", "bytes, the manifest says"},
		"segment grown": {replace(object, append(bytes.Clone(whole[object]), 0)), KindSegmentSize, object, "", "", ""},
		"segments swapped": {func(t *testing.T, s objstore.Store) {
			first := b.State.Segments[0].Object.Name
			put(t, s, first, whole[object])
			put(t, s, object, whole[first])
		}, KindSegmentWrong, object, "", "the entries", "the object holds segment " + idOf(&b.State.Segments[0])},
		"segment of another ledger": {replace(object, foreign[other.State.Segments[1].Object.Name]), KindSegmentWrong,
			object, "",
			"the entries", ""},
		"foreign object": {replace("segments/backup.tar", []byte("x")), KindForeign, "segments/backup.tar", "", "", ""},
		"foreign segment": {replace(other.State.Segments[0].Object.Name,
			foreign[other.State.Segments[0].Object.Name]), KindForeign,
			other.State.Segments[0].Object.Name, "", "", "another ledger"},
		"segment under another name": {replace(objstore.SegmentName(0, 9, merkle.Hash{1}), whole[object]), KindForeign,
			objstore.SegmentName(0, 9, merkle.Hash{1}), "", "", "does not match its name"},
		"stale latest": {replace("latest", b.was["latest"]), KindStale, "latest", "", "the entries from", "older"},
		"stale latest and checkpoint": {func(t *testing.T, s objstore.Store) {
			put(t, s, "latest", b.was["latest"])
			put(t, s, "checkpoint", b.was["checkpoint"])
		}, KindStale, "latest", "", "the entries from", ""},
		"stale checkpoint": {replace("checkpoint", b.was["checkpoint"]), KindStale, "checkpoint", "", "", ""},
		"latest miscounts": {replace("latest", regexp.MustCompile(`"manifest_bytes": \d+`).ReplaceAll(whole["latest"],
			[]byte(`"manifest_bytes": 536870912`))), KindPointer, "latest", "", "", "536870912 bytes"},
		"latest missing":   {remove("latest"), KindPointer, "latest", "", "", ""},
		"latest corrupt":   {flipIn("latest", 30), KindPointer, "latest", "", "", ""},
		"manifest corrupt": {flipIn(b.Name, 200), KindManifest, b.Name, "", "which segments", ""},
		"manifest missing": {remove(b.Name), KindManifest, b.Name, "", "which segments", "missing"},
		"manifest replaced": {replace(b.Name, rewritten(t, whole[b.Name])), KindManifest, b.Name, "", "",
			"SHA-256"},
		"manifest of another ledger": {replace(b.Name, foreign[other.Name]), KindManifest, b.Name, "", "", ""},
		"tile missing":               {remove("tiles/tile/0/001"), KindTile, "tiles/tile/0/001", "", "proofs", "missing"},
		"tile flipped":               {flipIn("tiles/tile/0/001", 777), KindTile, "tiles/tile/0/001", "", "proofs", ""},
		"upper tile missing": {remove(partialOf(t, whole, b.Checkpoint.Size, 1)), KindTile,
			partialOf(t, whole, b.Checkpoint.Size, 1), "", "", ""},
		"old tile flipped": {flipIn(oldPartial(t, b, whole), 40), KindTile, oldPartial(t, b, whole), "", "",
			"beginning"},
		"checkpoint wrong":   {replace("checkpoint", foreign["checkpoint"]), KindCheckpoint, "checkpoint", "", "", ""},
		"checkpoint missing": {remove("checkpoint"), KindCheckpoint, "checkpoint", "", "", "missing"},
		"checkpoint's copy missing": {remove(objstore.CheckpointNameAt(b.Checkpoint.Size)), KindCheckpoint,
			objstore.CheckpointNameAt(b.Checkpoint.Size), "", "", "missing"},
		"old checkpoint missing": {remove(firstCheckpoint(whole)), KindCheckpoint, firstCheckpoint(whole), "", "", "missing"},
		"old checkpoint wrong": {replace(firstCheckpoint(whole), reroot(whole[firstCheckpoint(whole)])), KindCheckpoint,
			firstCheckpoint(whole), "", "", "have the root"},
		"old checkpoint flipped": {flipIn(firstCheckpoint(whole), len(whole[firstCheckpoint(whole)])-10), KindCheckpoint,
			firstCheckpoint(whole), "", "", ""},
		"identity corrupt": {flipIn("ledger.json", 2), KindIdentity, "ledger.json", "", "", ""},
		"identity missing": {remove("ledger.json"), KindIdentity, "ledger.json", "", "", ""},
		"identity of another": {replace("ledger.json", foreign["ledger.json"]), KindManifest, b.Name, "", "",
			"the manifest belongs to ledger"},
		"strange manifest":          {replace("manifests/x", nil), KindForeign, "manifests/x", "", "", ""},
		"strange checkpoint":        {replace("checkpoints/x", nil), KindForeign, "checkpoints/x", "", "", ""},
		"strange tile":              {replace("tiles/x", nil), KindForeign, "tiles/x", "", "", ""},
		"SHA-256 of another writer": {rehashed(b, object), KindSegmentHash, object, "", "nothing", "SHA-256"},
	}
	for _, section := range []string{"data", "large value", "leaf hashes", "seq index", "index", "filter", "upper tree",
		"ledger nodes", "properties", "section table", "footer"} {
		if at[section] == 0 {
			t.Fatalf("the segment has no %s: %v", section, at)
		}
		corruptions["flipped bit, "+section] = corruption{flipIn(object, at[section]), KindSegmentDamaged, object, section,
			"", ""}
	}
	for name, d := range corruptions {
		t.Run(name, func(t *testing.T) {
			mem := objstore.NewMem(objstore.MemOptions{})
			copyTo(t, mem, whole)
			stores := []objstore.Store{mem}
			// the other sections are read the same way from both stores
			if d.section == "" || d.section == "data" {
				dir, err := objstore.NewDir(vfs.NewMem(), "/bucket", objstore.DirOptions{})
				testkit.NoError(t, err)
				copyTo(t, dir, whole)
				stores = append(stores, dir)
			}
			for _, s := range stores {
				d.inject(t, s)
				r := checkStore(t, s)
				if !slices.ContainsFunc(r.Findings, func(f Finding) bool {
					return f.Severity == Damage && f.Kind == d.kind && f.File == d.file && f.Section == d.section &&
						strings.Contains(f.Lost, d.lost) && strings.Contains(f.Problem, d.problem)
				}) {
					t.Errorf("%s: want %s of %s (%s), lost %q, %q:%s", s.Name(), d.kind, d.file, d.section, d.lost,
						d.problem, r.text())
				}
			}
		})
	}
}

// rewritten returns a modified manifest with a valid checksum.
func rewritten(t testing.TB, data []byte) []byte {
	s, err := manifest.Decode(data)
	testkit.NoError(t, err)
	s.AppliedIndex++
	return s.Encode()
}

// rehashed makes the manifest list a different SHA-256 for an object, as a replica's file with the
// same entries would have.
func rehashed(b *bucket, object string) func(*testing.T, objstore.Store) {
	return func(t *testing.T, s objstore.Store) {
		state := *b.State
		state.Segments = slices.Clone(state.Segments)
		for i := range state.Segments {
			if state.Segments[i].Object.Name == object {
				state.Segments[i].Object.SHA256[3] ^= 1
			}
		}
		for i := range state.Recorded {
			state.Recorded[i].Object = manifest.Object{}
		}
		republish(t, s, &state, b)
	}
}

// republish points latest at a different manifest.
func republish(t *testing.T, s objstore.Store, state *manifest.State, b *bucket) {
	t.Helper()
	data := state.Encode()
	sum := objstore.BytesBody(data).SHA256
	name := objstore.ManifestName(state.TreeSize, merkle.Hash(sum))
	put(t, s, name, data)
	old, _, err := objstore.ReadAll(context.Background(), s, objstore.LatestName, 1<<20)
	testkit.NoError(t, err)
	text := strings.ReplaceAll(string(old), b.Name, name)
	size := func(s *manifest.State) string { return fmt.Sprintf(`"manifest_bytes": %d,`, len(s.Encode())) }
	text = strings.ReplaceAll(text, size(b.State), size(state))
	text = strings.ReplaceAll(text, b.SHA256.String(), merkle.Hash(sum).String())
	put(t, s, objstore.LatestName, []byte(text))
	drop(t, s, b.Name)
}

// partialOf returns the name of the tile at the right edge of a level.
func partialOf(t testing.TB, objects map[string][]byte, size uint64, level int) string {
	n := size >> (8 * level)
	name := objstore.TileName(merkle.Tile{Level: level, Index: n / 256, Width: int(n % 256)})
	if objects[name] == nil {
		t.Fatalf("%s not found in a tree of size %d", name, size)
	}
	return name
}

// oldPartial returns the name of a partial tile from an earlier publication.
func oldPartial(t testing.TB, b *bucket, objects map[string][]byte) string {
	for _, name := range slices.Sorted(maps.Keys(b.was)) {
		tile, err := objstore.ParseTileName(name)
		if err == nil && tile.Level == 0 && tile.Width < merkle.TileWidthAt(0, tile.Index, b.Checkpoint.Size) {
			return name
		}
	}
	t.Fatal("no tile was partial")
	return ""
}

func firstCheckpoint(objects map[string][]byte) string {
	for _, name := range slices.Sorted(maps.Keys(objects)) {
		if strings.HasPrefix(name, objstore.CheckpointPrefix) {
			return name
		}
	}
	return ""
}

// reroot returns a well-formed checkpoint with a different root.
func reroot(note []byte) []byte {
	out := bytes.Clone(note)
	i := bytes.LastIndexByte(out[:len(out)-1], '\n') + 1
	if out[i] == 'A' {
		out[i] = 'B'
	} else {
		out[i] = 'A'
	}
	return out
}

// TestTilesReplaceLostSegment checks that a lost segment's leaves are taken from the tiles, so
// later segments are still checked.
func TestTilesReplaceLostSegment(t *testing.T) {
	b := makeBucket(t, objstore.NewMem(objstore.MemOptions{PartBytes: 1 << 20}), 1)
	lost, tileName := b.State.Segments[1].Object.Name, objstore.TileName(merkle.Tile{Index: 0, Width: 256})
	drop(t, b.store, lost)
	r := checkStore(t, b.store)
	if r.Damaged != 1 || !r.has(Damage, KindSegmentMissing, lost) || r.Root != b.Checkpoint.Root.String() ||
		!r.has(Notice, KindNotChecked, lost) {
		t.Errorf("root %s, want %s:%s", r.Root, b.Checkpoint.Root, r.text())
	}
	above := partialOf(t, dump(t, b.store), b.Checkpoint.Size, 1)
	was, _, err := objstore.ReadAll(context.Background(), b.store, above, 1<<20)
	testkit.NoError(t, err)
	drop(t, b.store, above)
	if r := checkStore(t, b.store); r.Damaged != 2 || !r.has(Damage, KindTile, above) || r.Root != b.Checkpoint.Root.String() {
		t.Errorf("without the tile above: root %s%s", r.Root, r.text())
	}
	put(t, b.store, above, was)
	b.store.(*objstore.Mem).Tamper(tileName, func(data []byte) []byte { data[len(data)-1] ^= 1; return data })
	if r := checkStore(t, b.store); !r.has(Damage, KindTile, tileName) || r.Root != "" {
		t.Errorf("with a wrong tile:%s", r.text())
	}
	drop(t, b.store, tileName)
	if r := checkStore(t, b.store); r.Root != "" || !r.has(Damage, KindSegmentMissing, lost) {
		t.Errorf("without the tile: root %s%s", r.Root, r.text())
	}
}

// hookedStore calls a function before the first read of a segment.
type hookedStore struct {
	objstore.Store
	once sync.Once
	do   func()
}

func (m *hookedStore) Get(ctx context.Context, key string, off, n int64) (*objstore.Reader, error) {
	if strings.HasPrefix(key, objstore.SegmentPrefix) {
		m.once.Do(m.do)
	}
	return m.Store.Get(ctx, key, off, n)
}

// TestCompactionDuringCheck checks that segments deleted after a concurrent compaction are not
// reported, but those deleted after a plain publication are.
func TestCompactionDuringCheck(t *testing.T) {
	for _, merges := range []bool{true, false} {
		mem := objstore.NewMem(objstore.MemOptions{PartBytes: 1 << 20})
		w := buckettest.New(t, mem, buckettest.Options{})
		for range 3 {
			w.Fill(300)
			w.Publish()
		}
		old := w.Publish().State.Segments
		r := checkStore(t, &hookedStore{Store: mem, do: func() {
			if merges {
				w.Compact()
			}
			w.Fill(50)
			w.Publish()
			for _, g := range old[:2] {
				drop(t, mem, g.Object.Name)
			}
		}})
		if r.Clean != merges || r.has(Notice, KindNotChecked, objstore.SegmentPrefix) != merges {
			t.Errorf("merged %v: clean %v:%s", merges, r.Clean, r.text())
		}
		if r := checkStore(t, mem); r.Clean != merges {
			t.Errorf("merged %v: clean %v afterwards:%s", merges, r.Clean, r.text())
		}
	}
}

// TestSweepDuringCheck checks that unlisted objects may be deleted during the check.
func TestSweepDuringCheck(t *testing.T) {
	mem := objstore.NewMem(objstore.MemOptions{PartBytes: 1 << 20})
	w := buckettest.New(t, mem, buckettest.Options{})
	w.Fill(300)
	first := w.Publish()
	w.Fill(300)
	w.Publish()
	w.Compact()
	w.Publish()
	r := checkStore(t, &hookedStore{Store: mem, do: func() { drop(t, mem, first.State.Segments[0].Object.Name) }})
	if !r.Clean {
		t.Error(r.text())
	}
}

// TestBucketNotices checks that harmless anomalies are reported as notices.
func TestBucketNotices(t *testing.T) {
	mem := objstore.NewMem(objstore.MemOptions{PartBytes: 1 << 20})
	w := buckettest.New(t, mem, buckettest.Options{})
	w.Fill(300)
	first := w.Publish()
	w.Fill(300)
	w.Publish()
	w.Compact()
	w.Publish()
	merged := first.State.Segments[0].Object.Name
	w.Fill(50)
	state := w.Seal()
	whole := dump(t, mem)
	w.PublishState(state) // uploads objects that are not in whole
	ahead := state.Segments[len(state.Segments)-1]
	aheadName := objstore.SegmentName(ahead.FirstSeq, ahead.LastSeq, ahead.Root)
	uploaded := dump(t, mem)[aheadName]
	for name, tc := range map[string]struct {
		inject func(t *testing.T, s objstore.Store)
		kind   string
		file   string
	}{
		"merged away":    {func(*testing.T, objstore.Store) {}, KindLeftOver, merged},
		"not published":  {func(t *testing.T, s objstore.Store) { put(t, s, aheadName, uploaded) }, KindLeftOver, aheadName},
		"foreign object": {func(t *testing.T, s objstore.Store) { put(t, s, "README", nil) }, KindForeign, "README"},
		"interrupted": {func(t *testing.T, s objstore.Store) {
			name := objstore.CheckpointNameAt(state.TreeSize)
			put(t, s, name, dump(t, mem)[name])
		}, KindLeftOver, objstore.CheckpointNameAt(state.TreeSize)},
	} {
		t.Run(name, func(t *testing.T) {
			s := objstore.NewMem(objstore.MemOptions{})
			copyTo(t, s, whole)
			tc.inject(t, s)
			r := checkStore(t, s)
			if !r.Clean || !r.has(Notice, tc.kind, tc.file) {
				t.Errorf("clean %v, want a notice %s of %s:%s", r.Clean, tc.kind, tc.file, r.text())
			}
		})
	}
}

// TestBucketFaults checks that a persistent read failure is reported as unreadable, not corrupt,
// and that transient failures are retried.
func TestBucketFaults(t *testing.T) {
	b := makeBucket(t, objstore.NewMem(objstore.MemOptions{PartBytes: 1 << 20}), 1)
	whole := dump(t, b.store)
	run := func(t *testing.T, faults func(objstore.Request) objstore.Fault) *Report {
		faulty := false
		s := objstore.NewMem(objstore.MemOptions{Faults: func(q objstore.Request) objstore.Fault {
			if !faulty {
				return objstore.Fault{}
			}
			return faults(q)
		}})
		copyTo(t, s, whole)
		faulty = true
		r, err := CheckBucket(t.Context(), BucketOptions{Store: s, Retry: objstore.Retry{Backoff: objstore.Backoff{Base: 1,
			Max: 1}}})
		testkit.NoError(t, err)
		return r
	}
	object := b.State.Segments[1].Object.Name
	if r := run(t, func(q objstore.Request) objstore.Fault {
		if q.Key == object {
			return objstore.Fault{Kind: objstore.Refused}
		}
		return objstore.Fault{}
	}); r.Damaged > 0 || r.Unread == 0 || r.Clean {
		t.Errorf("rejected: %+v%s", r, r.text())
	}
	seen := map[string]bool{}
	once := func(kind objstore.FaultKind) func(objstore.Request) objstore.Fault {
		clear(seen)
		return func(q objstore.Request) objstore.Fault {
			id := fmt.Sprint(q.Op, q.Key, q.Off)
			if seen[id] || kind == objstore.Flipped && !strings.HasPrefix(q.Key, "segments/") {
				return objstore.Fault{}
			}
			seen[id] = true
			return objstore.Fault{Kind: kind, At: 5000}
		}
	}
	for _, kind := range []objstore.FaultKind{objstore.Overloaded, objstore.Cut} {
		if r := run(t, once(kind)); !r.Clean {
			t.Errorf("fault %d once: %s", kind, r.text())
		}
	}
	if _, err := CheckBucket(t.Context(), BucketOptions{Store: objstore.NewMem(objstore.MemOptions{})}); !errors.Is(err,
		ErrNoArchive) {
		t.Error(err)
	}
}
