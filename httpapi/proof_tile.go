package httpapi

import (
	"bytes"
	"net/http"
	"strings"

	"github.com/klauspost/compress/gzip"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/merkle"
	"github.com/scribe-ledger/scribe/tlog"
)

// getTile serves /tile/…: the C2SP tlog-tiles tiles and entry bundles for every size up to the
// latest signed checkpoint. A tile never changes once it has been served.
func (h proofHandler) getTile(c *call) error {
	t, err := merkle.ParseTilePath("tile/" + c.req.rawKey)
	if err != nil {
		return noRoute()
	}
	if t.Level == merkle.EntryBundle && c.auth.principal != nil && !c.auth.principal.May(access.InspectAll) {
		return missingPermission(c.auth.principal, []access.Permission{access.InspectAll}) // entries reveal their keys
	}
	q, err := c.req.parseQuery()
	if err != nil {
		return err
	}
	if err := c.read.awaitConsistency(&q); err != nil {
		return err
	}
	state := h.backend.Tree.Signing()
	if state == nil || merkle.TileWidthAt(t.Level, t.Index, state.Newest.Size) < t.Width {
		if err := c.read.checkDecided(nil, nil); err != nil {
			return err
		}
		return notSigned("this server has no signed checkpoint that covers this tile")
	}
	if t.Level == merkle.EntryBundle {
		err = h.readBundle(c, t)
	} else {
		err = h.readHashes(c, t)
	}
	if err != nil {
		return err
	}
	if err := c.resp.reserveOut(); err != nil {
		return err
	}
	c.resp.w.Header()["Cache-Control"] = c.cachePolicy().immutable
	c.resp.head.add("Content-Type", "application/octet-stream")
	c.resp.send(http.StatusOK, c.resp.out)
	return nil
}

func (h proofHandler) readHashes(c *call, t merkle.Tile) error {
	if t.Level == 0 { // the leaves are scattered over a segment; higher levels are in memory
		if err := c.admitScan(); err != nil {
			return err
		}
	}
	hashes, err := h.backend.Tree.TileHashes(t)
	if err != nil {
		return err
	}
	c.resp.out = c.resp.out[:0]
	for i := range hashes {
		c.resp.out = append(c.resp.out, hashes[i][:]...)
	}
	return nil
}

// readBundle reads an entry bundle into the response buffer, and compresses it if the client
// accepts gzip.
func (h proofHandler) readBundle(c *call, t merkle.Tile) error {
	if err := c.admitScan(); err != nil {
		return err
	}
	// The records are read first and reordered afterwards, which takes twice the space.
	err := c.readReserved(t.Width*2*tlog.MaxRecordBytes, func() (err error) {
		c.resp.out, err = h.backend.Tree.AppendBundle(c.resp.out[:0], t.Index, t.Width)
		return err
	})
	if err != nil {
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
