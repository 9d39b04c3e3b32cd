package httpapi

import (
	"net/http"

	"github.com/scribe-ledger/scribe/internal/security/access"
	"github.com/scribe-ledger/scribe/merkle"
)

// tile answers /tile/…: the tiles of C2SP tlog-tiles, and the entries that go with them, for every size up to that of the newest signed
// checkpoint. What was served once is the same for good.
func (c *call) tile() error {
	t, err := merkle.ParseTilePath("tile/" + c.rawKey)
	if err != nil {
		return noRoute()
	}
	if t.Level == merkle.EntryBundle && c.who != nil && !c.who.May(access.InspectAll) {
		return lacking(c.who, []access.Need{access.InspectAll}) // an entry shows its key
	}
	q, err := c.query()
	if err != nil {
		return err
	}
	if err := c.barrier(&q); err != nil {
		return err
	}
	state := c.backend.Signing()
	if state == nil || merkle.TileWidthAt(t.Level, t.Index, state.Newest.Size) < t.Width {
		if err := c.undecided(nil, nil); err != nil {
			return err
		}
		return unsigned("this server knows of no signed checkpoint that has this tile")
	}
	if t.Level == merkle.EntryBundle {
		err = c.readBundle(t)
	} else {
		err = c.readHashes(t)
	}
	if err == nil {
		err = c.holdOut()
	}
	if err != nil {
		return err
	}
	c.w.Header()["Cache-Control"] = c.caching().forever
	c.head.add("Content-Type", "application/octet-stream")
	c.send(http.StatusOK, c.out)
	return nil
}

func (c *call) readHashes(t merkle.Tile) error {
	hashes, err := c.backend.TileHashes(t)
	if err != nil {
		return err
	}
	c.out = c.out[:0]
	for i := range hashes {
		c.out = append(c.out, hashes[i][:]...)
	}
	return nil
}
