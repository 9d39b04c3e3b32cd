package audit

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"strings"
	"testing"

	"github.com/scribe-ledger/scribe/ledger/manifest"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/segfile"
	"github.com/scribe-ledger/scribe/sstable"
	"github.com/scribe-ledger/scribe/tlog"
	"github.com/scribe-ledger/scribe/vfs"
)

// planted is a copy of a node's files to plant faults in.
type planted struct {
	t    testing.TB
	fs   vfs.FS
	file string // the segment that is changed
	data []byte
}

// scene makes files of which each test gets a copy.
func scene(t testing.TB) func(testing.TB) *planted {
	l := newLedger(t)
	l.Fill(900)
	l.Put("large", append([]byte("a large value"), l.Noise(70<<10)...))
	l.Put("a short one", []byte("pay 100 to bob"))
	l.Put("lamp one", []byte("on"))
	l.Seal()
	l.Fill(900)
	l.Seal()
	l.Merge()
	l.Fill(200)
	l.Seal()
	l.Fill(200)
	l.Seal()
	from := l.directory(2206)
	names, err := from.List("d/segments")
	must(t, err)
	return func(t testing.TB) *planted {
		p := &planted{t: t, fs: vfs.NewMem(), file: "d/segments/" + names[0]}
		must(t, p.fs.MkdirAll("d/segments"))
		for _, name := range append([]string{"../MANIFEST"}, names...) {
			b, err := vfs.ReadFile(from, "d/segments/"+name, 1<<30)
			must(t, err)
			must(t, vfs.WriteFileAtomic(p.fs, "d/segments", name, b))
		}
		p.data, err = vfs.ReadFile(p.fs, p.file, 1<<30)
		must(t, err)
		return p
	}
}

// sealed writes the file with checksums that hold.
func (p *planted) sealed() {
	segfile.Reseal(p.data)
	p.write()
}

func (p *planted) write() {
	must(p.t, p.fs.Remove(p.file))
	f, err := p.fs.Create(p.file)
	must(p.t, err)
	_, err = f.WriteAt(p.data, 0)
	must(p.t, err)
	must(p.t, f.Close())
}

func (p *planted) table() *sstable.Table {
	t, err := sstable.Open(segfile.NewBytesSource("f", bytes.Clone(p.data)), sstable.Options{})
	must(p.t, err)
	return t
}

// replace changes bytes that stand in the file once.
func (p *planted) replace(from, to string) {
	if n := bytes.Count(p.data, []byte(from)); n != 1 || len(from) != len(to) {
		p.t.Fatalf("%q stands there %d times", from, n)
	}
	copy(p.data[bytes.Index(p.data, []byte(from)):], to)
}

// rewrite makes another segment of changed entries: a file in which everything fits together.
func (p *planted) rewrite(change func([]sstable.Entry) []sstable.Entry) {
	t := p.table()
	var entries []sstable.Entry
	for it := t.ByOrdinal(sstable.ScanOptions{}); it.Next(); {
		entries = append(entries, *it.Entry())
	}
	entries = change(entries)
	info := t.Info()
	var out bytes.Buffer
	w, err := sstable.NewWriter(&out, info.FirstSeq, info.LastSeq, sstable.WriterOptions{})
	must(p.t, err)
	for i := range entries {
		e := &entries[i]
		e.ValueSize, e.ValueHash = uint64(len(e.Value)), merkle.Hash{}
		e.Sum()
		e.Leaf = e.LeafHash()
		must(p.t, w.Add(e))
	}
	nodes, err := t.LedgerNodes()
	must(p.t, err)
	w.SetLedgerNodes(nodes)
	_, err = w.Finish()
	must(p.t, err)
	p.data = out.Bytes()
	p.write()
}

// mend makes all that the file says of its entries that of changed ones: leaf hashes, tree, root and checksums.
func (p *planted) mend() {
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
	p.sealed()
}

func (p *planted) manifest(change func(*manifest.State)) {
	b, err := vfs.ReadFile(p.fs, "d/MANIFEST", 1<<30)
	must(p.t, err)
	s, err := manifest.Decode(b)
	must(p.t, err)
	change(s)
	must(p.t, vfs.WriteFileAtomic(p.fs, "d", "MANIFEST", s.Encode()))
}

// at returns what the meta tail says of where things are.
func (p *planted) section(kind uint32) []byte {
	foot := p.data[len(p.data)-64:]
	for table := p.data[binary.LittleEndian.Uint64(foot):]; len(table) > 64; table = table[32:] {
		if binary.LittleEndian.Uint32(table) == kind {
			return p.data[binary.LittleEndian.Uint64(table[8:]):][:binary.LittleEndian.Uint64(table[16:])]
		}
	}
	p.t.Fatalf("no section %d", kind)
	return nil
}

func (p *planted) meta(block int) []byte {
	at := binary.LittleEndian.Uint64(p.data[len(p.data)-64+24:])
	for range block {
		at += 17 + uint64(binary.LittleEndian.Uint32(p.data[at+5:]))
	}
	return p.data[at+17:]
}

