// Package wire decodes binary fields sequentially, for records in files, commands in the log and
// requests between members. Each format's own package defines the meaning and valid values of its
// fields.
//
// A Decoder never reads out of bounds or panics, for any input. Its errors are sticky: after the
// first truncated or invalid field it returns only zero values, so a caller can read all fields and
// check once at the end:
//
//	d := wire.NewDecoder(b)
//	r := Range{First: d.BE64(), Last: d.BE64()}
//	r.Name = string(d.Take(uint64(d.U8())))
//	if !d.Done() {
//		return errMalformed
//	}
//
// Only Text allocates. Before allocating for a number of items that the input declares, validate it
// with Count.
//
// To encode numbers, use the append functions of encoding/binary.
package wire
