package audit

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/internal/storage/system"
	"github.com/scribe-ledger/scribe/internal/test/testkit"
	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// faultyCopy is a copy of a node's files for fault injection.
type faultyCopy struct {
	t    testing.TB
	fs   vfs.FS
	file string // the segment that is changed
	data []byte
}

// newCopyFactory builds a ledger and returns a function that copies its files.
func newCopyFactory(t testing.TB) func(testing.TB) *faultyCopy {
	l := newLedger(t)
	l.Fill(900)
	l.Put("large", append([]byte("a large value"), l.Noise(70<<10)...))
	l.Put("a short one", []byte("pay 100 to bob"))
	l.Put("lamp one", []byte("on"))
	l.Seal()
	l.Fill(900)
	l.Seal()
	l.Compact()
	l.Fill(200)
	l.Seal()
	l.Fill(200)
	l.Seal()
	from := l.directory(2206)
	names, err := from.List("d/segments")
	testkit.NoError(t, err)
	return func(t testing.TB) *faultyCopy {
		p := &faultyCopy{t: t, fs: vfs.NewMem(), file: "d/segments/" + names[0]}
		testkit.NoError(t, p.fs.MkdirAll("d/segments"))
		for _, name := range append([]string{"../MANIFEST"}, names...) {
			b, err := vfs.ReadFile(from, "d/segments/"+name, 1<<30)
			testkit.NoError(t, err)
			testkit.NoError(t, vfs.WriteFileAtomic(p.fs, "d/segments", name, b))
		}
		p.data, err = vfs.ReadFile(p.fs, p.file, 1<<30)
		testkit.NoError(t, err)
		return p
	}
}

// writeResealed writes the file with recomputed checksums.
func (p *faultyCopy) writeResealed() {
	segfile.Reseal(p.data)
	p.write()
}

func (p *faultyCopy) write() {
	testkit.NoError(p.t, p.fs.Remove(p.file))
	f, err := p.fs.Create(p.file)
	testkit.NoError(p.t, err)
	_, err = f.WriteAt(p.data, 0)
	testkit.NoError(p.t, err)
	testkit.NoError(p.t, f.Close())
}

func (p *faultyCopy) table() *sstable.Table {
	t, err := sstable.Open(segfile.NewBytesSource("f", bytes.Clone(p.data)), sstable.Options{})
	testkit.NoError(p.t, err)
	return t
}

// replace replaces a byte sequence that occurs exactly once in the file.
func (p *faultyCopy) replace(from, to string) {
	if n := bytes.Count(p.data, []byte(from)); n != 1 || len(from) != len(to) {
		p.t.Fatalf("%q occurs %d times", from, n)
	}
	copy(p.data[bytes.Index(p.data, []byte(from)):], to)
}

// rewrite builds a self-consistent segment from modified entries.
func (p *faultyCopy) rewrite(change func([]sstable.Entry) []sstable.Entry) {
	t := p.table()
	var entries []sstable.Entry
	for it := t.ByOrdinal(sstable.ScanOptions{}); it.Next(); {
		entries = append(entries, *it.Entry())
	}
	entries = change(entries)
	info := t.Info()
	var out bytes.Buffer
	w, err := sstable.NewWriter(&out, info.FirstSeq, info.LastSeq, sstable.WriterOptions{})
	testkit.NoError(p.t, err)
	for i := range entries {
		e := &entries[i]
		e.ValueSize, e.ValueHash = uint64(len(e.Value)), merkle.Hash{}
		e.Sum()
		e.Leaf = e.LeafHash()
		testkit.NoError(p.t, w.Add(e))
	}
	nodes, err := t.LedgerNodes()
	testkit.NoError(p.t, err)
	w.SetLedgerNodes(nodes)
	_, err = w.Finish()
	testkit.NoError(p.t, err)
	p.data = out.Bytes()
	p.write()
}

// rehash recomputes the file's leaf hashes, tree, root and checksums to match its modified entries.
func (p *faultyCopy) rehash() {
	segfile.Reseal(p.data)
	t := p.table()
	var leaves []merkle.Hash
	for it := t.ByOrdinal(sstable.ScanOptions{}); it.Next(); {
		e := *it.Entry()
		e.Sum()
		leaves = append(leaves, e.LeafHash())
	}
	for i, leaf := range leaves {
		copy(p.meta(i / merkle.TileWidth)[i%merkle.TileWidth*merkle.HashSize:], leaf[:])
	}
	for i := range len(leaves) / merkle.TileWidth {
		node := merkle.RootOf(leaves[i*merkle.TileWidth:][:merkle.TileWidth])
		copy(p.section(2)[i*merkle.HashSize:], node[:])
	}
	root := merkle.RootOf(leaves)
	copy(p.section(4)[80:], root[:])
	p.writeResealed()
}

