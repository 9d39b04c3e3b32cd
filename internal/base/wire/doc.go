// Package wire reads the fields of encoded bytes front to back: those of a record in a file, of a command in the log, of a
// request between members. What the fields mean, and which values they may have, is for the format's own package to say.
//
// A Decoder never reads outside of its bytes and never panics, whatever they are. Its errors are sticky: after the first
// field that does not fit it gives zeros and nothing else, so a format reads all of its fields and asks once, at the end:
//
//	d := wire.NewDecoder(b)
//	r := Range{First: d.BE64(), Last: d.BE64()}
//	r.Name = string(d.Take(uint64(d.U8())))
//	if !d.Done() {
//		return errMalformed
//	}
//
// Only Text allocates. A caller that makes room for a number of items that the bytes declare asks Count first.
//
// The package is pure. Numbers are written with the append functions of encoding/binary.
package wire
