package audit

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/sign"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tier/objstore"
	"github.com/scribe-ledger/scribe/vfs"
)

// archiveInFolder returns a ledger whose archive is in a folder store, so that tests can modify its
// files.
func archiveInFolder(t testing.TB) (*testLedger, vfs.FS) {
	t.Helper()
	fs := vfs.NewMem()
	store, err := objstore.NewDir(fs, "a", objstore.DirOptions{})
	testkit.NoError(t, err)
	return newLedgerIn(t, store), fs
}

// segmentObject returns the first segment's file for fault injection.
func (l *testLedger) segmentObject(fs vfs.FS) *faultyCopy {
	l.t.Helper()
	page, err := l.Store.List(l.t.Context(), objstore.SegmentPrefix, "", 0)
	testkit.NoError(l.t, err)
	key := page.Objects[0].Key
	return &faultyCopy{t: l.t, fs: fs, file: "a/" + key, data: get(l.t, l.Store, key)}
}

// TestManyFaults edits twenty values in one segment and makes the file self-consistent. The
// archive's tiles must identify each one.
func TestManyFaults(t *testing.T) {
	l, fs := archiveInFolder(t)
	l.Fill(3000)
	l.publish()
	changed := map[uint64]string{}
	p := l.segmentObject(fs)
	var all []sstable.Entry
	for it := p.table().ByOrdinal(sstable.ScanOptions{}); it.Next(); {
		all = append(all, *it.Entry())
	}
	for _, i := range rand.New(rand.NewPCG(1, 1)).Perm(len(all))[:20] {
		p.data[bytes.Index(p.data, all[i].Value)] ^= 1
		changed[all[i].Seq] = string(all[i].Key)
	}
	p.rehash()
	r, saved := l.audit(nil, Options{})
	for i := range r.Findings {
		f := &r.Findings[i]
		if f.Kind != KindEntry || f.Last != nil || f.Offset == nil || changed[*f.Seq] != string(f.Key) {
			t.Errorf("%s: %v", f.Kind, f)
			continue
		}
		delete(changed, *f.Seq)
	}
	if len(changed) > 0 || saved.Audited() > 0 && !hasDamage(saved.findings) || r.More {
		t.Errorf("not found: %v", changed)
	}
}

// TestArchiveFaults injects the faults that are specific to archives.
func TestArchiveFaults(t *testing.T) {
	for _, c := range []struct {
		name       string
		inject     func(*testLedger, vfs.FS)
		kind       Kind
		wantOutput string
	}{
		{"an edited tile of leaves", func(l *testLedger, _ vfs.FS) { l.edit(objstore.TileName(merkle.Tile{Index: 2, Width: 256}), 99) }, KindTree, "tile/0/002"},
		{"the last tile of leaves", func(l *testLedger, _ vfs.FS) { l.edit(objstore.TileName(merkle.Tile{Index: 4, Width: 76}), 99) }, KindTree, "tile/0/004"},
		{"an edited tile above", func(l *testLedger, _ vfs.FS) { l.edit(objstore.TileName(merkle.Tile{Level: 1, Width: 4}), 40) }, KindTree, "root"},
		{"a missing tile", func(l *testLedger, _ vfs.FS) {
			testkit.NoError(l.t, l.Store.Delete(l.t.Context(), objstore.TileName(merkle.Tile{Index: 2, Width: 256})))
		}, KindTree, "tile/0/002"},
		{"an unsigned checkpoint", func(l *testLedger, _ vfs.FS) {
			name := objstore.CheckpointNameAt(1100)
			text, _, _ := bytes.Cut(get(l.t, l.Store, name), []byte("\n\n"))
			put(l.t, l.Store, name, append(text, '\n'))
		}, KindCheckpoint, "not signed"},
		{"a checkpoint signed by another key", func(l *testLedger, _ vfs.FS) {
			l.key = nil
			origin := "scribe/" + l.Node.Ledger().Candidate().ClusterID
			k, err := sign.NewKey(origin, rand.NewChaCha8([32]byte{9}))
			testkit.NoError(l.t, err)
			root, err := l.Node.Ledger().RootAt(1100)
			testkit.NoError(l.t, err)
			c := checkpoint(origin, 1100, root)
			note, err := sign.Checkpoint(&c, k)
			testkit.NoError(l.t, err)
			put(l.t, l.Store, objstore.CheckpointNameAt(1100), []byte(note))
			l.sign(1100)
		}, KindCheckpoint, "not signed"},
		{"a truncated segment", func(l *testLedger, fs vfs.FS) {
			p := l.segmentObject(fs)
			p.data = p.data[:3000]
			p.write()
		}, KindFile, "bytes"},
		{"a segment that is missing", func(l *testLedger, fs vfs.FS) { testkit.NoError(l.t, fs.Remove(l.segmentObject(fs).file)) }, KindFile, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			l, fs := archiveInFolder(t)
			l.Fill(1100)
			l.publish()
			c.inject(l, fs)
			r, saved := l.audit(nil, Options{})
			text := ""
			for i := range r.Findings {
				text += fmt.Sprintf("\n  %s: %v", r.Findings[i].Kind, &r.Findings[i])
			}
			t.Log(text)
			if len(r.Findings) != 1 || r.Findings[0].Kind != c.kind || !strings.Contains(text, c.wantOutput) || saved != nil && saved.Audited() > 0 && !hasDamage(saved.findings) {
				t.Errorf("want %s with %q", c.kind, c.wantOutput)
			}
		})
	}
}

