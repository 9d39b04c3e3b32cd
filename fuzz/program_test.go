package fuzz

import (
	"encoding/binary"
	"fmt"
	"slices"
)

// A piece is the part of a file that an edit changes: the content of a block, section or record,
// without its header and checksum.
type piece struct {
	kind   string
	body   []byte
	head   []byte // method and raw length of a compressed block; if nil, derived from body
	was    uint64 // its offset in the valid file, if it has one
	wasLen uint64
	fields func([]byte) []field
}

// An image is a file assembled from pieces.
type image struct {
	name string
	data []byte
	// heads holds the fixed-width fields outside any piece: block headers, tables and footers.
	heads []field
}

// A subject is an on-disk structure that can be split into pieces.
type subject interface {
	pieces() *[]piece
	// join assembles the pieces, and recomputes lengths and references.
	join() []image
	// seal recomputes the checksums.
	seal([]image)
}

// editBytes is the encoded size of an edit: operation u8, how u8, piece u16, field u16, argument
// u16.
const (
	editBytes = 8
	maxEdits  = 12
)

type edit struct {
	op, how           uint8
	piece, field, arg uint16
}

// The operations. Those on pieces come first, then those on headers; checksums are recomputed after
// both. The last ones corrupt the finished files, which the checksums must detect.
const (
	opSet      = iota // set a field of a piece
	opSetAgain        // the same, weighted double because it finds the most bugs
	opDropRow         // drop a table record within a piece
	opCopyRow
	opSwapRows
	opDrop // drop a piece
	opRepeat
	opSwap
	opCopy // copy one piece over another
	opCut  // truncate a piece
	opHead
	opHeadAgain
	opFlip // flip a bit
	opTruncate
	opExtend
	opMisplace // copy bytes to the wrong offset
	operations
)

// program decodes arbitrary bytes as edits.
func program(b []byte) (edits []edit) {
	le := binary.LittleEndian
	for ; len(b) >= editBytes && len(edits) < maxEdits; b = b[editBytes:] {
		edits = append(edits, edit{op: b[0] % operations, how: b[1], piece: le.Uint16(b[2:]), field: le.Uint16(b[4:]),
			arg: le.Uint16(b[6:])})
	}
	return edits
}

// An outcome is the result of running a program on a subject.
type outcome struct {
	files     []image
	sealed    bool            // something changed under valid checksums
	heads     bool            // something changed outside the pieces
	corrupted bool            // something changed that checksums must detect
	touched   map[string]bool // kinds of pieces that changed
	log       []string        // the edits, for failure messages
}

// run applies edits to a subject.
func run(s subject, edits []edit) *outcome {
	out := &outcome{touched: map[string]bool{}}
	for i := range edits {
		if edits[i].op < opHead {
			out.editPiece(s.pieces(), &edits[i])
		}
	}
	out.files = s.join()
	for i := range edits {
		if op := edits[i].op; op == opHead || op == opHeadAgain {
			out.editHead(&edits[i])
		}
	}
	s.seal(out.files)
	for i := range edits {
		if edits[i].op > opHeadAgain {
			out.corrupt(&edits[i])
		}
	}
	return out
}

func (o *outcome) note(format string, args ...any) {
	o.log = append(o.log, fmt.Sprintf(format, args...))
}

