package fuzz

import "encoding/binary"

// This file lists the fields of a segment's pieces, as in docs/reference/format/segment.md.

func dataBlockFields(b []byte) []field {
	l := &layout{b: b}
	count := int(min(l.uvarint("count"), 1024))
	shift := l.fixed("group shift", 1) % 64
	keyLen, valueLen := l.uvarint("key length"), l.uvarint("value length")
	l.uvarint("base seq")
	l.varint("base time")
	var widths [5]int
	columns := [...]string{"seq", "time", "kind", "key end", "value end"}
	for i := range widths {
		widths[i] = int(l.fixed("width of "+columns[i], 1))
	}
	for range min(l.uvarint("strings"), 512) {
		l.octets("string", l.fixed("string length", 1))
	}
	for range min(l.uvarint("kinds"), 256) {
		l.fixed("flags", 1)
		l.uvarint("content type")
		l.uvarint("principal")
	}
	for at := 0; at < count && !l.done(); at += 1 << min(shift, 20) {
		l.octets("prefix", l.uvarint("prefix length"))
	}
	for c, width := range widths {
		for range count {
			if width > 0 && width <= 8 {
				l.fixed(columns[c], width)
			}
		}
	}
	if keyLen > 0 {
		for range count {
			l.octets("key", keyLen)
		}
	}
	if valueLen > 1 {
		l.octets("value", valueLen-1)
	}
	l.rest("keys and values")
	return l.fields
}

func rawFields(b []byte) []field {
	l := &layout{b: b}
	l.rest("bytes")
	return l.fields
}

// hashFields returns the fields of leaf tiles and of the upper tree.
func hashFields(b []byte) []field {
	l := &layout{b: b}
	for l.row = 1; len(b)-l.at >= 32; l.row++ {
		l.octets("hash", 32)
	}
	return l.fields
}

func ordinalFields(width int) func([]byte) []field {
	return func(b []byte) []field {
		l := &layout{b: b}
		for l.row = 1; len(b)-l.at >= width; l.row++ {
			l.fixed("ordinal", width)
		}
		return l.fields
	}
}

// directoryFields returns the fields of the directory after the pieces of a large value.
func directoryFields(b []byte) []field { return ordinalFields(4)(b) }

func partitionFields(b []byte) []field {
	l := &layout{b: b}
	n := int(min(l.fixed("blocks", 4), 1024))
	for l.row = 1; l.row <= n && !l.done(); l.row++ {
		l.fixed("offset", 8)
		l.fixed("stored length", 4)
		l.fixed("first ordinal", 4)
		l.fixed("separator's end", 4)
	}
	l.row = 0
	l.rest("separators")
	return l.fields
}

func filterFields(b []byte) []field {
	l := &layout{b: b}
	l.fixed("seed", 8)
	l.fixed("segment length", 4)
	l.fixed("segment count", 4)
	l.rest("fingerprints")
	return l.fields
}

func topFields(b []byte) []field {
	l := &layout{b: b}
	n := int(min(l.fixed("partitions", 4), 1024))
	for l.row = 1; l.row <= n && !l.done(); l.row++ {
		l.fixed("end of data", 8)
		for _, name := range [...]string{"first ordinal", "data blocks", "partition's length", "filter's length", "separator's end"} {
			l.fixed(name, 4)
		}
	}
	l.row = 0
	l.rest("separators")
	return l.fields
}

func propertyFields(b []byte) []field {
	l := &layout{b: b}
	for _, name := range [...]string{"first seq", "last seq", "entries", "segment entries", "keys", "first time", "last time",
		"data blocks", "bytes of keys", "bytes of values"} {
		l.fixed(name, 8)
	}
	l.octets("root", 32)
	for _, name := range [...]string{"min key", "max key"} {
		l.octets(name, l.fixed("length of "+name, 2))
	}
	return l.fields
}

// headFields returns the fields outside all pieces: block headers, the section table and the
// footer. Checksums are excluded, because seal recomputes them.
func headFields(file []byte, blocks []span, table span) []field {
	l := &layout{b: file}
	for _, b := range blocks {
		l.at = b.at
		l.fixed("method", 1)
		l.fixed("raw length", 4)
		l.fixed("stored length", 4)
	}
	for l.at = table.at; l.at < table.end; l.at += 8 {
		l.fixed("section's kind", 4)
		l.fixed("section's zero", 4)
		l.fixed("section's offset", 8)
		l.fixed("section's length", 8)
	}
	l.fixed("table's offset", 8)
	l.fixed("table's length", 4)
	l.fixed("version", 4)
	l.at += 8
	l.fixed("meta offset", 8)
	l.fixed("salt", 8)
	l.fixed("file length", 8)
	return l.fields
}

// A span is a byte range of a file.
type span struct{ at, end int }

func (s span) of(file []byte) []byte { return file[s.at:s.end] }

func u32(b []byte) uint64 { return uint64(binary.LittleEndian.Uint32(b)) }

func u64(b []byte) uint64 { return binary.LittleEndian.Uint64(b) }