// TestTileMustMatchItsParent covers the tile in which an earlier step has ended. The audit knows only
// its later leaves, so it compares the tile with the one above.
func TestTileMustMatchItsParent(t *testing.T) {
	l := newLedger(t)
	l.Fill(600)
	c := l.Publish().Checkpoint
	l.edit(objstore.TileName(merkle.Tile{Index: 1, Width: merkle.TileWidth}), 0)
	b, err := OpenBucket(t.Context(), l.Store)
	testkit.NoError(t, err)
	defer b.Close()

	err = (&tileCheck{bucket: b}).verifyUpperTiles(t.Context(), 300, c.Size, c.Root)
	if !isCorruption(err) || !strings.Contains(err.Error(), "its parent tile") {
		t.Errorf("got %v, want a finding", err)
	}
}

func (l *testLedger) edit(object string, at int) {
	l.t.Helper()
	b := get(l.t, l.Store, object)
	b[at] ^= 1
	put(l.t, l.Store, object, b)
}

// TestHistory checks that a rolled-back or forked ledger is detected.
func TestHistory(t *testing.T) {
	l := newLedger(t)
	l.Fill(300)
	l.publish()
	_, first := l.audit(nil, Options{})
	latest := get(t, l.Store, objstore.LatestName)
	l.Fill(300)
	l.publish()
	_, second := l.audit(first, Options{})

	put(t, l.Store, objstore.LatestName, latest)
	r, _ := l.audit(second, Options{})
	if len(r.Findings) != 1 || r.Findings[0].Kind != KindHistory {
		t.Errorf("an archive was rolled back: %+v", r.Findings)
	}

	second.Source = "a server"
	if r, _ = l.audit(second, Options{}); !r.Clean() || !r.Behind {
		t.Errorf("an archive lags the server: %+v", r)
	}

	// A different ledger with the same origin and key.
	other := newLedger(t)
	other.key = l.key
	other.Fill(299)
	other.Put("x", nil)
	other.Fill(10)
	other.publish()
	r, _ = other.audit(first, Options{})
	if len(r.Findings) != 1 || r.Findings[0].Kind != KindHistory {
		t.Errorf("another history: %+v", r.Findings)
	}
}

// A request to S3 takes as long as the transfer of many blocks, so an audit must not make one for each.
func TestSegmentIsReadInLargeRanges(t *testing.T) {
	const entries = 40_000
	store := objstore.NewMem(objstore.MemOptions{})
	l := newLedgerIn(t, store)
	l.Fill(entries)
	l.publish()

	before := store.Count(objstore.OpGet)
	r, _ := l.audit(nil, Options{})
	requireClean(t, r)

	const tiles = entries / merkle.TileWidth // each is an object of its own
	if requests := store.Count(objstore.OpGet) - before; requests > 2*tiles {
		t.Errorf("the audit of %d tiles and their entries took %d requests", tiles, requests)
	}
}
