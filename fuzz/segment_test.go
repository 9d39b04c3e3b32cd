package fuzz

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/scribe-ledger/scribe/tlog"
)

const (
	blockHead   = 17 // method u8, raw length u32, stored length u32, checksum u64
	tableRecord = 32
	footerBytes = 64
)

// A segment is a segment file split into pieces. It implements docs/reference/format/segment.md
// independently of the packages under test.
type segment struct {
	parts  []piece // blocks in order, then sections
	blocks []span  // set by join
}

func (s *segment) pieces() *[]piece { return &s.parts }

func isSection(p *piece) bool { return p.was == 0 && p.wasLen == 0 }

var sectionFields = [...]func([]byte) []field{1: topFields, 2: hashFields, 3: hashFields, 4: propertyFields,
	8: rawFields, 9: rawFields, 11: rawFields}

const properties = "section 4"

// takeApart splits a valid file into its pieces.
func takeApart(file []byte) *segment {
	foot := file[len(file)-footerBytes:]
	table := span{int(u64(foot)), len(file) - footerBytes}.of(file)
	sections := map[uint32][]byte{}
	end := uint64(len(file))
	for ; len(table) > 0; table = table[tableRecord:] {
		at, n := u64(table[8:]), u64(table[16:])
		sections[binary.LittleEndian.Uint32(table)] = file[at : at+n]
		end = min(end, at)
	}
	s, meta := &segment{}, u64(foot[24:])
	n := u64(sections[4][16:])
	left := [...]uint64{(n + 255) / 256, (n + 4095) / 4096}
	for at := uint64(0); at < end; {
		head := file[at:]
		length := blockHead + u32(head[5:])
		p := piece{body: bytes.Clone(head[blockHead:length]), was: at, wasLen: length}
		switch {
		case at < meta:
			p.kind, p.fields = "value", rawFields
		case left[0] > 0:
			left[0]--
			p.kind, p.fields = "leaf tile", hashFields
		case left[1] > 0:
			left[1]--
			p.kind, p.fields = "seq tile", ordinalFields(len(p.body)/int(min(n, 4096)))
		default:
			p.kind, p.fields = "filter", filterFields
		}
		if head[0] != 0 {
			p.head = bytes.Clone(head[:5])
		}
		s.parts = append(s.parts, p)
		at += length
	}
	s.name(sections[1])
	for kind := uint32(1); int(kind) < len(sectionFields); kind++ {
		if body, ok := sections[kind]; ok {
			s.parts = append(s.parts, piece{kind: fmt.Sprint("section ", kind), body: bytes.Clone(body), fields: sectionFields[kind]})
		}
	}
	return s
}

// name uses the index to classify blocks as partitions or data.
func (s *segment) name(top []byte) {
	at := slices.IndexFunc(s.parts, func(p piece) bool { return p.kind == "filter" })
	for i := range u32(top) {
		p := &s.parts[at]
		p.kind, p.fields = "partition", partitionFields
		for k := range u32(p.body) {
			offset := u64(p.body[4+20*k:])
			b := &s.parts[slices.IndexFunc(s.parts, func(p piece) bool { return p.was == offset })]
			if b.kind = "data block"; b.head == nil {
				b.fields = dataBlockFields
			}
		}
		if at++; u32(top[4+28*i+20:]) > 0 {
			at++
		}
	}
	for i := range s.parts {
		p := &s.parts[i]
		if before := i - len(p.body)/4; p.kind == "value" && len(p.body) >= 8 && before >= 0 && u32(p.body) == s.parts[before].wasLen {
			p.kind, p.fields = "directory", directoryFields // describes the preceding pieces
		}
	}
}

// join assembles the file. It updates references to blocks that have moved, but keeps those that an
// edit changed.
func (s *segment) join() []image {
	var file []byte
	s.blocks = nil
	moved, lengths, ends := map[uint64]uint64{}, map[uint64]uint64{}, map[uint64]uint64{}
	meta := -1
	var sections []*piece
	for i := range s.parts {
		p := &s.parts[i]
		if isSection(p) {
			sections = append(sections, p)
			continue
		}
		if meta < 0 && !isData(p.kind) {
			meta = len(file)
		}
		if p.kind == "partition" {
			follow(p.body, 20, moved, func(rec []byte, old uint64) {
				if top := uint32(1 << 31); u32(rec[8:])&^uint64(top) == lengths[old]>>32 {
					binary.LittleEndian.PutUint32(rec[8:], binary.LittleEndian.Uint32(rec[8:])&top|uint32(lengths[old]))
				}
			})
		}
		if p.kind == "data block" {
			refer(p.body, moved, lengths)
		}
		at := len(file)
		file = appendBlock(file, p)
		moved[p.was], ends[p.was+p.wasLen] = uint64(at), uint64(len(file))
		lengths[p.was] = p.wasLen<<32 | uint64(len(file)-at)
		s.blocks = append(s.blocks, span{at, len(file)})
	}
	if meta < 0 {
		meta = len(file)
	}
	for _, p := range sections {
		if p.kind == "section 1" {
			follow(p.body, 28, ends, func([]byte, uint64) {})
			s.followPartitions(p.body, lengths)
		}
	}
	return []image{s.finish(file, meta, sections)}
}

