package datafile

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/ianaindex"
	"golang.org/x/text/encoding/unicode"

	"github.com/scribe-ledger/scribe/internal/base/plaintext"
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

// decodeText sets r.in to a UTF-8 reader, and r.Encoding to the source encoding, or "" for UTF-8. A
// byte-order mark takes precedence over the option.
func (r *reader) decodeText(in io.Reader) error {
	raw := bufio.NewReader(in)
	head, err := raw.Peek(raw.Size())
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if err := checkIsText(head); err != nil {
		return err
	}

	unmarked, err := EncodingNamed(cmp.Or(r.Encoding, "utf-8"))
	if err != nil {
		return err
	}
	r.hasUTF8Mark = bytes.HasPrefix(head, []byte(byteOrderMark))
	switch {
	case hasUTF16Mark(head):
		r.Encoding = "UTF-16"
	case unmarked == unicode.UTF8 || r.hasUTF8Mark:
		// The UTF-8 decoder would replace the invalid bytes that checkText reports.
		r.Encoding, unmarked = "", encoding.Nop
	}
	r.in = bufio.NewReaderSize(plaintext.NewReader(raw, unmarked), headBytes)
	return r.skipMarks()
}

// skipMarks skips the byte-order marks that follow the first if empty files were joined.
func (r *reader) skipMarks() error {
	head, err := peekHead(r.in)
	_, _ = r.in.Discard(len(head) - len(bytes.TrimLeft(head, byteOrderMark))) // it is buffered
	return err
}

func hasUTF16Mark(head []byte) bool {
	return bytes.HasPrefix(head, []byte("\xff\xfe")) || bytes.HasPrefix(head, []byte("\xfe\xff"))
}

var errAlternatingNULs = errors.New("the text starts with NUL bytes; if it is UTF-16 without a byte-order mark, " +
	"use --encoding utf-16le or utf-16be")

// hasAlternatingNULs reports whether every second of the first four bytes is NUL. Such bytes are valid
// UTF-8, so checkText would accept them.
func hasAlternatingNULs(text []byte) bool {
	return len(text) >= 4 && ((text[0] == 0 && text[2] == 0) || (text[1] == 0 && text[3] == 0))
}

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
	if r.hasUTF8Mark {
		return fmt.Errorf("%s is not UTF-8, but the file's byte-order mark says that it is, and overrides --encoding; "+
			"import parts with different encodings separately", quoteExcerpt(string(near)))
	}
	if r.Encoding == "" {
		return fmt.Errorf("%s is not UTF-8; name the file's encoding, such as --encoding windows-1252", quoteExcerpt(string(near)))
	}
	return fmt.Errorf("%s has a character that is corrupt or not valid %s; check the file's byte-order mark or --encoding",
		quoteExcerpt(string(near)), r.Encoding)
}
