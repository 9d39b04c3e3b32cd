package xlsx

import (
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"iter"
	"path"
	"strings"
)

const (
	maxTextBytes = 4 << 20 // of an XML token or a cell; Excel's cells hold 32,767 characters
	maxDepth     = 32      // of XML elements
)

var errTextTooLong = fmt.Errorf("a cell or XML element is larger than %d MiB", maxTextBytes>>20)

// part streams one XML file of a workbook. It keeps its first error, after which it has no more
// elements.
type part struct {
	name    string
	in      io.ReadCloser
	onRead  func(n int) error
	decoder *xml.Decoder
	depth   int // number of open elements
	pending int // bytes read for the current token
	err     error
}

// openPart opens a part and enters its root element.
func (w *Workbook) openPart(name string) *part {
	p := &part{name: name, onRead: w.advance, err: errors.New("the part is missing")}
	if f := w.files[name]; f != nil {
		p.in, p.err = f.Open()
	}
	p.decoder = xml.NewDecoder(p)
	if _, ok := p.nextChild(0); !ok {
		p.fail(io.ErrUnexpectedEOF)
	}
	return p
}

// partName normalizes the name of a part, which is case-insensitive.
func partName(name string) string {
	return strings.ToLower(path.Clean("/" + strings.ReplaceAll(name, `\`, "/"))[1:])
}

// Read feeds the decoder, which would otherwise buffer a token of any size.
func (p *part) Read(b []byte) (int, error) {
	if p.pending > maxTextBytes {
		return 0, errTextTooLong
	}
	n, err := p.in.Read(b)
	p.pending += n
	if err := p.onRead(n); err != nil {
		return 0, err
	}
	return n, err
}

func (p *part) fail(err error) {
	if p.err == nil {
		p.err = err
	}
}

// nextToken returns nil after the last token or an error.
func (p *part) nextToken() xml.Token {
	if p.err != nil {
		return nil
	}
	p.pending = 0
	token, err := p.decoder.Token()
	switch token.(type) {
	case xml.StartElement:
		p.depth++
		if p.depth > maxDepth {
			p.fail(errors.New("elements are nested too deeply"))
		}
	case xml.EndElement:
		p.depth--
	case nil:
		if !errors.Is(err, io.EOF) {
			p.fail(err)
		}
	}
	return token
}

// nextChild advances to the next child of the element that is open at depth.
func (p *part) nextChild(depth int) (xml.StartElement, bool) {
	for p.depth >= depth {
		token := p.nextToken()
		if token == nil {
			break
		}
		if e, ok := token.(xml.StartElement); ok && p.depth == depth+1 {
			return e, true
		}
	}
	return xml.StartElement{}, false
}

// children yields the names and attributes of the current element's children.
func (p *part) children() iter.Seq2[string, attributes] {
	return func(yield func(string, attributes) bool) {
		for depth := p.depth; ; {
			if e, ok := p.nextChild(depth); !ok || !yield(e.Name.Local, e.Attr) {
				return
			}
		}
	}
}

// readText returns the text of the current element.
func (p *part) readText() string {
	var text strings.Builder
	for depth := p.depth; p.depth >= depth && p.err == nil; {
		if data, ok := p.nextToken().(xml.CharData); ok {
			text.Write(data)
			if text.Len() > maxTextBytes {
				p.fail(errTextTooLong)
			}
		}
	}
	return text.String()
}

// finish reads the rest of the part, which verifies its checksum, and closes it.
func (p *part) finish() error {
	for p.nextToken() != nil {
	}
	return p.close()
}

// close closes the part and returns its first error.
func (p *part) close() error {
	if p.in != nil {
		_ = p.in.Close() // Read has returned any error
	}
	if p.err != nil {
		return fmt.Errorf("cannot read %s in the workbook: %w", p.name, p.err)
	}
	return nil
}

type attributes []xml.Attr

// get returns the value of an attribute in any namespace, or "".
func (a attributes) get(name string) string {
	for _, attr := range a {
		if attr.Name.Local == name {
			return attr.Value
		}
	}
	return ""
}

func (a attributes) isTrue(name string) bool { return a.get(name) == "1" || a.get(name) == "true" }
