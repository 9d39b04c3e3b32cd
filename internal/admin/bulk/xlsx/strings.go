package xlsx

import (
	"encoding/binary"
	"fmt"
	"io"
	"strconv"
	"strings"
	"unicode/utf16"

	"github.com/scribe-ledger/scribe/internal/admin/bulk/spool"
	"github.com/scribe-ledger/scribe/internal/base/lazy"
)

// stringTable holds a workbook's shared strings, to which cells refer by index.
type stringTable struct {
	text    spool.Buffer
	offsets spool.Buffer // 8 bytes for the start of each string, and for the end of the last
	count   int64
}

func (t *stringTable) load(p *part) error {
	var offset [8]byte
	_, err := t.offsets.Write(offset[:])
	p.fail(err)
	for name := range p.children() {
		if name == "si" {
			_, err := io.WriteString(&t.text, p.readString())
			p.fail(err)
			_, err = t.offsets.Write(binary.LittleEndian.AppendUint64(offset[:0], uint64(t.text.Size())))
			p.fail(err)
			t.count++
		}
	}
	return p.finish()
}

func (t *stringTable) lookup(index string) (string, error) {
	i, err := strconv.ParseInt(index, 10, 64)
	if err != nil || i < 0 || i >= t.count {
		return "", fmt.Errorf("refers to the string %.20q, which is missing; the workbook is corrupt", index)
	}
	var offsets [16]byte
	if _, err := t.offsets.ReadAt(offsets[:], 8*i); err != nil {
		return "", fmt.Errorf("cannot be read: %w", err)
	}
	start, end := binary.LittleEndian.Uint64(offsets[:]), binary.LittleEndian.Uint64(offsets[8:])
	text := make([]byte, end-start)
	if _, err := t.text.ReadAt(text, int64(start)); err != nil {
		return "", fmt.Errorf("cannot be read: %w", err)
	}
	return string(text), nil
}

func (t *stringTable) close() {
	t.text.Close()
	t.offsets.Close()
}

// readString returns the current element's plain or rich text, without phonetic hints.
func (p *part) readString() string {
	var text strings.Builder
	for name := range p.children() {
		switch name {
		case "t":
			text.WriteString(unescape(p.readText()))
		case "r":
			text.WriteString(p.readString())
		}
		if text.Len() > maxTextBytes {
			p.fail(errTextTooLong)
		}
	}
	return text.String()
}

// escapes matches a sequence of UTF-16 code units in the form _x000D_.
var escapes = lazy.Regexp(`(_x[[:xdigit:]]{4}_)+`)

func unescape(text string) string {
	if !strings.Contains(text, "_x") {
		return text
	}
	return escapes().ReplaceAllStringFunc(text, func(match string) string {
		var units []uint16
		for rest := match; rest != ""; rest = rest[len("_x000D_"):] {
			unit, _ := strconv.ParseUint(rest[2:6], 16, 16) // the pattern has matched
			units = append(units, uint16(unit))
		}
		return string(utf16.Decode(units))
	})
}
