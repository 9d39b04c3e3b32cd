package datafile

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/ianaindex"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
)

// headBytes is how much of a file is searched for its header.
const headBytes = 1 << 20

const byteOrderMark = "\ufeff"

func peekHead(in *bufio.Reader) ([]byte, error) {
	head, err := in.Peek(headBytes)
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return head, err
}

// EncodingNamed looks up an encoding by its WHATWG or IANA name or its code page number.
func EncodingNamed(name string) (encoding.Encoding, error) {
	page := strings.TrimPrefix(strings.TrimPrefix(strings.ToLower(name), "cp"), "windows-")
	alias := map[string]string{"932": "shift_jis", "936": "gbk", "950": "big5", "65001": "utf-8"}[page]
	for _, label := range []string{name, "windows-" + page, alias} {
		if e, err := htmlindex.Get(label); err == nil && e != encoding.Replacement {
			return e, nil
		}
		if e, err := ianaindex.IANA.Encoding(label); err == nil && e != nil {
			return e, nil
		}
	}
	return nil, fmt.Errorf("the encoding %q is unknown; known ones include windows-1252, cp850, macintosh, shift_jis and utf-16le", name)
}

// detectEncoding sets r.in to a UTF-8 reader and r.Encoding to the source encoding, or "" for
// UTF-8.
func (r *reader) detectEncoding(in io.Reader) error {
	r.in = bufio.NewReaderSize(in, headBytes)
	head, err := peekHead(r.in)
	if err != nil {
		return err
	}
	if err := checkIsText(head); err != nil {
		return err
	}
	begins := func(mark string) bool { return bytes.HasPrefix(head, []byte(mark)) }
	e := unicode.UTF8
	switch {
	case begins(byteOrderMark):
		_, _ = r.in.Discard(len(head) - len(bytes.TrimLeft(head, byteOrderMark))) // it is buffered
		if r.MixedEncodings && r.Encoding != "" {
			if e, err = EncodingNamed(r.Encoding); err != nil {
				return err
			}
		}
	case begins("\xff\xfe\x00\x00"), begins("\x00\x00\xfe\xff"):
		r.Encoding, e = "UTF-32", utf32.UTF32(utf32.BigEndian, utf32.ExpectBOM)
	case begins("\xff\xfe"), begins("\xfe\xff"):
		r.Encoding, e = "UTF-16", unicode.UTF16(unicode.BigEndian, unicode.ExpectBOM)
	case r.Encoding != "":
		if e, err = EncodingNamed(r.Encoding); err != nil {
			return err
		}
		lines := head[:bytes.LastIndexAny(head, "\r\n")+1]
		if e != unicode.UTF8 && !r.MixedEncodings && r.KeepLines == nil && utf8.Valid(lines) && utf8.RuneCount(lines) < len(lines) {
			return fmt.Errorf("the file is valid UTF-8, which decoding as %s would garble; omit --encoding, or add --mixed-encodings if only part of it is", r.Encoding)
		}
	case begins("\x00\x00\x00\x00") && !r.Log:
		return errors.New("the file starts with NUL bytes, as a log can after a rotation; " + logHint)
	case begins("\x00\x00\x00\x00"): // readLog skips them
	case isUTF16LE(head):
		return errUnmarkedUTF16LE
	case len(head) >= 4 && head[0] == 0 && head[2] == 0:
		return errors.New("the file looks like UTF-16 without a byte-order mark; if so, use --encoding utf-16be")
	}
	if e == unicode.UTF8 {
		r.Encoding = ""
	} else {
		r.in = bufio.NewReaderSize(r.newDecoder(e), headBytes)
	}
	return nil
}

var errUnmarkedUTF16LE = errors.New("the file looks like UTF-16 without a byte-order mark; if so, use --encoding utf-16le")

// isUTF16LE reports whether text starts like two Latin characters in UTF-16LE.
func isUTF16LE(text []byte) bool { return len(text) >= 4 && text[1] == 0 && text[3] == 0 }

// checkText rejects text that was invalid in the file's encoding. Decoders replace such bytes with
// U+FFFD.
func (r *reader) checkText(text []byte) error {
	if r.Encoding == "" && utf8.Valid(text) {
		return nil
	}
	at := bytes.IndexRune(text, utf8.RuneError)
	if at < 0 {
		return nil
	}
	near := text[bytes.LastIndexAny(text[:at], "\",;\t\r\n")+1:]
	if end := bytes.IndexAny(near, "\",;\t\r\n"); end >= 0 {
		near = near[:end]
	}
	if r.Encoding == "" {
		return fmt.Errorf("%s is not UTF-8; name the file's encoding, such as --encoding windows-1252, "+
			"and add --mixed-encodings if other lines are UTF-8", quoteExcerpt(string(near)))
	}
	return fmt.Errorf("%s has a character that is corrupt or not valid %s", quoteExcerpt(string(near)), r.Encoding)
}