func (p *faultyCopy) manifest(change func(*manifest.State)) {
	b, err := vfs.ReadFile(p.fs, "d/MANIFEST", 1<<30)
	testkit.NoError(p.t, err)
	s, err := manifest.Decode(b)
	testkit.NoError(p.t, err)
	change(s)
	testkit.NoError(p.t, vfs.WriteFileAtomic(p.fs, "d", "MANIFEST", s.Encode()))
}

// section returns the section of the given kind from the meta tail.
func (p *faultyCopy) section(kind uint32) []byte {
	foot := p.data[len(p.data)-64:]
	for table := p.data[binary.LittleEndian.Uint64(foot):]; len(table) > 64; table = table[32:] {
		if binary.LittleEndian.Uint32(table) == kind {
			return p.data[binary.LittleEndian.Uint64(table[8:]):][:binary.LittleEndian.Uint64(table[16:])]
		}
	}
	p.t.Fatalf("no section %d", kind)
	return nil
}

func (p *faultyCopy) meta(block int) []byte {
	at := binary.LittleEndian.Uint64(p.data[len(p.data)-64+24:])
	for range block {
		at += 17 + uint64(binary.LittleEndian.Uint32(p.data[at+5:]))
	}
	return p.data[at+17:]
}

// TestFaults injects one fault at a time. Checksums and adjacent hashes are recomputed unless the
// case name indicates otherwise.
func TestFaults(t *testing.T) {
	copies := newCopyFactory(t)
	const key, value = "a short one", "pay 100 to bob"
	in := func(i int, change func(*sstable.Entry)) func(*faultyCopy) {
		return func(p *faultyCopy) {
			p.rewrite(func(all []sstable.Entry) []sstable.Entry { change(&all[i]); return all })
		}
	}
	for _, c := range []struct {
		name       string
		inject     func(*faultyCopy)
		kind       Kind
		wantOutput string // substring of the finding
	}{
		{"an edited value", func(p *faultyCopy) { p.replace(value, "pay 900 to bob"); p.writeResealed() }, KindEntry, `key "a short one"`},
		{"a forged value", func(p *faultyCopy) { _, err := Forge(p.data, []byte(key)); testkit.NoError(p.t, err); p.write() }, KindEntry, `key "a short one"`},
		{"an edited value with a stale checksum", func(p *faultyCopy) { p.replace(value, "pay 900 to bob"); p.write() }, KindFile, "checksum"},
		{"an edited key", func(p *faultyCopy) {
			copy(p.data[bytes.Index(p.data, []byte("lamp one")):], "lamp owl")
			p.writeResealed()
		}, KindEntry, `key "lamp owl"`},
		{"an edited large value", func(p *faultyCopy) { p.replace("a large value", "a LARGE value"); p.writeResealed() }, KindEntry, `key "large"`},
		{"a value edited in a whole file", in(9, func(e *sstable.Entry) { e.Value = []byte("x") }), KindEntry, "at least one"},
		{"a time edited in a whole file", in(99, func(e *sstable.Entry) { e.Time++ }), KindEntry, "at least one"},
		{"a content type edited in a whole file", in(100, func(e *sstable.Entry) { e.ContentType = "text/html" }), KindEntry, "at least one"},
		{"a principal added in a whole file", in(101, func(e *sstable.Entry) { e.Principal = "bob" }), KindEntry, "at least one"},
		{"a put made a delete", in(102, func(e *sstable.Entry) { e.Op, e.Value, e.ContentType = tlog.OpDelete, nil, "" }), KindEntry, "at least one"},
		{"two entries changed places", func(p *faultyCopy) {
			p.rewrite(func(all []sstable.Entry) []sstable.Entry {
				a, b := &all[len(all)-1], &all[1] // keys with one version each
				a.Seq, b.Seq = b.Seq, a.Seq
				return all
			})
		}, KindEntry, "at least one"},
		{"an edited record of a segment", in(0, func(e *sstable.Entry) { e.Value[40] ^= 1 }), KindEntry, "at least one"},
		{"an edited leaf hash", func(p *faultyCopy) { p.meta(1)[40] ^= 1; p.writeResealed() }, KindFile, "leaf hash"},
		{"an edited seq index", func(p *faultyCopy) { p.meta(8)[41] ^= 1; p.writeResealed() }, KindFile, "seq index"},
		{"an edited filter", func(p *faultyCopy) { clear(p.meta(11)[30:130]); p.writeResealed() }, KindFile, "filter"},
		{"an edited index", func(p *faultyCopy) { p.meta(10)[17] ^= 1; p.writeResealed() }, KindFile, "begins at entry"},
		{"an edited node of the segment's tree", func(p *faultyCopy) { p.section(2)[0] ^= 1; p.writeResealed() }, KindFile, "root"},
		{"the tree and root of other entries", func(p *faultyCopy) {
			other := copies(p.t)
			other.replace(value, "pay 900 to bob")
			other.rehash()
			copy(p.section(2), other.section(2))
			copy(p.section(4), other.section(4))
			p.writeResealed()
		}, KindFile, "the stored root is"},
		{"an edited node of the ledger tree", func(p *faultyCopy) { p.section(3)[0] ^= 1; p.writeResealed() }, KindFile, "ledger tree"},
		{"edited properties", func(p *faultyCopy) { p.section(4)[32]++; p.writeResealed() }, KindFile, "keys"},
		{"a corrupt footer", func(p *faultyCopy) { p.data[len(p.data)-20] ^= 1; p.write() }, KindFile, "footer"},
		{"a file that was cut", func(p *faultyCopy) { p.data = p.data[:len(p.data)/2]; p.write() }, KindFile, "truncated"},
		{"a missing file", func(p *faultyCopy) { testkit.NoError(p.t, p.fs.Remove(p.file)) }, KindFile, "missing"},
		{"an edited root", func(p *faultyCopy) { p.section(4)[80] ^= 1; p.writeResealed() }, KindFile, "root"},
		{"another segment's file", func(p *faultyCopy) {
			names, err := p.fs.List("d/segments")
			testkit.NoError(p.t, err)
			p.data, err = vfs.ReadFile(p.fs, "d/segments/"+names[1], 1<<30)
			testkit.NoError(p.t, err)
			p.write()
		}, KindFile, "this is segment"},
		{"an edited root in the manifest", func(p *faultyCopy) { p.manifest(func(s *manifest.State) { s.Segments[0].Root[3] ^= 1 }) }, KindFile, "lists"},
	} {
		t.Run(c.name, func(t *testing.T) {
			p := copies(t)
			whole := p.table().Info()
			c.inject(p)
			d, err := OpenDirectory(p.fs, "d")
			testkit.NoError(t, err)
			defer d.Close()
			r, saved := auditCopy(t, nil, Options{Keys: d.Keys()}, d)
			text := ""
			for i := range r.Findings {
				text += fmt.Sprintf("\n  %s: %v", r.Findings[i].Kind, &r.Findings[i])
			}
			t.Log(text)
			if len(r.Findings) != 1 || r.Findings[0].Kind != c.kind || !strings.Contains(text, c.wantOutput) {
				t.Fatalf("want %s with %q", c.kind, c.wantOutput)
			}
			f := &r.Findings[0]
			if f.Segment != whole.ID || f.File == "" || f.Kind == KindEntry && f.Last == nil && (f.Seq == nil || f.Offset == nil || f.Key == nil) {
				t.Errorf("the finding has no location: %+v", f)
			}
			if saved.Audited() > 0 && !hasDamage(saved.findings) {
				t.Errorf("%d entries were marked as audited without the finding", saved.Audited())
			}
		})
	}
}