func (o *outcome) editPiece(all *[]piece, e *edit) {
	pieces := *all
	if len(pieces) == 0 {
		return
	}
	kind := func(i int) string { return pieces[i].kind }
	at, other := pick(e.piece, len(pieces), kind), pick(e.arg, len(pieces), kind)
	p := &pieces[at]
	o.sealed, o.touched[p.kind] = true, true
	switch e.op {
	case opSet, opSetAgain:
		fields := p.fields(p.body)
		if len(fields) == 0 {
			return
		}
		f := &fields[pick(e.field, len(fields), func(i int) string { return fields[i].name })]
		before := f.number(p.body)
		p.body = f.change(p.body, e.how, e.arg, fields)
		o.note("%s %d: %s (row %d) from %d, way %d by %d", p.kind, at, f.name, f.row, before, e.how%12, e.arg)
	case opDropRow, opCopyRow, opSwapRows:
		o.note("%s %d: rows, operation %d", p.kind, at, e.op)
		p.body = editRows(p.body, p.fields(p.body), e)
	case opDrop:
		o.note("%s %d: dropped", p.kind, at)
		*all = slices.Delete(pieces, at, at+1)
	case opRepeat:
		o.note("%s %d: repeated", p.kind, at)
		again := *p
		again.body = slices.Clone(p.body)
		*all = slices.Insert(pieces, at, again)
	case opSwap:
		o.note("%s %d: swapped with %s %d", p.kind, at, pieces[other].kind, other)
		o.touched[pieces[other].kind] = true
		pieces[at], pieces[other] = pieces[other], pieces[at]
	case opCopy:
		o.note("%s %d: has what %s %d has", p.kind, at, pieces[other].kind, other)
		p.body = slices.Clone(pieces[other].body)
	case opCut:
		n := int(e.arg) % (len(p.body) + 1)
		o.note("%s %d: %d of %d bytes", p.kind, at, n, len(p.body))
		p.body = p.body[:n]
	}
}

// pick chooses one of n items by first choosing a name and then an item with that name, so that
// rare kinds are tested as often as common ones.
func pick(by uint16, n int, name func(int) string) int {
	var names []string
	for i := range n {
		if !slices.Contains(names, name(i)) {
			names = append(names, name(i))
		}
	}
	want, nth := names[int(by)%len(names)], int(by)/len(names)
	var all []int
	for i := range n {
		if name(i) == want {
			all = append(all, i)
		}
	}
	return all[nth%len(all)]
}

// editRows drops, repeats or swaps table records. A record's fields are contiguous.
func editRows(b []byte, fields []field, e *edit) []byte {
	rows := map[int][2]int{}
	for _, f := range fields {
		if span, ok := rows[f.row]; f.row > 0 && ok {
			rows[f.row] = [2]int{span[0], max(span[1], f.at+f.size)}
		} else if f.row > 0 {
			rows[f.row] = [2]int{f.at, f.at + f.size}
		}
	}
	if len(rows) == 0 {
		return b
	}
	one, two := rows[1+int(e.field)%len(rows)], rows[1+int(e.arg)%len(rows)]
	row := slices.Clone(b[one[0]:one[1]])
	switch {
	case e.op == opDropRow:
		return slices.Delete(b, one[0], one[1])
	case e.op == opCopyRow:
		return slices.Insert(b, one[0], row...)
	case one[1]-one[0] == two[1]-two[0]:
		copy(b[one[0]:], b[two[0]:two[1]])
		copy(b[two[0]:], row)
	}
	return b
}

func (o *outcome) editHead(e *edit) {
	file := &o.files[int(e.piece)%len(o.files)]
	if len(file.heads) == 0 {
		return
	}
	f := &file.heads[pick(e.field, len(file.heads), func(i int) string { return file.heads[i].name })]
	before := f.number(file.data)
	f.change(file.data, e.how, e.arg, file.heads) // in place, because its width is fixed
	o.sealed, o.heads = true, true
	o.note("%s: %s at %d from %d to %d", file.name, f.name, f.at, before, f.number(file.data))
}

// corrupt changes a finished file.
func (o *outcome) corrupt(e *edit) {
	file := &o.files[int(e.piece)%len(o.files)]
	if len(file.data) == 0 {
		return
	}
	o.corrupted = true
	at := (int(e.field)<<8 | int(e.how)) % len(file.data)
	switch e.op {
	case opFlip:
		file.data[at] ^= 1 << (e.arg % 8)
	case opTruncate:
		file.data = file.data[:at]
	case opExtend:
		file.data = append(file.data, make([]byte, 1+e.arg%600)...)
	case opMisplace:
		copy(file.data[at:], file.data[int(e.arg)%len(file.data):][:min(512, len(file.data)-int(e.arg)%len(file.data))])
	}
	o.note("%s: corrupted at %d, operation %d, %d", file.name, at, e.op, e.arg)
}