// isData reports whether a kind of piece holds entries or parts of them.
func isData(kind string) bool { return kind == "data block" || kind == "value" || kind == "directory" }

func appendBlock(file []byte, p *piece) []byte {
	if p.head != nil {
		file = append(file, p.head...)
	} else {
		file = binary.LittleEndian.AppendUint32(append(file, 0), uint32(len(p.body)))
	}
	file = binary.LittleEndian.AppendUint32(file, uint32(len(p.body)))
	return append(append(file, make([]byte, 8)...), p.body...)
}

// refer updates a data block's references (offset and length) to single-piece large values, if the
// new encoding fits.
func refer(block []byte, moved, lengths map[uint64]uint64) {
	for old, now := range moved {
		from := binary.AppendUvarint(binary.AppendUvarint(nil, old), lengths[old]>>32)
		to := binary.AppendUvarint(binary.AppendUvarint(nil, now), uint64(uint32(lengths[old])))
		if at := bytes.Index(block, from); at >= 0 && len(from) > 3 && len(from) == len(to) {
			copy(block[at:], to)
		}
	}
}

// follow updates the offset at the start of each table record.
func follow(table []byte, record int, moved map[uint64]uint64, then func(rec []byte, old uint64)) {
	for at := 4; at+record <= len(table) && uint64(at) < 4+u32(table)*uint64(record); at += record {
		old := u64(table[at:])
		if now, ok := moved[old]; ok {
			binary.LittleEndian.PutUint64(table[at:], now)
			then(table[at:], old)
		}
	}
}

// followPartitions updates the partition and filter lengths in the top-level index.
func (s *segment) followPartitions(top []byte, lengths map[uint64]uint64) {
	at := 4 - 28
	for i := range s.parts {
		p := &s.parts[i]
		place := map[string]int{"partition": 16, "filter": 20}[p.kind]
		if p.kind == "partition" {
			at += 28
		}
		if place > 0 && at > 0 && at+28 <= len(top) && u32(top[at+place:]) == lengths[p.was]>>32 {
			binary.LittleEndian.PutUint32(top[at+place:], uint32(lengths[p.was]))
		}
	}
}

// finish appends the sections, their table and the footer.
func (s *segment) finish(file []byte, meta int, sections []*piece) image {
	le := binary.LittleEndian
	var table []byte
	salt := uint64(0)
	for _, p := range sections {
		kind, _ := strconv.Atoi(strings.TrimPrefix(p.kind, "section "))
		table = le.AppendUint32(table, uint32(kind))
		table = le.AppendUint32(table, 0)
		table = le.AppendUint64(table, uint64(len(file)))
		table = le.AppendUint64(table, uint64(len(p.body)))
		table = le.AppendUint64(table, 0)
		at := len(file)
		file = append(file, p.body...)
		for p.kind == "section 8" && at+blockHead <= len(file) { // consists of blocks
			end := min(at+blockHead+int(u32(file[at+5:])), len(file))
			s.blocks, at = append(s.blocks, span{at, end}), end
		}
		if p.kind == properties && len(p.body) >= 16 {
			salt = xxhash.Sum64String(tlog.SegmentID(u64(p.body), u64(p.body[8:])))
		}
	}
	at := span{len(file), len(file) + len(table)}
	file = append(file, table...)
	file = le.AppendUint64(file, uint64(at.at))
	file = le.AppendUint32(file, uint32(len(table)))
	file = le.AppendUint32(file, 1)
	for _, v := range [...]uint64{0, uint64(meta), salt, uint64(len(file) + 48), 0} {
		file = le.AppendUint64(file, v)
	}
	file = append(file, "SCRBSEG\n"...)
	return image{name: "segment", data: file, heads: headFields(file, s.blocks, at)}
}

func seeded(seed uint64, parts ...[]byte) uint64 {
	var d xxhash.Digest
	d.ResetWithSeed(seed)
	for _, p := range parts {
		d.Write(p)
	}
	return d.Sum64()
}

// seal recomputes the checksum of each range that a header refers to, as far as it is within the
// file.
func (s *segment) seal(files []image) {
	le, file := binary.LittleEndian, files[0].data
	foot := file[len(file)-footerBytes:]
	salt := u64(foot[32:])
	for _, b := range s.blocks {
		block := b.of(file)
		stored := min(u32(block[5:]), uint64(len(block)-blockHead))
		le.PutUint64(block[9:], seeded(salt^uint64(b.at)*0x9e3779b97f4a7c15, block[:9], block[blockHead:][:stored]))
	}
	within := func(at, n uint64) []byte {
		at = min(at, uint64(len(file)))
		return file[at:][:min(n, uint64(len(file))-at)]
	}
	table := within(u64(foot), u32(foot[8:]))
	for rec := table; len(rec) >= tableRecord; rec = rec[tableRecord:] {
		le.PutUint64(rec[24:], seeded(salt^u32(rec), within(u64(rec[8:]), u64(rec[16:]))))
	}
	le.PutUint64(foot[16:], seeded(salt, table))
	le.PutUint64(foot[48:], xxhash.Sum64(foot[:48]))
}
