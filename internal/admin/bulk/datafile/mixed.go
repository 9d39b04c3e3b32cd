package datafile

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
)

// lineDecoder decodes a legacy encoding line by line, to find the lines that are UTF-8 instead. A
// legacy decoder would garble those without an error.
type lineDecoder struct {
	*reader
	lines      *bufio.Scanner
	decoder    *encoding.Decoder
	singleByte bool
	ended      int  // number of complete lines
	last       byte // of the previous line
	pending    []byte
	err        error
}

// newDecoder returns a reader that converts r.in from e to UTF-8.
func (r *reader) newDecoder(e encoding.Encoding) io.Reader {
	if text, _ := e.NewDecoder().String("a,\r\n"); text != "a,\r\n" { // not a superset of ASCII
		return e.NewDecoder().Reader(r.in)
	}
	d := &lineDecoder{reader: r, lines: bufio.NewScanner(r.in), decoder: e.NewDecoder()}
	_, d.singleByte = e.(*charmap.Charmap)
	d.lines.Buffer(nil, MaxRecordBytes)
	d.lines.Split(splitAfterBreak)
	return d
}

// splitAfterBreak splits after each CR or LF. It also splits a long line after a comma or NUL,
// which is never part of a multibyte character.
func splitAfterBreak(data []byte, atEOF bool) (int, []byte, error) {
	n := bytes.IndexAny(data, "\r\n") + 1
	switch {
	case n > 0:
	case atEOF:
		n = len(data)
	case len(data) >= headBytes:
		n = bytes.LastIndexAny(data, ",\x00") + 1
	}
	if n == 0 {
		return 0, nil, nil
	}
	return n, data[:n], nil
}

func (d *lineDecoder) Read(p []byte) (int, error) {
	for len(d.pending) == 0 && d.err == nil {
		if d.lines.Scan() {
			d.pending, d.err = d.decodeLine(d.lines.Bytes())
		} else {
			d.err = cmp.Or(d.lines.Err(), io.EOF)
		}
	}
	if len(d.pending) == 0 {
		return 0, d.err
	}
	n := copy(p, d.pending)
	d.pending = d.pending[n:]
	return n, nil
}

func (d *lineDecoder) decodeLine(text []byte) ([]byte, error) {
	line, end := d.ended+1, text[len(text)-1]
	if end == '\r' || (end == '\n' && (len(text) > 1 || d.last != '\r')) {
		d.ended++
	}
	d.last = end
	switch {
	case d.KeepLines.has(line), d.SkipLines.has(line), d.LastLine > 0 && line > d.LastLine:
	case len(text) > 3 && isUTF16Mark(string(text[:2])):
		return nil, fmt.Errorf("line %d: %w", line, errJoinedUTF16)
	case !d.isUTF8(text):
	case d.MixedEncodings:
		return text, nil
	default:
		return nil, fmt.Errorf("line %d looks like UTF-8, which decoding as %s would garble: %s; --mixed-encodings reads such "+
			"lines as UTF-8, --keep-lines %[1]d decodes it like the others", line, d.Encoding, quoteExcerpt(string(bytes.TrimSpace(text))))
	}
	return d.decoder.Bytes(text)
}

// isUTF8 reports whether text is valid UTF-8, with too many multibyte characters to be valid by
// chance.
func (d *lineDecoder) isUTF8(text []byte) bool {
	if !utf8.Valid(text) {
		return false
	}
	continuations := len(text) - utf8.RuneCount(text)
	if d.singleByte || (d.MixedEncodings && bytes.ContainsFunc(text, func(c rune) bool { return c >= 0x800 })) {
		return continuations > 0
	}
	return continuations > 3 || bytes.HasPrefix(text, []byte(byteOrderMark))
}

var errJoinedUTF16 = errors.New("the file joins UTF-16 with another encoding; import the files by name instead, " +
	"or use --last-line for the first")

func isUTF16Mark(text string) bool {
	return strings.HasPrefix(text, "\xff\xfe") || strings.HasPrefix(text, "\xfe\xff")
}

// checkSeam fails if the first cell of a row starts a concatenated file with a different encoding:
// only one of the two files is UTF-16, or their byte orders differ.
func (r *reader) checkSeam(cell string) error {
	if isUTF16Mark(cell) || (strings.HasPrefix(r.Encoding, "UTF-16") && (strings.HasPrefix(cell, "\ufffe") || isWidenedText(cell))) {
		return errJoinedUTF16
	}
	return nil
}

// isWidenedText reports whether cell is the result of decoding lines of UTF-8 as UTF-16LE.
func isWidenedText(cell string) bool {
	if first, _ := utf8.DecodeRuneInString(cell); first < 0x2000 {
		return false
	}
	var raw []byte
	for _, c := range cell {
		raw = binary.LittleEndian.AppendUint16(raw, uint16(c))
	}
	return utf8.Valid(raw) && bytes.HasSuffix(raw, []byte("\n"))
}
