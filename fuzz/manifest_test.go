package fuzz

import (
	"encoding/binary"

	"github.com/cespare/xxhash/v2"

	"github.com/scribe-ledger/scribe/ledger/manifest"
)

// A manifestFile is a manifest, split according to docs/reference/format/manifest.md into its fixed
// parts and the items of its lists. List lengths are fields outside the pieces.
type manifestFile struct{ parts []piece }

func (m *manifestFile) pieces() *[]piece { return &m.parts }

type manifestList struct {
	kind   string
	list   bool
	fields func(*layout)
}

// manifestLists gives the kinds of pieces in order, and whether each repeats.
var manifestLists = []manifestList{
	{"head", false, func(l *layout) {
		l.fixed("version", 8)
		l.counted("cluster id")
		l.fixed("applied index", 8)
		l.fixed("applied term", 8)
		l.fixed("last time", 8)
	}},
	{"recorded", true, func(l *layout) {
		l.fixed("last seq", 8)
		l.octets("root", 32)
		objectFields(l)
	}},
	{"merge", true, func(l *layout) {
		l.fixed("first seq", 8)
		l.fixed("last seq", 8)
	}},
	{"rest", false, func(l *layout) {
		l.counted("frontier")
		l.counted("members")
		l.counted("idempotency")
		l.fixed("tree size", 8)
	}},
	{"listed segment", true, func(l *layout) {
		for _, name := range [...]string{"first seq", "last seq", "entries", "bytes"} {
			l.fixed(name, 8)
		}
		l.octets("root", 32)
		l.fixed("first time", 8)
		l.fixed("last time", 8)
		l.fixed("tier", 1)
		l.counted("min key")
		l.counted("max key")
		objectFields(l)
	}},
	{"setting", true, func(l *layout) {
		l.counted("name")
		l.counted("value")
	}},
}

func objectFields(l *layout) {
	before := l.at
	if l.counted("object"); l.at-before > 4 {
		l.fixed("object's bytes", 8)
		l.octets("object's SHA-256", 32)
		l.fixed("meta offset", 8)
	}
}

const manifestHead = 8 + 4 // magic, format version

func takeManifestApart(s *manifest.State) *manifestFile {
	b := s.Encode()
	b = b[:len(b)-8]
	m, l := &manifestFile{}, &layout{b: b, at: manifestHead}
	for _, part := range manifestLists {
		n := uint64(1)
		if part.list {
			n = l.fixed("count", 4)
		}
		fields := func(b []byte) []field {
			l := &layout{b: b}
			part.fields(l)
			return l.fields
		}
		for range n {
			from := l.at
			part.fields(l)
			m.parts = append(m.parts, piece{kind: part.kind, body: append([]byte(nil), b[from:l.at]...), fields: fields})
		}
	}
	return m
}

func (m *manifestFile) join() []image {
	file := append([]byte("SCRBMAN\n"), 2, 0, 0, 0)
	heads := []field{{name: "format version", at: 8, size: 4}}
	for _, part := range manifestLists {
		count := len(file)
		if part.list {
			heads = append(heads, field{name: "how many: " + part.kind, at: count, size: 4})
			file = append(file, 0, 0, 0, 0)
		}
		n := uint32(0)
		for i := range m.parts {
			if p := &m.parts[i]; p.kind == part.kind {
				file = append(file, p.body...)
				n++
			}
		}
		if part.list {
			binary.LittleEndian.PutUint32(file[count:], n)
		}
	}
	return []image{{name: "MANIFEST", data: append(file, make([]byte, 8)...), heads: heads}}
}

func (m *manifestFile) seal(files []image) {
	b := files[0].data
	binary.LittleEndian.PutUint64(b[len(b)-8:], xxhash.Sum64(b[:len(b)-8]))
}
