package httpapi

import (
	"bytes"
	"strings"

	"github.com/klauspost/compress/gzip"

	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// readBundle reads an entry bundle, compressed if the client takes that.
func (h proofHandler) readBundle(c *call, t merkle.Tile) error {
	// Records are read one after the other, and then put in order.
	if err := c.usage.reserveMemory(t.Width * 2 * tlog.MaxRecordBytes); err != nil {
		return err
	}
	var err error
	if c.resp.out, err = h.backend.AppendBundle(c.resp.out[:0], t.Index, t.Width); err != nil {
		return err
	}
	c.resp.addVary("Accept-Encoding")
	if !takesGzip(c.req.Header["Accept-Encoding"]) {
		return nil
	}
	var b bytes.Buffer
	w, err := gzip.NewWriterLevel(&b, gzip.StatelessCompression) // one piece needs no state, which is large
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

// takesGzip reads Accept-Encoding (RFC 9110 §12.5.3). What names nothing gets what is stored.
func takesGzip(lines []string) bool {
	wildcard := false
	for _, line := range lines {
		for item := range strings.SplitSeq(line, ",") {
			name, params, _ := strings.Cut(item, ";")
			switch name = strings.TrimSpace(name); {
			case strings.EqualFold(name, "gzip"), strings.EqualFold(name, "x-gzip"):
				return weight(params) > 0
			case name == "*":
				wildcard = weight(params) > 0
			}
		}
	}
	return wildcard
}
