package httpapi

import (
	"bytes"
	"strings"

	"github.com/klauspost/compress/gzip"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// readBundle reads an entry bundle into the response buffer, and compresses it if the client
// accepts gzip.
func (h proofHandler) readBundle(c *call, t merkle.Tile) error {
	if err := c.admitScan(); err != nil {
		return err
	}
	// The records are read first and reordered afterwards, which takes twice the space.
	if err := c.usage.reserveMemory(t.Width * 2 * tlog.MaxRecordBytes); err != nil {
		return err
	}
	var err error
	if c.resp.out, err = h.backend.AppendBundle(c.resp.out[:0], t.Index, t.Width); err != nil {
		return err
	}
	c.resp.addVary("Accept-Encoding")
	if !acceptsGzip(c.req.Header["Accept-Encoding"]) {
		return nil
	}
	var b bytes.Buffer
	// a single write does not need the large compressor state
	w, err := gzip.NewWriterLevel(&b, gzip.StatelessCompression)
	if err != nil {
		return err
	}
	if _, err = w.Write(c.resp.out); err == nil {
		err = w.Close()
	}
	c.resp.out = b.Bytes()
	c.resp.head.add("Content-Encoding", "gzip")
	return err
}

// acceptsGzip reports whether Accept-Encoding (RFC 9110 §12.5.3) allows gzip. A client that lists
// no encoding gets uncompressed data.
func acceptsGzip(lines []string) bool {
	wildcard := false
	for _, line := range lines {
		for item := range strings.SplitSeq(line, ",") {
			name, params, _ := strings.Cut(item, ";")
			switch name = strings.TrimSpace(name); {
			case strings.EqualFold(name, "gzip"), strings.EqualFold(name, "x-gzip"):
				return parseWeight(params) > 0
			case name == "*":
				wildcard = parseWeight(params) > 0
			}
		}
	}
	return wildcard
}