// TestFaults plants one fault after the other. Whatever has a checksum, or a hash beside it, is mended where the name does not say
// otherwise.
func TestFaults(t *testing.T) {
	copies := scene(t)
	const key, value = "a short one", "pay 100 to bob"
	in := func(i int, change func(*sstable.Entry)) func(*planted) {
		return func(p *planted) {
			p.rewrite(func(all []sstable.Entry) []sstable.Entry { change(&all[i]); return all })
		}
	}
	for _, c := range []struct {
		name  string
		plant func(*planted)
		kind  Kind
		says  string // some of the finding
	}{
		{"an edited value", func(p *planted) { p.replace(value, "pay 900 to bob"); p.sealed() }, KindEntry, `key "a short one"`},
		{"a forged value", func(p *planted) { _, err := Forge(p.data, []byte(key)); must(p.t, err); p.write() }, KindEntry, `key "a short one"`},
		{"an edited value, not mended", func(p *planted) { p.replace(value, "pay 900 to bob"); p.write() }, KindFile, "checksum"},
		{"an edited key", func(p *planted) { copy(p.data[bytes.Index(p.data, []byte("lamp one")):], "lamp owl"); p.sealed() }, KindEntry, `key "lamp owl"`},
		{"an edited large value", func(p *planted) { p.replace("a large value", "a LARGE value"); p.sealed() }, KindEntry, `key "large"`},
		{"a value edited in a whole file", in(9, func(e *sstable.Entry) { e.Value = []byte("x") }), KindEntry, "at least one"},
		{"a time edited in a whole file", in(99, func(e *sstable.Entry) { e.Time++ }), KindEntry, "at least one"},
		{"a content type edited in a whole file", in(100, func(e *sstable.Entry) { e.ContentType = "text/html" }), KindEntry, "at least one"},
		{"a principal added in a whole file", in(101, func(e *sstable.Entry) { e.Principal = "bob" }), KindEntry, "at least one"},
		{"a put made a delete", in(102, func(e *sstable.Entry) { e.Op, e.Value, e.ContentType = tlog.OpDelete, nil, "" }), KindEntry, "at least one"},
		{"two entries changed places", func(p *planted) {
			p.rewrite(func(all []sstable.Entry) []sstable.Entry {
				a, b := &all[len(all)-1], &all[1] // of keys with one version each
				a.Seq, b.Seq = b.Seq, a.Seq
				return all
			})
		}, KindEntry, "at least one"},
		{"an edited record of a segment", in(0, func(e *sstable.Entry) { e.Value[40] ^= 1 }), KindEntry, "at least one"},
		{"an edited leaf hash", func(p *planted) { p.meta(1)[40] ^= 1; p.sealed() }, KindFile, "leaf hash"},
		{"an edited seq index", func(p *planted) { p.meta(8)[41] ^= 1; p.sealed() }, KindFile, "seq index"},
		{"an edited filter", func(p *planted) { clear(p.meta(11)[30:130]); p.sealed() }, KindFile, "filter"},
		{"an edited index", func(p *planted) { p.meta(10)[17] ^= 1; p.sealed() }, KindFile, "begins at entry"},
		{"an edited node of the segment's tree", func(p *planted) { p.section(2)[0] ^= 1; p.sealed() }, KindFile, "root"},
		{"an edited node of the ledger tree", func(p *planted) { p.section(3)[0] ^= 1; p.sealed() }, KindFile, "ledger tree"},
		{"edited properties", func(p *planted) { p.section(4)[32]++; p.sealed() }, KindFile, "keys"},
		{"a damaged footer", func(p *planted) { p.data[len(p.data)-20] ^= 1; p.write() }, KindFile, "footer"},
		{"a file that was cut", func(p *planted) { p.data = p.data[:len(p.data)/2]; p.write() }, KindFile, "truncated"},
		{"a missing file", func(p *planted) { must(p.t, p.fs.Remove(p.file)) }, KindFile, "missing"},
		{"an edited root in the manifest", func(p *planted) { p.manifest(func(s *manifest.State) { s.Segments[0].Root[3] ^= 1 }) }, KindFile, "lists"},
	} {
		t.Run(c.name, func(t *testing.T) {
			p := copies(t)
			whole := p.table().Info()
			c.plant(p)
			d, err := OpenDirectory(p.fs, "d")
			must(t, err)
			defer d.Close()
			r, saved := step(t, nil, Options{Keys: d.Keys()}, d)
			text := ""
			for i := range r.Findings {
				text += fmt.Sprintf("\n  %s: %v", r.Findings[i].Kind, &r.Findings[i])
			}
			t.Log(text)
			if len(r.Findings) != 1 || r.Findings[0].Kind != c.kind || !strings.Contains(text, c.says) {
				t.Fatalf("want %s with %q", c.kind, c.says)
			}
			f := &r.Findings[0]
			if f.Segment != whole.ID || f.File == "" || f.Kind == KindEntry && f.Last == nil && (f.Seq == nil || f.Offset == nil || f.Key == nil) {
				t.Errorf("it does not say where: %+v", f)
			}
			if saved.Audited() > 0 {
				t.Errorf("%d entries are taken for audited", saved.Audited())
			}
		})
	}
}
