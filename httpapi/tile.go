package httpapi

import (
	"net/http"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/merkle"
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
	state := h.backend.Signing()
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
	if err == nil {
		err = c.resp.reserveOut()
	}
	if err != nil {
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
	hashes, err := h.backend.TileHashes(t)
	if err != nil {
		return err
	}
	c.resp.out = c.resp.out[:0]
	for i := range hashes {
		c.resp.out = append(c.resp.out, hashes[i][:]...)
	}
	return nil
}
