package forward

import (
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
)

// MaxHeaderBytes limits a file of headers.
const MaxHeaderBytes = 64 << 10

// headerLine matches a header as RFC 9110 §5 defines it.
var headerLine = regexp.MustCompile("^([!#$%&'*+.^_`|~0-9A-Za-z-]+)[ \t]*:[ \t]*([^\x00-\x08\x0a-\x1f\x7f]+)$")

// framingHeaders describe the request itself. Package http would ignore them, or they would be false.
var framingHeaders = []string{"Connection", "Content-Encoding", "Content-Length", "Host", "Transfer-Encoding"}

// ParseHeader parses lines of the form "Name: value". It skips blank lines, and those that start
// with #. Its errors quote no line, because the lines hold secrets.
func ParseHeader(text string) (http.Header, error) {
	if len(text) > MaxHeaderBytes {
		return nil, fmt.Errorf("the headers exceed %d KiB", MaxHeaderBytes>>10)
	}

	header := make(http.Header)
	for i, content := range strings.Split(text, "\n") {
		content = strings.TrimSpace(content)
		if content == "" || content[0] == '#' {
			continue
		}

		parts := headerLine.FindStringSubmatch(content)
		if parts == nil {
			return nil, fmt.Errorf(`line %d is not a header; expected a line such as "Authorization: Bearer TOKEN"`, i+1)
		}
		name := http.CanonicalHeaderKey(parts[1])
		if slices.Contains(framingHeaders, name) {
			return nil, fmt.Errorf("line %d: the header %s cannot be set", i+1, name)
		}
		header.Add(name, parts[2])
	}

	if len(header) == 0 {
		// A file that is being rewritten is briefly empty, and must not replace the current headers.
		return nil, errors.New("there is no header")
	}
	return header, nil
}