func TestCorruptManifest(t *testing.T) {
	l := newLedger(t)
	l.Fill(10)
	size := l.Seal().TreeSize
	for name, corrupt := range map[string]func(*faultyCopy){
		"checksum": func(p *faultyCopy) { testkit.NoError(t, vfs.WriteFileAtomic(p.fs, "d", "MANIFEST", []byte("x"))) },
		"signing state": func(p *faultyCopy) {
			p.manifest(func(s *manifest.State) {
				edited, err := s.WithSetting(signingSetting, "x")
				testkit.NoError(t, err)
				*s = *edited
			})
		},
		"access keys": func(p *faultyCopy) { p.manifest(func(s *manifest.State) { s.Access = []byte("x") }) },
	} {
		p := &faultyCopy{t: t, fs: l.directory(size)}
		corrupt(p)

		d, err := OpenDirectory(p.fs, "d")
		if err == nil {
			_, err = d.KeyChanges(t.Context())
			testkit.NoError(t, d.Close())
		}

		if !isCorruption(err) {
			t.Errorf("%s: got %v, want a finding", name, err)
		}
	}
}

// TestValueMustNotChangeBetweenReads covers a large value, which the tally of rows reads a second time.
func TestValueMustNotChangeBetweenReads(t *testing.T) {
	segment := newCopyFactory(t)(t).table()
	firstRead, err := segment.GetBySeq(5, false)
	testkit.NoError(t, err)
	firstRead.Key, firstRead.Principal, firstRead.Value = []byte(system.FenceKey), system.IndexPrincipal, nil
	firstRead.ValueHash = merkle.Hash{1}

	if err := new(rowTally).addStored(segment, &firstRead); !isCorruption(err) {
		t.Errorf("got %v, want a finding", err)
	}
}
